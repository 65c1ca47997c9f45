/**
 * The drivers: {@link io.quorate.replication.parameters.node.ParameterNode} combines the rows of a
 * node, the access to those of others, and the leader. Not exported.
 *
 * <p>Loggers have the names of the users' package, as for other stores.
 */
package io.quorate.replication.parameters.node;
