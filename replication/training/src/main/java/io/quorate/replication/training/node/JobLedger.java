package io.quorate.replication.training.node;

import io.quorate.core.AgreedValue;
import io.quorate.core.Environment;
import io.quorate.core.NodeId;
import io.quorate.core.Registration;
import io.quorate.core.admin.Admin;
import io.quorate.core.admin.Report;
import io.quorate.core.catalog.ComponentId;
import io.quorate.core.catalog.JobRecord;
import io.quorate.core.catalog.Phase;
import io.quorate.core.cluster.ClusterNode;
import io.quorate.core.future.FailureInspector;
import io.quorate.core.lifecycle.ClosingStage;
import io.quorate.core.lifecycle.Scope;
import io.quorate.core.lifecycle.StepRetryRule;
import io.quorate.core.maintenance.CatalogAccess;
import io.quorate.core.status.HealthFinding;
import io.quorate.core.status.StatusReportCodec;
import io.quorate.replication.cluster.BackgroundFailureLogger;
import io.quorate.replication.cluster.JobStoreRegistry;
import io.quorate.replication.training.BrokenReplicaException;
import io.quorate.replication.training.TrainingException;
import io.quorate.replication.training.core.DataDescription;
import io.quorate.replication.training.core.JobState;
import io.quorate.replication.training.core.JobStateCodec;
import io.quorate.replication.training.core.RunInputs;
import io.quorate.replication.training.core.RunRecord;
import io.quorate.replication.training.core.RunRecordCodec;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentSkipListMap;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.function.BiFunction;
import java.util.function.Supplier;
import java.util.function.UnaryOperator;
import java.util.regex.Pattern;

/**
 * One node's access to the agreed record of a job. It outlives the node's part in the job, so that
 * the node's report keeps showing the outcome. Thread-safe; the state belongs to {@link #LOOP}.
 */
final class JobLedger {
  /** The class of an exception and all text after it, as {@link Throwable#toString} joins them. */
  private static final Pattern EXCEPTION_MESSAGE =
      Pattern.compile("(?s)(\\.[A-Z][\\w$]*|Exception|Error): .*");

  static final String KIND = "training";
  static final String LOOP = "training-job";

  /** The report's flag for a node that has ended its part before it had an outcome. */
  private static final String LEFT = "left";

  private static final StepRetryRule INSISTING =
      StepRetryRule.pausing(100_000_000L, 2_000_000_000L);

  /** The ledgers of one node, by job. */
  private static final class Open {
    final Map<String, JobLedger> byJob = new ConcurrentSkipListMap<>();
  }

  /** This node's part in the job. */
  interface Observer {
    Observer NONE = new Observer() {};

    /** Receives each state that was read, on the loop. */
    default void observe(JobState state) {}

    /** The facts that only this node knows. */
    default Report report() {
      return Report.of("role", "none");
    }

    /** A problem of this node alone. */
    default Optional<HealthFinding> finding() {
      return Optional.empty();
    }

    /** Ends the part, since the application has opened the job again. */
    default CompletableFuture<Void> giveWay() {
      return CompletableFuture.allOf();
    }
  }

  private final Environment environment;
  private final String job;
  private final Scope scope;
  private final AgreedValue<JobRecord> record;
  private final AgreedValue<byte[]> runRecord;
  private final List<Registration> registrations = new CopyOnWriteArrayList<>();
  private volatile Observer observer = Observer.NONE;
  private volatile JobState state = JobState.NONE;

  /** Read after {@link #state} has last changed its attempt or its participants. */
  private volatile RunRecord run = RunRecord.NONE;

  /** The end of the last update. Updates do not overlap, so {@link #state} never goes back. */
  private CompletableFuture<?> last = CompletableFuture.completedFuture(null);

  private boolean refreshWaits;
  private volatile boolean hasLeft;

  /** The problem that has ended this node's part. The record drops its note with the next save. */
  private volatile Optional<HealthFinding> lastingProblem = Optional.empty();

  private volatile boolean isOnlyMember;

  JobLedger(ClusterNode cluster, String job) {
    this.environment = cluster.environment();
    this.job = job;
    this.scope = new Scope(environment.eventLoop(LOOP), environment.clock(), "job " + job);
    this.record = CatalogAccess.of(cluster).job(new ComponentId(KIND, job));
    this.runRecord = cluster.agreed("training-run." + job);
  }

  String job() {
    return job;
  }

