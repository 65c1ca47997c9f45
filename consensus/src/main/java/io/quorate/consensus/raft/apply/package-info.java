/**
 * Applies committed entries to a state machine, each command once, and serves its readers. Not
 * exported.
 */
package io.quorate.consensus.raft.apply;
