/**
 * Reaches the replicas of a store: on this node, on other nodes, or below a prefix. Not exported.
 */
package io.quorate.consensus.store.access;
