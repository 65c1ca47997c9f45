package io.quorate.consensus.coordination;

import io.quorate.consensus.StormyGroup;
import io.quorate.consensus.raft.Raft;
import io.quorate.consensus.raft.RaftOptions;
import io.quorate.core.Environment;
import io.quorate.core.NodeId;
import io.quorate.core.OperationException;
import io.quorate.core.sim.SimCluster;
import io.quorate.core.sim.SimNode;
import io.quorate.core.sim.Simulation;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionException;
import java.util.function.BooleanSupplier;
import java.util.function.Function;
import java.util.random.RandomGenerator;

/**
 * Runs one seed of a {@link Work} on three members and two processes outside, under crashes,
 * partitions, pauses, slow disks, drifting clocks and changes of the leader. After the faults end,
 * each process must make progress again.
 */
final class CoordinationCampaign implements AutoCloseable {
  private static final Duration STORM = Duration.ofSeconds(20);
  private static final Duration TIMEOUT = Duration.ofSeconds(60);
  private static final List<NodeId> MEMBERS =
      List.of(NodeId.of("n0"), NodeId.of("n1"), NodeId.of("n2"));
  private static final List<NodeId> GUESTS = List.of(NodeId.of("g0"), NodeId.of("g1"));

  /** The repeated actions of the processes, and the invariants. */
  interface Work {
    /** Runs one action, in a process that uses {@code shared}. */
    CompletableFuture<?> act(Process process, Coordination shared);

    /** Called every few milliseconds; throws if an invariant is violated. */
    default void check() {}

    /** Called when all faults are over and every process has acted again. */
    default void atEnd() {}

    /** Called with the counter's value after {@link #atEnd}. */
    default void checkEnd(long sum) {}
  }

  /** One run of a process, which ends with all resources that it holds. */
  record Process(SimNode<Coordination> node, int incarnation) {
    boolean isAlive() {
      return node.isRunning() && node.incarnation() == incarnation;
    }

    /** Returns whether this process is alive and {@code holds} is true. */
    boolean still(BooleanSupplier holds) {
      return isAlive() && holds.getAsBoolean();
    }
  }

  private final StormyGroup<Coordination> group;
  private final Simulation simulation;
  private final RandomGenerator random;
  private final Work work;
  private final List<SimNode<Coordination>> nodes = new ArrayList<>();
  private final int[] actions;

  private CoordinationCampaign(long seed, Function<Simulation, Work> maker) {
    group = new StormyGroup<>(seed, Coordination::node);
    simulation = group.simulation();
    random = group.random();
    work = maker.apply(simulation);
    RaftOptions options = RaftOptions.defaults().withOperationTimeout(Duration.ofSeconds(2));
    MEMBERS.forEach(id ->
        group.add(
            id,
            environment -> {
              connect(environment);
              return Coordination.open(Raft.open(environment, options), MEMBERS);
            }));
    nodes.addAll(group.nodes());
    GUESTS.forEach(id ->
        nodes.add(
            simulation.node(
                id,
                environment -> {
                  connect(environment);
                  return Coordination.remote(environment, MEMBERS);
                })));
    actions = new int[nodes.size()];
  }

  private static void connect(Environment environment) {
    List<NodeId> all = new ArrayList<>(MEMBERS);
    all.addAll(GUESTS);
    SimCluster.connect(environment, all);
  }

  /** Runs the seed; a failure names it. Returns the number of actions. */
  static int run(long seed, Function<Simulation, Work> maker) {
    try (CoordinationCampaign campaign = new CoordinationCampaign(seed, maker)) {
      return campaign.play();
    } catch (Throwable e) {
      throw new AssertionError("seed " + seed + ": " + e, e);
    }
  }

  private int play() {
    for (int i = 0; i < nodes.size(); i++) {
      loop(i);
    }
    simulation.every(Duration.ofMillis(7), this::check);
    group.storm(Duration.ofSeconds(1), 50, 1_500, this::disturb);
    simulation.run(STORM);
    group.checkNothingWasViolated();
    group.heal();
    nodes.forEach(SimNode::restart);
    // A stalled disk may still report a sync that failed in the storm, which restarts its node.
    simulation.run(Duration.ofSeconds(3));
    int[] before = actions.clone();
    simulation.runUntil(
        () -> {
          for (int i = 0; i < actions.length; i++) {
            if (actions[i] < before[i] + 3) {
              return false;
            }
          }
          return true;
        },
        TIMEOUT);
    work.atEnd();
    Coordination any = nodes.get(0).service();
    work.checkEnd(simulation.await(any.counter("orders").get(), TIMEOUT));
    group.checkNothingWasViolated();
    int sum = 0;
    for (int count : actions) {
      sum += count;
    }
    return sum;
  }

  private void check() {
    try {
      work.check();
    } catch (AssertionError e) {
      group.violated(e.getMessage());
    }
  }

  private void disturb(SimNode<Coordination> node, SimNode<Coordination> other) {
    int dice = random.nextInt(13);
    if (dice == 0) {
      nodes.get(MEMBERS.size() + random.nextInt(GUESTS.size())).crash();
    } else if (dice < 3) {
      node.crash();
    } else if (dice == 3) {
      simulation.network().heal();
    } else {
      group.strike(dice - 4, node, other);
    }
    nodes.subList(MEMBERS.size(), nodes.size()).forEach(SimNode::restart);
  }

  /** Makes the process on node {@code i} act repeatedly, whatever the outcomes. */
  private void loop(int i) {
    SimNode<Coordination> node = nodes.get(i);
    if (!node.isRunning()) {
      simulation.at(Duration.ofMillis(10), () -> loop(i));
      return;
    }
    Process process = new Process(node, node.incarnation());
    CompletableFuture<?> done = work.act(process, node.service());
    if (done.isCompletedExceptionally()) {
      // A group that has stopped refuses at once, again and again.
      simulation.at(Duration.ofMillis(10), () -> awaitEnd(i, process, done));
    } else {
      awaitEnd(i, process, done);
    }
  }

  private void awaitEnd(int i, Process process, CompletableFuture<?> done) {
    if (done.isDone() || !process.isAlive()) {
      finished(i, done);
      loop(i);
    } else {
      simulation.at(Duration.ofMillis(10), () -> awaitEnd(i, process, done));
    }
  }

  private void finished(int i, CompletableFuture<?> done) {
    if (done.isDone() && !done.isCompletedExceptionally()) {
      actions[i]++;
    } else if (done.isDone()) {
      Throwable error = done.handle((value, failure) -> failure).join();
      Throwable cause = error instanceof CompletionException ? error.getCause() : error;
      if (!(cause instanceof OperationException)) {
        group.violated("not an operation's failure: " + cause);
      }
    }
  }

  @Override
  public void close() {
    group.close();
  }
}
