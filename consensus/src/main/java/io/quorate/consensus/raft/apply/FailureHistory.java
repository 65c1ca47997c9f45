package io.quorate.consensus.raft.apply;

import java.util.Map;
import java.util.OptionalLong;
import java.util.SortedMap;
import java.util.TreeMap;

/**
 * A running checksum of the indexes at which a user's state machine has thrown. Replicas with equal
 * checksums at one index have rejected the same commands. Thread-safe.
 *
 * <p>A snapshot has the checksum in five rows of its session table, each with the time 0 and its
 * value as the lowest pending sequence. Earlier releases let such rows expire, or copy them into a
 * later snapshot, where the index shows that they are out of date.
 *
 * <pre>
 * id        value
 * 2^61      index of the snapshot
 * 2^61 + 1  origin: the index after which failures are counted
 * 2^61 + 2  upper 32 bits of the checksum
 * 2^61 + 3  lower 32 bits of the checksum
 * 2^61 + 4  1 if the state is known to have diverged, otherwise 0
 * </pre>
 */
public final class FailureHistory {
  static final long FIRST_ROW = 1L << 61;

  private static final int MAX_FAILURES = 4_096;

  /** Exceeds each hash by far, so that the sign of a difference shows which side threw more. */
  private static final long FAILURE_WEIGHT = 1L << 44;

  /**
   * The checksum at one index.
   *
   * @param origin the index after which {@code sum} counts; 0 unless an earlier release has written
   *     a snapshot of this state
   * @param knownFrom the lowest index for which the replica still has the checksum
   */
  public record Checksum(long index, long origin, long knownFrom, long sum) {}

  /** The checksum from each index on. The first key is at least {@link #origin}. */
  private final TreeMap<Long, Long> sums = new TreeMap<>(Map.of(0L, 0L));

  private long origin;

  synchronized void failed(long index) {
    long hash = (index * 0x9e3779b97f4a7c15L) >>> Integer.SIZE;
    sums.put(index, sums.lastEntry().getValue() + FAILURE_WEIGHT + hash);
    if (sums.size() > MAX_FAILURES) {
      sums.pollFirstEntry();
    }
  }

  /** An upper bound for the index of the last failure; 0 if no command has thrown. */
  public synchronized long lastFailureIndex() {
    return sums.lastEntry().getValue() == 0 ? 0 : sums.lastKey();
  }

  /** The checksum at an applied {@code index}; null if it is no longer known. */
  public synchronized Checksum at(long index) {
    Map.Entry<Long, Long> last = sums.floorEntry(index);
    return last == null ? null : new Checksum(index, origin, sums.firstKey(), last.getValue());
  }

  /** The checksum of the failures in {@code (from, to]}; empty if it is no longer known. */
  public synchronized OptionalLong between(long from, long to) {
    return from > to || from < sums.firstKey()
        ? OptionalLong.empty()
        : OptionalLong.of(at(to).sum() - at(from).sum());
  }

  /** Adopts the earlier origin of a replica that agrees with this one. */
  public synchronized void adopt(Checksum other) {
    Checksum own = at(other.index());
    if (own != null && other.origin() < origin) {
      sums.replaceAll((index, sum) -> sum + other.sum() - own.sum());
      origin = other.origin();
    }
  }

  /** The rows for a snapshot of the state at {@code index}, the last applied one. */
  synchronized SortedMap<Long, Long> rows(long index, boolean diverged) {
    long sum = sums.lastEntry().getValue();
    long[] values = {index, origin, sum >>> Integer.SIZE, sum & 0xffffffffL, diverged ? 1 : 0};
    SortedMap<Long, Long> rows = new TreeMap<>();
    for (int i = 0; i < values.length; i++) {
      rows.put(FIRST_ROW + i, values[i]);
    }
    return rows;
  }

  /** Continues from a snapshot at {@code index}. Returns whether its state had diverged. */
  synchronized boolean restore(long index, Map<Long, Long> rows) {
    boolean current = rows.size() == 5 && rows.getOrDefault(FIRST_ROW, -1L) == index;
    sums.clear();
    sums.put(
        index, current ? (rows.get(FIRST_ROW + 2) << Integer.SIZE) | rows.get(FIRST_ROW + 3) : 0);
    origin = current ? rows.get(FIRST_ROW + 1) : index;
    return current && rows.get(FIRST_ROW + 4) == 1;
  }
}
