package io.quorate.consensus.store.state;

/** A key and its record. */
public record KeyedRecord(byte[] key, StoreRecord record) {}
