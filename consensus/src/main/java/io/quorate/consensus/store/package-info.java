/**
 * A strongly consistent key-value store, replicated by Raft. Start with {@link
 * io.quorate.consensus.store.ConsistentStore}. Every value has a version that is never reused;
 * writes may depend on versions; changes can be watched from any index.
 */
package io.quorate.consensus.store;
