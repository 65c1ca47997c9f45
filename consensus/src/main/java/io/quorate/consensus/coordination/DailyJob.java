package io.quorate.consensus.coordination;

import io.quorate.consensus.replica.FinalFailureClassifier;
import io.quorate.consensus.store.ConsistentStore;
import io.quorate.consensus.store.Kept;
import io.quorate.consensus.store.lease.LeaseHandoffWait;
import io.quorate.core.Environment;
import io.quorate.core.Metrics;
import io.quorate.core.Registration;
import io.quorate.core.admin.Report;
import io.quorate.core.argument.Text;
import io.quorate.core.callback.BlockingWaitGuard;
import io.quorate.core.callback.CallbackObserver;
import io.quorate.core.future.FailureInspector;
import io.quorate.core.lifecycle.Scope;
import java.time.Duration;
import java.time.Instant;
import java.time.LocalDate;
import java.time.LocalDateTime;
import java.time.LocalTime;
import java.time.ZoneId;
import java.time.ZonedDateTime;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.function.Consumer;
import java.util.function.Function;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Runs a job once a day on one of all participating processes. A run needs the lock of the job, and
 * ends with an entry in its {@link DailyHistory}. State is owned by the loop.
 */
final class DailyJob implements Registration {
  private static final Logger log = LoggerFactory.getLogger(DailyJob.class);

  /** The longest time for which closing waits for a run and its record. */
  static final Duration CLOSE_TIMEOUT = Duration.ofSeconds(30);

  /** Limits the effect of changes to the wall clock. */
  private static final Duration LONGEST_PAUSE = Duration.ofSeconds(30);

  private static final Duration RETRY = Duration.ofSeconds(5);

  /** The time that a running job waits in line for the lock that it has lost. */
  private static final Duration RETAKE = Duration.ofMinutes(1);

  private static final Duration RETAKE_PAUSE = Duration.ofMillis(100);

  private static final String RUNS = "daily_job_runs_total";
  private static final String OVERRUNS = "daily_job_overruns_total";

  private final Environment environment;
  private final Scope scope;
  private final DailyHistory history;
  private final Function<Duration, CompletableFuture<Optional<Kept>>> lock;
  private final String name;
  private final LocalTime time;
  private final ZoneId zone;
  private final Consumer<? super DailyRun> job;

  /** The last run of this process, or the last recorded one before it joined; initially null. */
  private volatile DailyHistory.Result lastRun;

  private final Metrics.Counter completed;
  private final Metrics.Counter failures;
  private final Metrics.Counter overruns;

  /** True on the thread of a run, which must not wait for its own end. */
  private final ThreadLocal<Boolean> insideRun = ThreadLocal.withInitial(() -> false);

  /** Completes when the job is closed and has no run in progress, or its environment has closed. */
  private final CompletableFuture<Void> stopped = new CompletableFuture<>();

  /** The last day and time that needs no run, as far as this process knows; initially null. */
  private LocalDateTime settled;

  /** The last day and time before this process joined; initially null. */
  private LocalDateTime joined;

  /** The lock while the job runs on this process; otherwise null. */
  private Kept running;

  /** True if the last attempt to reach the group failed, so that this is logged once. */
  private boolean failing;

  /** The number of runs that have started on this process. */
  private long runs;

  DailyJob(
      ConsistentStore<String, String> store,
      Function<Duration, CompletableFuture<Optional<Kept>>> lock,
      String name,
      LocalTime time,
      ZoneId zone,
      Consumer<? super DailyRun> job) {
    this.environment = store.environment();
    this.scope =
        new Scope(
            environment.eventLoop("store"),
            environment.clock(),
            "daily job " + name,
            this::abandon);
    this.history = new DailyHistory(store, name, zone);
    this.lock = lock;
    this.name = name;
    this.time = time;
    this.zone = zone;
    this.job = job;
    Metrics metrics = environment.metrics();
    metrics.describe(RUNS, "Runs of a daily job that have ended on this process.");
    metrics.describe(OVERRUNS, "Runs of a daily job that had not ended when the next was due.");
    this.completed = metrics.counter(RUNS, "job", name, "result", "completed");
    this.failures = metrics.counter(RUNS, "job", name, "result", "failed");
    this.overruns = metrics.counter(OVERRUNS, "job", name);
  }

  DailyJob begin() {
    CallbackObserver.of(environment).supplied(CallbackObserver.Kind.DAILY_JOB, name);
    scope.execute(this::look);
    return this;
  }

  @Override
  public void close() {
    CompletableFuture<Void> ended = stop();
    if (mayWait()) {
      BlockingWaitGuard.await(ended, CLOSE_TIMEOUT.toNanos());
    }
  }

