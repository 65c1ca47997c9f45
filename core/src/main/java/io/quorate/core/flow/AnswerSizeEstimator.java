package io.quorate.core.flow;

/** Estimates the size of the next answer from recent ones. Not thread-safe. */
public final class AnswerSizeEstimator {
  private static final int FIRST_BYTES = 16 << 10;

  /** A single huge answer must not hold back many small reads, so this is a mean and no maximum. */
  private static final int SAMPLES = 8;

  private int bytes = FIRST_BYTES;
  private int seen;

  /** Creates an estimate that is large until the first answer. */
  public AnswerSizeEstimator() {}

  /** Records the size of an answer. */
  public void saw(int answerBytes) {
    seen = Math.min(SAMPLES, seen + 1);
    bytes += (answerBytes - bytes) / seen;
  }

  /** The expected size. */
  public int bytes() {
    return bytes;
  }
}
