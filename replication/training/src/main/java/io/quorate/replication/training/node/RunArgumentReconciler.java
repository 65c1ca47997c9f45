package io.quorate.replication.training.node;

import io.quorate.core.NodeId;
import io.quorate.core.admin.Report;
import io.quorate.core.catalog.Phase;
import io.quorate.core.cluster.ClusterNode;
import io.quorate.core.future.FailureInspector;
import io.quorate.core.lifecycle.Scope;
import io.quorate.core.status.HealthFinding;
import io.quorate.replication.training.TrainingException;
import io.quorate.replication.training.core.JobState;
import io.quorate.replication.training.core.RunInputs;
import io.quorate.replication.training.node.RunDataOpener.Opened;
import java.util.List;
import java.util.Locale;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.function.Consumer;
import java.util.stream.Collectors;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Compares the arguments of one node with its job's record. The node enters the recorded run with
 * the recorded steps and data. Other data or settings are only a {@link StandingRequest}, and so is
 * the retry of a failed run. Owned by the job's loop.
 */
final class RunArgumentReconciler {
  private static final Logger log = LoggerFactory.getLogger(RunArgumentReconciler.class);

  /** The time in which nodes that start together make their requests. */
  private static final long REQUEST_NANOS = 30_000_000_000L;

  /** The node's part in the job. */
  interface Outcomes {
    /** The node belongs to the attempt of {@code state}. */
    void enter(JobState state, RunData<?> data);

    /** The node waits for a later run, and can compute gradients for the active one meanwhile. */
    void assist(JobState state, RunData<?> data);

    /** The node waits for other nodes to make its request. */
    void waiting();

    /**
     * No node is left to open the awaited run, since all others await {@code run} or later ones.
     */
    void superseded(long run);

    /** The node has reported its outcome, and has no request left. */
    void satisfied();

    /** The node cannot take part in the attempt of {@code state}. */
    void refuse(JobState state, Throwable error);
  }

  private final NodeId self;
  private final Scope scope;
  private final JobLedger ledger;
  private final RunArguments arguments;
  private final boolean acceptsOtherSettings;
  private final RunDataOpener opener;
  private final Outcomes outcomes;
  private final StandingRequest standing;
  private final RunWaitMonitor waitMonitor;

  /** The state in which the application has found its run. */
  private Optional<JobState> first = Optional.empty();

  /** True if the application has its outcome, and the node only upholds its request. */
  private boolean isBackground;

  /** The difference that keeps this node out of the active attempt; empty if there is none. */
  private volatile String obstacle = "";

  /** True once the present request has waited for {@link #REQUEST_NANOS}. */
  private volatile boolean isOverdue;

  /** The attempt and phase that were compared last; empty if the next state must be compared. */
  private Optional<List<Object>> compared = Optional.empty();

  /** The attempt and nodes for which the request was last counted. A removal may complete it. */
  private Optional<List<Object>> counted = Optional.empty();

  /** Counts the comparisons, so that the late result of an earlier one is ignored. */
  private long round;

  /** The later run, or 0, whose request is being timed; empty before the first request. */
  private Optional<Long> timed = Optional.empty();

  private boolean isClosed;
  private boolean hasRequested;
  private volatile boolean waitsForRun;

  RunArgumentReconciler(
      ClusterNode cluster,
      DataReader reader,
      JobLedger ledger,
      JobFactory factory,
      Outcomes outcomes) {
    this.self = cluster.environment().self();
    this.scope = reader.scope();
    this.ledger = ledger;
    this.arguments = factory.arguments();
    this.acceptsOtherSettings = factory.acceptsOtherSettings();
    this.opener = new RunDataOpener(reader, ledger, factory);
    this.outcomes = outcomes;
    this.standing = new StandingRequest(cluster.environment(), scope, ledger, this::outrun);
    this.waitMonitor =
        new RunWaitMonitor(
            cluster.environment(), scope, ledger, arguments.options().limits().stepTimeout());
  }

  /** Upholds the request of {@code ended}. Call this before {@link #open}. */
  void succeed(RunArgumentReconciler ended) {
    first = ended.first;
    isBackground = true;
  }

  /** Returns whether the node requests a successor of an attempt that has ended. */
  boolean outlastsAttempt() {
    return standing
        .current()
        .filter(request -> request.laterRun() == 0)
        .flatMap(request -> ledger.state().find(its -> its.attempt() == request.after()))
        .filter(its -> its.phase() != Phase.ACTIVE)
        .isPresent();
  }

  /** Drops a request that was made before the attempt of {@code state}. */
  void reached(JobState state) {
    if (standing.current().filter(request -> request.after() != state.attempt()).isPresent()) {
      standing.withdraw();
      obstacle = "";
      waitMonitor.waits(false);
    }
  }

  private void outrun(long run) {
    if (isOverdue) {
      outcomes.superseded(run);
    }
  }

