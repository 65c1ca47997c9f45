/** Connects a store's bytes to its API: watches, listeners and unknown fields. Not exported. */
package io.quorate.consensus.store.typed;
