package io.quorate.life;

import io.quorate.consensus.cluster.Cluster;
import io.quorate.consensus.cluster.ClusterOptions;
import io.quorate.core.Environment;
import io.quorate.core.NodeId;
import io.quorate.core.admin.Admin;
import io.quorate.core.callback.CallbackObserver;
import io.quorate.core.future.FailureInspector;
import io.quorate.core.sim.SimNode;
import io.quorate.core.transport.Address;
import java.time.Duration;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.function.Function;
import java.util.random.RandomGenerator;
import java.util.stream.Collectors;

/**
 * A machine whose supervisor runs the service. The service waits for {@link Cluster#ready}, and
 * exits if that fails or the cluster ends.
 */
final class SimulatedMachine<S> {
  private static final long MAX_BACKOFF_SECONDS = 16;

  final NodeId id;
  final String zone;
  final SimNode<Environment> node;
  private final SimulatedSite<S> site;

  /** False while the operator has stopped the service. */
  private boolean wanted;

  /** The number of faults that keep the process down. */
  int outages;

  /** True once the machine is gone for good. */
  boolean dead;

  /** True from the loss of the disk until the node has been ready again. */
  boolean blank;

  /** The program that the supervisor starts. */
  Program<S> program;

  /** The running service; null if there is none. */
  private Process process;

  /** The nodes that the only initial member names from its next start on. */
  List<Address> peers = List.of();

  private long backoffSeconds = 1;
  private long nextStartNanos;
  private String lastExit = "";

  /** An application with its settings. The nodes of another site have other host names. */
  record Program<S>(Application<S> application, List<NodeId> initialMembers, String hostPrefix) {
    Program(Application<S> application, List<NodeId> initialMembers) {
      this(application, initialMembers, "");
    }
  }

  private final class Process {
    final Environment environment;
    Cluster cluster;
    S service;
    boolean serves;
    boolean hasOptionalStores;

    /** True after an error of the disk, which may stop a store until the next start. */
    boolean damaged;

    int openRequests;
    final long startNanos = site.simulation.nowNanos();
    final ReadinessProbe readiness;

    Process(Environment environment) {
      this.environment = environment;
      this.readiness = new ReadinessProbe(environment);
    }
  }

  SimulatedMachine(SimulatedSite<S> site, NodeId id, String zone, Program<S> program) {
    this.site = site;
    this.id = id;
    this.zone = zone;
    this.program = program;
    this.node = site.simulation.node(id, this::boot);
    node.closeGradually();
    node.kill();
  }

  /** Runs nothing unless the service is wanted, so that a command can use the files. */
  private Environment boot(Environment environment) {
    process = null;
    if (wanted) {
      environment.shared(CallbackObserver.class, () -> site.callbacks.observerOf(this));
      Process started = new Process(environment);
      String initialMembers =
          program.initialMembers().stream().map(this::entry).collect(Collectors.joining(","));
      ClusterOptions options =
          ClusterOptions.of(entry(id), initialMembers)
              .withEnvironment(own -> peers.isEmpty() ? own : own.withPeers(peers));
      started.cluster = Cluster.open(environment, site.plan.options().cluster().apply(options));
      started.service = program.application().open(started.cluster);
      process = started;
      if (!site.omitsStores) {
        openOptional(started);
      }
      started.cluster.ready().whenComplete((done, failure) -> onReady(started, failure));
      started.cluster.ended().whenComplete((done, failure) -> exit(started, failure));
    }
    return environment;
  }

  private String entry(NodeId initialMember) {
    return initialMember + "=" + program.hostPrefix() + SimNode.addressOf(initialMember);
  }

  private void openOptional(Process running) {
    if (!running.hasOptionalStores) {
      running.hasOptionalStores = program.application().openOptional(running.service);
    }
  }

  /** Lets the running service open the stores that it has left closed. */
  void openOptional() {
    if (wanted && runs()) {
      Process running = process;
      running.environment.callbackExecutor().execute(() -> openOptional(running));
    }
  }

  boolean hasOptionalStores() {
    return runs() && process.hasOptionalStores;
  }

  private void onReady(Process started, Throwable failure) {
    if (failure != null) {
      exit(started, failure);
    } else {
      started.serves = true;
      started.readiness.ask();
      blank = false;
    }
  }

