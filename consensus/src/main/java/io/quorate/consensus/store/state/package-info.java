/**
 * The replicated state of a store: its records, commands, snapshots and wait queues. Not exported.
 */
package io.quorate.consensus.store.state;