  /**
   * Follows the record in place of the ledger of an earlier {@code open}.
   *
   * @return completes once the part of that ledger has ended
   */
  CompletableFuture<Void> follow(Observer part) {
    observer = part;
    Optional<JobLedger> earlier =
        Optional.ofNullable(environment.shared(Open.class, Open::new).byJob.put(job, this));
    CompletableFuture<Void> vacated =
        earlier.map(its -> its.observer).orElse(Observer.NONE).giveWay();
    earlier.ifPresent(JobLedger::release);
    registrations.add(
        Admin.of(environment)
            .register(KIND, job, () -> CompletableFuture.completedFuture(report())));
    registrations.add(record.watch(changed -> scope.execute(this::refresh)));
    // The node that has granted a request may fail before it has begun the attempt.
    registrations.add(
        runRecord.watch(changed ->
            BackgroundFailureLogger.watch(
                scope, "read the run of job " + job, decide((same, any) -> same))));
    registrations.add(
        ClosingStage.STORES.add(
            environment,
            () -> {
              release();
              return CompletableFuture.allOf();
            }));
    return vacated;
  }

  /** Reports the broken replica of this node until the job is opened again. */
  void reportBroken(BrokenReplicaException cause) {
    lastingProblem =
        Optional.of(
            new HealthFinding(
                "node " + environment.self() + " has left training job " + job,
                "its replica is broken: " + FailureInspector.reason(cause),
                "check the device of that node, and restart its process"));
  }

  /** Replaces the observer. */
  void attach(Observer part) {
    observer = part;
  }

  /** Releases the observer, which holds the model and the data. */
  void detach(boolean leaves) {
    hasLeft = leaves;
    observer = Observer.NONE;
  }

  private void release() {
    scope.close();
    registrations.forEach(Registration::close);
  }

  /** The newest state that this node has read. */
  JobState state() {
    return state;
  }

  RunRecord run() {
    return run;
  }

  /** Returns whether the cluster has no other node. */
  boolean isOnlyMember() {
    return isOnlyMember;
  }

  void listed(List<NodeId> members) {
    isOnlyMember = members.equals(List.of(environment.self()));
  }

  /** Passes the newest state to the observer again. */
  void announce() {
    observer.observe(state);
  }

  /** The failure of {@code failed}, with a remedy if a retry would read the same table version. */
  TrainingException failureOf(JobState failed) {
    return new TrainingException(
        "job " + job + " has failed: " + failed.note() + keptVersion(failed));
  }

  private String keptVersion(JobState failed) {
    return run.inputsOf(failed)
        .flatMap(inputs -> DataDescription.version(inputs.data()))
        .map(version ->
            "; a retry reads version "
                + version
                + " of the table again, so after a repair of the table begin a new run or a"
                + " repetition with MasterBuilder.run")
        .orElse("");
  }

  private void refresh() {
    if (!refreshWaits) {
      refreshWaits = true;
      scope.then(
          last,
          (earlier, never) -> {
            refreshWaits = false;
            BackgroundFailureLogger.watch(
                scope, "read the record of job " + job, update(same -> same));
          });
    }
  }

  /** As {@link #update(UnaryOperator)}, unless another attempt has begun. */
  CompletableFuture<JobState> update(long attempt, UnaryOperator<JobState> change) {
    return update(now -> now.attempt() == attempt ? change.apply(now) : now);
  }

  /**
   * Applies {@code change} atomically, and returns the result. Retries until a majority answers.
   */
  CompletableFuture<JobState> update(UnaryOperator<JobState> change) {
    return inTurn(() -> write(change).thenCompose(this::withRun));
  }

  /** Changes the run's record atomically, and begins the attempt that it has decided, if any. */
  CompletableFuture<JobState> decide(BiFunction<RunRecord, JobState, RunRecord> change) {
    return inTurn(() -> writeRun(change).thenCompose(this::readRun));
  }

  private record Records(JobState state, RunRecord run) {}

  private CompletableFuture<Records> withRun(JobState next) {
    return next.attempt() == state.attempt()
            && next.nodes().participants().equals(state.nodes().participants())
        ? CompletableFuture.completedFuture(new Records(next, run))
        : readRun(next);
  }

  private CompletableFuture<Records> readRun(JobState next) {
    return runRecord.read().thenApply(found -> new Records(next, runOf(found)));
  }

  private static RunRecord runOf(Optional<AgreedValue.Version<byte[]>> found) {
    return found.map(its -> RunRecordCodec.decode(its.value())).orElse(RunRecord.NONE);
  }

