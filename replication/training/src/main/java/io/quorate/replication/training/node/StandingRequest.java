package io.quorate.replication.training.node;

import io.quorate.core.Environment;
import io.quorate.core.NodeId;
import io.quorate.core.lifecycle.Scope;
import io.quorate.replication.training.core.JobState;
import io.quorate.replication.training.core.RunChangeRule;
import io.quorate.replication.training.core.RunChangeRule.Survey;
import io.quorate.replication.training.core.RunRecord;
import java.util.List;
import java.util.Optional;
import java.util.TreeMap;
import java.util.TreeSet;
import java.util.concurrent.CompletableFuture;
import java.util.function.LongConsumer;
import java.util.stream.Stream;

/**
 * Keeps one node's request while the node has its job open, and begins the requested attempt once
 * the {@link RunChangeRule} grants it. Owned by the job's loop.
 *
 * <p>A request is in the node's memory and report, and never outlives its process. A requesting
 * node reads the reports of the others every 5 s.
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
  private volatile List<NodeId> blockers = List.of();

  /** A participant that had no request. While that holds, no other running node is asked. */
  private Optional<NodeId> objector = Optional.empty();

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

  /** The running nodes that did not make the request at the last poll. Thread-safe. */
  List<NodeId> blockers() {
    return blockers;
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
    blockers = List.of();
    objector = Optional.empty();
  }

  private void poll() {
    isPolling = grant.isPresent();
    if (isPolling) {
      // The ledger repeats its writes, and fails only when it closes.
      scope.then(ask(ledger.state()), (done, closed) -> scope.later(POLL_NANOS, this::poll));
    }
  }

  private CompletableFuture<JobState> ask(JobState state) {
    List<NodeId> participants = state.nodes().participants();
    Optional<NodeId> only = objector.filter(participants::contains);
    List<NodeId> all =
        Stream.concat(participants.stream(), ledger.run().nodes().stream()).distinct().toList();
    Survey empty = new Survey(new TreeMap<>(), new TreeSet<>(), ledger.isOnlyMember());
    // An unreachable participant counts as stopped only if it fails each poll for a while.
    List<NodeId> watched =
        participants.stream()
            .filter(node -> only.equals(Optional.of(node)) || !poll.hasAnswered(node))
            .toList();
    return poll.collect(state, only.isPresent() ? watched : all, empty)
        .thenCompose(survey -> {
          objector =
              only.map(List::of).orElse(participants).stream()
                  .filter(node -> !node.equals(self) && poll.hasAnswered(node))
                  .filter(node -> !survey.requests().containsKey(node))
                  .findFirst();
          if (only.isEmpty()) {
            return decide(state, survey);
          }
          blockers = objector.stream().toList();
          return objector.isEmpty() ? ask(state) : CompletableFuture.completedFuture(state);
        });
  }

  private CompletableFuture<JobState> decide(JobState state, Survey survey) {
    if (grant.isEmpty() || request.orElseThrow().after() != state.attempt()) {
      return CompletableFuture.completedFuture(state);
    }
    RunRequest own = request.orElseThrow();
    Grant granting = grant.get();
    survey.requests().put(self, new RunChangeRule.Request(own.laterRun(), own.arguments()));
    RunChangeRule.Verdict verdict = RunChangeRule.decide(state, self, survey);
    blockers = verdict.blockers();
    if (verdict.supersededBy() > 0) {
      outrun.accept(verdict.supersededBy());
    }
    return verdict.starters().isEmpty()
        ? CompletableFuture.completedFuture(state)
        : ledger.decide((run, now) ->
            now.attempt() == own.after() && request.equals(Optional.of(own))
                ? granting.apply(run, now, verdict.starters())
                : run);
  }
}
