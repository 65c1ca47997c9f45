package io.quorate.cassandra;

import com.datastax.oss.driver.api.core.CqlIdentifier;
import com.datastax.oss.driver.api.core.CqlSession;
import com.datastax.oss.driver.api.core.cql.ColumnDefinition;
import io.quorate.core.NodeId;
import io.quorate.core.RefusedException;
import io.quorate.replication.Tag;
import java.nio.ByteBuffer;
import java.time.Instant;
import java.time.temporal.ChronoUnit;
import java.util.HashMap;
import java.util.LinkedHashMap;
import java.util.Map;
import java.util.WeakHashMap;
import java.util.concurrent.atomic.AtomicLong;
import java.util.function.LongSupplier;

/**
 * Generates versions in the order in which Cassandra applies writes: by microseconds, each greater
 * than the previous one and than those that were read. Thread-safe.
 *
 * <p>A version in the future was written with a wrong clock. Only later versions of the same key
 * must be greater; all other writes use the present time.
 */
final class VersionClock {
  private static final long MICROS_PER_MILLI = 1_000;

  /** A version that is further ahead than this affects only writes to its own key. */
  private static final long MAX_DRIFT_MICROS = 10_000;

  /** The end of the time that a {@link Tag} can hold. */
  private static final long MAX_MICROS = Long.MAX_VALUE / Tag.timeOf(1) * MICROS_PER_MILLI;

  /** Limit for remembered keys with a version from the future; the latest are kept. */
  private static final int MAX_KEYS = 10_000;

  private record Owner(CqlIdentifier keyspace, CqlIdentifier table, NodeId writer) {}

  /** Guarded by itself. */
  private static final Map<CqlSession, Map<Owner, VersionClock>> BY_SESSION = new WeakHashMap<>();

  private final NodeId writer;
  private final long epoch;
  private final LongSupplier micros;
  private final AtomicLong last = new AtomicLong();

  /** The versions from the future that were read. Guarded by itself. */
  private final Map<ByteBuffer, Long> future =
      new LinkedHashMap<>() {
        private static final long serialVersionUID = 1;

        @Override
        protected boolean removeEldestEntry(Map.Entry<ByteBuffer, Long> eldest) {
          return size() > MAX_KEYS;
        }
      };

  VersionClock(NodeId writer, LongSupplier micros) {
    this.writer = writer;
    this.epoch = micros.getAsLong();
    this.micros = micros;
  }

  /**
   * Returns the clock for the table of {@code column}. The stores of one writer on one session
   * share it, so that a write through one store is newer than a version read through another.
   */
  static VersionClock of(CqlSession session, ColumnDefinition column, NodeId writer) {
    synchronized (BY_SESSION) {
      return BY_SESSION
          .computeIfAbsent(session, its -> new HashMap<>())
          .computeIfAbsent(
              new Owner(column.getKeyspace(), column.getTable(), writer),
              owner ->
                  new VersionClock(
                      writer, () -> ChronoUnit.MICROS.between(Instant.EPOCH, Instant.now())));
    }
  }

  /**
   * Returns the version for a write to {@code key}.
   *
   * @throws RefusedException if no version is newer than the timestamp that was read
   */
  Tag next(ByteBuffer key) {
    long now = micros.getAsLong();
    long time = last.updateAndGet(before -> Math.max(before + 1, now));
    synchronized (future) {
      Long read = future.get(key);
      if (read != null && read >= time) {
        if (read >= MAX_MICROS) {
          throw new RefusedException(
              "the row has the timestamp "
                  + read
                  + ", which would hide this write: another program has not used microseconds."
                  + " Change the row in CQL with a greater timestamp");
        }
        time = read + 1;
        future.put(key, time);
      }
    }
    return new Tag(Tag.timeOf(time / MICROS_PER_MILLI) + time % MICROS_PER_MILLI, writer, epoch);
  }

  /** Records a version that was read, so that later writes to its key are newer. */
  void saw(ByteBuffer key, Tag tag) {
    saw(key, microsOf(tag));
  }

  /** Records a timestamp that was read, in microseconds. */
  void saw(ByteBuffer key, long time) {
    if (time <= micros.getAsLong() + MAX_DRIFT_MICROS) {
      last.accumulateAndGet(time, Math::max);
    } else {
      synchronized (future) {
        // Inserted again, so that the key is the last to be evicted.
        Long before = future.remove(key);
        future.put(key, before == null ? time : Math.max(before, time));
      }
    }
  }

  /** The timestamp for a write with this version. */
  static long microsOf(Tag tag) {
    return tag.millis() * MICROS_PER_MILLI + (tag.time() - Tag.timeOf(tag.millis()));
  }
}
