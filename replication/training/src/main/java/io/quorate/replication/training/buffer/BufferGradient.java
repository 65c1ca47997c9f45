package io.quorate.replication.training.buffer;

import io.quorate.replication.training.GradientFunction;
import io.quorate.replication.training.Loss;
import io.quorate.replication.training.StepContext;
import java.nio.FloatBuffer;
import java.util.function.Consumer;

/**
 * A gradient function whose gradients are in native buffers, which saves clearing and adding. It
 * only copies the parameters, so they may be the master's own, and change during an obsolete call.
 */
public interface BufferGradient<B> extends GradientFunction<B> {
  /**
   * As {@link #compute}, but passes on the entries in order. Those that remain count as zero.
   *
   * @param gradient copies the remaining entries of each buffer
   */
  Loss put(float[] parameters, B batch, Consumer<FloatBuffer> gradient, StepContext context)
      throws Exception;
}
