/**
 * The drivers: {@link io.quorate.replication.quorum.node.QuorumNode} sends the decisions of a
 * node's coordinator to the {@link io.quorate.replication.quorum.node.Replica} of each node. Not
 * exported.
 */
package io.quorate.replication.quorum.node;
