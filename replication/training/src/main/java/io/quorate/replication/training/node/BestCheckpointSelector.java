package io.quorate.replication.training.node;

import io.quorate.core.IndeterminateException;
import io.quorate.core.future.FailureInspector;
import io.quorate.core.future.FutureCombinators;
import io.quorate.core.lifecycle.Scope;
import io.quorate.replication.checkpoint.CheckpointId;
import io.quorate.replication.checkpoint.CheckpointInfo;
import io.quorate.replication.checkpoint.CheckpointStore;
import io.quorate.replication.training.TrainingException;
import io.quorate.replication.training.TrainingModel;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.Iterator;
import java.util.List;
import java.util.Optional;
import java.util.Set;
import java.util.TreeSet;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Executor;
import java.util.function.Supplier;
import java.util.function.ToDoubleFunction;
import java.util.stream.Stream;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Validates checkpoints one at a time, and keeps the best one pinned. The models are read from the
 * store, so a waiting checkpoint needs no memory. Owned by the master's event loop.
 */
final class BestCheckpointSelector {
  private static final Logger log = LoggerFactory.getLogger(BestCheckpointSelector.class);

  private record Candidate(CheckpointInfo info, double loss) {}

  private final Scope scope;
  private final Executor thread;
  private final CheckpointStore store;
  private final JobRun run;
  private final ToDoubleFunction<TrainingModel> validation;

  /** The name on this job's pins, which tells them from the pins of users. */
  private final String holder;

  /** Completes when all validations so far have ended. */
  private CompletableFuture<Void> idle = CompletableFuture.completedFuture(null);

  /** Completes when the pins in the archive await their validation. New checkpoints go first. */
  private CompletableFuture<Void> archived = done();

  /**
   * The checkpoints that this master has validated or queued before {@link #archived} completes.
   */
  private final Set<CheckpointId> known = new TreeSet<>();

  /** The newest checkpoint whose validation has not begun; it is pinned. */
  private Optional<CheckpointInfo> waiting = Optional.empty();

  private Optional<CheckpointInfo> best = Optional.empty();
  private double bestLoss = Double.POSITIVE_INFINITY;

  /** The pinned checkpoints of earlier runs that this master has found and kept so far. */
  private final List<CheckpointInfo> previousRun = new ArrayList<>();

  /** No run from this number on has finished. */
  private long unfinishedSince;

  /** The failure of the first validation that has failed; null if there is none. */
  private Throwable failure;

  BestCheckpointSelector(
      Scope scope,
      Executor thread,
      CheckpointStore store,
      JobRun run,
      ToDoubleFunction<TrainingModel> validation) {
    this.scope = scope;
    this.thread = thread;
    this.store = store;
    this.run = run;
    this.holder = "best of " + run.job();
    this.validation = validation;
  }

  /**
   * Finds the best checkpoint of earlier masters, and removes their other pins.
   *
   * @param unfinishedSince no run from this number on has finished
   */
  void resume(long unfinishedSince) {
    this.unfinishedSince = unfinishedSince;
    then(() ->
        store
            .list()
            .thenComposeAsync(this::validateAll, scope)
            .thenCompose(
                all -> pinFirst(ranked(all)).thenComposeAsync(done -> unpinLosers(all), scope)));
    archived =
        idle.thenCompose(_ -> store.pinnedBy(holder))
            .thenCompose(
                pinned -> store.list().thenComposeAsync(here -> resumePins(pinned, here), scope))
            .handleAsync(
                (done, problem) -> {
                  report(problem);
                  return done;
                },
                scope);
  }

  /** Unpins old runs, and validates the pinned checkpoints that this master has not seen. */
  private CompletableFuture<Void> resumePins(List<CheckpointId> pinned, List<CheckpointInfo> here) {
    List<CheckpointInfo> otherRuns =
        here.stream().filter(info -> run.isOtherRun(info) && pinned.contains(info.id())).toList();
    then(() -> keepPreviousRun(otherRuns));
    otherRuns.forEach(info -> known.add(info.id()));
    return FutureCombinators.all(
        pinned.stream().filter(id -> !known.contains(id)).map(this::recover).toList());
  }

  /** Pins the copy at once: on a new machine, only the archive has this checkpoint and its pin. */
  private CompletableFuture<Void> recover(CheckpointId id) {
    return store
        .fetch(id)
        .thenCompose(
            info -> pin(info).thenRunAsync(() -> then(() -> compareRecovered(info)), scope))
        .handleAsync(
            (done, problem) -> {
              report(problem);
              return done;
            },
            scope);
  }

  private CompletableFuture<Void> compareRecovered(CheckpointInfo info) {
    if (run.isOtherRun(info)) {
      return keepPreviousRun(List.of(info));
    }
    return lossOf(info)
        .thenComposeAsync(
            loss -> loss.isNaN() ? done() : keepBetter(new Candidate(info, loss)), scope);
  }

  /**
   * Unpins all earlier runs but the latest, and the latest that has finished. Their best
   * checkpoints are the fallback if this run fails or turns out worse, and the losses of two runs
   * cannot be compared. A day may be repeated because its result was bad, so a repetition also
   * keeps a run before that day.
   */
  private CompletableFuture<Void> keepPreviousRun(List<CheckpointInfo> pinned) {
    previousRun.addAll(pinned);
    List<Long> kept =
        List.of(
            latestRunBefore(Long.MAX_VALUE),
            latestRunBefore(unfinishedSince),
            latestRunBefore(Math.min(unfinishedSince, run.firstOfDay())));
    List<CheckpointInfo> older =
        previousRun.stream().filter(info -> !kept.contains(JobRun.numberOf(info))).toList();
    previousRun.removeAll(older);
    return FutureCombinators.all(older.stream().map(this::unpin).toList());
  }

