package io.quorate.parquet;

import java.util.Comparator;
import java.util.List;
import java.util.stream.IntStream;

/** Tests blocks of consecutive values for random order, by their ranks. */
final class RankRandomnessCheck {
  /** In standard deviations. Random values exceed it about once in a million tests. */
  private static final double MAX_DEVIATION = 5;

  private RankRandomnessCheck() {}

  /**
   * Returns whether neighbouring values are uncorrelated, and all blocks have the same mean rank.
   * The first test finds sorted values and runs; the second finds drift between the blocks.
   */
  static <T> boolean isRandom(List<List<T>> blocks, Comparator<T> order) {
    double[] ranks = centredRanks(blocks.stream().flatMap(List::stream).toList(), order);
    double squares = 0;
    double products = 0;
    for (int i = 0; i < ranks.length; i++) {
      squares += ranks[i] * ranks[i];
      products += i > 0 ? ranks[i - 1] * ranks[i] : 0;
    }
    double variance = squares / ranks.length;
    int next = 0;
    for (List<T> block : blocks) {
      double sum = 0;
      for (int i = 0; i < block.size(); i++) {
        sum += ranks[next++];
      }
      if (Math.abs(sum) > MAX_DEVIATION * Math.sqrt(variance * block.size())) {
        return false;
      }
    }
    return Math.abs(products) <= MAX_DEVIATION * variance * Math.sqrt(ranks.length);
  }

  /** The ranks minus their mean. Equal values share a rank. */
  private static <T> double[] centredRanks(List<T> values, Comparator<T> order) {
    List<Integer> sorted =
        IntStream.range(0, values.size())
            .boxed()
            .sorted(Comparator.comparing(values::get, order))
            .toList();
    double[] ranks = new double[values.size()];
    int from = 0;
    while (from < ranks.length) {
      T value = values.get(sorted.get(from));
      int to = from + 1;
      while (to < ranks.length && order.compare(value, values.get(sorted.get(to))) == 0) {
        to++;
      }
      for (int position : sorted.subList(from, to)) {
        ranks[position] = (from + to - ranks.length) / 2.0;
      }
      from = to;
    }
    return ranks;
  }
}
