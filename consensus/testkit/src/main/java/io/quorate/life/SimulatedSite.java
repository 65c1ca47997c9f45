package io.quorate.life;

import io.quorate.core.NodeId;
import io.quorate.core.OperationException;
import io.quorate.core.RefusedException;
import io.quorate.core.future.FailureInspector;
import io.quorate.core.sim.SimDisk;
import io.quorate.core.sim.SimNode;
import io.quorate.core.sim.Simulation;
import io.quorate.core.sim.SimulationOptions;
import io.quorate.core.storage.StorageException;
import java.time.Duration;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.function.BooleanSupplier;
import java.util.function.Function;
import java.util.random.RandomGenerator;
import java.util.regex.Pattern;
import java.util.stream.IntStream;

/** The machines of one simulation, the load on them, and the members that the operator knows. */
final class SimulatedSite<S> implements AutoCloseable {
  private static final int PROBE_SECONDS = 8;
  private static final Pattern ASKS_FOR_OPENING =
      Pattern.compile("[Oo]pen (it|the same components)|application has not opened");

  /** Far more than any simulation run takes; ends a loop in which no simulated time passes. */
  private static final long MAX_EVENTS = 20_000_000;

  final SimulationPlan plan;
  final Simulation simulation;
  final SimulationEventLog eventLog;
  final Life life;
  final Application<S> application;
  final CallbackTracker<S> callbacks;
  final Function<Life, ? extends Application<S>> applications;

  /** All machines that have ever existed. */
  final List<SimulatedMachine<S>> machines = new ArrayList<>();

  /** The nodes of the cluster, as the commands have confirmed them. */
  final List<SimulatedMachine<S>> members = new ArrayList<>();

  /** The members whose removal has been asked for, and has not succeeded yet. */
  final List<SimulatedMachine<S>> leaving = new ArrayList<>();

  /** The settings of new machines. */
  SimulatedMachine.Program<S> program;

  /** The version of new machines. */
  int version;

  /** The newest version whose rolling update has ended. */
  int settledVersion;

  /** True while new processes leave their optional stores closed. */
  boolean omitsStores;

  /** The time by which all wall clocks have been advanced. */
  private Duration wallOffset = Duration.ZERO;

  /** False while the application's clients are stopped. */
  boolean loaded = true;

  /** The beginning of the last burst of requests; 0 if there was none. */
  long burstNanos;

  /** The requests of all bursts so far. */
  int burstRequests;

  private final RandomGenerator requests;

  SimulatedSite(
      SimulationPlan plan,
      Function<Life, ? extends Application<S>> applications,
      List<NodeId> initialMembers) {
    this.plan = plan;
    this.simulation =
        Simulation.of(
            SimulationOptions.seeded(plan.seed()).withBuggify(false).withMaxEvents(MAX_EVENTS));
    this.eventLog = new SimulationEventLog(simulation);
    this.life = new Life(simulation, plan.seed(), initialMembers.size());
    life.occurred = eventLog::count;
    this.callbacks = new CallbackTracker<>(life, eventLog);
    this.applications = applications;
    this.application = applications.apply(life);
    this.program = new SimulatedMachine.Program<>(application, initialMembers);
    this.requests = simulation.random("requests");
    for (int one = 0; one < plan.zones() && plan.roundTripMillis() > 0; one++) {
      for (int other = 0; other < one; other++) {
        simulation
            .network()
            .roundTrip("z" + one, "z" + other, Duration.ofMillis(plan.roundTripMillis()));
      }
    }
    initialMembers.forEach(id -> members.add(machine(id, nextZone())));
    simulation.check(this::throwViolation);
    simulation.every(Duration.ofMillis(500), () -> machines.forEach(SimulatedMachine::supervise));
    simulation.every(
        ReadinessProbe.PERIOD,
        () ->
            machines.stream()
                .filter(SimulatedMachine::runs)
                .forEach(each -> each.readiness().ask()));
    simulation.every(plan.options().requestInterval(), () -> request(share()));
  }

  /** A cluster in a simulation of its own, which begins on the same day as this one. */
  SimulatedSite<S> second(long seed, List<NodeId> initialMembers) {
    SimulatedSite<S> second =
        new SimulatedSite<>(plan.quiet(seed, initialMembers.size()), applications, initialMembers);
    second.advanceWallClocks(wallOffset);
    return second;
  }

