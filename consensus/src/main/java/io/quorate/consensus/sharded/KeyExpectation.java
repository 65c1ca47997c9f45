package io.quorate.consensus.sharded;

import io.quorate.consensus.store.Transaction;
import io.quorate.consensus.store.Versioned;
import java.util.Optional;

/**
 * A condition for the write of a key.
 *
 * @param version the expected version, for {@link Kind#VERSION} only
 */
record KeyExpectation(Kind kind, long version) {
  static final KeyExpectation ANYTHING = new KeyExpectation(Kind.ANYTHING, 0);
  static final KeyExpectation ABSENT = new KeyExpectation(Kind.ABSENT, 0);
  static final KeyExpectation PRESENT = new KeyExpectation(Kind.PRESENT, 0);

  enum Kind {
    ANYTHING,
    ABSENT,
    PRESENT,
    VERSION
  }

  static KeyExpectation version(long version) {
    return new KeyExpectation(Kind.VERSION, version);
  }

  /** Expects the version that was read, or that there is still no value. */
  static KeyExpectation unchanged(Optional<Long> read) {
    return read.map(KeyExpectation::version).orElse(ABSENT);
  }

  boolean isMetBy(Optional<Versioned<byte[]>> found) {
    return switch (kind) {
      case ANYTHING -> true;
      case ABSENT -> found.isEmpty();
      case PRESENT -> found.isPresent();
      case VERSION -> found.isPresent() && found.get().version() == version;
    };
  }

  /** Adds this condition for {@code key} to {@code transaction}. */
  void addTo(Transaction<byte[], byte[]> transaction, byte[] key) {
    byte[] stored = ShardKeyFormat.value(key);
    switch (kind) {
      case ANYTHING -> {}
      case ABSENT -> transaction.ifAbsent(stored);
      case PRESENT -> transaction.ifPresent(stored);
      case VERSION -> transaction.ifVersion(stored, version);
    }
  }
}
