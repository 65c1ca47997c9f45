package io.quorate.examples.conditions;

import io.quorate.core.OperationException;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.SortedMap;
import java.util.TreeMap;
import java.util.TreeSet;
import java.util.concurrent.CompletableFuture;
import java.util.zip.CRC32C;

/** The values that each key may have: the last acknowledged one, and those of uncertain writes. */
final class Ledger {
  private static final long ABSENT = -1;

  /** Checksums stand for the values. */
  private final SortedMap<String, Long> acknowledged = new TreeMap<>();

  /** An indeterminate write may take effect at any later time, so these are never removed. */
  private final Map<String, Set<Long>> uncertain = new TreeMap<>();

  /** Records the outcome of {@code write}, which stores a value or deletes the key. */
  CompletableFuture<?> record(String key, Optional<byte[]> value, CompletableFuture<?> write) {
    long checksum = checksum(value);
    return write.whenComplete((result, failure) -> {
      if (failure == null) {
        acknowledged.put(key, checksum);
      } else if (!OperationException.hadNoEffect(failure)) {
        uncertain.computeIfAbsent(key, unused -> new TreeSet<>()).add(checksum);
      }
    });
  }

  boolean allows(String key, Optional<byte[]> value) {
    long checksum = checksum(value);
    return acknowledged.getOrDefault(key, ABSENT) == checksum
        || uncertain.getOrDefault(key, Set.of()).contains(checksum);
  }

  /** The keys with an acknowledged write or deletion. */
  List<String> keys() {
    return List.copyOf(acknowledged.keySet());
  }

  /** Returns an action that records the restore of a backup that is taken now. */
  Runnable backup() {
    Map<String, Long> saved = new TreeMap<>(acknowledged);
    return () -> acknowledged.putAll(saved);
  }

  private static long checksum(Optional<byte[]> value) {
    if (value.isEmpty()) {
      return ABSENT;
    }
    CRC32C crc = new CRC32C();
    crc.update(value.get());
    return crc.getValue();
  }
}