  /** Reads the run before the state, so that no decision is made for an outdated attempt. */
  private CompletableFuture<JobState> writeRun(BiFunction<RunRecord, JobState, RunRecord> change) {
    return runRecord
        .read()
        .thenCompose(found -> {
          RunRecord before = runOf(found);
          long version = found.map(AgreedValue.Version::version).orElse(0L);
          return write(now -> before.pending().map(now::begin).orElse(now))
              .thenCompose(now -> {
                RunRecord after =
                    before.pending().isPresent() ? before.begun() : change.apply(before, now);
                return after.equals(before)
                    ? CompletableFuture.completedFuture(now)
                    : runRecord
                        .compareAndSet(version, RunRecordCodec.encode(after))
                        .thenCompose(won -> writeRun(change));
              });
        });
  }

  private CompletableFuture<JobState> inTurn(Supplier<CompletableFuture<Records>> access) {
    return scope.call(() -> {
      CompletableFuture<JobState> result =
          last.thenCompose(earlier -> scope.repeat(access, INSISTING))
              .thenApplyAsync(this::learn, scope::finish);
      last = result.handle((done, seenByTheCaller) -> null);
      return result;
    });
  }

  private CompletableFuture<JobState> write(UnaryOperator<JobState> change) {
    return record
        .read()
        .thenCompose(found -> {
          JobState before =
              found.map(its -> JobStateCodec.decode(its.value())).orElse(JobState.NONE);
          JobState after = change.apply(before);
          if (after.equals(before)) {
            return CompletableFuture.completedFuture(before);
          }
          return record
              .compareAndSet(
                  found.map(AgreedValue.Version::version).orElse(0L), JobStateCodec.encode(after))
              .thenCompose(won -> won ? CompletableFuture.completedFuture(after) : write(change));
        });
  }

  private JobState learn(Records read) {
    JobState next = read.state;
    run = read.run;
    boolean moved =
        !next.nodes().equals(state.nodes())
            || !next.excused().equals(state.excused())
            || !next.master().equals(state.master());
    state = next;
    if (moved) {
      BackgroundFailureLogger.watch(scope, "place the checkpoints of job " + job, narrowStore());
    }
    observer.observe(next);
    if (next.attempt() == 0 && observer.equals(Observer.NONE)) {
      release();
    }
    return next;
  }

  /** Limits the job's store to the job's nodes. */
  CompletableFuture<Void> narrowStore() {
    return scope.repeat(
        () ->
            JobStoreRegistry.of(environment)
                .named(state.master().store())
                .map(store ->
                    store.placement().narrow(job, state.nodes().participants(), state.excused()))
                .orElseGet(CompletableFuture::allOf),
        INSISTING);
  }

  private Report report() {
    // The watch does not report that the job was dropped.
    scope.execute(this::refresh);
    JobState now = state;
    if (now.attempt() == 0) {
      return observer.report().with("state", "unknown");
    }
    boolean failed = now.phase() == Phase.FAILED;
    boolean finished = now.phase() == Phase.SUCCEEDED;
    Report report =
        Report.of("state", failed ? "failed" : finished ? "finished" : "running")
            .with("attempt", now.attempt())
            .with("run", now.plan().run())
            .with("step", now.step())
            .with("steps", Optional.of(now.plan().steps()).filter(steps -> steps < Long.MAX_VALUE))
            .with("data", run.inputsOf(now).map(RunInputs::data).filter(data -> !data.isEmpty()))
            .with("participants", now.nodes().participants())
            .with("checkpoint", now.checkpoint().map(saved -> saved.id().toString()))
            .with("holders", now.checkpoint().map(JobState.Saved::holders))
            .with(LEFT, Optional.of(hasLeft).filter(left -> left))
            .with(observer.report());
    List<HealthFinding> findings = new ArrayList<>(observer.finding().stream().toList());
    lastingProblem.ifPresent(findings::add);
    if (!finished && !now.note().isEmpty()) {
      report = report.with("cause", publicNote(now));
      findings.add(0, findingOf(now));
    }
    return findings.isEmpty()
        ? report
        : report.with(Report.from(StatusReportCodec.problems(findings)));
  }

  /**
   * The note up to the class of its first exception, whose message may quote a row. Every peer can
   * read reports.
   */
  private static String publicNote(JobState now) {
    return EXCEPTION_MESSAGE
        .matcher(now.note())
        .replaceFirst("$1; its message is in the job's log");
  }

  private HealthFinding findingOf(JobState now) {
    return now.phase() == Phase.FAILED
        ? new HealthFinding(
            "training job " + job + " has failed",
            publicNote(now),
            "correct the cause, and open the job again on its nodes" + keptVersion(now))
        : new HealthFinding(
            "training job " + job + " has a problem",
            publicNote(now),
            "check that the job's nodes run, with equal options and data");
  }
}
