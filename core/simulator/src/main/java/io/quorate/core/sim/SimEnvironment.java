package io.quorate.core.sim;

import io.quorate.core.Clock;
import io.quorate.core.Environment;
import io.quorate.core.EventLoop;
import io.quorate.core.Faults;
import io.quorate.core.Metrics;
import io.quorate.core.MetricsRegistry;
import io.quorate.core.NodeId;
import io.quorate.core.Registration;
import io.quorate.core.argument.Text;
import io.quorate.core.callback.BlockingWaitGuard;
import io.quorate.core.callback.OpenReplyRegistry;
import io.quorate.core.lifecycle.OwnedComponents;
import io.quorate.core.storage.Storage;
import io.quorate.core.storage.io.DiskWaitMonitor;
import io.quorate.core.transport.Datagrams;
import io.quorate.core.transport.Transport;
import java.util.Optional;
import java.util.TreeMap;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.Executor;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.function.Supplier;
import java.util.random.RandomGenerator;

/** Environment of one process of a simulated node. Ends with the process. */
final class SimEnvironment implements Environment {
  /** The time that one component may take to close gradually. */
  private static final long COMPONENT_NANOS = 1_000_000_000L;

  private final Simulation simulation;
  private final SimNode<?> node;
  private final int incarnation;
  private final TreeMap<String, SimLoop> loops = new TreeMap<>();
  private final TreeMap<String, SimWorker> workers = new TreeMap<>();
  private final Storage storage;
  private final Faults faults;
  private final SimDatagrams datagrams;
  private final Metrics metrics = new MetricsRegistry();
  private final Executor callbacks = new SimCallbackExecutor(this);
  private final Executor urgentCallbacks = new SimCallbackExecutor(this);
  private final OwnedComponents components = new OwnedComponents();
  private SimTransport transport;
  private boolean alive = true;
  private boolean closing;
  private boolean closedInOrder;
  private final CompletableFuture<Void> ended = new CompletableFuture<>();

  SimEnvironment(Simulation simulation, SimNode<?> node) {
    this.simulation = simulation;
    this.node = node;
    this.incarnation = node.incarnation();
    this.storage = node.disk().storage(this::requireAlive);
    DiskWaitMonitor diskWaits = new DiskWaitMonitor(simulation::eventNanos);
    components.shared(DiskWaitMonitor.class, () -> diskWaits);
    node.disk().reportTo(diskWaits);
    this.faults = new ChaosFaults(simulation, stream("buggify"));
    this.datagrams = new SimDatagrams(this);
    components.shared(
        BlockingWaitGuard.class, () -> new BlockingWaitGuard(simulation::waitProblem));
  }

  Simulation simulation() {
    return simulation;
  }

  SimNode<?> node() {
    return node;
  }

  boolean isAlive() {
    return alive;
  }

  /** Returns whether users' code of this process runs: after it has closed its environment, too. */
  boolean runsCallbacks() {
    return alive || closedInOrder;
  }

  void requireAlive() {
    if (!alive) {
      throw new IllegalStateException("environment of " + node.id() + " is closed");
    }
  }

  /** The transport, if the process has asked for it. */
  SimTransport transportOrNull() {
    return transport;
  }

  SimDatagrams simDatagrams() {
    return datagrams;
  }

  /** The process ends; {@code silently}: its connections are left for the peers to time out. */
  void die(boolean silently) {
    if (!alive) {
      return;
    }
    alive = false;
    datagrams.closeAll();
    if (transport != null) {
      transport.die(silently);
    }
  }

  @Override
  public NodeId self() {
    return node.id();
  }

  @Override
  public Optional<String> zone() {
    return simulation.network().zoneOf(node.id());
  }

  @Override
  public Clock clock() {
    return node.clock();
  }

  @Override
  public EventLoop eventLoop(String name) {
    Text.requireName("loop name", name);
    return loops.computeIfAbsent(name, key -> new SimLoop(this));
  }

  @Override
  public Executor blockingExecutor(String name) {
    Text.requireName("executor name", name);
    return workers.computeIfAbsent(name, key -> new SimWorker(this));
  }

  @Override
  public Executor callbackExecutor() {
    return callbacks;
  }

  @Override
  public Executor urgentCallbackExecutor() {
    return urgentCallbacks;
  }

  /** True in every task: on virtual time there is no thread that could wait. */
  @Override
  public boolean inEventLoop() {
    return simulation.isInTask();
  }

  @Override
  public Transport transport() {
    requireAlive();
    if (transport == null) {
      transport = new SimTransport(this);
    }
    return transport;
  }

  @Override
  public Datagrams datagrams() {
    return datagrams;
  }

  @Override
  public Storage storage() {
    return storage;
  }

  @Override
  public RandomGenerator random(String use) {
    return stream(use);
  }

  private SeededRandom stream(String use) {
    return simulation.random(use, node.id() + "#" + incarnation);
  }

  @Override
  public Metrics metrics() {
    return metrics;
  }

  @Override
  public Faults faults() {
    return faults;
  }

  @Override
  public <T> T shared(Class<T> type, Supplier<? extends T> maker) {
    return components.shared(type, maker);
  }

  @Override
  public Registration onClose(Supplier<? extends CompletionStage<?>> ending) {
    return components.onClose(ending);
  }

  @Override
  public CompletableFuture<Void> ended() {
    return ended.copy();
  }

  @Override
  public void close() {
    if (!alive || closing) {
      return;
    }
    closing = true;
    if (node.closesGradually()) {
      simulation.schedule(simulation.stampNanos(), this, Event.Kind.WORK, this::endNext);
    } else if (simulation.currentLoop() != null && !components.isDone()) {
      // Components need this very loop to end.
      simulation.schedule(simulation.stampNanos(), this, Event.Kind.WORK, this::endInOrder);
    } else {
      endInOrder();
    }
  }

  /** Closes one component, and goes on when it has ended or its time is up. */
  private void endNext() {
    if (components.isDone()) {
      endInOrder();
      return;
    }
    simulation.runBlocking(this, () -> endNextAfter(components.endNewest().orElseThrow()));
  }

  private void endNextAfter(OwnedComponents.Ending ending) {
    AtomicBoolean over = new AtomicBoolean();
    long beganNanos = simulation.nowNanos();
    Runnable next =
        () -> {
          if (!over.getAndSet(true)) {
            components.waited(ending, simulation.nowNanos() - beganNanos);
            simulation.schedule(simulation.stampNanos(), this, Event.Kind.WORK, this::endNext);
          }
        };
    ending.ended().whenComplete((done, failure) -> next.run());
    long workNanos =
        ending.handoff() ? OwnedComponents.HANDOFF_NANOS : components.workTimeoutNanos();
    long nanos = ending.work() ? workNanos : COMPONENT_NANOS;
    simulation.schedule(simulation.nowNanos() + nanos, this, Event.Kind.TIMER, next);
  }

  private void endInOrder() {
    while (alive && !components.isDone()) {
      OwnedComponents.Ending ending = components.endNewest().orElseThrow();
      simulation.hurry(this, ending.ended()::isDone);
      if (alive && components.isAwaited() && ending.work() && !ending.ended().isDone()) {
        // The work needs time or other nodes, and the caller lets the simulation run.
        endNextAfter(ending);
        return;
      }
    }
    if (alive) {
      closedInOrder = true;
      if (transport != null) {
        transport.close();
      }
      die(false);
      node.disk().releaseLocks();
      OpenReplyRegistry.of(this).close(self());
      ended.complete(null);
    }
  }
}
