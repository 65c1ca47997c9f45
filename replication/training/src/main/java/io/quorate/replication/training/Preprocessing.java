package io.quorate.replication.training;

import java.util.Map;
import java.util.function.Function;

/**
 * A transformation of batches that depends on the training data, such as scaling or the encoding of
 * categories. A {@link TrainingJob} fits it once for each run, and stores the fitted values with
 * the run, its checkpoints and its {@linkplain Weights#preprocessing weights}.
 *
 * @param <R> a batch of raw rows
 * @param <B> a batch for the gradient function
 * @see BatchSource#preprocessed
 * @since 0.2.0
 */
public interface Preprocessing<R, B> {
  /**
   * Computes values such as means from the rows of the run, before its first step. May block.
   * Several nodes may call this at once; all of them then use the first result.
   *
   * @param epoch the batches of one epoch; may be iterated more than once
   * @return at most 131,072 characters in all keys and values
   */
  Map<String, String> fit(Iterable<R> epoch);

  /** The transformation with the {@code fitted} values. It must be pure and thread-safe. */
  Function<R, B> transform(Map<String, String> fitted);
}
