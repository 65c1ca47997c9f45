package io.quorate.replication.parameters;

/**
 * Memory and disk usage of the rows of one node.
 *
 * @param rows the number of rows on this node, including copies
 * @param rowBytes the size of all these rows, in memory or on disk
 * @param memoryBytes heap used for indexes and for rows in memory
 */
public record RowUsage(long rows, long rowBytes, long memoryBytes) {}
