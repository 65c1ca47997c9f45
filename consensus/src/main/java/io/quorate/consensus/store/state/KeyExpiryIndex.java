package io.quorate.consensus.store.state;

import java.util.Arrays;
import java.util.OptionalLong;
import java.util.TreeSet;

/** The keys that have a time to live, ordered by the log time at which they expire. */
final class KeyExpiryIndex {
  private final TreeSet<Expiry> all = new TreeSet<>();

  private record Expiry(long timeMillis, byte[] key) implements Comparable<Expiry> {
    @Override
    public int compareTo(Expiry other) {
      int order = Long.compare(timeMillis, other.timeMillis);
      return order != 0 ? order : Arrays.compareUnsigned(key, other.key);
    }
  }

  /**
   * Records that the record of {@code key} was replaced.
   *
   * @param before the old record, or null
   * @param after the new record, or null
   */
  void replace(byte[] key, StoreRecord before, StoreRecord after) {
    if (before != null && before.expiryMillis() != 0) {
      all.remove(new Expiry(before.expiryMillis(), key));
    }
    if (after != null && after.expiryMillis() != 0) {
      all.add(new Expiry(after.expiryMillis(), key));
    }
  }

  /** The first key that has expired at {@code timeMillis}, or null. */
  byte[] firstDue(long timeMillis) {
    return all.isEmpty() || all.first().timeMillis > timeMillis ? null : all.first().key;
  }

  /** The time of the first expiry. */
  OptionalLong next() {
    return all.isEmpty() ? OptionalLong.empty() : OptionalLong.of(all.first().timeMillis);
  }

  int size() {
    return all.size();
  }

  void clear() {
    all.clear();
  }
}
