package io.quorate.examples.systems;

import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.Collection;
import java.util.Comparator;
import java.util.List;
import java.util.stream.IntStream;

/**
 * A model that recommends pages visited by users with similar histories, as one dense layer: a row
 * with a 1 for each visited page gives a score for every page.
 *
 * <p>All parameters are multiples of 2^-19 and the sums stay below 32, so floats add up without
 * rounding. Every runtime therefore computes the same scores, whatever its order of additions.
 *
 * @param version increases with each model
 * @param pages the number of pages, which are numbered from 1
 * @param parameters for each page the weights to all pages, then the biases
 */
record RecommendationModel(int version, int pages, float[] parameters) {
  static final int LENGTH = 10;
  static final int MAX_PAGES = 511;

  private static final int WEIGHT_STEPS = 1 << 10;
  private static final int BIAS_STEPS = 1 << 19;

  /** Trains a model on the pages that users have visited. */
  static RecommendationModel train(int version, Collection<int[]> histories, int pages) {
    int[] visits = new int[pages];
    int[][] together = new int[pages][pages];
    for (int[] history : histories) {
      for (int one : history) {
        visits[one - 1]++;
        for (int other : history) {
          together[one - 1][other - 1] += one == other ? 0 : 1;
        }
      }
    }
    float[] parameters = new float[(pages + 1) * pages];
    for (int one = 0; one < pages; one++) {
      for (int other = 0; other < pages; other++) {
        double cosine =
            together[one][other] / Math.sqrt(Math.max(1, (double) visits[one] * visits[other]));
        parameters[one * pages + other] = (float) Math.round(cosine * WEIGHT_STEPS) / WEIGHT_STEPS;
      }
    }
    // Among pages with equal scores, the more popular one comes first.
    List<Integer> unpopularFirst =
        IntStream.range(0, pages)
            .boxed()
            .sorted(Comparator.comparingInt((Integer page) -> visits[page]))
            .toList();
    for (int rank = 0; rank < pages; rank++) {
      parameters[pages * pages + unpopularFirst.get(rank)] = (float) (rank + 1) / BIAS_STEPS;
    }
    return new RecommendationModel(version, pages, parameters);
  }

  float[] row(Collection<Integer> visited) {
    float[] row = new float[pages];
    visited.forEach(page -> row[page - 1] = 1);
    return row;
  }

  float[] scores(float[] row) {
    float[] scores = new float[pages];
    System.arraycopy(parameters, pages * pages, scores, 0, pages);
    for (int one = 0; one < pages; one++) {
      for (int other = 0; row[one] != 0 && other < pages; other++) {
        scores[other] += row[one] * parameters[one * pages + other];
      }
    }
    return scores;
  }

  /** The ten pages with the highest scores that are not among {@code visited}. */
  static List<Integer> best(float[] scores, Collection<Integer> visited) {
    List<Integer> pages = new ArrayList<>();
    for (int page = 1; page <= scores.length; page++) {
      if (!visited.contains(page)) {
        pages.add(page);
      }
    }
    pages.sort(Comparator.comparingDouble(page -> -scores[page - 1]));
    return List.copyOf(pages.subList(0, Math.min(LENGTH, pages.size())));
  }

  byte[] encode() {
    ByteBuffer out = ByteBuffer.allocate(8 + Float.BYTES * parameters.length);
    out.putInt(version).putInt(pages).asFloatBuffer().put(parameters);
    return out.array();
  }

  static RecommendationModel decode(ByteBuffer in) {
    int bytes = in.remaining();
    int version = in.getInt();
    int pages = in.getInt();
    if (pages < 1 || pages > MAX_PAGES || in.remaining() != Float.BYTES * (pages + 1) * pages) {
      throw new IllegalArgumentException("no model: " + bytes + " bytes");
    }
    float[] parameters = new float[(pages + 1) * pages];
    in.asFloatBuffer().get(parameters);
    return new RecommendationModel(version, pages, parameters);
  }
}
