/**
 * A key-value store that reads from and writes to a quorum of the replicas of each key. Start with
 * {@link io.quorate.replication.quorum.QuorumStore}. {@link
 * io.quorate.replication.quorum.Consistency} sets the number of replicas that an operation waits
 * for, and {@link io.quorate.replication.quorum.Placement} assigns keys to replicas.
 *
 * <p>Every node can coordinate. The package {@code core} decides which replicas to ask and when
 * enough have answered; {@code node} sends the messages and serves the local replica.
 */
package io.quorate.replication.quorum;
