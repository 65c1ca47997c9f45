package io.quorate.examples.conditions;

import io.quorate.consensus.coordination.Coordination;
import io.quorate.consensus.coordination.DailyRun;
import io.quorate.consensus.raft.Raft;
import io.quorate.core.Environment;
import io.quorate.core.NodeId;
import io.quorate.core.Registration;
import java.time.Duration;
import java.time.Instant;
import java.time.ZoneOffset;
import java.time.ZonedDateTime;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.OptionalInt;
import java.util.TreeMap;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Executor;
import java.util.function.Function;

/**
 * All members schedule the same daily jobs. One job exists for the whole trial. Days cannot pass
 * with running nodes, so each operation adds a job that is due in a few seconds and awaits its run.
 */
final class DailyJobWorkload extends Workload {
  private static final Duration LEAD = Duration.ofSeconds(4);
  private static final String REPORT = "report";

  /** The fencing token of the latest run, by job and day. */
  private final Map<String, Long> runs = new TreeMap<>();

  private Function<NodeId, Coordination> shared;

  /** The first time at which the permanent job is due; empty until the first node starts. */
  private Optional<ZonedDateTime> firstReport = Optional.empty();

  private int repeated;

  DailyJobWorkload(Cluster cluster) {
    super(cluster);
  }

  @Override
  void start() {
    shared = cluster.start(cluster.members(), this::open);
    cluster.retry("the first answer", () -> shared.apply(cluster.victim()).ready());
  }

  private Coordination open(Environment environment) {
    if (firstReport.isEmpty()) {
      firstReport = Optional.of(wallTime(environment.self()).plusSeconds(45));
    }
    Coordination node = Coordination.open(Raft.open(environment), cluster.members());
    node.daily(REPORT, firstReport.get().toLocalTime(), ZoneOffset.UTC, run -> ran(REPORT, run));
    return node;
  }

  @Override
  Optional<Cost> cost() {
    return Optional.empty();
  }

  @Override
  OptionalInt repeatedJobs() {
    return OptionalInt.of(repeated);
  }

  @Override
  CompletableFuture<?> operate(int number) {
    String job = "job-" + number;
    ZonedDateTime due = wallTime(cluster.caller(number)).plus(LEAD);
    List<Runnable> closings = new ArrayList<>();
    for (NodeId node : cluster.callers()) {
      Registration schedule =
          shared.apply(node).daily(job, due.toLocalTime(), ZoneOffset.UTC, run -> ran(job, run));
      Executor callbacks = cluster.sim().node(node).environment().callbackExecutor();
      closings.add(() -> callbacks.execute(schedule::close));
    }
    return cluster
        .when("run of " + job, () -> runs.containsKey(name(job, due)), LEAD.plusSeconds(6))
        .whenComplete((result, failure) -> closings.forEach(Runnable::run));
  }

  @Override
  long term() {
    return shared.apply(cluster.victim()).node().status().term();
  }

  /** The permanent job has run for its latest due time, even if all nodes were down then. */
  @Override
  void verify() {
    cluster.run(Duration.ofMinutes(1));
    ZonedDateTime first = firstReport.orElseThrow();
    ZonedDateTime recently = wallTime(cluster.victim()).minusSeconds(15);
    ZonedDateTime latest = first.plusDays(Duration.between(first, recently).toDays());
    cluster.requireSafe(runs.containsKey(name(REPORT, latest)), "no run for " + latest);
  }

  private void ran(String job, DailyRun run) {
    String name = name(job, run.due());
    Long earlierToken = runs.put(name, run.fencingToken());
    if (earlierToken != null) {
      repeated++;
      cluster.requireSafe(repeated <= cluster.faults(), name + " ran twice without a fault");
      cluster.requireSafe(run.fencingToken() > earlierToken, name + " ran with an old token");
    }
  }

  private static String name(String job, ZonedDateTime due) {
    return job + " of " + due.toLocalDate();
  }

  private ZonedDateTime wallTime(NodeId node) {
    long millis = cluster.sim().node(node).clock().wallMillis();
    return Instant.ofEpochSecond(millis / 1_000).atZone(ZoneOffset.UTC);
  }
}
