package io.quorate.consensus.store.state;

import java.nio.ByteBuffer;
import java.util.LinkedHashMap;
import java.util.LinkedHashSet;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;
import java.util.function.Consumer;

/**
 * An index that finds the parties interested in a key, at a cost that does not depend on the number
 * of parties interested in other keys. Not thread-safe.
 */
final class KeyInterestIndex<T> {
  private final Map<ByteBuffer, Set<T>> byKey = new LinkedHashMap<>();
  private final Map<ByteBuffer, Set<T>> byPrefix = new LinkedHashMap<>();

  /** The number of different prefixes of each length in {@link #byPrefix}; none of them 0. */
  private final TreeMap<Integer, Integer> prefixLengths = new TreeMap<>();

  /** One bit for each first byte, modulo 64, that a filter has had since this index was empty. */
  private long firstBytes;

  /** Returns false only if no party is interested in {@code key}. */
  boolean mayConcern(byte[] key) {
    return !isEmpty() && (firstBytes & bits(key)) != 0;
  }

  private static long bits(byte[] key) {
    return key.length == 0 ? -1 : 1L << key[0];
  }

  void add(KeyFilter filter, T party) {
    firstBytes = (isEmpty() ? 0 : firstBytes) | bits(filter.bytes());
    Map<ByteBuffer, Set<T>> parties = filter.whole() ? byKey : byPrefix;
    ByteBuffer bytes = ByteBuffer.wrap(filter.bytes());
    Set<T> same = parties.get(bytes);
    if (same == null) {
      same = new LinkedHashSet<>();
      parties.put(bytes, same);
      if (!filter.whole()) {
        prefixLengths.merge(filter.bytes().length, 1, Integer::sum);
      }
    }
    same.add(party);
  }

  void remove(KeyFilter filter, T party) {
    Map<ByteBuffer, Set<T>> parties = filter.whole() ? byKey : byPrefix;
    ByteBuffer bytes = ByteBuffer.wrap(filter.bytes());
    Set<T> same = parties.get(bytes);
    if (same != null && same.remove(party) && same.isEmpty()) {
      parties.remove(bytes);
      if (!filter.whole()) {
        prefixLengths.compute(filter.bytes().length, (length, n) -> n == 1 ? null : n - 1);
      }
    }
  }

  /** The first party that was added for {@code filter}, or null. */
  T first(KeyFilter filter) {
    Set<T> same = (filter.whole() ? byKey : byPrefix).get(ByteBuffer.wrap(filter.bytes()));
    return same == null ? null : same.iterator().next();
  }

  void clear() {
    byKey.clear();
    byPrefix.clear();
    prefixLengths.clear();
  }

  /** Calls {@code action}, which must not change this index, with each party. */
  void forEach(Consumer<? super T> action) {
    byKey.values().forEach(parties -> parties.forEach(action));
    byPrefix.values().forEach(parties -> parties.forEach(action));
  }

  /**
   * Calls {@code action}, which must not change this index, with each party interested in {@code
   * key}.
   */
  void forEach(byte[] key, Consumer<? super T> action) {
    if (!byKey.isEmpty()) {
      byKey.getOrDefault(ByteBuffer.wrap(key), Set.of()).forEach(action);
    }
    for (int length : prefixLengths.headMap(key.length, true).keySet()) {
      byPrefix.getOrDefault(ByteBuffer.wrap(key, 0, length), Set.of()).forEach(action);
    }
  }

  boolean isEmpty() {
    return byKey.isEmpty() && byPrefix.isEmpty();
  }
}