  void advanceWallClocks(Duration jump) {
    wallOffset = wallOffset.plus(jump);
    simulation.nodes().forEach(node -> node.clock().jumpWall(jump));
  }

  /** Sets the wall clock of a new node. */
  void synchronize(SimNode<?> node) {
    node.clock().jumpWall(wallOffset);
  }

  static List<NodeId> names(int count) {
    return IntStream.rangeClosed(1, count).mapToObj(number -> NodeId.of("n" + number)).toList();
  }

  private void throwViolation() {
    if (life.violation != null) {
      throw life.violation;
    }
  }

  /** Machines take the zones in turn. */
  String nextZone() {
    return plan.zones() == 0 ? "" : "z" + machines.size() % plan.zones();
  }

  private SimulatedMachine<S> machine(NodeId id, String zone) {
    if (!zone.isEmpty()) {
      simulation.network().zone(zone, id);
    }
    life.versions.put(id, version);
    SimulatedMachine<S> machine = new SimulatedMachine<>(this, id, zone, program);
    synchronize(machine.node);
    machines.add(machine);
    return machine;
  }

  /** Starts a machine that is not a member yet. */
  SimulatedMachine<S> newMachine() {
    return newMachine(nextZone());
  }

  SimulatedMachine<S> newMachine(String zone) {
    SimulatedMachine<S> machine = machine(NodeId.of("n" + (machines.size() + 1)), zone);
    machine.start();
    return machine;
  }

  /** Starts the initial members, and waits until they serve. */
  void found() {
    members.forEach(SimulatedMachine::start);
    if (!within(120, () -> members.stream().allMatch(SimulatedMachine::serves))) {
      throw Check.PROGRESS.violated(
          "the initial members are not ready after 120 s"
              + members.stream()
                  .filter(member -> !member.lastExit().isEmpty())
                  .findFirst()
                  .map(member -> "; " + member + " exits: " + member.lastExit())
                  .orElse(""));
    }
  }

  /** The members that are not gone for good. */
  List<SimulatedMachine<S>> living() {
    return members.stream().filter(machine -> !machine.dead).toList();
  }

  /** The members that take requests. */
  List<SimulatedMachine<S>> serving() {
    return members.stream()
        .filter(each -> each.serves() && each.program.application() == application)
        .toList();
  }

  SimulatedMachine<S> named(String name) {
    return machines.stream()
        .filter(machine -> machine.id.value().equals(name))
        .findFirst()
        .orElseThrow(() -> Check.HONESTY.violated("a command names the unknown node " + name));
  }

  /** The disks of the members that stay. */
  List<SimDisk> disks() {
    return living().stream()
        .filter(member -> !leaving.contains(member))
        .map(member -> member.node.disk())
        .toList();
  }

  /** Lets all nodes open their optional stores, and returns whether these were closed. */
  boolean openOptionalStores() {
    if (!omitsStores) {
      return false;
    }
    eventLog.tell("the operator lets the service open all its stores");
    omitsStores = false;
    machines.forEach(SimulatedMachine::openOptional);
    run(2_000);
    return true;
  }

  /** Opens the optional stores if a command has asked for that; returns whether it has. */
  boolean openStoresNamedBy(String output) {
    return ASKS_FOR_OPENING.matcher(output).find() && openOptionalStores();
  }

  /** The number of requests that one node may have open. */
  private int share() {
    return Math.max(1, plan.options().openRequests() / members.size());
  }

  /** Returns whether requests of a burst are still waiting. */
  boolean isOverloaded() {
    return members.stream()
        .anyMatch(member -> member.openRequests() > plan.options().openRequests());
  }

  /** Sends one request to any node that takes traffic, however busy it is. */
  void request() {
    request(Integer.MAX_VALUE);
  }

  private void request(int limit) {
    List<SimulatedMachine<S>> free =
        serving().stream()
            .filter(each -> each.takesTraffic() && each.openRequests() < limit)
            .toList();
    if (!free.isEmpty()) {
      request(pick(free, requests));
    }
  }

  void request(SimulatedMachine<S> machine) {
    if (loaded && machine.takesTraffic() && machine.program.application() == application) {
      machine
          .work(requests)
          .whenComplete((done, failure) -> answered(machine, FailureInspector.cause(failure)));
    }
  }

