package io.quorate.consensus.store.state;

/**
 * The state of a store besides its records.
 *
 * @param allowsAdditions whether the log has had a {@link CounterAddition}
 */
public record SnapshotHeader(long index, boolean allowsAdditions) {}
