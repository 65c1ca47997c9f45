package io.quorate.torch.binding;

import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionException;
import java.util.concurrent.Executor;
import java.util.concurrent.Executors;
import java.util.concurrent.ThreadFactory;
import java.util.function.Supplier;

/**
 * A platform thread with a stream of its own. libtorch keeps cuDNN's plans and OpenMP's threads for
 * each calling thread, so a computation is only warm on the thread that has run it before.
 */
public final class Lane implements AutoCloseable {
  private static final ThreadFactory THREADS =
      Thread.ofPlatform().name("quorate-torch-lane-", 0).daemon().stackSize(8 << 20).factory();

  private final Device device;
  private final Executor thread = Executors.newSingleThreadExecutor(THREADS);

  Lane(Device device) {
    this.device = device;
    run(device::useOwnStream);
  }

  /**
   * Runs {@link Device#attempt} on this lane. An interrupt does not end the wait, because the
   * operations may still use the caller's memory.
   */
  public <T> T call(Supplier<T> operations) {
    try {
      return CompletableFuture.supplyAsync(() -> device.attempt(operations), thread).join();
    } catch (CompletionException e) {
      if (e.getCause() instanceof Error error) {
        throw error;
      }
      throw e.getCause() instanceof RuntimeException cause ? cause : e;
    }
  }

  /** As {@link #call}, without a result. */
  public void run(Runnable operations) {
    call(() -> {
      operations.run();
      return this;
    });
  }

  /** Returns the lane to its device. Call this once. */
  @Override
  public void close() {
    device.release(this);
  }
}
