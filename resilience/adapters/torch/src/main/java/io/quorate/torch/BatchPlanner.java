package io.quorate.torch;

import io.quorate.torch.archive.InputSignature;
import io.quorate.torch.archive.RowRange;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import java.util.stream.IntStream;

/**
 * Divides requests into runs of a program. A pure function.
 *
 * @param pads true to round sizes up to 1, 2, 4, 8, 16, 24, 32, 48, 64, 96 and so on. A GPU plans
 *     its kernels for each new shape, so it should meet only the few that were run at the load
 */
record BatchPlanner(ServingSpec spec, boolean pads) {
  private static final int SHORTEST_PADDING = 16;

  /** Some rows of the request with this index. */
  record Piece(int request, RowRange range) {}

  /** One run, whose size includes the padding. */
  record Run(List<Piece> pieces, int rows, int length) {}

  List<Run> plan(List<RowRange> requests) {
    List<Run> runs = new ArrayList<>();
    Map<Integer, List<Piece>> byLength = new TreeMap<>();
    for (int i = 0; i < requests.size(); i++) {
      Piece whole = new Piece(i, requests.get(i));
      if (spec.independentRows()) {
        int length = paddedLength(whole.range().length());
        byLength.computeIfAbsent(length, _ -> new ArrayList<>()).add(whole);
      } else {
        runs.add(run(List.of(whole), whole.range().rows()));
      }
    }
    byLength.values().forEach(group -> join(group, runs));
    return runs;
  }

  private void join(List<Piece> group, List<Run> runs) {
    int limit = spec.inputs().maxRows();
    List<Piece> pieces = new ArrayList<>();
    int rows = 0;
    for (Piece whole : group) {
      RowRange all = whole.range();
      for (int from = 0; from < all.rows(); ) {
        int count = Math.min(all.rows() - from, limit - rows);
        pieces.add(
            new Piece(whole.request(), new RowRange(all.input(), from, count, all.length())));
        from += count;
        rows += count;
        if (rows == limit) {
          runs.add(run(pieces, rows));
          pieces = new ArrayList<>();
          rows = 0;
        }
      }
    }
    if (rows > 0) {
      runs.add(run(pieces, rows));
    }
  }

  private Run run(List<Piece> pieces, int rows) {
    int longest = 0;
    for (Piece piece : pieces) {
      longest = Math.max(longest, piece.range().length());
    }
    return new Run(pieces, paddedRows(rows), pads ? paddedLength(longest) : longest);
  }

  /** Runs without requests: one for each padded size, and the largest first. */
  List<Run> warmUps() {
    InputSignature inputs = spec.inputs();
    if (!pads) {
      return List.of(new Run(List.of(), inputs.minRows(), inputs.minLength()));
    }
    List<Run> runs = new ArrayList<>();
    for (int rows : sizes(1, inputs.maxRows(), spec.independentRows())) {
      for (int length :
          sizes(paddedLength(inputs.minLength()), inputs.maxLength(), spec.zeroPadding())) {
        runs.add(new Run(List.of(), rows, length));
      }
    }
    return runs.reversed();
  }

  private static int[] sizes(int low, int high, boolean isPadded) {
    return isPadded
        ? IntStream.rangeClosed(low, high).map(size -> padded(size, high)).distinct().toArray()
        : IntStream.of(low, high).distinct().toArray();
  }

  private int paddedRows(int rows) {
    return pads && spec.independentRows() ? padded(rows, spec.inputs().maxRows()) : rows;
  }

  private int paddedLength(int length) {
    return spec.zeroPadding()
        ? padded(Math.max(length, SHORTEST_PADDING), spec.inputs().maxLength())
        : length;
  }

  private static int padded(int size, int limit) {
    int step = size <= 16 ? Integer.highestOneBit(size) : Integer.highestOneBit(size - 1) / 2;
    return Math.min(limit, Math.ceilDiv(size, step) * step);
  }
}