  private void answered(SimulatedMachine<S> machine, Throwable failure) {
    eventLog.count(failure == null ? CoverageGaps.SUCCEEDED : CoverageGaps.FAILED);
    if (failure == null) {
      callbacks.reached(CallbackTracker.Moment.ANSWER, machine);
    } else if (!(failure instanceof OperationException || failure instanceof StorageException)) {
      life.fail(Violation.of(failure, Check.PROGRESS));
    }
  }

  /**
   * The reason why one of {@code nodes} fails every probe for {@code seconds}; empty if none does.
   */
  Optional<String> outage(List<SimulatedMachine<S>> nodes, int seconds) {
    // Requests may wait for their turn behind a burst for up to two minutes.
    boolean backlog = burstNanos > 0 && simulation.nowNanos() - burstNanos < 120_000_000_000L;
    return failure(
            nodes,
            backlog ? seconds + 120 : seconds,
            service -> application.probe(service, requests))
        .map(failure -> failure.getKey() + ": " + FailureInspector.reason(failure.getValue()));
  }

  /** Repeats {@code request} on each node until it succeeds; returns a failure that stays. */
  Optional<Map.Entry<SimulatedMachine<S>, Throwable>> failure(
      List<SimulatedMachine<S>> nodes, int seconds, Function<S, CompletableFuture<?>> request) {
    long endNanos = simulation.nowNanos() + seconds * 1_000_000_000L;
    Map<SimulatedMachine<S>, CompletableFuture<Void>> open = new LinkedHashMap<>();
    nodes.forEach(machine -> open.put(machine, null));
    for (long pauseMillis = 500; ; pauseMillis = Math.min(10_000, 2 * pauseMillis)) {
      open.replaceAll((machine, earlier) ->
          machine.serves()
              ? machine.call(service -> request.apply(service).thenRun(() -> {}))
              : CompletableFuture.failedFuture(new RefusedException("it is not ready")));
      CompletableFuture<?> all =
          CompletableFuture.allOf(open.values().toArray(CompletableFuture<?>[]::new));
      within(Math.max(PROBE_SECONDS, seconds / 2), all::isDone);
      open.values().removeIf(result -> result.isDone() && !result.isCompletedExceptionally());
      if (open.isEmpty() || simulation.nowNanos() >= endNanos) {
        return open.entrySet().stream()
            .findFirst()
            .map(each -> Map.entry(each.getKey(), cause(each.getValue())));
      }
      run(pauseMillis);
    }
  }

  private static Throwable cause(CompletableFuture<?> result) {
    return result
        .handle((done, failure) -> FailureInspector.cause(failure))
        .getNow(new RefusedException("it does not answer"));
  }

  /** Runs the application's check on all members. */
  void checkData() {
    check(members, application::check);
  }

  /**
   * Repeats {@code check} on each of {@code nodes} for up to two minutes, and a second more for
   * each request of a burst, since a consumer may still have that backlog.
   */
  void check(List<SimulatedMachine<S>> nodes, Function<S, CompletableFuture<?>> check) {
    failure(nodes, 120 + burstRequests, check)
        .ifPresent(failure -> {
          boolean unreachable = failure.getValue() instanceof OperationException;
          eventLog.tell("the check on " + failure.getKey() + " has failed for two minutes");
          throw Violation.of(failure.getValue(), unreachable ? Check.HONESTY : Check.DATA);
        });
  }

  void run(long millis) {
    simulation.run(Duration.ofMillis(millis));
  }

  /**
   * Runs until {@code condition} holds; returns false if that takes longer than {@code seconds}.
   */
  boolean within(int seconds, BooleanSupplier condition) {
    long endNanos = simulation.nowNanos() + seconds * 1_000_000_000L;
    for (long millis = 1; !condition.getAsBoolean(); millis = Math.min(100, 2 * millis)) {
      if (simulation.nowNanos() >= endNanos) {
        return false;
      }
      run(millis);
    }
    return true;
  }

  static <T> T pick(List<T> choices, RandomGenerator random) {
    return choices.get(random.nextInt(choices.size()));
  }

  /** Up to {@code count} of {@code choices}, in their order. */
  static <T> List<T> pick(List<T> choices, int count, RandomGenerator random) {
    List<T> chosen = new ArrayList<>(choices);
    while (chosen.size() > count) {
      chosen.remove(random.nextInt(chosen.size()));
    }
    return chosen;
  }

  @Override
  public void close() {
    simulation.close();
  }
}
