package io.quorate.pytorch;

import ai.djl.ndarray.NDArray;
import ai.djl.ndarray.NDManager;
import ai.djl.ndarray.types.DataType;
import ai.djl.ndarray.types.Shape;
import ai.djl.pytorch.jni.JniUtils;
import java.util.concurrent.locks.ReentrantLock;
import java.util.function.Supplier;

/**
 * Gives each computation of a network its own random numbers.
 *
 * <p>PyTorch has one generator for the whole process, so random computations take turns. Whether a
 * network is random cannot be seen from its blocks, since some hide their dropout. Therefore, the
 * first computation finds out, and networks without random layers run in parallel from then on.
 */
final class TorchRandomSeeder {
  private static final ReentrantLock GENERATOR = new ReentrantLock();

  private enum Draws {
    UNKNOWN,
    NONE,
    SOME
  }

  /** Written under the lock. Never leaves {@code SOME}. */
  private volatile Draws draws = Draws.UNKNOWN;

  /** Runs {@code work} alone, with random numbers that follow from the seed. */
  static <T> T seeded(long seed, Supplier<T> work) {
    GENERATOR.lock();
    try {
      // Some initializers use a generator of DJL. This call seeds both.
      TorchEngine.instance().setRandomSeed(Long.hashCode(seed));
      JniUtils.setSeed(seed);
      return work.get();
    } finally {
      GENERATOR.unlock();
    }
  }

  /** Computes a loss with random numbers that follow from the seed, if there are any. */
  TorchLoss compute(long seed, NDManager arrays, Supplier<TorchLoss> work) {
    if (draws == Draws.NONE) {
      return work.get();
    }
    return seeded(
        seed,
        () -> {
          TorchLoss loss = work.get();
          // Even a random layer draws nothing for an empty batch.
          if (draws == Draws.UNKNOWN && loss.weight() > 0) {
            long next = draw(arrays);
            JniUtils.setSeed(seed);
            draws = next == draw(arrays) ? Draws.NONE : Draws.SOME;
          }
          return loss;
        });
  }

  private static long draw(NDManager arrays) {
    try (NDArray number = arrays.randomInteger(0, 1L << 62, new Shape(1), DataType.INT64)) {
      return number.getLong();
    }
  }
}
