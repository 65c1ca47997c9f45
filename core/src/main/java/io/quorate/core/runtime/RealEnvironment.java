package io.quorate.core.runtime;

import io.quorate.core.Clock;
import io.quorate.core.Environment;
import io.quorate.core.EnvironmentOptions;
import io.quorate.core.EventLoop;
import io.quorate.core.Faults;
import io.quorate.core.MemoryBudget;
import io.quorate.core.Metrics;
import io.quorate.core.NodeId;
import io.quorate.core.Registration;
import io.quorate.core.admin.Admin;
import io.quorate.core.admin.Report;
import io.quorate.core.callback.BlockingWaitGuard;
import io.quorate.core.callback.CallerBackpressure;
import io.quorate.core.callback.OpenReplyRegistry;
import io.quorate.core.flow.ShutdownTimeLimit;
import io.quorate.core.identity.Identity;
import io.quorate.core.identity.LineageDriver;
import io.quorate.core.identity.NodeLocation;
import io.quorate.core.launch.Network;
import io.quorate.core.lifecycle.ClosingStage;
import io.quorate.core.lifecycle.LoopPool;
import io.quorate.core.lifecycle.OwnedComponents;
import io.quorate.core.memory.MemoryShares;
import io.quorate.core.peers.PeerFinder;
import io.quorate.core.rights.PeerAuthorizer;
import io.quorate.core.storage.Storage;
import io.quorate.core.storage.io.DiskWaitMonitor;
import io.quorate.core.transport.Datagrams;
import io.quorate.core.transport.Security;
import io.quorate.core.transport.Transport;
import io.quorate.core.transport.TransportOptions;
import io.quorate.core.transport.rpc.NetworkNode;
import io.quorate.core.transport.rpc.PeerGate;
import java.nio.file.Path;
import java.security.SecureRandom;
import java.util.List;
import java.util.Optional;
import java.util.SplittableRandom;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionException;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.Executor;
import java.util.concurrent.RejectedExecutionException;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.function.Function;
import java.util.function.Supplier;
import java.util.random.RandomGenerator;

/** An environment on this machine's clocks, threads, sockets and files. */
public final class RealEnvironment implements Environment {
  /** The time within which a member's repeated calls reach a node on the same machine. */
  private static final long LOCAL_LISTENING_NANOS = 1_000_000_000L;

  /** As above, across a network: TCP repeats a lost attempt to connect after up to two seconds. */
  private static final long LISTENING_NANOS = 3_500_000_000L;

  /** The time that components may take to close before the environment does. */
  private final ShutdownTimeLimit closingTime;

  private final OpenReplyRegistry replies;

  private final EnvironmentOptions options;
  private final Clock clock = new SystemClock();
  private final SecureRandom seeds = new SecureRandom();
  private final BlockingExecutors blocking;
  private final Network network;
  private final CallbackThreads callbacks;
  private final LoopWatchdog watchdog;
  private final Optional<Storage> storage;
  private final OwnedComponents components = new OwnedComponents();
  private final AtomicBoolean closing = new AtomicBoolean();
  private final AtomicBoolean closed = new AtomicBoolean();
  private volatile Thread closingThread;

  /** Completes when components and network have closed; the threads of users' code end later. */
  private final CompletableFuture<Void> disconnected = new CompletableFuture<>();

  private final ProcessKeeper keeper = new ProcessKeeper();

  /**
   * Completed if the heap is full. Completing this future, and through it {@link #ended}, allocates
   * nothing.
   */
  private final CompletableFuture<Void> heapIsFull = new CompletableFuture<>();

  private final CompletableFuture<Void> ended;
  private final HeapExhaustionMonitor heapMonitor =
      new HeapExhaustionMonitor(this::endWithoutMemory);

  /** Objects needed to shut down without memory, created while there still is some. */
  private final CompletionException noMemory;

  private final CompletionException fatal;
  private final Thread emergencyCloser;