  /** Any thread: returns whether the caller may block until a run has ended. */
  boolean mayWait() {
    return !isCalledByRun() && BlockingWaitGuard.areAllowed(environment);
  }

  boolean isCalledByRun() {
    return insideRun.get();
  }

  /**
   * Any thread: starts no further run. Completes when a run in progress has ended and is recorded,
   * or after {@link #CLOSE_TIMEOUT}.
   */
  CompletableFuture<Void> stop() {
    scope.close();
    CompletableFuture<Void> ended = stopped.copy();
    scope.execute(() -> {
      if (running == null) {
        stopped.complete(null);
      } else {
        later(CLOSE_TIMEOUT, () -> stopWaiting(ended));
      }
    });
    return ended;
  }

  private void stopWaiting(CompletableFuture<Void> ended) {
    if (!ended.isDone()) {
      log.warn(
          "daily job closed before the end of its run was recorded, the run may be repeated job={}"
              + " waited={}",
          name,
          CLOSE_TIMEOUT);
      ended.complete(null);
    }
  }

  /** Any thread: ends all waits for a run, since the environment is about to stop its loops. */
  void abandon() {
    stopped.complete(null);
  }

  CompletableFuture<Void> stopped() {
    return stopped.copy();
  }

  /** The time of the run on {@code day}: later if a change of the clocks skips it. */
  private ZonedDateTime dueOn(LocalDate day) {
    return ZonedDateTime.of(day, time, zone);
  }

  private ZonedDateTime now() {
    return Instant.ofEpochMilli(environment.clock().wallMillis()).atZone(zone);
  }

  /** The day of the last run that is due at {@code now}. */
  private LocalDate lastDue(ZonedDateTime now) {
    LocalDate day = now.toLocalDate();
    // A change of the clocks may move yesterday's run past midnight.
    while (dueOn(day).isAfter(now)) {
      day = day.minusDays(1);
    }
    return day;
  }

  private void look() {
    if (scope.isClosed()) {
      return;
    }
    ZonedDateTime now = now();
    LocalDate day = lastDue(now);
    LocalDateTime due = LocalDateTime.of(day, time);
    joined = joined == null ? due : joined;
    if (due.equals(settled)) {
      Duration untilNext = Duration.between(now, dueOn(day.plusDays(1)));
      lookIn(untilNext.compareTo(LONGEST_PAUSE) < 0 ? untilNext : LONGEST_PAUSE);
      return;
    }
    scope.then(
        history.last(due),
        (last, error) -> {
          if (error != null) {
            failed(error);
          } else if (needsRun(last, due)) {
            take(due);
          } else {
            settle(last, due);
          }
        });
  }

  /**
   * Returns whether the run of {@code due} is incomplete. If the last run was less than a day
   * before {@code due}, the time or the zone of the job has changed. If it was much later, either
   * its clock or that of this process is wrong. In both cases the run was not missed, unless it
   * became due while this process was up.
   */
  private boolean needsRun(Optional<LocalDateTime> last, LocalDateTime due) {
    if (last.isEmpty()) {
      return false;
    }
    LocalDateTime done = last.get();
    boolean missed = !done.plusDays(1).isAfter(due);
    boolean isNext = settled != null && due.isAfter(settled) && !due.isAfter(settled.plusDays(1));
    return missed
        || done.isBefore(due) && due.isAfter(joined)
        || done.isAfter(due.plusDays(2)) && isNext;
  }

  private void settle(Optional<LocalDateTime> last, LocalDateTime due) {
    failing = false;
    if (last.isPresent() && settled == null) {
      // The process that has had the last run may be this one, before a restart.
      scope.then(
          history.result(),
          (result, error) -> {
            if (error == null) {
              lastRun = result.orElse(null);
              settled = due;
            }
            next(error);
          });
      return;
    } else if (last.isPresent()) {
      settled = due;
      look();
      return;
    }
    // A new job starts with its next run.
    scope.then(history.begin(joined), (put, error) -> next(error));
  }

  private void take(LocalDateTime due) {
    scope.then(
        lock.apply(Duration.ZERO),
        (held, error) -> {
          if (error != null) {
            failed(error);
          } else if (held.isEmpty()) {
            lookIn(RETRY);
          } else {
            confirm(due, held.get());
          }
        });
  }

  /** Checks again: another process may have completed the run before this one got the lock. */
  private void confirm(LocalDateTime due, Kept held) {
    scope.then(
        history.last(due),
        (last, error) -> {
          if (error != null || scope.isClosed() || !needsRun(last, due)) {
            held.close();
            next(error);
          } else {
            run(due, held);
          }
        });
  }

