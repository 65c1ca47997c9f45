package io.quorate.replication.training.core;

import io.quorate.core.codec.ByteReader;
import io.quorate.core.codec.ByteWriter;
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
  private static final int VERSION = 1;

  public Optimizer applyTo(Optimizer optimizer) {
    Optimizer scaled = rateFactor == 1 ? optimizer : optimizer.withRateFactor(rateFactor);
    return optimizerStart == 0 ? scaled : scaled.startingAt(optimizerStart);
  }

  public byte[] encode() {
    return new ByteWriter().int8(VERSION).float64(rateFactor).int64(optimizerStart).toByteArray();
  }

  public static OptimizerTuning decode(byte[] bytes) {
    ByteReader in = new ByteReader(bytes);
    in.expectVersion(VERSION, "tuning of the optimizer");
    OptimizerTuning tuning = new OptimizerTuning(in.float64(), in.int64());
    in.expectEnd();
    return tuning;
  }
}
