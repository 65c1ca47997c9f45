package io.quorate.consensus.store.state;

/** A key and its record. */
public record Found(byte[] key, Record record) {}
