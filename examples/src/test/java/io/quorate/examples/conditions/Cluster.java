package io.quorate.examples.conditions;

import io.quorate.core.Environment;
import io.quorate.core.MemoryBudget;
import io.quorate.core.NodeId;
import io.quorate.core.OperationException;
import io.quorate.core.RefusedException;
import io.quorate.core.sim.SimDisk;
import io.quorate.core.sim.SimNode;
import io.quorate.core.sim.Simulation;
import io.quorate.core.sim.SimulationOptions;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.TreeMap;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionException;
import java.util.function.BooleanSupplier;
import java.util.function.Function;
import java.util.function.Supplier;

/** The simulated nodes of one cell. Injects faults, and limits every wait in virtual time. */
final class Cluster implements AutoCloseable {
  /** The process outside the group, for workloads that have one. */
  static final NodeId CLIENT = NodeId.of("client");

  /** The longest wait for one operation, and for a component to recover. */
  static final Duration TIMEOUT = Duration.ofMinutes(3);

  private static final long MAX_EVENTS = 5_000_000;
  private static final Duration MAX_RUNNING_TIME = Duration.ofHours(1);
  private static final Duration POLL = Duration.ofMillis(10);

  /** The budget of a process with a heap of 1 GiB. */
  private static final long BUDGET_BYTES = 448L << 20;

  private final Simulation sim;
  private final Findings findings;
  private final Map<NodeId, MemoryBudget> budgets = new TreeMap<>();

  /** The time at which the pause or the disk stall of a node ends. */
  private final Map<NodeId, Long> impairedUntilNanos = new TreeMap<>();

  private List<NodeId> members = List.of(NodeId.of("a"), NodeId.of("b"), NodeId.of("c"));
  private Duration headStart = Duration.ZERO;
  private Runnable beforeFirstFault = () -> {};
  private long deadlineNanos = MAX_RUNNING_TIME.toNanos();
  private long peakBudgetBytes;
  private int faults;

  Cluster(SimulationOptions options, Findings findings) {
    this.sim = Simulation.of(options.withBuggify(false).withMaxEvents(MAX_EVENTS));
    this.findings = findings;
    sim.check(this::sampleBudgets);
  }

  Simulation sim() {
    return sim;
  }

  List<NodeId> members() {
    return members;
  }

  /** The member that suffers the long faults. */
  NodeId victim() {
    return members.get(0);
  }

  NodeId lastMember() {
    return members.get(members.size() - 1);
  }

  /** The members that the workload has started. */
  List<NodeId> servers() {
    return members.stream().filter(budgets::containsKey).toList();
  }

  /** The members on which an application can run now. */
  List<NodeId> callers() {
    return servers().stream()
        .filter(id -> sim.node(id).isRunning())
        .filter(id -> impairedUntilNanos.getOrDefault(id, 0L) <= sim.nowNanos())
        .toList();
  }

  /** The caller of an operation. Callers take turns. */
  NodeId caller(int operation) {
    List<NodeId> callers = callers();
    if (callers.isEmpty()) {
      throw new RefusedException("no member is running");
    }
    return callers.get(operation % callers.size());
  }

  void reduceToOneMember() {
    members = members.subList(0, 1);
  }

  /** Lets the first node run alone for {@code duration}. */
  void headStart(Duration duration) {
    headStart = duration;
  }

  /** Starts nodes, and returns a function from a node to its current service. */
  <T> Function<NodeId, T> start(List<NodeId> ids, Function<Environment, T> boot) {
    Map<NodeId, SimNode<T>> nodes = new TreeMap<>();
    Function<Environment, T> budgeted =
        environment -> {
          budgets.put(environment.self(), MemoryBudget.limit(environment, BUDGET_BYTES));
          return boot.apply(environment);
        };
    for (NodeId id : ids) {
      nodes.put(id, sim.node(id, budgeted));
      if (!headStart.isZero()) {
        fault();
        run(headStart);
        headStart = Duration.ZERO;
      }
    }
    return id -> nodes.get(id).service();
  }

  /** Returns whether the process of {@code environment} is still running. */
  boolean isAlive(Environment environment) {
    SimNode<?> node = sim.node(environment.self());
    return node.isRunning() && node.environment().equals(environment);
  }

  /** Records a violation of safety unless {@code holds}. May be called from any callback. */
  void requireSafe(boolean holds, String violation) {
    if (!holds) {
      findings.fail(Check.SAFETY, violation);
    }
  }

  /** Records the outcome of a check. */
  void require(Check check, boolean holds, String violation) {
    findings.require(check, holds, violation);
  }

  void beforeFirstFault(Runnable action) {
    beforeFirstFault = action;
  }

