/**
 * Takes, sends and installs the snapshots of a group. Read {@link
 * io.quorate.consensus.raft.node.snapshot.SnapshotCoordinator} first.
 */
package io.quorate.consensus.raft.node.snapshot;
