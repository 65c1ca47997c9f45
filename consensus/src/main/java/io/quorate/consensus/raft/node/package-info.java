/**
 * The drivers: {@link io.quorate.consensus.raft.node.RaftGroupHost} owns the log, the endpoint and
 * the event loops of a node; {@link io.quorate.consensus.raft.node.RaftDriver} performs the effects
 * of one group's core. Not exported.
 */
package io.quorate.consensus.raft.node;
