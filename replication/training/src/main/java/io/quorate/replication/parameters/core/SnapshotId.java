package io.quorate.replication.parameters.core;

import static io.quorate.core.codec.format.Formats.INT32;
import static io.quorate.core.codec.format.Formats.INT64;
import static io.quorate.core.codec.format.Formats.record;
import static java.lang.invoke.MethodHandles.lookup;

import io.quorate.core.codec.Codec;
import java.util.Comparator;

/**
 * Identifies the state of all rows after a step, as stored in a checkpoint.
 *
 * @param term distinguishes the snapshot from that of an abandoned run that was repeated
 * @param step the number of completed steps; without lock step, one step is as many results as
 *     there are shards
 * @param again distinguishes several snapshots after one step, which are possible without lock step
 */
public record SnapshotId(long term, long step, int again) implements Comparable<SnapshotId> {
  /** The state before the first step of a job, which need not be stored. */
  public static final SnapshotId BEGIN = new SnapshotId(0, 0, 0);

  static final int BYTES = 2 * Long.BYTES + Integer.BYTES;
  static final Codec<SnapshotId> FORMAT = record(lookup(), SnapshotId.class, INT64, INT64, INT32);

  private static final Comparator<SnapshotId> ORDER =
      Comparator.comparingLong(SnapshotId::term)
          .thenComparingLong(SnapshotId::step)
          .thenComparingInt(SnapshotId::again);

  @Override
  public int compareTo(SnapshotId other) {
    return ORDER.compare(this, other);
  }

  /** The format for file names and for the metadata of checkpoints. */
  @Override
  public String toString() {
    return term + "-" + step + "-" + again;
  }

  /**
   * Parses the format of {@link #toString}.
   *
   * @throws IllegalArgumentException if {@code text} has another form
   */
  public static SnapshotId parse(String text) {
    if (!text.matches("\\d{1,18}-\\d{1,18}-\\d{1,9}")) {
      throw new IllegalArgumentException("not a snapshot id: " + text);
    }
    String[] parts = text.split("-");
    return new SnapshotId(
        Long.parseLong(parts[0]), Long.parseLong(parts[1]), Integer.parseInt(parts[2]));
  }
}
