package io.quorate.replication.training.node;

import io.quorate.core.Environment;
import io.quorate.core.IndeterminateException;
import io.quorate.core.RefusedException;
import io.quorate.core.callback.ReplyFuture;
import io.quorate.core.future.FailureInspector;
import io.quorate.core.lifecycle.Scope;
import io.quorate.replication.checkpoint.CheckpointInfo;
import io.quorate.replication.training.Optimizer;
import io.quorate.replication.training.core.MasterCore;
import io.quorate.replication.training.core.MasterSettings;
import java.util.Objects;
import java.util.concurrent.CompletableFuture;
import java.util.function.Consumer;
import java.util.function.Function;

/**
 * Serves the calls that take effect with the next checkpoint of a running job: saving now, and
 * changing the rate. Owned by the master's event loop.
 */
public final class CheckpointRequestHandler {
  private final Environment environment;
  private final Scope loop;
  private final StateSaver saver;
  private final Optimizer optimizer;

  /** Completes with the receiver of inputs once the master leads. */
  private final CompletableFuture<Consumer<MasterCore.Input>> leading = new CompletableFuture<>();

  /** Completes with the step of the next requested checkpoint, as it begins. */
  private CompletableFuture<Long> requested = new CompletableFuture<>();

  CheckpointRequestHandler(
      Environment environment, Scope loop, StateSaver saver, Optimizer optimizer) {
    this.environment = environment;
    this.loop = loop;
    this.saver = saver;
    this.optimizer = optimizer;
  }

  /** Saves a checkpoint as soon as possible. Thread-safe. */
  public CompletableFuture<CheckpointInfo> checkpoint() {
    if (saver.saves() == MasterSettings.Saves.NEVER) {
      throw new IllegalStateException("the job has no store: call MasterBuilder.checkpoints");
    }
    return request(1, step -> saver.nextSave());
  }

  /** Multiplies the rate from a checkpoint on, and returns its step. Thread-safe. */
  public CompletableFuture<Long> scaleRate(double factor) {
    if (!(factor > 0) || Double.isInfinite(factor)) {
      throw new IllegalArgumentException("factor must be finite and above 0, was " + factor);
    }
    // Throws here, instead of failing the job, if the optimizer cannot change its rate.
    Objects.requireNonNull(optimizer.withRateFactor(factor), "withRateFactor returned null");
    return request(
        factor,
        step ->
            saver.saves() == MasterSettings.Saves.NEVER
                ? CompletableFuture.completedFuture(step)
                : saver.nextSave().handle((saved, failure) -> durable(step, failure)));
  }

  private static long durable(long step, Throwable failure) {
    if (failure != null) {
      throw new IndeterminateException(
          "the rate has changed at step "
              + step
              + ", but a new master would lose the change until a checkpoint succeeds: "
              + FailureInspector.text(FailureInspector.cause(failure)));
    }
    return step;
  }

  private <T> CompletableFuture<T> request(
      double factor, Function<Long, CompletableFuture<T>> outcome) {
    Function<Consumer<MasterCore.Input>, CompletableFuture<T>> begin =
        core -> {
          CompletableFuture<T> result = requested.thenCompose(outcome);
          if (!requested.isDone()) {
            core.accept(new MasterCore.Checkpoint(factor));
          }
          return result;
        };
    return ReplyFuture.of(environment, loop.call(() -> leading.thenCompose(begin)));
  }

  /** Passes waiting and later requests to {@code core}. */
  void open(Consumer<MasterCore.Input> core) {
    leading.complete(core);
  }

  /** The checkpoint of {@code step} serves all requests so far. */
  void served(long step) {
    CompletableFuture<Long> served = requested;
    requested = new CompletableFuture<>();
    served.complete(step);
  }

  /** Refuses waiting and later requests. */
  void close(String reason) {
    requested.completeExceptionally(new RefusedException(reason));
  }
}
