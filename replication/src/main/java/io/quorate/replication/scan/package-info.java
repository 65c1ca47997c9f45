/**
 * Reads a whole store, page by page: {@link io.quorate.replication.scan.KeyValueScan} visits all
 * keys at the visitor's speed, {@link io.quorate.replication.scan.KeyValueBackupFormat} saves and
 * restores them. For the stores of this module.
 */
package io.quorate.replication.scan;
