package io.quorate.life;

import static org.assertj.core.api.Assertions.assertThat;

import io.quorate.cli.SimulatedCommandLine.Result;
import io.quorate.consensus.cluster.Cluster;
import io.quorate.consensus.cluster.ClusterOptions;
import io.quorate.core.Environment;
import io.quorate.core.NodeId;
import io.quorate.core.admin.Admin;
import io.quorate.core.future.FailureInspector;
import io.quorate.core.sim.DiskOptions;
import io.quorate.core.sim.SimNode;
import io.quorate.core.sim.Simulation;
import io.quorate.core.sim.SimulationOptions;
import java.time.Duration;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.function.BooleanSupplier;
import java.util.function.Function;
import java.util.random.RandomGenerator;

/**
 * A scripted life of a service, with the procedures of the operating guide. Unlike a {@link
 * ClusterLife}, it repeats no request and excuses no failure.
 *
 * @param <S> the service in one process
 */
abstract class Deployment<S> {
  static final Duration CALL_LIMIT = Duration.ofSeconds(10);
  private static final Duration WAIT_LIMIT = Duration.ofMinutes(2);
  private static final Duration COMMAND_LIMIT = Duration.ofMinutes(30);

  /** The time that Kubernetes gives a process to close. */
  private static final Duration GRACE_PERIOD = Duration.ofSeconds(30);

  final Simulation simulation;
  final RandomGenerator random;
  final SimulationEventLog eventLog;
  final List<String> initialMembers;

  /** True while a new cluster waits for its archive. The service must start no jobs then. */
  boolean restoring;

  private final OperatedStores site;
  private final Map<String, CompletableFuture<S>> services = new HashMap<>();

  /** The nodes that get requests. */
  private final List<String> serving = new ArrayList<>();

  /** The node of each unanswered request. */
  private final Map<CompletableFuture<?>, String> pending = new HashMap<>();

  Deployment(long seed, int size, DiskOptions disks) {
    simulation =
        Simulation.of(
            SimulationOptions.seeded(seed)
                .withBuggify(false)
                .withDisk(disks)
                .withMaxEvents(100_000_000));
    random = simulation.random("deployment");
    eventLog = new SimulationEventLog(simulation);
    initialMembers = SimulatedSite.names(size).stream().map(NodeId::value).toList();
    site = new OperatedStores(simulation, size, this::boot);
  }

  /** Opens the service at each start of a process. Completes when it can take requests. */
  abstract CompletableFuture<S> open(Cluster cluster);

  /** Runs the script, once the initial members serve. */
  abstract void live();

  /** Applies the limits and settings of a node, before its cluster opens. */
  ClusterOptions configure(Environment node, ClusterOptions options) {
    return options;
  }

  /** Runs the life, and throws an error with its story if it fails. */
  final void check() {
    try (site) {
      initialMembers.forEach(this::install);
      initialMembers.forEach(this::admit);
      live();
      List.copyOf(serving).forEach(this::drain);
      poll("doctor");
    } catch (AssertionError | RuntimeException e) {
      eventLog.tell("FAILED " + e);
      throw new AssertionError(String.join("\n", SimulationEventLog.abridge(eventLog.lines())), e);
    }
  }

  private Cluster boot(Environment node, ClusterOptions options) {
    Cluster cluster = Cluster.open(node, configure(node, options));
    services.put(node.self().value(), open(cluster));
    return cluster;
  }

  private void install(String name) {
    site.start(name);
    node(name).closeGradually();
  }

  final SimNode<?> node(String name) {
    return site.node(name);
  }

  final S service(String name) {
    return await("the start of " + name, WAIT_LIMIT, services.get(name));
  }

  /** Sends a request to a serving node in each interval. Each must succeed in time. */
  final void load(String what, Duration interval, Function<S, CompletableFuture<?>> request) {
    simulation.every(
        interval,
        () -> {
          if (!serving.isEmpty()) {
            send(what, SimulatedSite.pick(serving, random), request);
          }
        });
  }

  private void send(String what, String name, Function<S, CompletableFuture<?>> request) {
    CompletableFuture<Void> answer = begin(name, own -> request.apply(own).thenRun(() -> {}));
    Runnable judge =
        () -> {
          if (pending.remove(answer) != null) {
            resultOf(what + " on " + name, CALL_LIMIT, answer);
          }
        };
    pending.put(answer, name);
    answer.whenComplete((done, failure) -> simulation.at(Duration.ZERO, judge));
    simulation.at(CALL_LIMIT, judge);
  }

  /** Calls a service that has started, on a thread of its node. */
  final <T> CompletableFuture<T> begin(String name, Function<S, CompletableFuture<T>> request) {
    return services
        .get(name)
        .thenComposeAsync(request, node(name).environment().callbackExecutor());
  }

  final <T> T call(String what, String name, Function<S, CompletableFuture<T>> request) {
    return call(what, name, CALL_LIMIT, request);
  }

  final <T> T call(
      String what, String name, Duration limit, Function<S, CompletableFuture<T>> request) {
    return await(what + " on " + name, limit, begin(name, request));
  }

