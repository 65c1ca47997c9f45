package io.quorate.parquet;

import java.util.Arrays;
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
    double products = 0;
    for (int i = 1; i < ranks.length; i++) {
      products += ranks[i - 1] * ranks[i];
    }
    return !drifts(blocks, ranks)
        && Math.abs(products) <= MAX_DEVIATION * variance(ranks) * Math.sqrt(ranks.length);
  }

  /** Returns whether the mean rank of some block differs from that of all values. */
  static <T> boolean drifts(List<List<T>> blocks, Comparator<T> order) {
    return drifts(blocks, centredRanks(blocks.stream().flatMap(List::stream).toList(), order));
  }

  /**
   * The largest distance of a block's mean rank from that of all values, in deviations of a rank.
   */
  static <T> double largestShift(List<List<T>> blocks, Comparator<T> order) {
    double[] ranks = centredRanks(blocks.stream().flatMap(List::stream).toList(), order);
    double largest = 0;
    int next = 0;
    for (List<T> block : blocks) {
      double mean = Arrays.stream(ranks, next, next + block.size()).average().orElse(0);
      largest = Math.max(largest, Math.abs(mean));
      next += block.size();
    }
    return largest == 0 ? 0 : largest / Math.sqrt(variance(ranks));
  }

  private static <T> boolean drifts(List<List<T>> blocks, double[] ranks) {
    double variance = variance(ranks);
    int next = 0;
    for (List<T> block : blocks) {
      double sum = Arrays.stream(ranks, next, next + block.size()).sum();
      if (Math.abs(sum) > MAX_DEVIATION * Math.sqrt(variance * block.size())) {
        return true;
      }
      next += block.size();
    }
    return false;
  }

  private static double variance(double[] ranks) {
    return Arrays.stream(ranks).map(rank -> rank * rank).sum() / ranks.length;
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
