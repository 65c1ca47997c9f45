package io.quorate.examples.conditions;

import io.quorate.core.NodeId;
import io.quorate.core.sim.Simulation;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.Optional;
import java.util.OptionalInt;
import java.util.concurrent.CompletableFuture;
import java.util.function.Consumer;

/** One run of a workload. Conditions call its steps, and each step records the checks it makes. */
final class Trial {
  private static final Duration PACE = Duration.ofSeconds(1);
  private static final long MIB = 1 << 20;
  private static final int LATENCY_SAMPLES = 10;

  /** Round trips that a transfer may spend on opening its window. */
  private static final int RAMP_TRIPS = 8;

  private final Cluster cluster;
  private final Simulation sim;
  private final Workload workload;
  private final Findings findings;
  private final Warnings warnings;

  private int nextNumber;

  /** Operations since the start of the workload, which is excluded from the traffic. */
  private int operations;

  private long startNanos;
  private long startBytes;
  private Duration memberTrip = Duration.ZERO;
  private boolean transferred;
  private boolean rests;
  private Optional<Traffic> traffic = Optional.empty();

  /** The bulk data that the workload holds now, and the most that it has held. */
  private long liveBytes;

  private long peakLiveBytes;

  Trial(Workload workload, Findings findings, Warnings warnings) {
    this.cluster = workload.cluster;
    this.sim = cluster.sim();
    this.workload = workload;
    this.findings = findings;
    this.warnings = warnings;
  }

  /** Runs the workload under {@code conditions}, and returns the traffic if they measured it. */
  Optional<Traffic> run(List<Condition> conditions) {
    cluster.beforeFirstFault(this::checkPeriodWithoutFaults);
    start();
    for (Condition condition : conditions) {
      condition.drive(this, cluster);
      recover();
    }
    for (Condition condition : conditions) {
      workload.probe(condition);
      recover();
    }
    work(Duration.ofSeconds(5));
    workload.verify();
    findings.complete(Check.SAFETY);
    if (cluster.faults() == 0) {
      checkPeriodWithoutFaults();
    }
    if (rests) {
      checkRest();
    }
    checkBounds();
    return traffic;
  }

  /** Does the same work in the same time, and returns the bytes that were sent. */
  long repeat(Traffic work) {
    start();
    while (operations < work.operations()) {
      cluster.retry("an operation on a good network", this::next);
    }
    if (work.transfer() && workload instanceof Workload.Bulk bulk) {
      awaitArrival(bulk.beginTransfer());
    }
    cluster.runTo(startNanos + work.nanos());
    return sim.network().sentBytes() - startBytes;
  }

  /** Runs an operation each second. At most one in ten may fail. */
  void work(Duration duration) {
    int before = operations;
    List<Throwable> failures = operateFor(duration);
    int count = operations - before;
    findings.require(Check.PROGRESS, failures.size() * 10 <= count, describe(failures, count));
  }

  /** Runs an operation each second while the victim is unavailable. Some must succeed. */
  void workThroughOutage(Duration duration) {
    int before = operations;
    long endNanos = sim.nowNanos() + duration.toNanos();
    List<Throwable> failures = new ArrayList<>();
    boolean succeeded = false;
    while (sim.nowNanos() < endNanos) {
      Optional<Throwable> failure = pacedOperation();
      failure.ifPresent(failures::add);
      // An operation that outlasts the outage does not count.
      succeeded |= failure.isEmpty() && sim.nowNanos() < endNanos;
    }
    if (workload.survivesOutage()) {
      String reason = describe(failures, operations - before);
      findings.require(Check.PROGRESS, succeeded, "no success during an outage; " + reason);
    }
  }

  /** Retries until as many operations have succeeded as there are members. */
  void recover() {
    for (int i = 0; i < cluster.members().size(); i++) {
      cluster.retry("an operation", this::next);
    }
  }

  /** Closes a node while an operation is in progress. The operation may fail, but must end. */
  void restartDuringOperation(NodeId node) {
    CompletableFuture<?> operation = cluster.begin(this::next);
    cluster.run(Duration.ofNanos(300_000));
    cluster.stop(node);
    cluster.run(Duration.ofSeconds(1));
    cluster.restart(node);
    sim.runUntil(operation::isDone, Cluster.TIMEOUT);
  }

  void measureLatency(Duration clientTrip, Duration memberTrip) {
    this.memberTrip = memberTrip;
    Optional<Cost> cost = workload.cost();
    if (cost.isEmpty()) {
      return;
    }
    long[] nanos = new long[LATENCY_SAMPLES];
    for (int i = 0; i < nanos.length; i++) {
      long beginNanos = sim.nowNanos();
      cluster.retry("an operation", this::next);
      nanos[i] = sim.nowNanos() - beginNanos;
    }
    Arrays.sort(nanos);
    Duration secondSlowest = Duration.ofNanos(nanos[nanos.length - 2]);
    Duration limit = cost.get().limit(clientTrip, memberTrip);
    findings.require(
        Check.LATENCY,
        secondSlowest.compareTo(limit) <= 0,
        "operations take " + secondSlowest.toMillis() + " ms, the limit is " + limit.toMillis());
  }

  /** Runs the bulk transfer of the workload, if it has one. It must use this share of the link. */
  void measureTransfer(long bitsPerSecond, double share) {
    if (!(workload instanceof Workload.Bulk bulk)) {
      return;
    }
    Workload.Transfer transfer = bulk.beginTransfer();
    transferred = true;
    hold(liveBytes + transfer.bytes());
    // The time that a restarted node needs to connect is not part of the transfer.
    long flowingBytes = sim.network().sentBytes() + (64 << 10);
    sim.runUntil(() -> sim.network().sentBytes() > flowingBytes, Cluster.TIMEOUT);
    long beginNanos = sim.nowNanos();
    awaitArrival(transfer);
    double seconds = (sim.nowNanos() - beginNanos) / 1e9;
    double idealSeconds = transfer.bytes() * 8.0 / bitsPerSecond;
    findings.require(
        Check.PROGRESS,
        seconds <= idealSeconds / share + RAMP_TRIPS * memberTrip.toNanos() / 1e9,
        "the transfer uses " + Math.round(100 * idealSeconds / seconds) + " % of the link");
  }

