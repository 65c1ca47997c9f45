package io.quorate.replication.cluster;

import io.quorate.core.Environment;
import io.quorate.core.Lifecycle;
import io.quorate.core.OperationException;
import io.quorate.core.RefusedException;
import io.quorate.core.Registration;
import io.quorate.core.admin.Admin;
import io.quorate.core.admin.Operable;
import io.quorate.core.admin.Report;
import io.quorate.core.callback.ReplyFuture;
import io.quorate.core.callback.StoreCallMeter;
import io.quorate.core.catalog.ComponentId;
import io.quorate.core.catalog.Spec;
import io.quorate.core.cluster.ClusterNode;
import io.quorate.core.cluster.Handoff;
import io.quorate.core.cluster.Reconfiguration;
import io.quorate.core.future.FailureInspector;
import io.quorate.core.lifecycle.Scope;
import io.quorate.core.maintenance.StoreClaims;
import io.quorate.core.status.ComponentDetail;
import io.quorate.core.status.ComponentStatus;
import io.quorate.core.status.HealthAspect;
import io.quorate.core.status.HealthCondition;
import io.quorate.core.status.StatusReportCodec;
import io.quorate.core.storage.StorageException;
import io.quorate.replication.calls.ClosingStoreTracker;
import io.quorate.replication.calls.StoreName;
import java.util.Deque;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentLinkedDeque;
import java.util.function.Consumer;
import java.util.function.Function;
import java.util.function.Supplier;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Hosts one store on this node, for the application or for the cluster's maintenance. It owns the
 * store's claim, its gate, its entry in the catalog, its shared options and its registrations.
 * Thread-safe.
 *
 * <p>A store opens with {@link #adopt} on a cluster, or with {@link #register} without one. A store
 * whose node opens in the background passes that node to {@link #begin}, and can be called and
 * closed before the node exists. {@link #shutdown} then closes it in this order: the registrations,
 * the gate, the node, the claim. A store that opens its files at once calls {@link #withdraw} and
 * {@link #endClaim} itself, after its running calls have ended.
 */
public final class StoreHost {
  private static final Logger log = LoggerFactory.getLogger(StoreHost.class);

  private static final long IDLE_NANOS = 5_000_000_000L;

  /** The part of a store that exists once its files are open. */
  public interface Node {
    /** Closes the node; completes once it has released its files. */
    CompletableFuture<Void> shutdown();

    /** As {@link Lifecycle#ended}. */
    CompletableFuture<Void> outcome();

    /** The generation of the catalog entry to which the files belong. */
    long generation();

    /** As {@code LocalStore.releaseIdleMemory}. Called on the loop. */
    void releaseIdleMemory();
  }

  /**
   * The parts of a store that its cluster drives.
   *
   * @param hasData completes once this node has its data
   * @param converge see {@link ClusterNode.Component#converge}
   */
  public record Part(
      Spec spec,
      Operable operations,
      Supplier<CompletableFuture<Void>> hasData,
      Function<Reconfiguration, CompletableFuture<Handoff>> converge) {}

  private final Environment environment;
  private final ComponentId id;
  private final String name;
  private final String directory;
  private final String title;
  private final Scope scope;
  private final StoreOpeningGate gate;
  private final CompletableFuture<Node> opened = new CompletableFuture<>();
  private final Deque<Registration> registrations = new ConcurrentLinkedDeque<>();

  private volatile Optional<String> stoppedBy = Optional.empty();
  private volatile HealthCondition.Reason phase = HealthCondition.Reason.OPENING;
  private volatile long generation = 1;

  /** Null until the store opens a file or a service, and for a store that only reads files. */
  private volatile StoreClaims.Claim claim;

  /** Creates the host of a store, whose {@code name} may be empty. Claims nothing yet. */
  public StoreHost(Environment environment, String kind, String name, String directory) {
    this.environment = environment;
    this.id = new ComponentId(kind, StoreName.forOperators(name, directory));
    this.name = name;
    this.directory = directory;
    this.title = kind.equals("checkpoints") ? "the checkpoint store" : "the store";
    this.scope = new Scope(environment.eventLoop(kind), environment.clock(), title);
    this.gate = new StoreOpeningGate(environment, scope, title);
    opened
        .thenCompose(Node::outcome)
        .whenComplete((closed, failure) ->
            stoppedBy = Optional.ofNullable(failure).map(FailureInspector::reason));
  }

  /** The name of a store's agreed value with this {@code purpose}, such as {@code options}. */
  public static String valueName(String kind, String name, String purpose) {
    String prefix = kind.equals("checkpoints") ? "checkpoint" : kind;
    return new StoreName(name).service(prefix + "-" + purpose);
  }

  /** The name of this store's agreed value with this {@code purpose}. */
  public String valueName(String purpose) {
    return valueName(id.kind(), name, purpose);
  }

  public ComponentId id() {
    return id;
  }

  /** Claims the store at the first call, which only the opening thread makes. */
  public StoreClaims.Claim claim() {
    if (claim == null) {
      claim = StoreClaims.of(environment).claim(id, directory);
    }
    return claim;
  }

  /** Returns whether the cluster has opened the store, instead of the application. */
  public boolean isForMaintenance() {
    return claim != null && claim.isForMaintenance();
  }

  /** Shows a store without a cluster to operators. */
  public void register(Operable operations) {
    own(Admin.of(environment).register(id.kind(), id.name(), operations));
  }

  /**
   * Hands {@code store} over to {@code cluster}, which refuses a second store of this name. A node
   * that opens in the background must not have opened a file yet.
   */
  public void adopt(ClusterNode cluster, Lifecycle store, Part part) {
    StoreComponent component =
        new StoreComponent(store, part.spec, valueName("nodes"), part.operations) {
          @Override
          public CompletableFuture<Void> ready() {
            return part.hasData.get();
          }

          @Override
          public void onDeclared(long current) {
            declared(current, part.spec);
          }

          @Override
          public CompletableFuture<Handoff> converge(Reconfiguration change) {
            return part.converge.apply(change);
          }
        };
    own(claim().during(() -> cluster.adopt(id.kind(), id.name(), component)));
  }

  /**
   * Fails if this store of a cluster would not find its data, since its options name another
   * directory than before. Blocks.
   *
   * @throws StorageException with both directories
   */
  public void requireDirectory() {
    if (!name.isEmpty() && !isForMaintenance()) {
      new StoreDirectoryGuard(environment.storage(), id).enter(directory);
    }
  }

  /** Runs {@code opening} on the loop, after {@link #requireDirectory} on another thread. */
  public <T> CompletableFuture<T> inOwnDirectory(Supplier<CompletableFuture<T>> opening) {
    return scope
        .blocking(
            environment.blockingExecutor("store-directories"),
            () -> {
              requireDirectory();
              return directory;
            })
        .thenCompose(checked -> opening.get());
  }

  /** Publishes the application's options, with which other nodes maintain the store. */
  public void share(ClusterNode cluster, SharedOptions options) {
    share(cluster, options, isNew -> {});
  }

  /** As the other method, and passes on whether this node is the first to open the store. */
  public void share(ClusterNode cluster, SharedOptions options, Consumer<Boolean> onShared) {
    if (!isForMaintenance()) {
      BackgroundFailureLogger.watch(
          scope,
          "share the options",
          options
              .store(cluster, valueName("options"), scope, former -> options)
              .thenAccept(onShared));
    }
  }

  /** Holds calls until the store can serve them. */
  public StoreOpeningGate gate() {
    return gate;
  }

  /** Closes with the store, and so ends the waits for the cluster. */
  public Scope scope() {
    return scope;
  }

  /** The generation for new files; known once the cluster has listed its nodes. */
  public long generation() {
    return generation;
  }

  /**
   * Takes the catalog's generation, and stops the store if its files are those of a dropped one.
   */
  private void declared(long current, Spec spec) {
    generation = current;
    BackgroundFailureLogger.watch(
        scope,
        "check the generation",
        // The store's end reports a failed opening.
        opened
            .exceptionally(failure -> null)
            .thenCompose(node -> {
              if (node == null || node.generation() >= current) {
                return CompletableFuture.allOf();
              }
              node.outcome()
                  .completeExceptionally(
                      new StorageException(
                          "the directories "
                              + spec.directories()
                              + " belong to a store that was dropped; delete them, and start this"
                              + " node again"));
              // The store stays registered, so that probes and operators see the failure.
              scope.close();
              return node.shutdown();
            }));
  }

  /** Closes {@code registration} when the store closes, before the earlier ones. */
  public void own(Registration registration) {
    registrations.push(registration);
    if (scope.isClosed()) {
      release();
    }
  }

  /** As {@link #own}, but closes {@code registration} after the earlier ones. */
  public void ownLast(Registration registration) {
    registrations.addLast(registration);
    if (scope.isClosed()) {
      release();
    }
  }

  /**
   * Reports the store as waiting for the cluster until {@code answer} completes. A removed node
   * gets no answer, so a handoff must not wait for such a store.
   */
  public <T> CompletableFuture<T> awaitCluster(CompletableFuture<T> answer) {
    phase = HealthCondition.Reason.AWAITING_CLUSTER;
    return answer.whenComplete((value, failure) -> phase = HealthCondition.Reason.OPENING);
  }

  /**
   * Gives the node to {@code onOpen}, and then opens the gate. A maintained store frees its heap
   * whenever it is idle.
   */
  public <N extends Node> void begin(CompletableFuture<N> opening, Consumer<N> onOpen) {
    begin(opening, onOpen, node -> CompletableFuture.completedFuture(Optional.empty()));
  }

  /** As the other method. Calls wait for {@code check}, and are refused if it objects. */
  public <N extends Node> void begin(
      CompletableFuture<N> opening,
      Consumer<N> onOpen,
      Function<N, CompletableFuture<Optional<String>>> check) {
    if (isForMaintenance()) {
      scope.every(
          IDLE_NANOS,
          () -> {
            if (opened.isDone() && !opened.isCompletedExceptionally()) {
              opened.join().releaseIdleMemory();
            }
          });
    }
    opening.whenComplete((node, failure) -> {
      if (failure == null) {
        onOpen.accept(node);
        check.apply(node).whenComplete(this::openGate);
        opened.complete(node);
      } else {
        Throwable cause = FailureInspector.cause(failure);
        gate.refuse(
            new RefusedException(
                "the store was not opened: " + FailureInspector.reason(cause), cause));
        opened.completeExceptionally(cause);
      }
    });
  }

  private void openGate(Optional<String> objection, Throwable failure) {
    if (failure != null) {
      log.warn("store opened without its check store={}", id, failure);
    }
    if (failure != null || objection.isEmpty()) {
      gate.open();
      return;
    }
    log.error("store refuses all calls store={} reason={}", id, objection.get());
    stoppedBy = objection;
    gate.refuse(new RefusedException(title + " was not opened: " + objection.get()));
  }

  /** Returns the meters of the store's calls, which are removed when it closes. */
  public StoreCallMeter.Pair meterCalls() {
    StoreCallMeter.Pair meters = StoreCallMeter.Pair.of(environment, id.kind(), id.name());
    own(() -> meters.remove(environment));
    return meters;
  }

  /**
   * Reports a store that has no node yet, and otherwise calls {@code status}. Adds the error that
   * has stopped the store.
   */
  public CompletableFuture<Report> report(Supplier<CompletableFuture<ComponentStatus>> status) {
    HealthCondition opening = new HealthCondition(HealthCondition.Truth.FALSE, phase, "");
    ComponentStatus unopened =
        ComponentStatus.of(List.of(), new ComponentDetail.None())
            .with(HealthAspect.SERVING, opening);
    return (gate.isOpen() ? status.get() : CompletableFuture.completedFuture(unopened))
        .exceptionallyCompose(why ->
            stoppedBy.isPresent()
                ? CompletableFuture.completedFuture(unopened)
                : CompletableFuture.failedFuture(why))
        .thenApply(
            own -> Report.from(StatusReportCodec.encode(own.withBackup().withFailure(stoppedBy))));
  }

  /** Closes the store; completes once it has released its files. */
  public CompletableFuture<Void> shutdown() {
    withdraw();
    boolean isOpening = !opened.isDone();
    CompletableFuture<Void> done =
        opened.handle((node, failure) -> node).thenCompose(StoreHost::shutdown);
    if (isOpening) {
      ClosingStoreTracker.of(environment).begun(done);
    }
    scope.then(done, (closed, failure) -> endClaim());
    return done;
  }

  /** Closes the registrations, and then refuses the calls at the gate. */
  public void withdraw() {
    scope.close();
    release();
    gate.refuse(new RefusedException(title + " is closed"));
  }

  /** Lets the cluster maintain the store. Call this once the files are released. */
  public void endClaim() {
    if (claim != null) {
      claim.end().close();
    }
  }

  private static CompletableFuture<Void> shutdown(Node nodeOrNull) {
    return nodeOrNull == null ? CompletableFuture.completedFuture(null) : nodeOrNull.shutdown();
  }

  private void release() {
    for (Registration next = registrations.poll(); next != null; next = registrations.poll()) {
      next.close();
    }
  }

  /**
   * As {@link Lifecycle#ended}. A store that closes while it waits for its cluster ends in order.
   */
  public CompletableFuture<Void> ended() {
    return ReplyFuture.ofEnd(
        environment,
        opened
            .thenApply(Node::outcome)
            .exceptionally(failure ->
                FailureInspector.cause(failure) instanceof OperationException
                    ? CompletableFuture.completedFuture(null)
                    : CompletableFuture.failedFuture(failure))
            .thenCompose(outcome -> outcome));
  }
}