  /** Returns -1 if there is none. */
  private long latestRunBefore(long number) {
    return previousRun.stream()
        .mapToLong(JobRun::numberOf)
        .filter(each -> each < number)
        .max()
        .orElse(-1);
  }

  private CompletableFuture<List<Candidate>> validateAll(List<CheckpointInfo> all) {
    List<Candidate> candidates = new ArrayList<>();
    CompletableFuture<Void> chain = done();
    // Oldest first, since old checkpoints are deleted first.
    for (CheckpointInfo info :
        all.stream().sorted(Comparator.comparingLong(CheckpointInfo::step)).toList()) {
      if (!run.isOtherRun(info)
          && StateShardCodec.jobOf(info).filter(run.job()::equals).isPresent()) {
        known.add(info.id());
        chain =
            chain
                .thenCompose(done -> lossOf(info))
                .thenAccept(loss -> candidates.add(new Candidate(info, loss)));
      }
    }
    return chain.thenApply(done -> candidates);
  }

  private static Iterator<Candidate> ranked(List<Candidate> candidates) {
    return candidates.stream()
        .filter(each -> each.loss() < Double.POSITIVE_INFINITY)
        .sorted(Comparator.comparingDouble(Candidate::loss))
        .iterator();
  }

  /** A checkpoint whose validation has failed may be the best one, so it keeps its pin. */
  private CompletableFuture<Void> unpinLosers(List<Candidate> candidates) {
    return FutureCombinators.all(
        candidates.stream()
            .filter(each -> !Double.isNaN(each.loss()))
            .map(each -> unpin(each.info()))
            .toList());
  }

  /** A pin that too few peers have taken is no reason to prefer a worse checkpoint. */
  private CompletableFuture<Void> pin(CheckpointInfo info) {
    return store
        .pin(info.id(), holder)
        .exceptionallyCompose(problem -> {
          if (!(FailureInspector.cause(problem) instanceof IndeterminateException)) {
            return CompletableFuture.failedFuture(problem);
          }
          log.warn(
              "pin not confirmed job={} reason={}", run.job(), FailureInspector.reason(problem));
          return done();
        });
  }

  private CompletableFuture<Void> unpin(CheckpointInfo info) {
    boolean needed =
        Stream.concat(best.stream(), waiting.stream()).anyMatch(own -> own.id().equals(info.id()));
    return needed ? done() : store.unpin(info.id(), holder);
  }

  /** Pins the first candidate that training has not deleted meanwhile. */
  private CompletableFuture<Void> pinFirst(Iterator<Candidate> candidates) {
    if (!candidates.hasNext()) {
      return done();
    }
    Candidate first = candidates.next();
    return pin(first.info())
        .thenRunAsync(() -> adopt(first), scope)
        .exceptionallyComposeAsync(
            problem -> {
              report(problem);
              return pinFirst(candidates);
            },
            scope);
  }

  private void adopt(Candidate better) {
    best = Optional.of(better.info());
    bestLoss = better.loss();
    log.info("best checkpoint step={} loss={}", better.info().step(), bestLoss);
  }

  /** Validates {@code info}, unless a newer checkpoint arrives before its turn. */
  void offer(CheckpointInfo info) {
    if (!archived.isDone()) {
      known.add(info.id());
    }
    Optional<CheckpointInfo> skipped = waiting;
    waiting = Optional.of(info);
    scope.then(pin(info), (done, problem) -> report(problem));
    if (skipped.isPresent()) {
      scope.then(unpin(skipped.get()), (done, problem) -> report(problem));
      return;
    }
    then(() -> {
      CheckpointInfo next = waiting.orElseThrow();
      waiting = Optional.empty();
      return lossOf(next).thenComposeAsync(loss -> keepBetter(new Candidate(next, loss)), scope);
    });
  }

  /** Compares {@code candidate} with the best checkpoint, and unpins the worse of the two. */
  private CompletableFuture<Void> keepBetter(Candidate candidate) {
    if (!(candidate.loss() < bestLoss)) {
      return unpin(candidate.info());
    }
    Optional<CheckpointInfo> former = best;
    adopt(candidate);
    return former.map(this::unpin).orElseGet(BestCheckpointSelector::done);
  }

  /** The loss of a checkpoint; NaN only if its validation fails. */
  private CompletableFuture<Double> lossOf(CheckpointInfo info) {
    return TrainingModel.read(store, info)
        .thenCompose(model -> scope.blocking(thread, () -> validation.applyAsDouble(model)))
        .handleAsync(
            (loss, problem) -> {
              report(problem);
              if (problem != null) {
                return Double.NaN;
              }
              return loss.isNaN() ? Double.POSITIVE_INFINITY : loss;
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
      log.warn(
          "checkpoint not validated reason={}",
          FailureInspector.text(FailureInspector.cause(problem)));
      failure = failure == null ? FailureInspector.cause(problem) : failure;
    }
  }

  private static CompletableFuture<Void> done() {
    return CompletableFuture.completedFuture(null);
  }

  /** The best checkpoint after the validations that are due; fails if none has succeeded. */
  CompletableFuture<Optional<CheckpointInfo>> best() {
    return archived
        .thenCompose(_ -> idle)
        .thenApply(done -> {
          if (best.isEmpty() && failure != null) {
            throw new TrainingException(
                "no checkpoint could be validated: " + FailureInspector.text(failure), failure);
          }
          return best;
        });
  }
}
