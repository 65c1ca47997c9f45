/**
 * One node's part of a replicated store, for any protocol. A {@link
 * io.quorate.replication.replica.CellTable} keeps the newer of two versions and a summary of its
 * contents; {@link io.quorate.replication.replica.Repair} compares it with peers.
 */
package io.quorate.replication.replica;
