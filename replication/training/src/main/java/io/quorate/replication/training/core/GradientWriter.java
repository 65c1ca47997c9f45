package io.quorate.replication.training.core;

import io.quorate.replication.training.GradientFunction;
import io.quorate.replication.training.Loss;
import io.quorate.replication.training.StepContext;
import io.quorate.replication.training.TrainingException;
import io.quorate.replication.training.buffer.BufferGradient;
import io.quorate.replication.training.codec.FloatVectorKernels;
import java.nio.FloatBuffer;
import java.util.Arrays;
import java.util.Objects;

/**
 * Writes the gradient that a worker holds in a round, for a lane and for an {@link ArrayReplica}.
 */
final class GradientWriter {
  private final float[] values;
  private int filled;
  private boolean finite = true;

  private GradientWriter(float[] values) {
    this.values = values;
  }

  /**
   * Replaces the content of {@code into} with the gradient of {@code batch}.
   *
   * @throws TrainingException if the gradient is not finite
   * @throws Exception what the function throws
   */
  static <B> Loss write(
      GradientFunction<B> function, float[] parameters, B batch, float[] into, StepContext context)
      throws Exception {
    if (function instanceof BufferGradient<B> buffered) {
      GradientWriter writer = new GradientWriter(into);
      Loss loss = buffered.put(parameters, batch, writer::append, context);
      Arrays.fill(into, writer.filled, into.length, 0);
      requireFinite(writer.finite);
      return requireLoss(loss);
    }
    Arrays.fill(into, 0);
    Loss loss = requireLoss(function.compute(parameters, batch, into, context));
    requireFinite(FloatVectorKernels.isFinite(into));
    return loss;
  }

  /** Checks each block while it is in the cache. */
  private void append(FloatBuffer entries) {
    while (entries.hasRemaining()) {
      int count = Math.min(FloatVectorKernels.BLOCK, entries.remaining());
      entries.get(values, filled, count);
      finite &= FloatVectorKernels.isFinite(values, filled, filled + count);
      filled += count;
    }
  }

  static Loss requireLoss(Loss loss) {
    return Objects.requireNonNull(loss, "the gradient function returned no loss");
  }

  static void requireFinite(boolean finite) {
    if (!finite) {
      throw new TrainingException("the gradient has NaN or infinity");
    }
  }
}