  final <T> T await(String what, Duration limit, CompletableFuture<T> future) {
    within(limit, future::isDone);
    return resultOf(what, limit, future);
  }

  private static <T> T resultOf(String what, Duration limit, CompletableFuture<T> future) {
    if (!future.isDone()) {
      throw Check.PROGRESS.violated(what + " has not ended within " + limit);
    } else if (future.isCompletedExceptionally()) {
      Throwable cause = future.handle((none, failure) -> FailureInspector.cause(failure)).join();
      throw new AssertionError(what + " has failed: " + cause, cause);
    }
    return future.join();
  }

  /** Runs until {@code condition} holds; returns false if that takes longer than {@code limit}. */
  final boolean within(Duration limit, BooleanSupplier condition) {
    long beganNanos = simulation.nowNanos();
    while (!condition.getAsBoolean() && since(beganNanos).compareTo(limit) < 0) {
      simulation.run(Duration.ofMillis(5));
    }
    return condition.getAsBoolean();
  }

  final Duration since(long nanos) {
    return Duration.ofNanos(simulation.nowNanos() - nanos);
  }

  /** Waits until a node is ready, and gives it requests. */
  final void admit(String name) {
    assertThat(node(name).bootFailure()).as("the start of %s", name).isEmpty();
    service(name);
    long beganNanos = simulation.nowNanos();
    for (Admin.Page page; (page = site.page(name, "/ready")).status() != 200; site.run(1)) {
      assertThat(since(beganNanos))
          .as("/ready of %s: %s", name, page.body())
          .isLessThan(WAIT_LIMIT);
    }
    serving.add(name);
  }

  /** Gives a node no more requests, and waits for its answers. */
  final void drain(String name) {
    serving.remove(name);
    simulation.runUntil(() -> !pending.containsValue(name), WAIT_LIMIT);
  }

  /** Kills a process. Only its unanswered requests are excused. */
  final void kill(String name) {
    eventLog.tell(name + " is killed");
    serving.remove(name);
    pending.values().removeIf(name::equals);
    node(name).kill();
  }

  final void start(String name) {
    eventLog.tell(name + " starts");
    node(name).restart();
    admit(name);
  }

  /** Prepares an orderly stop. A single node cannot stop without an outage, so it does not ask. */
  void prepareStop(String name) {
    if (initialMembers.size() > 1) {
      poll("can-stop " + name);
    }
    drain(name);
  }

  final void restart(String name) {
    prepareStop(name);
    node(name).stop();
    if (!within(GRACE_PERIOD, () -> !node(name).isRunning())) {
      throw Check.PROGRESS.violated(name + " has not closed within " + GRACE_PERIOD);
    }
    start(name);
  }

  /** Restarts one initial member at a time, as for a new release, and pauses after each. */
  final void upgrade(Duration pause) {
    eventLog.tell("the upgrade begins");
    for (String name : initialMembers) {
      restart(name);
      simulation.run(pause);
    }
    poll("doctor");
  }

  /** Takes a backup under load. */
  final byte[] backUp() {
    return command("backup -").output();
  }

  /** Begins a new cluster on the initial members' emptied disks, and restores {@code archive}. */
  final void restoreIntoNewCluster(byte[] archive, Runnable forgetNewerWrites) {
    initialMembers.forEach(this::drain);
    eventLog.tell("a new cluster begins");
    initialMembers.forEach(name -> node(name).wipe());
    forgetNewerWrites.run();
    site.run(5);
    restoring = true;
    initialMembers.forEach(name -> node(name).restart());
    initialMembers.forEach(this::service);
    poll("doctor");
    command("restore - --from-cluster quorate --replace --execute", archive);
    restoring = false;
    initialMembers.forEach(this::restart);
  }

  final void add(String name) {
    install(name);
    command("add " + name + " --execute");
    admit(name);
  }

  final void remove(String name) {
    prepareStop(name);
    command("remove " + name + " --execute");
    node(name).wipe();
  }

  final void replace(String old, String successor) {
    install(successor);
    drain(old);
    command("replace " + old + " " + successor + " --execute");
    node(old).wipe();
    admit(successor);
  }

  /** Runs a command that must succeed at the first attempt. */
  final Result command(String line, byte... input) {
    long beganNanos = simulation.nowNanos();
    Result result = site.succeed(line, input);
    eventLog.tell("quorate " + line + " -> " + result.text());
    assertThat(since(beganNanos)).as("the time of %s", line).isLessThan(COMMAND_LIMIT);
    return result;
  }

  /** Repeats a command for which the guide has an {@code until} loop. */
  private void poll(String line) {
    long beganNanos = simulation.nowNanos();
    for (Result result; (result = site.quorate(line)).code() != 0; site.run(2)) {
      assertThat(since(beganNanos)).as("%s: %s", line, result.text()).isLessThan(WAIT_LIMIT);
    }
    eventLog.tell("quorate " + line + " succeeds after " + since(beganNanos).toSeconds() + " s");
  }
}