  /** Describes the node's own data. Must complete before the first {@link #compare}. */
  CompletableFuture<?> open() {
    return opener
        .describe()
        .thenCompose(described -> ledger.decide((run, state) -> run.open(self)));
  }

  /** The node's request, as fields of its report. Thread-safe. */
  Report report() {
    Optional<String> stall =
        finding()
            .filter(any -> waitMonitor.isOverdue())
            .map(wait -> wait.problem() + ": " + wait.cause() + "; " + wait.remedy());
    return standing.current().map(RunRequest::report).orElse(Report.EMPTY).with("stalled", stall);
  }

  /** Describes a long wait that keeps the node from training. Thread-safe. */
  Optional<HealthFinding> finding() {
    return standing
        .current()
        .filter(any -> isOverdue)
        .map(request -> finding(request, standing.blockers()));
  }

  private HealthFinding finding(RunRequest request, List<NodeId> blockers) {
    return new HealthFinding(
        "node " + self + " waits for other nodes of training job " + ledger.job(),
        "it requests "
            + request.summary()
            + (blockers.isEmpty() ? "" : ", which is blocked by " + blockers),
        remedy(request, blockers));
  }

  /** A node that is restarted after a failure requests a retry again, whatever its arguments. */
  private String remedy(RunRequest request, List<NodeId> blockers) {
    if (!request.summary().equals(RunRequest.RETRY)) {
      return "open the job in the same way on its other nodes, or restart "
          + self
          + " with their arguments";
    }
    return blockers.isEmpty()
        ? "open the job on another node too"
        : blockers.stream()
            .map(NodeId::value)
            .collect(Collectors.joining(", ", "restart ", " too"));
  }

  /** Withdraws this node's request, and ignores comparisons that are under way. */
  CompletableFuture<?> close() {
    round++;
    isClosed = true;
    standing.withdraw();
    waitMonitor.waits(false);
    return hasRequested
        ? ledger.decide((run, state) -> run.withdraw(self))
        : CompletableFuture.allOf();
  }

  /** Makes the next {@link #compare} act even on the same attempt. */
  void reset() {
    compared = Optional.empty();
  }

  /** Acts on {@code state}, whose run is at most the last one that the node accepts. */
  void compare(JobState state) {
    boolean isEarlier = !arguments.accepts(state);
    reached(state);
    if (isEarlier && isBackground) {
      outcomes.satisfied();
      return;
    } else if (isEarlier) {
      requestRun();
    } else if (first.isEmpty()) {
      first = Optional.of(state);
    }
    waitsForRun = isEarlier;
    waitMonitor.waits(waitsForRun || !obstacle.isEmpty());
    List<Object> key = List.of(state.attempt(), state.phase());
    if (compared.equals(Optional.of(key))) {
      return;
    }
    compared = Optional.of(key);
    long number = ++round;
    if (!isEarlier) {
      then(number, state, opener.open(state), opened -> decide(state, opened));
    } else if (state.phase() == Phase.ACTIVE && state.nodes().participants().contains(self)) {
      assist(number, state);
    }
  }

  private <T> void then(long number, JobState state, CompletableFuture<T> step, Consumer<T> next) {
    scope.then(
        step,
        (value, failure) -> {
          if (number == round && failure == null) {
            next.accept(value);
          } else if (number == round) {
            standing.withdraw();
            outcomes.refuse(state, FailureInspector.cause(failure));
          }
        });
  }

  private void requestRun() {
    List<Object> key = List.of(ledger.state().attempt(), ledger.state().nodes());
    if (counted.equals(Optional.of(key))) {
      return;
    }
    time(arguments.plan().run());
    counted = Optional.of(key);
    hasRequested = true;
    if (ledger.state().attempt() > 0) {
      standing.make(
          RunRequest.ofRun(ledger.state().attempt(), arguments.plan().run()),
          Optional.of((run, now, starters) ->
              run.grant(
                  now, starters, arguments.newRun(now, opener.own()), Optional.of(opener.own()))));
    }
    scope.then(
        ledger.decide((run, now) ->
            now.attempt() == 0 || now.plan().run() < arguments.plan().run()
                ? run.request(now, self, arguments.newRun(now, opener.own()), opener.own())
                : run),
        (state, failure) -> {
          if (failure != null) {
            outcomes.refuse(JobState.NONE, failure);
          } else if (waitsForRun) {
            outcomes.waiting();
          }
        });
  }

  /** Times the request for {@code laterRun}, or with 0 the request for a change or a retry. */
  private void time(long laterRun) {
    if (!timed.equals(Optional.of(laterRun))) {
      timed = Optional.of(laterRun);
      isOverdue = false;
      scope.later(REQUEST_NANOS, () -> expire(laterRun));
    }
  }

  private void expire(long laterRun) {
    if (isClosed || !timed.equals(Optional.of(laterRun))) {
      return;
    }
    isOverdue = true;
    finding().ifPresent(wait -> log.warn("{}: {}", wait.problem(), wait.cause()));
    if (laterRun == 0) {
      reset();
      ledger.announce();
    }
  }

