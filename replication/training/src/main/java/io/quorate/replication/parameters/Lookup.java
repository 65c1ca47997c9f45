package io.quorate.replication.parameters;

/**
 * Rows of one version, that is, the state after one step that a checkpoint contains. Such a version
 * is never rolled back. Later lookups return the same version or a newer one.
 *
 * @param step the number of completed steps
 * @param values the rows, concatenated in the order of the keys
 */
public record Lookup(long step, float[] values) {}
