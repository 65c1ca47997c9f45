package io.quorate.replication.training.node;

import io.quorate.core.Environment;
import io.quorate.core.NodeId;
import io.quorate.core.lifecycle.Scope;
import io.quorate.replication.training.core.JobState;
import io.quorate.replication.training.core.RunRecord;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.function.LongConsumer;
import java.util.stream.Stream;

/**
 * Keeps one node's request while the node has its job open, and begins the requested attempt once
 * all running nodes of the job agree. Owned by the job's loop.
 *
 * <p>A request is in the agreed record for 30 s, where a majority grants it. It also stays in the
 * node's memory and report, and never outlives its process. A requesting node reads the reports of
 * the others every 5 s. A node that was outvoted never begins an attempt in this way.
 */
final class StandingRequest {
  private static final long POLL_NANOS = 5_000_000_000L;

  /** The requested attempt, with the nodes that begin it. */
  interface Grant {
    RunRecord apply(RunRecord run, JobState state, List<NodeId> starters);
  }

  private final NodeId self;
  private final Scope scope;
  private final JobLedger ledger;
  private final RunRequestPoll poll;
  private final LongConsumer outrun;
  private volatile Optional<RunRequest> request = Optional.empty();
  private Optional<Grant> grant = Optional.empty();
  private boolean isPolling;

  /** Tells {@code outrun} the lowest run of the other nodes, if all of them await later ones. */
  StandingRequest(Environment environment, Scope scope, JobLedger ledger, LongConsumer outrun) {
    this.self = environment.self();
    this.scope = scope;
    this.ledger = ledger;
    this.poll = new RunRequestPoll(environment, scope, ledger.job());
    this.outrun = outrun;
  }

  /** Thread-safe. */
  Optional<RunRequest> current() {
    return request;
  }

  /** Replaces the request. Without a grant, it only supports the equal request of another node. */
  void make(RunRequest next, Optional<Grant> granting) {
    request = Optional.of(next);
    grant = granting;
    if (!isPolling) {
      poll();
    }
  }

  void withdraw() {
    request = Optional.empty();
    grant = Optional.empty();
  }

  private void poll() {
    isPolling = grant.isPresent();
    if (isPolling) {
      JobState state = ledger.state();
      scope.then(
          poll.collect(state, ledger.run().nodes()).thenCompose(others -> decide(state, others)),
          // The ledger repeats its writes, and fails only when it closes.
          (done, closed) -> scope.later(POLL_NANOS, this::poll));
    }
  }

  private CompletableFuture<JobState> decide(JobState state, Map<NodeId, RunRequest> others) {
    if (others.isEmpty() || grant.isEmpty() || request.orElseThrow().after() != state.attempt()) {
      return CompletableFuture.completedFuture(state);
    }
    RunRequest own = request.orElseThrow();
    if (others.values().stream().allMatch(own::agreesWith)) {
      Grant granting = grant.get();
      List<NodeId> starters =
          Stream.concat(Stream.of(self), others.keySet().stream()).sorted().toList();
      return ledger.decide(
          (run, now) ->
              now.attempt() == own.after() && request.equals(Optional.of(own))
                  ? granting.apply(run, now, starters)
                  : run);
    }
    long lowest = others.values().stream().mapToLong(RunRequest::laterRun).min().orElseThrow();
    if (own.laterRun() > 0 && lowest > own.laterRun()) {
      outrun.accept(lowest);
    }
    return CompletableFuture.completedFuture(state);
  }
}
