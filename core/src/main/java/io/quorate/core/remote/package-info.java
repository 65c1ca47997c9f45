/**
 * The layer between nodes: the only way for a component to reach a peer. It decides on time-outs,
 * protocol levels and the use of the node's budgets, so that components define only their messages.
 */
package io.quorate.core.remote;
