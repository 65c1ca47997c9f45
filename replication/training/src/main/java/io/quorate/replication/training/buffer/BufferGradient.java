package io.quorate.replication.training.buffer;

import io.quorate.replication.training.GradientFunction;
import io.quorate.replication.training.Loss;
import io.quorate.replication.training.StepContext;
import java.nio.FloatBuffer;

/** A gradient function whose gradients are in native buffers, which saves clearing and adding. */
public interface BufferGradient<B> extends GradientFunction<B> {
  /**
   * As {@link #compute}, but puts the entries in order. Those that remain count as zero.
   *
   * @param gradient with arbitrary content
   */
  Loss put(float[] parameters, B batch, FloatBuffer gradient, StepContext context) throws Exception;
}