  /** Without this, a job of two nodes would lose its only worker. */
  private void assist(long number, JobState state) {
    scope.then(
        opener.open(state),
        (opened, failure) -> {
          String reason = failure == null ? opened.difference() : FailureInspector.reason(failure);
          if (number == round && reason.isEmpty()) {
            outcomes.assist(state, opened.data());
          } else if (number == round) {
            log.info("node does not assist the earlier run reason={}", reason);
          }
        });
  }

  private void decide(JobState state, Opened opened) {
    if (arguments.hasOtherSteps(state, ledger.run().inputsOf(state))) {
      // The run goes on without this node, which may be a canary.
      outcomes.refuse(JobState.NONE, otherSteps(state));
      return;
    }
    String missed = obstacle;
    obstacle = state.phase() == Phase.ACTIVE ? opened.difference() : "";
    waitMonitor.waits(!obstacle.isEmpty());
    boolean requests = !opened.difference().isEmpty() || isRetry(state);
    if (requests) {
      uphold(state, opened);
    } else {
      standing.withdraw();
    }
    if (!obstacle.isEmpty()) {
      outcomes.waiting();
      if (!hasRestartedInto(state)) {
        refuseWhenStalled(round, state, opened);
      }
    } else if (state.phase() == Phase.ACTIVE) {
      outcomes.enter(state, opened.data());
    } else if (isBackground && !requests) {
      outcomes.satisfied();
    } else if (!isBackground && (!requests || isOverdue)) {
      conclude(state, opened, missed);
    }
  }

  private TrainingException otherSteps(JobState state) {
    return new TrainingException(
        String.format(
            Locale.ROOT,
            "job %s has an unnumbered run of %d steps, but was opened with %s: call steps(%2$d) for"
                + " that run, or run(1) on the master's builder to train a new one",
            ledger.job(),
            state.plan().steps(),
            arguments.length()));
  }

  /**
   * Returns whether this node took part in the run before it opened the job. Its difference then
   * belongs to a deployment, which may take any time.
   */
  private boolean hasRestartedInto(JobState state) {
    return counted.isEmpty() && isAsFound(state) && state.nodes().participants().contains(self);
  }

  private void refuseWhenStalled(long number, JobState state, Opened opened) {
    waitMonitor.whenStalled(
        () -> number == round,
        () -> {
          if (awaitsDeployment(state, opened)) {
            refuseWhenStalled(number, state, opened);
          } else {
            outcomes.refuse(state, stalled());
          }
        });
  }

  /**
   * Returns whether only the settings differ, in a job that has run before and accepts other
   * settings. A deployment can then save the run, unless a node has moved on to a later run.
   */
  private boolean awaitsDeployment(JobState state, Opened opened) {
    Optional<String> recordedData = ledger.run().inputsOf(state).map(RunInputs::data);
    return acceptsOtherSettings
        && state.attempt() > 1
        && opened.inputs().map(RunInputs::data).equals(recordedData)
        && ledger.run().requests().stream().noneMatch(its -> its.run() > state.plan().run());
  }

  private TrainingException stalled() {
    return new TrainingException(
        "node "
            + self
            + " has "
            + obstacle
            + "; the run has taken no step for "
            + arguments.options().limits().stepTimeout().toSeconds()
            + " s. Give all nodes the same data and settings, and begin a new run");
  }

  /** Gives the application the outcome of an attempt that has ended. */
  private void conclude(JobState ended, Opened opened, String missed) {
    if (ended.phase() == Phase.FAILED) {
      outcomes.refuse(ended, ledger.failureOf(ended));
    } else if (missed.isEmpty() || !isOverdue) {
      outcomes.enter(ended, opened.data());
    } else {
      outcomes.refuse(
          ended,
          new TrainingException(
              "node "
                  + self
                  + " has "
                  + missed
                  + "; to change a run, open it in this way on all of its nodes"));
    }
  }

  private boolean isRetry(JobState state) {
    return isAsFound(state) && first.orElseThrow().phase() == Phase.FAILED;
  }

  private boolean isAsFound(JobState state) {
    return first.orElseThrow().attempt() == state.attempt();
  }

  private void uphold(JobState state, Opened opened) {
    // Serves 0.4.0 alone, whose nodes agree on a retry only with this text.
    String length = state.plan().run() > 0 ? "" : arguments.length();
    RunRequest request =
        new RunRequest(
            state.attempt(),
            0,
            String.join(" ", length, arguments.plan().settings(), opened.difference()).strip(),
            opened.difference().isEmpty() ? RunRequest.RETRY : opened.difference());
    time(0);
    StandingRequest.Grant grant =
        (run, now, starters) ->
            run.grant(
                now,
                starters,
                opener.planOf(state, opened),
                RunDataOpener.inputsOf(run, now, opened));
    // Nodes that were cut off during a change must not undo it while its supporters are down.
    standing.make(request, Optional.of(grant).filter(any -> isAsFound(state)));
  }
}
