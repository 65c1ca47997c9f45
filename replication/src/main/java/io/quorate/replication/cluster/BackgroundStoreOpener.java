package io.quorate.replication.cluster;

import io.quorate.core.Environment;
import io.quorate.core.OperationException;
import io.quorate.core.RefusedException;
import io.quorate.core.Registration;
import io.quorate.core.admin.Report;
import io.quorate.core.callback.ReplyFuture;
import io.quorate.core.catalog.Spec;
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
import java.util.Deque;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.function.Consumer;
import java.util.function.Supplier;

/**
 * Manages the life cycle of a store whose node opens in the background. The store can be called,
 * and closed, before its node exists. Thread-safe.
 */
public final class BackgroundStoreOpener {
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

  private final Environment environment;
  private final Scope scope;
  private final StoreOpeningGate gate;
  private final CompletableFuture<Node> opened = new CompletableFuture<>();
  private final Deque<Registration> registrations =
      new java.util.concurrent.ConcurrentLinkedDeque<>();

  private volatile Optional<String> stoppedBy = Optional.empty();
  private volatile HealthCondition.Reason phase = HealthCondition.Reason.OPENING;
  private volatile long generation = 1;
  private volatile Registration claimEnd = () -> {};

  /** Creates the opener of a store that runs on the event loop called {@code loop}. */
  public BackgroundStoreOpener(Environment environment, String loop) {
    this.environment = environment;
    this.scope = new Scope(environment.eventLoop(loop), environment.clock(), "the store");
    this.gate = new StoreOpeningGate(environment, scope, "the store");
    opened
        .thenCompose(Node::outcome)
        .whenComplete(
            (closed, failure) ->
                stoppedBy = Optional.ofNullable(failure).map(FailureInspector::reason));
  }

  /** Holds calls until the node is open. */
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
  public void declared(long current, Spec spec) {
    generation = current;
    BackgroundFailureLogger.watch(
        scope,
        "check the generation",
        opened.thenCompose(
            node -> {
              if (node.generation() >= current) {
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

  /** Closes {@code registration} when the store closes. */
  public void own(Registration registration) {
    registrations.push(registration);
    if (scope.isClosed()) {
      release();
    }
  }

  /**
   * Ends {@code claim} when the store has released its files. A maintained store also frees its
   * heap whenever it is idle.
   */
  public void own(StoreClaims.Claim claim) {
    claimEnd = claim.end();
    if (claim.isForMaintenance()) {
      scope.every(
          IDLE_NANOS,
          () -> {
            if (opened.isDone() && !opened.isCompletedExceptionally()) {
              opened.join().releaseIdleMemory();
            }
          });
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

  /** Gives the node to {@code onOpen}, and then opens the gate. */
  public <N extends Node> void begin(CompletableFuture<N> opening, Consumer<N> onOpen) {
    opening.whenComplete(
        (node, failure) -> {
          if (failure == null) {
            onOpen.accept(node);
            gate.open();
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
        .exceptionallyCompose(
            why ->
                stoppedBy.isPresent()
                    ? CompletableFuture.completedFuture(unopened)
                    : CompletableFuture.failedFuture(why))
        .thenApply(
            own -> Report.from(StatusReportCodec.encode(own.withBackup().withFailure(stoppedBy))));
  }

  /** Closes the store; completes once it has released its files. */
  public CompletableFuture<Void> shutdown() {
    scope.close();
    release();
    gate.refuse(new RefusedException("the store is closed"));
    boolean isOpening = !opened.isDone();
    CompletableFuture<Void> done =
        opened.handle((node, failure) -> node).thenCompose(BackgroundStoreOpener::shutdown);
    if (isOpening) {
      ClosingStoreTracker.of(environment).begun(done);
    }
    scope.then(done, (closed, failure) -> claimEnd.close());
    return done;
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
            .exceptionally(
                failure ->
                    FailureInspector.cause(failure) instanceof OperationException
                        ? CompletableFuture.completedFuture(null)
                        : CompletableFuture.failedFuture(failure))
            .thenCompose(outcome -> outcome));
  }
}