  /** Starts a node; {@code shares} and {@code budget} are common to all nodes of the process. */
  public RealEnvironment(
      EnvironmentOptions options,
      Function<NetworkNode, Network> join,
      Optional<Storage> storage,
      MemoryShares shares,
      MemoryBudget budget) {
    this.options = options;
    this.noMemory = reason("node " + options.self() + " had no memory left");
    CompletableFuture<Void> failed = CompletableFuture.failedFuture(noMemory);
    this.ended = heapIsFull.thenCompose(full -> failed);
    this.fatal = reason("an event loop of node " + options.self() + " has failed");
    this.emergencyCloser =
        new Thread(null, this::close, "quorate-" + options.self() + "-close", 0, false);
    components.shared(MemoryShares.class, () -> shares);
    components.shared(MemoryBudget.class, () -> budget);
    components.shared(
        CallerBackpressure.class,
        () -> options.nonBlockingCalls() ? CallerBackpressure.REFUSE : CallerBackpressure.WAIT);
    report(budget, options.metrics());
    this.closingTime = ShutdownTimeLimit.of(this);
    this.replies = OpenReplyRegistry.of(this);
    DiskWaitMonitor diskWaits = DiskWaitMonitor.of(this);
    this.storage = storage.map(files -> new MonitoredStorage(files, diskWaits));
    Identity identity = new Identity(options.self(), clock, identitySettings(options));
    components.shared(Identity.class, () -> identity);
    storage.ifPresent(identity::load);
    PeerAuthorizer rights =
        new PeerAuthorizer(
            options.self(), clock, options.transport().security() instanceof Security.Tls);
    components.shared(PeerAuthorizer.class, () -> rights);
    Optional<RightsFile> rightsFile = RightsFile.read(options, rights);
    Optional<LineageDriver> lineage =
        storage.flatMap(
            files -> NodeLocation.of(options, files).map(at -> identity.lineageDriver(files, at)));
    String threadPrefix = "quorate-" + options.self() + "-";
    this.network =
        join.apply(
            new NetworkNode(
                options.self(),
                options.cluster(),
                options.loops(),
                clock,
                options.metrics(),
                seeds,
                new Checks(identity, rights)));
    List<EventLoop> loops = network.eventLoops();
    components.shared(LoopPool.class, () -> new LoopPool(loops.size()));
    this.blocking = new BlockingExecutors(threadPrefix, closed::get, loops.get(0));
    this.callbacks = new CallbackThreads(threadPrefix + "callback-", loops, options.metrics());
    options.context().ifPresent(replies::use);
    this.watchdog =
        new LoopWatchdog(threadPrefix + "watchdog", loops, new Duties(), clock, options.metrics());
    lineage.ifPresent(driver -> driver.start(this));
    options.transport().peers().ifPresent(peers -> PeerFinder.start(this, peers, storage));
    // From the start, so that a node without components does not count as unreachable.
    Report files = Report.of("directory", options.dataDirectory().map(RealEnvironment::absolute));
    Admin.of(this).register("node", "files", () -> CompletableFuture.completedFuture(files));
    rightsFile.ifPresent(file -> file.follow(this));
    keeper.start(threadPrefix + "open");
  }

  private record Checks(Identity identity, PeerAuthorizer rights) implements PeerGate {
    @Override
    public boolean isPrivileged(NodeId peer) {
      return rights.isOperator(peer);
    }

    @Override
    public void configured(NodeId peer) {
      rights.configure(peer);
    }

    @Override
    public byte[] credentials() {
      return identity.credentials();
    }

    @Override
    public boolean isSuperseded(NodeId peer, byte[] credentials) {
      return identity.isSuperseded(peer, credentials);
    }

    @Override
    public String refusal(NodeId peer, byte[] credentials, boolean incoming) {
      // Only the credentials of a member can stop this node.
      return identity.refusal(peer, credentials, incoming && rights.isMember(peer));
    }

    @Override
    public String refusal(NodeId peer, String service) {
      return rights.refusal(peer, service);
    }
  }

  private static Identity.Settings identitySettings(EnvironmentOptions options) {
    TransportOptions transport = options.transport();
    long nanos =
        transport.security() instanceof Security.LoopbackOnly
            ? LOCAL_LISTENING_NANOS
            : LISTENING_NANOS;
    // No member can know a port that the system chooses at each start.
    return new Identity.Settings(
        options.cluster(),
        transport.peers().orElse(List.of()),
        transport.listen().port() == 0 ? 0 : nanos);
  }

  private static String absolute(Path directory) {
    return directory.toAbsolutePath().toString();
  }

  /** Futures that depend on this one pass it on as it is, which takes no memory. */
  private static CompletionException reason(String message) {
    IllegalStateException reason = new IllegalStateException(message);
    reason.setStackTrace(new StackTraceElement[0]);
    return new CompletionException(reason);
  }

  @Override
  public NodeId self() {
    return options.self();
  }

  @Override
  public Optional<String> zone() {
    return options.zone();
  }

  @Override
  public Clock clock() {
    return clock;
  }

  @Override
  public EventLoop eventLoop(String name) {
    return network.eventLoop(name);
  }

  @Override
  public Executor blockingExecutor(String name) {
    return blocking.get(name);
  }

  @Override
  public Executor callbackExecutor() {
    return callbacks;
  }

  @Override
  public Executor urgentCallbackExecutor() {
    return callbacks.urgent();
  }

  @Override
  public boolean inEventLoop() {
    for (EventLoop loop : network.eventLoops()) {
      if (loop.inLoop()) {
        return true;
      }
    }
    return false;
  }

