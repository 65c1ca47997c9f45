/**
 * Merkle trees, updated with every write. Two replicas use them to find their differences, at a
 * cost that grows with the differences and not with the data.
 */
package io.quorate.replication.merkle;
