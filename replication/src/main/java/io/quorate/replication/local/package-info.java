/**
 * The storage engine of the replicated stores. A {@link io.quorate.replication.local.store.LocalStore}
 * keeps versioned cells on one node, in a log-structured store.
 */
package io.quorate.replication.local;
