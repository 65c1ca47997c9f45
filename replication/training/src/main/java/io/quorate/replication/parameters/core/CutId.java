package io.quorate.replication.parameters.core;

import io.quorate.core.codec.ByteReader;
import io.quorate.core.codec.ByteWriter;
import java.util.Comparator;

/**
 * Identifies the state of all rows after a step, as stored in a checkpoint.
 *
 * @param term distinguishes the cut from that of an abandoned run that was repeated
 * @param step the number of completed steps; without lock step, one step is as many results as
 *     there are shards
 * @param again distinguishes several cuts after one step, which are possible without lock step
 */
public record CutId(long term, long step, int again) implements Comparable<CutId> {
  /** The state before the first step of a job, which need not be stored. */
  public static final CutId BEGIN = new CutId(0, 0, 0);

  private static final Comparator<CutId> ORDER =
      Comparator.comparingLong(CutId::term)
          .thenComparingLong(CutId::step)
          .thenComparingInt(CutId::again);

  @Override
  public int compareTo(CutId other) {
    return ORDER.compare(this, other);
  }

  void write(ByteWriter out) {
    out.int64(term).int64(step).int32(again);
  }

  static CutId read(ByteReader in) {
    return new CutId(in.int64(), in.int64(), in.int32());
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
  public static CutId parse(String text) {
    if (!text.matches("\\d{1,18}-\\d{1,18}-\\d{1,9}")) {
      throw new IllegalArgumentException("not a cut id: " + text);
    }
    String[] parts = text.split("-");
    return new CutId(
        Long.parseLong(parts[0]), Long.parseLong(parts[1]), Integer.parseInt(parts[2]));
  }
}
