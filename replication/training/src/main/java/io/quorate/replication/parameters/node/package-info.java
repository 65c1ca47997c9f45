/**
 * The drivers: {@link io.quorate.replication.parameters.node.ParameterNode} combines the rows of a
 * node, the access to those of others, and the leader. Not exported.
 */
package io.quorate.replication.parameters.node;
