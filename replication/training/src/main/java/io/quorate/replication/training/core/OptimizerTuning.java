package io.quorate.replication.training.core;

import static io.quorate.core.codec.format.Formats.FLOAT64;
import static io.quorate.core.codec.format.Formats.INT64;
import static io.quorate.core.codec.format.Formats.record;
import static io.quorate.core.codec.format.Formats.versioned;
import static java.lang.invoke.MethodHandles.lookup;

import io.quorate.core.codec.Codec;
import io.quorate.replication.training.Optimizer;

/**
 * The changes to the optimizer since the job began. They belong to its state.
 *
 * <pre>
 *  int8     version         1
 *  float64  rateFactor
 *  int64    optimizerStart
 * </pre>
 *
 * @param rateFactor multiplies the optimizer's rates
 * @param optimizerStart the step at which the optimizer's state was empty
 */
public record OptimizerTuning(double rateFactor, long optimizerStart) {
  public static final OptimizerTuning NONE = new OptimizerTuning(1, 0);

  /** The fields without the version, as they are in messages. */
  static final Codec<OptimizerTuning> FIELDS =
      record(lookup(), OptimizerTuning.class, FLOAT64, INT64);

  private static final Codec<OptimizerTuning> FORMAT =
      versioned(1, "tuning of the optimizer", FIELDS);

  public Optimizer applyTo(Optimizer optimizer) {
    Optimizer scaled = rateFactor == 1 ? optimizer : optimizer.withRateFactor(rateFactor);
    return optimizerStart == 0 ? scaled : scaled.startingAt(optimizerStart);
  }

  public byte[] encode() {
    return FORMAT.encode(this);
  }

  public static OptimizerTuning decode(byte[] bytes) {
    return FORMAT.decode(bytes);
  }
}