  /** Announces a fault, which justifies warnings and repeated jobs from now on. */
  void fault() {
    if (faults++ == 0) {
      beforeFirstFault.run();
    }
  }

  int faults() {
    return faults;
  }

  void pause(NodeId id, Duration duration) {
    impairedUntilNanos.put(id, sim.nowNanos() + duration.toNanos());
    sim.node(id).pause(duration);
  }

  void stallDisk(NodeId id, Duration duration) {
    fault();
    impairedUntilNanos.put(id, sim.nowNanos() + duration.toNanos());
    sim.node(id).disk().stall(duration);
  }

  void stop(NodeId id) {
    fault();
    sim.node(id).stop();
  }

  void crash(NodeId id) {
    fault();
    sim.node(id).crash();
  }

  void restart(NodeId id) {
    SimNode<?> node = sim.node(id);
    node.restart();
    if (node.bootFailure().isPresent()) {
      throw new StalledException(id + " does not restart: " + node.bootFailure().get());
    }
  }

  /** Cuts the power of all nodes for {@code duration}, which costs no events. */
  void powerOff(Duration duration) {
    for (SimNode<?> node : sim.nodes()) {
      crash(node.id());
      // Real clocks are corrected. At the default drift they would be hours apart after 90 days.
      node.clock().driftPpm(0);
    }
    deadlineNanos += duration.toNanos();
    run(duration);
    sim.nodes().forEach(node -> restart(node.id()));
  }

  void run(Duration duration) {
    requireTime();
    sim.run(duration);
  }

  /** Lets time pass until {@code nanos}, unless that time has passed already. */
  void runTo(long nanos) {
    run(Duration.ofNanos(Math.max(0, nanos - sim.nowNanos())));
  }

  <T> T await(CompletableFuture<T> future) {
    requireTime();
    return sim.await(future, TIMEOUT);
  }

  /** Begins a call. A call on a component that has closed yields a failed future. */
  <T> CompletableFuture<? extends T> begin(Supplier<CompletableFuture<? extends T>> call) {
    try {
      return call.get();
    } catch (OperationException | IllegalStateException e) {
      return CompletableFuture.<T>failedFuture(e);
    }
  }

  /** Waits for {@code future}, and returns its failure if it has one. */
  Optional<Throwable> failureOf(CompletableFuture<?> future) {
    try {
      await(future);
      return Optional.empty();
    } catch (CompletionException e) {
      return Optional.of(e.getCause());
    }
  }

  /** Repeats {@code call} until it succeeds, for up to {@link #TIMEOUT}. */
  <T> T retry(String description, Supplier<CompletableFuture<? extends T>> call) {
    long endNanos = sim.nowNanos() + TIMEOUT.toNanos();
    while (true) {
      CompletableFuture<? extends T> future = this.<T>begin(call);
      Optional<Throwable> failure = failureOf(future);
      if (failure.isEmpty()) {
        return await(future);
      }
      if (sim.nowNanos() > endNanos) {
        throw new StalledException(description + " fails for " + TIMEOUT + ": " + failure.get());
      }
      run(Duration.ofMillis(500));
    }
  }

  /** Returns a future that completes when {@code condition} holds, and fails after the limit. */
  CompletableFuture<Void> when(String description, BooleanSupplier condition, Duration limit) {
    CompletableFuture<Void> result = new CompletableFuture<>();
    long endNanos = sim.nowNanos() + limit.toNanos();
    new Runnable() {
      @Override
      public void run() {
        if (condition.getAsBoolean()) {
          result.complete(null);
        } else if (sim.nowNanos() > endNanos) {
          result.completeExceptionally(new StalledException("no " + description + " in " + limit));
        } else {
          sim.at(POLL, this);
        }
      }
    }.run();
    return result;
  }

  /** The highest use of the memory budget of any node so far. */
  long peakBudgetBytes() {
    return peakBudgetBytes;
  }

  /** The size of all files of the node that has most. */
  long largestDiskBytes() {
    return sim.nodes().stream().mapToLong(node -> sizeBytes(node.disk())).max().orElse(0);
  }

  @Override
  public void close() {
    sim.close();
  }

  private static long sizeBytes(SimDisk disk) {
    return disk.paths().stream().mapToLong(path -> disk.visible(path).length).sum();
  }

  private void sampleBudgets() {
    for (MemoryBudget budget : budgets.values()) {
      peakBudgetBytes = Math.max(peakBudgetBytes, budget.usedBytes());
    }
  }

  private void requireTime() {
    if (sim.nowNanos() > deadlineNanos) {
      throw new StalledException("the nodes have run for more than " + MAX_RUNNING_TIME);
    }
  }
}