  private void run(LocalDateTime due, Kept held) {
    DailyRun run = new DailyRun(dueOn(due.toLocalDate()), held.fencingToken());
    failing = false;
    hold(held);
    log.info("daily job started job={} due={}", name, run.due());
    watch(++runs, dueOn(lastDue(now()).plusDays(1)));
    environment.blockingExecutor("daily-" + Text.nameOfPath(name)).execute(() -> perform(due, run));
  }

  /** Calls the job, on its own thread. */
  private void perform(LocalDateTime due, DailyRun run) {
    insideRun.set(true);
    try {
      job.accept(run);
      completed.increment();
      CallbackObserver.of(environment).returned(CallbackObserver.Kind.DAILY_JOB, name);
      noteRun(false);
      scope.execute(() -> end(due));
    } catch (Throwable e) {
      log.error("daily job failed job={} due={}", name, run.due(), e);
      noteRun(true);
      failures.increment();
      CallbackObserver.of(environment)
          .threw(CallbackObserver.Kind.DAILY_JOB, name, e.getClass().getName());
      scope.execute(() -> endAfterFailure(due));
    } finally {
      insideRun.remove();
    }
  }

  private void noteRun(boolean failed) {
    lastRun = new DailyHistory.Result(failed, environment.clock().wallMillis());
  }

  Report report() {
    DailyHistory.Result last = lastRun;
    Report report = Report.of("job", name);
    return last == null
        ? report
        : report.with("endedMillis", last.endedMillis()).with("failed", last.failed());
  }

  /** A failed run has ended, unless the shutdown may have broken it by closing its resources. */
  private void endAfterFailure(LocalDateTime due) {
    if (scope.isClosed()) {
      log.info("daily job failed while closing, the run will be repeated job={} due={}", name, due);
      release();
    } else {
      end(due);
    }
  }

  /** Reports a run that has not ended when the next one is due: no process starts that one. */
  private void watch(long run, ZonedDateTime next) {
    if (running == null || run != runs) {
      return;
    }
    if (now().isBefore(next)) {
      later(LONGEST_PAUSE, () -> watch(run, next));
    } else {
      log.warn(
          "daily job still running, the next run waits until it ends job={} next={}", name, next);
      overruns.increment();
    }
  }

  /** Keeps {@code held} until the run has ended. */
  private void hold(Kept held) {
    running = held;
    // A deleted lock would let another process repeat the run before this one is back in line.
    LeaseHandoffWait.leaveToExpire(held);
    scope.then(held.lost(), (lost, error) -> retake(held));
  }

  /**
   * Takes the lock again, so that no other process repeats the run after an outage of the group.
   */
  private void retake(Kept lost) {
    if (running != lost) {
      return;
    }
    scope.then(
        lock.apply(RETAKE),
        (held, error) -> {
          if (error != null || held.isEmpty()) {
            if (error == null || !FinalFailureClassifier.isFinal(error)) {
              later(RETAKE_PAUSE, () -> retake(lost));
            }
          } else if (running == lost) {
            hold(held.get());
          } else {
            held.get().close();
          }
        });
  }

  /** Records the end of the run, and keeps the lock until all processes can know. */
  private void end(LocalDateTime due) {
    settled = due;
    scope.then(
        history.record(due, lastRun),
        (version, error) -> {
          if (error != null && !FinalFailureClassifier.isFinal(error)) {
            later(RETRY, () -> end(due));
          } else {
            release();
            next(error);
          }
        });
  }

  /** Releases the lock. A closing job waits for that, so that a repetition can start at once. */
  private void release() {
    Kept held = running;
    running = null;
    held.close();
    if (scope.isClosed()) {
      LeaseHandoffWait.limit(environment, LeaseHandoffWait.of(held))
          .whenComplete((done, error) -> stopped.complete(null));
    }
  }

  private void next(Throwable error) {
    if (error == null) {
      look();
    } else {
      failed(error);
    }
  }

  private void failed(Throwable error) {
    if (!FinalFailureClassifier.isFinal(error)) {
      if (!failing) {
        log.warn(
            "daily job waits until the group answers job={} reason={}",
            name,
            FailureInspector.cause(error).getMessage());
      }
      failing = true;
      lookIn(RETRY);
    }
  }

  private void lookIn(Duration pause) {
    later(pause, this::look);
  }

  private void later(Duration pause, Runnable task) {
    scope.schedule(Math.max(1_000_000, pause.toNanos()), task);
  }
}
