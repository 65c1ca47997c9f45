package io.quorate.replication.training.node;

import io.quorate.core.callback.Failures;
import io.quorate.core.callback.Scope;
import io.quorate.replication.checkpoint.CheckpointInfo;
import io.quorate.replication.checkpoint.CheckpointStore;
import io.quorate.replication.training.TrainingException;
import io.quorate.replication.training.TrainingModel;
import java.util.Comparator;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Executor;
import java.util.function.Supplier;
import java.util.function.ToDoubleFunction;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Validates checkpoints one at a time, and keeps the best one pinned. The models are read from the
 * store, so a waiting checkpoint needs no memory. Owned by the master's event loop.
 */
final class BestCheckpoint {
  private static final Logger log =
      LoggerFactory.getLogger("io.quorate.replication.training.TrainingMaster");

  private final Scope scope;
  private final Executor thread;
  private final CheckpointStore store;
  private final ToDoubleFunction<TrainingModel> validation;

  /** Completes when all validations so far have ended. */
  private CompletableFuture<Void> idle = CompletableFuture.completedFuture(null);

  /** The newest checkpoint whose validation has not begun; it is pinned. */
  private Optional<CheckpointInfo> waiting = Optional.empty();

  private Optional<CheckpointInfo> best = Optional.empty();
  private double bestLoss = Double.POSITIVE_INFINITY;

  /** The failure of the first validation that has failed; null if there is none. */
  private Throwable failure;

  BestCheckpoint(
      Scope scope,
      Executor thread,
      CheckpointStore store,
      ToDoubleFunction<TrainingModel> validation) {
    this.scope = scope;
    this.thread = thread;
    this.store = store;
    this.validation = validation;
  }

  /**
   * Finds the best checkpoint of earlier masters. No pin is removed, since a user may have set it.
   */
  void resume(String job) {
    then(
        () ->
            store
                .list()
                .thenComposeAsync(
                    all -> {
                      CompletableFuture<Void> chain = CompletableFuture.completedFuture(null);
                      // Oldest first, since old checkpoints are deleted first.
                      for (CheckpointInfo info :
                          all.stream()
                              .sorted(Comparator.comparingLong(CheckpointInfo::step))
                              .toList()) {
                        if (StateShards.jobOf(info).filter(job::equals).isPresent()) {
                          chain = chain.thenCompose(done -> validateOld(info));
                        }
                      }
                      return chain;
                    },
                    scope));
  }

  /** Pins a checkpoint as soon as it is the best one, since training goes on and deletes others. */
  private CompletableFuture<Void> validateOld(CheckpointInfo info) {
    Optional<CheckpointInfo> former = best;
    double formerLoss = bestLoss;
    return validate(info)
        .thenCompose(loser -> loser.equals(Optional.of(info)) ? done() : store.pin(info.id()))
        .handleAsync(
            (pinned, problem) -> {
              if (problem != null) {
                report(problem);
                best = former;
                bestLoss = formerLoss;
              }
              return null;
            },
            scope);
  }

  /** Validates {@code info}, unless a newer checkpoint arrives before its turn. */
  void offer(CheckpointInfo info) {
    Optional<CheckpointInfo> skipped = waiting;
    waiting = Optional.of(info);
    scope.then(store.pin(info.id()), (done, problem) -> report(problem));
    if (skipped.isPresent()) {
      scope.then(store.unpin(skipped.get().id()), (done, problem) -> report(problem));
      return;
    }
    then(
        () -> {
          CheckpointInfo next = waiting.orElseThrow();
          waiting = Optional.empty();
          return validate(next)
              .thenCompose(
                  loser ->
                      loser.map(worse -> store.unpin(worse.id())).orElseGet(BestCheckpoint::done));
        });
  }

  /** Compares {@code info} with the best checkpoint, and returns the worse of the two. */
  private CompletableFuture<Optional<CheckpointInfo>> validate(CheckpointInfo info) {
    return TrainingModel.read(store, info)
        .thenCompose(model -> scope.blocking(thread, () -> validation.applyAsDouble(model)))
        .handleAsync(
            (loss, problem) -> {
              report(problem);
              if (problem != null || !(loss < bestLoss)) {
                return Optional.of(info);
              }
              Optional<CheckpointInfo> former = best;
              best = Optional.of(info);
              bestLoss = loss;
              log.info("best checkpoint step={} loss={}", info.step(), loss);
              return former;
            },
            scope);
  }

  private void then(Supplier<CompletableFuture<Void>> work) {
    idle =
        idle.thenComposeAsync(done -> work.get(), scope)
            .handleAsync(
                (done, problem) -> {
                  report(problem);
                  return null;
                },
                scope);
  }

  private void report(Throwable problem) {
    if (problem != null) {
      log.warn("checkpoint not validated reason={}", Failures.text(Failures.cause(problem)));
      failure = failure == null ? Failures.cause(problem) : failure;
    }
  }

  private static CompletableFuture<Void> done() {
    return CompletableFuture.completedFuture(null);
  }

  /** The best checkpoint after the validations that are due; fails if none has succeeded. */
  CompletableFuture<Optional<CheckpointInfo>> best() {
    return idle.thenApply(
        done -> {
          if (best.isEmpty() && failure != null) {
            throw new TrainingException(
                "no checkpoint could be validated: " + Failures.text(failure), failure);
          }
          return best;
        });
  }
}
