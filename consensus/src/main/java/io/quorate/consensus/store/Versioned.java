package io.quorate.consensus.store;

/**
 * A value and its version.
 *
 * @param version never used for another value of the key, not even after deletion or restart; later
 *     versions are higher. Versions begin again in a store that is set up again with empty disks,
 *     unless the command {@code restore} continues them, which may raise them above the log's indexes: see {@link ConsistentStore#logId}
 */
public record Versioned<V>(V value, long version) {}
