/**
 * Compares the outcomes of commands between replicas, and repairs a replica that has diverged. Read
 * {@link io.quorate.consensus.raft.node.outcome.OutcomeComparison} first.
 */
package io.quorate.consensus.raft.node.outcome;
