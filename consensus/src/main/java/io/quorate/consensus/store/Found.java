package io.quorate.consensus.store;

/** A key and its record. */
record Found(byte[] key, Record record) {}
