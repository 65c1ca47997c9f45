package io.quorate.consensus.election;

import io.quorate.consensus.raft.RaftNode;
import io.quorate.consensus.replica.FinalFailureClassifier;
import io.quorate.consensus.store.ConsistentStore;
import io.quorate.consensus.store.Kept;
import io.quorate.consensus.store.StoreEvent;
import io.quorate.consensus.store.StoreWatch;
import io.quorate.consensus.store.WatchOptions;
import io.quorate.consensus.store.lease.LeaseHandoffWait;
import io.quorate.core.NodeId;
import io.quorate.core.RefusedException;
import io.quorate.core.Registration;
import io.quorate.core.callback.ListenerRegistry;
import io.quorate.core.lifecycle.ClosingStage;
import io.quorate.core.lifecycle.Scope;
import java.time.Duration;
import java.util.Optional;
import java.util.OptionalLong;
import java.util.concurrent.CompletableFuture;
import java.util.function.Consumer;

/**
 * An election among all users of a store: the process that keeps a value under the election's key
 * leads. Guarded by its own monitor.
 */
final class StoreCandidacy implements Candidacy {
  private static final Duration TIMEOUT = Duration.ofMinutes(10);
  private static final long RETRY_NANOS = 100_000_000;

  /** The other candidates have taken over within this time after a resignation. */
  private static final long RESIGNED_NANOS = 1_000_000_000;

  private final ConsistentStore<String, String> store;
  private final String key;
  private final Duration lease;
  private final NodeId self;
  private final Scope scope;
  private final CandidacyLifecycle lifecycle;
  private final ListenerRegistry<OptionalLong> listeners;

  /** The value that makes this process the leader; null while it is not. */
  private Kept kept;

  /** Completes when this process has won, or must try again. */
  private CompletableFuture<Optional<Kept>> waiting;

  private OptionalLong told = OptionalLong.empty();
  private Optional<NodeId> leader = Optional.empty();
  private StoreWatch watch;
  private Registration environmentEnd;

  StoreCandidacy(ConsistentStore<String, String> store, String name, Duration lease) {
    this.store = store;
    this.key = "election/" + name;
    this.lease = lease;
    this.self = store.environment().self();
    this.scope =
        new Scope(store.environment().eventLoop("store"), store.environment().clock(), key);
    this.lifecycle = new CandidacyLifecycle(store.environment());
    this.listeners = ListenerRegistry.ofUrgentState(store.environment(), "election");
  }

  StoreCandidacy begin() {
    watch = store.watch(WatchOptions.key(key), this::seen);
    watch.begun().whenComplete((from, error) -> watching(error));
    watch.failure().whenComplete((reason, error) -> leads(Optional.empty()));
    environmentEnd = ClosingStage.COMPONENTS.add(store.environment(), this::end);
    campaign();
    return this;
  }

  private void watching(Throwable error) {
    if (error == null) {
      lifecycle.begin();
    } else {
      lifecycle.refuse(error);
    }
    look();
  }

  private void campaign() {
    CompletableFuture<Optional<Kept>> next;
    synchronized (this) {
      if (scope.isClosed()) {
        return;
      }
      next = store.keepIfAbsent(key, self.value(), lease, TIMEOUT);
      waiting = next;
    }
    next.whenComplete(this::answered);
  }

  private void answered(Optional<Kept> won, Throwable error) {
    if (error != null) {
      if (!FinalFailureClassifier.isFinal(error)) {
        scope.later(RETRY_NANOS, this::campaign);
      } else {
        lifecycle.stop(error);
      }
    } else if (won.isEmpty()) {
      campaign();
    } else {
      won(won.get());
    }
  }

  private void won(Kept now) {
    synchronized (this) {
      if (scope.isClosed()) {
        now.close();
        return;
      }
      kept = now;
      tell();
    }
    now.lost().whenComplete((done, error) -> lost(now));
  }

  private void lost(Kept before) {
    synchronized (this) {
      if (kept != before) {
        return;
      }
      kept = null;
      tell();
    }
    scope.later(RETRY_NANOS, this::campaign);
  }

  /** Guarded by this, so that listeners receive events in order. */
  private void tell() {
    OptionalLong now = token();
    if (!now.equals(told)) {
      told = now;
      listeners.tell(now);
    }
  }

  private void seen(StoreEvent<String, String> event) {
    switch (event) {
      case StoreEvent.Put<String, String>(_, String value, _) -> leads(nodeOf(value));
      case StoreEvent.Deleted<String, String> _ -> {
        leads(Optional.empty());
        // An operator may have deleted the value of this process.
        LeaseHandoffWait.check(currentlyKept());
      }
      case StoreEvent.Gap<String, String> _, StoreEvent.Unreadable<String, String> _ -> look();
    }
  }

  /** Empty if an operator has written other text to the key, so that no process leads. */
  private static Optional<NodeId> nodeOf(String value) {
    try {
      return Optional.of(NodeId.of(value));
    } catch (IllegalArgumentException e) {
      return Optional.empty();
    }
  }

  private synchronized Kept currentlyKept() {
    return kept;
  }

  private void look() {
    store
        .get(key)
        .thenAccept(found -> leads(found.flatMap(value -> nodeOf(value.value()))))
        .exceptionally(error -> null);
  }

  private synchronized void leads(Optional<NodeId> now) {
    leader = now;
  }

  @Override
  public synchronized Optional<NodeId> leader() {
    // A process that is cut off sees no deletion of its own value.
    return token().isPresent() ? Optional.of(self) : leader.filter(other -> !other.equals(self));
  }

  @Override
  public synchronized OptionalLong token() {
    return kept != null && kept.isKept()
        ? OptionalLong.of(kept.fencingToken())
        : OptionalLong.empty();
  }

  @Override
  public CompletableFuture<Long> confirm() {
    OptionalLong before = token();
    if (before.isEmpty()) {
      return CompletableFuture.failedFuture(new RefusedException(self + " is not the leader"));
    }
    return store
        .get(key)
        .thenApply(found -> {
          boolean mine = found.isPresent() && found.get().value().equals(self.value());
          if (!mine || !token().equals(before)) {
            throw new RefusedException(self + " is no longer the leader");
          }
          return before.getAsLong();
        });
  }

  @Override
  public synchronized Registration listen(Consumer<? super OptionalLong> listener) {
    return listeners.add(listener, told);
  }

  @Override
  public CompletableFuture<Void> resign() {
    Kept resigned;
    synchronized (this) {
      resigned = kept;
      if (resigned == null) {
        return CompletableFuture.failedFuture(new RefusedException(self + " is not the leader"));
      }
      kept = null;
      tell();
    }
    resigned.close();
    scope.later(Math.min(lease.toNanos(), RESIGNED_NANOS), this::campaign);
    return resigned.lost();
  }

  @Override
  public RaftNode<?, ?, ?> node() {
    return store.node();
  }

  @Override
  public CandidacyLifecycle participation() {
    return lifecycle;
  }

  @Override
  public void close() {
    environmentEnd.close();
    end();
  }

  /** Hands over; completes when another process can lead. */
  private CompletableFuture<Void> end() {
    Kept last;
    synchronized (this) {
      scope.close();
      last = kept;
      kept = null;
      tell();
      if (waiting != null) {
        waiting.cancel(false);
      }
    }
    watch.close();
    if (last != null) {
      last.close();
    }
    return LeaseHandoffWait.limit(store.environment(), LeaseHandoffWait.of(last))
        .whenComplete((done, failure) -> lifecycle.end());
  }
}
