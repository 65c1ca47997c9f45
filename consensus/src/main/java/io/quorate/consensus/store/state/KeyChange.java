package io.quorate.consensus.store.state;

/** One change, as reported to watchers; {@code value} is null for a deletion. */
public record KeyChange(long index, byte[] key, byte[] value, boolean expired) {}