  @Override
  public Transport transport() {
    return network.transport();
  }

  @Override
  public Datagrams datagrams() {
    return network.datagrams();
  }

  @Override
  public Storage storage() {
    return storage.orElseThrow(() ->
        new IllegalStateException(
            "node " + self() + " has no data directory: use EnvironmentOptions.withDataDirectory"));
  }

  @Override
  public RandomGenerator random(String use) {
    return new SplittableRandom(seeds.nextLong());
  }

  @Override
  public Metrics metrics() {
    return options.metrics();
  }

  private static void report(MemoryBudget budget, Metrics metrics) {
    metrics.describe("memory_budget_used_bytes", "Heap that the data of this process takes.");
    metrics.describe(
        "memory_budget_limit_bytes", "Heap for data, beyond which writes are refused.");
    metrics.gauge("memory_budget_used_bytes", budget::usedBytes);
    metrics.gauge("memory_budget_limit_bytes", budget::limitBytes);
  }

  @Override
  public Faults faults() {
    return Faults.NONE;
  }

  @Override
  public <T> T shared(Class<T> type, Supplier<? extends T> maker) {
    return components.shared(type, maker);
  }

  @Override
  public Registration onClose(Supplier<? extends CompletionStage<?>> ending) {
    return components.onClose(ending);
  }

  /** On the watchdog's thread. */
  private final class Duties implements LoopWatchdog.Duties {
    @Override
    public boolean look() {
      if (heapMonitor.look()) {
        return false;
      }
      try {
        callbacks.report();
      } catch (RuntimeException | OutOfMemoryError e) {
        LoopWatchdog.report(e);
      }
      return true;
    }

    @Override
    public void loopEnded(RejectedExecutionException cause) {
      end(fatal, cause);
    }
  }

  private void endWithoutMemory(OutOfMemoryError error) {
    end(noMemory, error);
  }

  /** Notifies the application first, since closing the other parts may fail. */
  private void end(CompletionException reason, Throwable cause) {
    reason.getCause().initCause(cause);
    replies.endWith(reason.getCause());
    if (reason == noMemory) {
      heapIsFull.complete(null);
    }
    boolean closing = startEmergencyCloser();
    while (!ended.isDone()) {
      try {
        ended.completeExceptionally(reason);
      } catch (OutOfMemoryError e) {
        // Other threads take the memory that becomes free, but not all of it each time.
        Thread.yield();
      }
    }
    LoopWatchdog.report(reason.getCause());
    if (!closing) {
      close();
    }
  }

  private boolean startEmergencyCloser() {
    try {
      emergencyCloser.start();
      return true;
    } catch (OutOfMemoryError e) {
      return false;
    }
  }

  @Override
  public CompletableFuture<Void> ended() {
    return ended.copy();
  }

  @Override
  public void close() {
    if (!closing.compareAndSet(false, true)) {
      // A shutdown hook that returned now would end the process in the middle of the first close.
      if (!inEventLoop() && Thread.currentThread() != closingThread) {
        long stagedNanos = OwnedComponents.WORK_NANOS + OwnedComponents.HANDOFF_NANOS;
        long workNanos = OwnedComponents.haveStages(this) ? stagedNanos : 0;
        BlockingWaitGuard.await(disconnected, workNanos + 2 * closingTime.totalNanos());
      }
      return;
    }
    if (inEventLoop() && !components.isDone()) {
      // Components need this very thread to end.
      Thread closer = new Thread(this::closeHere, "quorate-" + self() + "-close");
      closer.setDaemon(false);
      closer.start();
    } else {
      closeHere();
    }
  }

  private void closeHere() {
    closingThread = Thread.currentThread();
    try {
      endComponents();
    } finally {
      closed.set(true);
      List.<Runnable>of(
              watchdog::close,
              network::close,
              () -> disconnected.complete(null),
              blocking::close,
              () -> replies.close(self()),
              callbacks::close,
              () -> storage.ifPresent(Storage::close))
          .forEach(this::closePart);
      ended.complete(null);
      keeper.release();
    }
  }

  /** Closes one part; the others are closed even if it fails. */
  private void closePart(Runnable part) {
    try {
      part.run();
    } catch (RuntimeException | OutOfMemoryError e) {
      LoopWatchdog.report(e);
    }
  }

  private void endComponents() {
    components.endUpTo(ClosingStage.HANDOFFS, OwnedComponents.WORK_NANOS, this);
    long endNanos = clock.monotonicNanos() + closingTime.totalNanos();
    while (!components.isDone()) {
      components.endUpTo(ClosingStage.COMPONENTS, endNanos - clock.monotonicNanos(), this);
    }
  }
}
