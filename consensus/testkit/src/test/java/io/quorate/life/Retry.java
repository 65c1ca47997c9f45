package io.quorate.life;

import io.quorate.core.Environment;
import java.util.concurrent.CompletableFuture;
import java.util.function.Supplier;

/** Repeats steps on a node, as an application does until its process ends. */
final class Retry {
  private Retry() {}

  /** Repeats {@code step} each second until it succeeds. */
  static void until(Environment node, Supplier<CompletableFuture<?>> step) {
    CompletableFuture.completedFuture(null)
        .thenCompose(begin -> step.get().thenRun(() -> {}))
        .whenComplete((done, failure) -> {
          if (failure != null) {
            later(node, 1_000, () -> until(node, step));
          }
        });
  }

  /** Runs {@code task} as a callback, unless the node has closed by then. */
  static void later(Environment node, long millis, Runnable task) {
    if (!node.ended().isDone()) {
      node.eventLoop("shop")
          .schedule(millis * 1_000_000, () -> node.callbackExecutor().execute(task));
    }
  }
}