  private void exit(Process ending, Throwable failure) {
    ending.serves = false;
    site.simulation.at(
        Duration.ZERO,
        () -> {
          if (process == ending && wanted && node.isRunning()) {
            noteExit(failure == null ? "the cluster has closed" : FailureInspector.reason(failure));
            node.kill();
          }
        });
  }

  private void noteExit(String reason) {
    if (!reason.equals(lastExit)) {
      site.eventLog.tell(id + " exits: " + reason);
    }
    lastExit = reason;
    nextStartNanos = site.simulation.nowNanos() + backoffSeconds * 1_000_000_000L;
    backoffSeconds = Math.min(MAX_BACKOFF_SECONDS, 2 * backoffSeconds);
  }

  /** Starts the process if it should run. */
  void supervise() {
    if (wanted
        && !dead
        && outages == 0
        && !node.isRunning()
        && site.simulation.nowNanos() >= nextStartNanos) {
      node.restart();
      node.bootFailure().ifPresent(failure -> noteExit("" + failure));
    }
  }

  void start() {
    wanted = true;
    backoffSeconds = 1;
    nextStartNanos = 0;
    lastExit = "";
    supervise();
  }

  /** Begins an orderly stop, by one of the two ways of closing. */
  void beginStop() {
    wanted = false;
    if (runs()) {
      Process ending = process;
      ending.serves = false;
      Runnable close =
          node.incarnation() % 2 == 0 ? ending.cluster::close : ending.environment::close;
      ending.environment.callbackExecutor().execute(close);
    }
  }

  /** Stops the service in order, and waits for its end. */
  void stop() {
    beginStop();
    if (!site.within(150, () -> !node.isRunning())) {
      throw Check.PROGRESS.violated(id + " has not closed in 150 s");
    }
  }

  /** Cuts the power for good. */
  void switchOff() {
    wanted = false;
    node.crash();
  }

  boolean isStoppedByOperator() {
    return !wanted;
  }

  /** A process without the service, on the files of this stopped machine. */
  Environment shell() {
    node.restart();
    return node.environment();
  }

  boolean runs() {
    return process != null && node.isRunning();
  }

  /** Returns whether the process has found its cluster ready, and takes requests. */
  boolean serves() {
    return runs() && process.serves;
  }

  /** Returns whether the service routes requests to this machine. */
  boolean takesTraffic() {
    return serves() && process.readiness.isInService();
  }

  ReadinessProbe readiness() {
    return process.readiness;
  }

  /** Returns whether the site's own service runs here, with its data and a working disk. */
  boolean isIntact() {
    return wanted
        && runs()
        && !blank
        && !process.damaged
        && program.application() == site.application;
  }

  void noteDiskError() {
    if (runs()) {
      process.damaged = true;
    }
  }

  long uptimeNanos() {
    return site.simulation.nowNanos() - process.startNanos;
  }

  /** The reason why the process has exited last; empty if it has not. */
  String lastExit() {
    return lastExit;
  }

  int openRequests() {
    return runs() ? process.openRequests : 0;
  }

  /** Begins one request of the running program. */
  CompletableFuture<Void> work(RandomGenerator random) {
    Process working = process;
    Application<S> application = program.application();
    working.openRequests++;
    return call(service -> application.work(service, random).thenRun(() -> {}))
        .whenComplete((done, failure) -> working.openRequests--);
  }

  /** Asks the page {@code /ready}, as a probe does. */
  boolean saysReady() {
    if (!runs()) {
      return false;
    }
    CompletableFuture<Admin.Page> page =
        call(service -> Admin.of(process.environment).page("/ready"));
    return site.within(2, page::isDone)
        && !page.isCompletedExceptionally()
        && page.join().status() == 200;
  }

  Cluster cluster() {
    return process.cluster;
  }

  /** Calls the running service on its own executor. The result never comes if the process dies. */
  <T> CompletableFuture<T> call(Function<S, CompletableFuture<T>> request) {
    S service = process.service;
    return CompletableFuture.supplyAsync(
            () -> request.apply(service), process.environment.callbackExecutor())
        .thenCompose(result -> result);
  }

  @Override
  public String toString() {
    return id.value();
  }
}
