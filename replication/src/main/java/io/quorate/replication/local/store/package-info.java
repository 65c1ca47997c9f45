/**
 * The log-structured store of one replica. Read {@link
 * io.quorate.replication.local.store.LocalStore} first.
 */
package io.quorate.replication.local.store;
