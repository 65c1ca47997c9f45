package io.quorate.examples.embeddings;

import io.quorate.replication.parameters.ParameterTable;
import io.quorate.replication.parameters.RowGradientFunction;
import io.quorate.replication.parameters.RowKeys;
import io.quorate.replication.parameters.RowOptimizer;
import io.quorate.replication.parameters.Rows;
import io.quorate.replication.training.Loss;
import io.quorate.replication.training.StepContext;
import java.util.Arrays;
import java.util.List;
import java.util.function.LongConsumer;

/**
 * Predicts the next area that a user visits. Each combination of up to four visited areas has a row
 * with a score for each area. The area with the highest sum wins. The sum includes the area's
 * popularity, which is in the parameters that all workers have in full. Trained by leaving out each
 * of a visitor's areas in turn.
 */
final class NextAreaModel implements RowGradientFunction<List<Visitor>> {
  private static final int MAX_COMBINED = 4;

  /** Only the first areas of longer histories are used, to limit the number of combinations. */
  private static final int MAX_HISTORY = 12;

  private static final int AREA_BITS = 12;

  private final ParameterTable table;
  private final int areas;

  /** Creates a model for areas with the numbers 1 to {@code areas}. */
  NextAreaModel(int areas) {
    this.areas = areas;
    this.table =
        ParameterTable.of("combinations", areas)
            .withOptimizer(RowOptimizer.adagrad(0.1))
            .withInitialScale(0);
  }

  ParameterTable table() {
    return table;
  }

  int parameters() {
    return areas;
  }

  /** Assigns a unique number to each combination of up to four areas. */
  static void combinations(int[] history, LongConsumer key) {
    int[] sorted = Arrays.copyOf(history, Math.min(history.length, MAX_HISTORY));
    Arrays.sort(sorted);
    extend(sorted, 0, 0, 1, key);
  }

  private static void extend(int[] sorted, int from, long before, int size, LongConsumer key) {
    for (int i = from; i < sorted.length; i++) {
      long combined = before << AREA_BITS | sorted[i];
      key.accept(combined);
      if (size < MAX_COMBINED) {
        extend(sorted, i + 1, combined, size + 1, key);
      }
    }
  }

  @Override
  public void keys(List<Visitor> batch, RowKeys keys) {
    for (Visitor visitor : batch) {
      int[] known = visitor.known();
      for (int next : known) {
        combinations(Visitor.without(known, next), key -> keys.add(table, key));
      }
    }
  }

  @Override
  public Loss compute(
      float[] popularity, List<Visitor> batch, Rows rows, float[] sum, StepContext context) {
    float[] values = rows.values(table);
    float[] sums = rows.gradientSums(table);
    double loss = 0;
    int examples = 0;
    int[] use = {0};
    int[] offsets = new int[1_000];
    for (Visitor visitor : batch) {
      int[] known = visitor.known();
      for (int next : known) {
        int[] history = Visitor.without(known, next);
        int[] count = {0};
        combinations(history, key -> offsets[count[0]++] = rows.offset(table, use[0]++));
        float[] scores = scores(popularity, values, offsets, count[0]);
        loss += toGradient(scores, history, next);
        examples++;
        float weight = weight(count[0]);
        for (int i = 0; i < areas; i++) {
          sum[i] += scores[i];
          scores[i] *= weight;
        }
        for (int k = 0; k < count[0]; k++) {
          for (int i = 0, at = offsets[k]; i < areas; i++) {
            sums[at + i] += scores[i];
          }
        }
      }
    }
    return new Loss(loss, examples);
  }

  /** Normalizes the sum, so that long histories do not get larger scores. */
  private static float weight(int combinations) {
    return (float) (1 / Math.sqrt(Math.max(1, combinations)));
  }

  private float[] scores(float[] popularity, float[] values, int[] offsets, int count) {
    float[] scores = new float[areas];
    for (int k = 0; k < count; k++) {
      for (int i = 0, at = offsets[k]; i < areas; i++) {
        scores[i] += values[at + i];
      }
    }
    float weight = weight(count);
    for (int i = 0; i < areas; i++) {
      scores[i] = popularity[i] + weight * scores[i];
    }
    return scores;
  }

  /** Replaces the scores by the gradient of the loss; returns the loss. */
  private static double toGradient(float[] scores, int[] history, int next) {
    for (int seen : history) {
      scores[seen - 1] = Float.NEGATIVE_INFINITY;
    }
    float best = Float.NEGATIVE_INFINITY;
    for (float score : scores) {
      best = Math.max(best, score);
    }
    double sum = 0;
    for (int i = 0; i < scores.length; i++) {
      scores[i] = (float) StrictMath.exp(scores[i] - best);
      sum += scores[i];
    }
    for (int i = 0; i < scores.length; i++) {
      scores[i] /= (float) sum;
    }
    double loss = -StrictMath.log(Math.max(scores[next - 1], 1e-30));
    scores[next - 1] -= 1;
    return loss;
  }

  /**
   * The number of areas ranked before {@code next} for a user with this history, excluding the
   * history.
   *
   * @param rows the rows of the history's {@link #combinations}, concatenated
   */
  int rank(float[] popularity, float[] rows, int[] history, int next) {
    int[] offsets = new int[rows.length / areas];
    Arrays.setAll(offsets, k -> k * areas);
    float[] scores = scores(popularity, rows, offsets, offsets.length);
    for (int seen : history) {
      scores[seen - 1] = Float.NEGATIVE_INFINITY;
    }
    int before = 0;
    for (float score : scores) {
      before += score > scores[next - 1] ? 1 : 0;
    }
    return before;
  }
}
