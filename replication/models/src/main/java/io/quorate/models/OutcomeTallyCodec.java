package io.quorate.models;

import static io.quorate.core.codec.format.Formats.field;

import io.quorate.core.codec.ByteReader;
import io.quorate.core.codec.ByteWriter;
import io.quorate.core.codec.Codec;
import io.quorate.models.core.OutcomeSpread;
import io.quorate.models.core.OutcomeTally;
import java.util.ArrayList;
import java.util.List;
import java.util.SortedMap;
import java.util.TreeMap;

/**
 * Encodes an {@link OutcomeTally}, as a part of a message or of a stored value.
 *
 * <pre>
 * varint count, then for each cell: varint endSeconds minus that of the previous cell,
 *   varint number, varint answers, varint outcomes, float64 total
 * for the stable version and the one on trial: varint outcomes, float64 mean, squares, min and max,
 *   varint count, then for each range of delays: varint outcomes, float64 weight,
 *   varint longestSeconds
 * </pre>
 */
final class OutcomeTallyCodec {
  /** Keeps the arithmetic of periods from overflowing. */
  private static final long MAX_SECONDS = 1L << 55;

  static final Codec<OutcomeTally> FORMAT =
      field(OutcomeTallyCodec::writeTally, OutcomeTallyCodec::read);

  private OutcomeTallyCodec() {}

  private static void writeTally(ByteWriter out, OutcomeTally tally) {
    out.varint(tally.cells().size());
    long endSeconds = 0;
    for (var entry : tally.cells().entrySet()) {
      OutcomeTally.Sum sum = entry.getValue();
      out.varint(entry.getKey().endSeconds() - endSeconds).varint(entry.getKey().number());
      out.varint(sum.answers()).varint(sum.count()).float64(sum.total());
      endSeconds = entry.getKey().endSeconds();
    }
    write(out, tally.stable());
    write(out, tally.onTrial());
  }

  private static void write(ByteWriter out, OutcomeSpread spread) {
    out.varint(spread.count()).float64(spread.mean()).float64(spread.squares());
    out.float64(spread.min()).float64(spread.max()).varint(spread.delays().size());
    for (OutcomeSpread.Delayed delayed : spread.delays()) {
      out.varint(delayed.count()).float64(delayed.weight()).varint(delayed.longestSeconds());
    }
  }

  private static OutcomeTally read(ByteReader in) {
    SortedMap<OutcomeTally.Cell, OutcomeTally.Sum> cells = new TreeMap<>();
    long endSeconds = 0;
    for (int left = in.count(12, "cells"); left > 0; left--) {
      endSeconds += in.varint();
      if (endSeconds < 1 || endSeconds > MAX_SECONDS) {
        throw in.malformed("a period of answers ends at " + endSeconds);
      }
      cells.put(
          new OutcomeTally.Cell(in.varint(OutcomeTally.CELLS - 1, "cell"), endSeconds),
          new OutcomeTally.Sum(in.varint(), in.varint(), finite(in)));
    }
    return new OutcomeTally(cells, readSpread(in), readSpread(in));
  }

  private static OutcomeSpread readSpread(ByteReader in) {
    return new OutcomeSpread(
        in.varint(), finite(in), finite(in), finite(in), finite(in), readDelays(in));
  }

  private static List<OutcomeSpread.Delayed> readDelays(ByteReader in) {
    List<OutcomeSpread.Delayed> delays = new ArrayList<>();
    for (int left = in.varint(Long.SIZE, "ranges of delays"); left > 0; left--) {
      delays.add(new OutcomeSpread.Delayed(in.varint(), finite(in), in.varint()));
    }
    return delays;
  }

  private static double finite(ByteReader in) {
    double value = in.float64();
    if (!Double.isFinite(value)) {
      throw in.malformed("a sum of outcomes is " + value);
    }
    return value;
  }
}