  /** Notes the work and the traffic so far, for a comparison with a good network. */
  void measureTraffic() {
    long bytes = sim.network().sentBytes() - startBytes;
    traffic = Optional.of(new Traffic(operations, transferred, sim.nowNanos() - startNanos, bytes));
  }

  /** Fills the disk and deletes 90 % of the items. Writes must then resume by themselves. */
  void fillAndDelete(long capacityBytes) {
    Workload.Filling filling = (Workload.Filling) workload;
    cluster.fault();
    int warningsBefore = warnings.count();
    int count = fill(filling, capacityBytes);
    if (warnings.areCaptured()) {
      findings.require(Check.SILENCE, warnings.count() > warningsBefore, "no log of a full disk");
    }
    filling.deleteNineTenths(count);
    hold((count + 9L) / 10 * filling.itemBytes());
    for (int i = 1; i <= 3; i++) {
      int item = (count / 10 + i) * 10;
      cluster.retry("a write after deleting 90 % of a full disk", () -> filling.store(item));
      hold(liveBytes + filling.itemBytes());
    }
  }

  void underLoad(Consumer<Load> steps) {
    Load load = new Load(workload, this::next);
    steps.accept(load);
    hold(load.bytes());
  }

  void goBack() {
    ((Workload.Reversible) workload).goBack(() -> work(Duration.ofSeconds(15)));
  }

  /** Requests ten idle minutes at the end of the trial, and a check of the files. */
  void restAfterwards() {
    rests = true;
  }

  private void start() {
    workload.start();
    recover();
    operations = 0;
    startNanos = sim.nowNanos();
    startBytes = sim.network().sentBytes();
  }

  private CompletableFuture<?> next() {
    operations++;
    return workload.operate(nextNumber++);
  }

  private List<Throwable> operateFor(Duration duration) {
    List<Throwable> failures = new ArrayList<>();
    long endNanos = sim.nowNanos() + duration.toNanos();
    while (sim.nowNanos() < endNanos) {
      pacedOperation().ifPresent(failures::add);
    }
    return failures;
  }

  private Optional<Throwable> pacedOperation() {
    long nextNanos = sim.nowNanos() + PACE.toNanos();
    Optional<Throwable> failure = cluster.failureOf(cluster.begin(this::next));
    cluster.runTo(nextNanos);
    return failure;
  }

  private static String describe(List<Throwable> failures, int count) {
    String first = failures.isEmpty() ? "" : ", the first with " + failures.get(0);
    return failures.size() + " of " + count + " operations failed" + first;
  }

  private void awaitArrival(Workload.Transfer transfer) {
    long endNanos = sim.nowNanos() + Cluster.TIMEOUT.toNanos();
    while (!cluster.<Boolean>retry("the transfer", () -> transfer.arrived().get())) {
      if (sim.nowNanos() > endNanos) {
        throw new StalledException("the transfer does not end within " + Cluster.TIMEOUT);
      }
      cluster.run(Duration.ofMillis(50));
    }
  }

  /** Stores items until three attempts have failed, and returns the number of stored items. */
  private int fill(Workload.Filling filling, long capacityBytes) {
    int count = 0;
    int failures = 0;
    while (failures < 3) {
      int item = count;
      if (cluster.failureOf(cluster.begin(() -> filling.store(item))).isPresent()) {
        failures++;
        cluster.run(Duration.ofSeconds(10));
      } else {
        count++;
        hold((long) count * filling.itemBytes());
      }
      if (liveBytes > capacityBytes) {
        throw new AssertionError("more data was acknowledged than the disk holds");
      }
    }
    if (liveBytes < capacityBytes / 10) {
      throw new StalledException("the disk is full after " + liveBytes + " bytes of data");
    }
    return count;
  }

  private void hold(long bytes) {
    liveBytes = bytes;
    peakLiveBytes = Math.max(peakLiveBytes, bytes);
  }

  private void checkPeriodWithoutFaults() {
    if (operations == 0) {
      return;
    }
    if (warnings.areCaptured()) {
      findings.require(
          Check.SILENCE,
          warnings.count() == 0,
          warnings.count() + " warnings without a fault, the first: " + warnings.first());
    }
    OptionalInt repeated = workload.repeatedJobs();
    if (repeated.isPresent()) {
      int count = repeated.getAsInt();
      findings.require(Check.WASTE, count == 0, count + " jobs were repeated without a fault");
    }
  }

  private void checkRest() {
    if (cluster.largestDiskBytes() == 0) {
      return;
    }
    cluster.run(Duration.ofMinutes(10));
    long bytes = cluster.largestDiskBytes();
    findings.require(
        Check.REST,
        bytes <= 2 * liveBytes + 64 * MIB,
        "files take " + bytes / MIB + " MiB for " + liveBytes / MIB + " MiB of live data");
  }

  private void checkBounds() {
    long bytes = cluster.peakBudgetBytes();
    // A component that never uses the budget shows nothing that could be checked.
    if (bytes > 0) {
      findings.require(
          Check.BOUNDS,
          bytes <= 2 * peakLiveBytes + 56 * MIB,
          "memory reached " + bytes / MIB + " MiB for " + peakLiveBytes / MIB + " MiB of data");
    }
  }
}
