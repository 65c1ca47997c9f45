package io.quorate.examples.tabular;

/**
 * Makes the mean of each column 0 and its standard deviation 1, as they are among the rows for
 * training.
 *
 * @param means by column
 * @param factors by column: one over the standard deviation, 1 for a column that never changes
 */
public record Scaling(float[] means, float[] factors) {
  /** The scaling of {@code rows}, which are read once and must not be empty. */
  public static Scaling of(Iterable<float[]> rows) {
    double[] sums = {};
    double[] squares = {};
    long count = 0;
    for (float[] row : rows) {
      if (count++ == 0) {
        sums = new double[row.length];
        squares = new double[row.length];
      }
      for (int column = 0; column < sums.length; column++) {
        sums[column] += row[column];
        squares[column] += (double) row[column] * row[column];
      }
    }
    float[] means = new float[sums.length];
    float[] factors = new float[sums.length];
    for (int column = 0; column < sums.length; column++) {
      double mean = sums[column] / count;
      double variance = squares[column] / count - mean * mean;
      means[column] = (float) mean;
      factors[column] = variance > 1e-12 ? (float) (1 / Math.sqrt(variance)) : 1;
    }
    return new Scaling(means, factors);
  }

  public float[] apply(float[] numbers) {
    float[] scaled = new float[numbers.length];
    for (int i = 0; i < numbers.length; i++) {
      scaled[i] = (numbers[i] - means[i]) * factors[i];
    }
    return scaled;
  }
}
