package io.quorate.consensus.cluster;

import io.quorate.core.Lifecycle;
import io.quorate.core.NodeId;
import io.quorate.core.OperationException;
import io.quorate.core.catalog.Catalog;
import io.quorate.core.catalog.ComponentId;
import io.quorate.core.catalog.Phase;
import io.quorate.core.catalog.Spec;
import io.quorate.core.cluster.ClusterNode;
import io.quorate.core.future.FailureInspector;
import io.quorate.core.lifecycle.Scope;
import io.quorate.core.maintenance.StoreClaims;
import io.quorate.core.maintenance.StoreProvider;
import io.quorate.core.status.ClusterSurvey;
import io.quorate.core.status.ComponentDetail;
import io.quorate.core.status.ComponentKinds;
import io.quorate.core.status.NodeStatus;
import java.util.Collections;
import java.util.List;
import java.util.Optional;
import java.util.SortedMap;
import java.util.TreeMap;
import java.util.concurrent.Callable;
import java.util.concurrent.CompletableFuture;
import java.util.function.Predicate;
import java.util.function.Supplier;
import java.util.stream.Stream;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Opens the stores of the catalog that the application has left closed on this node, with raw bytes
 * as keys and values. These stores are then repaired, moved and backed up like open ones. Owned by
 * the scope, unless stated otherwise.
 *
 * <p>A store stays closed while a reachable member could not open it, because that member lacks the
 * store's module. The store's moves would otherwise wait for it.
 *
 * <p>A maintained store has its keys on disk. About a minute after its last write, the heap keeps
 * only its filters, block indexes, Merkle trees and the ends of its logs.
 *
 * <p>When the application opens a maintained store, even with other options, the node reads the
 * files again.
 */
final class StoreMaintainer {
  private static final Logger log = LoggerFactory.getLogger(Cluster.class);

  /** Avoids reading the files twice if the application opens its stores after the start. */
  private static final long GRACE_NANOS = 2_000_000_000L;

  private static final long RETRY_NANOS = 5_000_000_000L;

  /** An entry that stays closed for this time is not merely opened late. */
  private static final long RETIRED_NANOS = 30_000_000_000L;

  /** A broken store that the application does not use must not keep a node out of service. */
  private static final long AWAITED_NANOS = 60_000_000_000L;

  private final ClusterContext context;
  private final Scope scope;
  private final OpenComponents components;
  private final ClusterNode cluster;
  private final StoreClaims claims;
  private final SortedMap<String, StoreProvider> providers = new TreeMap<>();
  private final SortedMap<ComponentId, Closed> closed = new TreeMap<>();
  private volatile boolean stopped;

  /** An entry with data, from the time at which the application was found not to have it open. */
  private final class Closed {
    final ComponentId id;
    final long generation;
    final long sinceNanos = scope.nowNanos();
    long nextAttemptNanos = sinceNanos;
    CompletableFuture<?> attempt = CompletableFuture.allOf();
    Optional<Lifecycle> store = Optional.empty();

    /** True once the store has its data, has failed, or is known to stay closed. */
    boolean settled;

    boolean empty;
    String lastFailure = "";

    Closed(ComponentId id, long generation) {
      this.id = id;
      this.generation = generation;
      this.settled = !providers.containsKey(id.kind());
    }

    boolean isCurrent() {
      return closed.get(id) == this && !stopped && !claims.isClaimed(id);
    }

    boolean isOlderThan(long nanos) {
      return scope.nowNanos() - sinceNanos >= nanos;
    }
  }

  StoreMaintainer(ClusterContext context, OpenComponents components, Cluster cluster) {
    this.context = context;
    this.scope = context.scope();
    this.components = components;
    this.cluster = cluster;
    this.claims = StoreClaims.of(context.environment());
    claims.useCatalog(context.catalog());
    Stream.concat(Stream.of(new ShardedStoreProvider(cluster)), StoreProvider.installed().stream())
        .forEach(provider -> provider.kinds().forEach(kind -> providers.put(kind, provider)));
  }

  /** Any thread. */
  StoreDefinitionHandler definitions() {
    return new StoreDefinitionHandler(context, cluster, providers);
  }

  /** Any thread: opens no further store. */
  void stop() {
    stopped = true;
  }

  /** Any thread: closes a dropped store, and completes when no attempt can create its files. */
  CompletableFuture<Void> drop(ComponentId id) {
    return scope
        .call(() ->
            Optional.ofNullable(closed.remove(id))
                .map(its -> its.attempt.handle((done, logged) -> null))
                .orElse(CompletableFuture.completedFuture(null)))
        .thenCompose(idle -> onDisk(() -> claims.endMaintenance(id)))
        .thenCompose(released -> released);
  }

  private <T> CompletableFuture<T> onDisk(Callable<T> work) {
    return scope.blocking(context.environment().blockingExecutor("catalog"), work);
  }

  /** Compares the catalog with the open components, and begins the attempts that are due. */
  void round() {
    SortedMap<ComponentId, Catalog.Entry> entries = context.catalog().latest().entries();
    track(entries);
    if (stopped || !context.bootstrap().members().contains(context.environment().self())) {
      return;
    }
    List<Closed> due =
        closed.values().stream()
            .filter(each -> providers.containsKey(each.id.kind()) && each.store.isEmpty())
            .filter(each -> each.attempt.isDone() && scope.nowNanos() - each.nextAttemptNanos >= 0)
            .filter(each -> entries.get(each.id).holdsData())
            .toList();
    if (!due.isEmpty()) {
      CompletableFuture<ClusterSurvey> members =
          context.observer().survey(context.bootstrap().members(), ComponentKinds.CLUSTER.kind());
      CompletableFuture<Void> paused = new CompletableFuture<>();
      scope.finishAfter(GRACE_NANOS, () -> paused.complete(null));
      CompletableFuture<ClusterSurvey> later = paused.thenCompose(done -> members);
      due.forEach(each ->
          each.attempt =
              later
                  .thenComposeAsync(survey -> attempt(each, survey), scope)
                  .handleAsync((done, failure) -> ended(each, failure), scope));
    }
  }

  private void track(SortedMap<ComponentId, Catalog.Entry> entries) {
    closed.keySet().retainAll(entries.keySet());
    entries.forEach(this::track);
  }

  private void track(ComponentId id, Catalog.Entry entry) {
    Closed known = closed.get(id);
    boolean wasTakenOver = known != null && known.store.isPresent() && !components.isOpen(id);
    if (claims.isClaimed(id) || components.isUsed(id) || wasTakenOver) {
      closed.remove(id);
    } else if (known != null
        && ComponentKinds.hasStandbys(id.kind())
        && (entry.phase().isDropped() || known.generation != entry.generation())) {
      closeStandby(known);
    } else if (entry.holdsData() && (known == null || known.generation != entry.generation())) {
      closed.put(id, new Closed(id, entry.generation()));
    } else if (entry.phase() == Phase.DROPPED
        && !entry.holders().contains(context.environment().self())) {
      closed.remove(id);
    }
  }

  /** A drop involves only the holders, so a standby closes the dropped store by itself. */
  private void closeStandby(Closed entry) {
    if (entry.attempt.isDone()) {
      entry.attempt =
          onDisk(() -> claims.endMaintenance(entry.id))
              .thenRun(() -> closed.remove(entry.id, entry));
    }
  }

  private Void ended(Closed entry, Throwable failure) {
    entry.nextAttemptNanos = scope.nowNanos() + (failure == null ? RETRY_NANOS : 0);
    // Without a majority, the next attempt decides.
    if (entry.store.isEmpty() && !(FailureInspector.cause(failure) instanceof OperationException)) {
      entry.settled = true;
      if (failure != null && !FailureInspector.reason(failure).equals(entry.lastFailure)) {
        entry.lastFailure = FailureInspector.reason(failure);
        log.warn(
            "closed store not opened, will retry component={} reason={}",
            entry.id,
            entry.lastFailure);
      }
    }
    return null;
  }

  private CompletableFuture<Void> attempt(Closed entry, ClusterSurvey members) {
    if (!entry.isCurrent()) {
      return CompletableFuture.allOf();
    }
    StoreProvider provider = providers.get(entry.id.kind());
    SortedMap<ComponentId, Catalog.Entry> entries = context.catalog().latest().entries();
    Catalog.Entry stored = entries.get(entry.id);
    Spec spec = stored.spec();
    CompletableFuture<Optional<Supplier<Lifecycle>>> prepared =
        stored.generation() == entry.generation
                && !sharesDirectory(entry.id, entries)
                && members.nodes().stream().allMatch(node -> canOpen(node, entry.id))
                && (provider.joinsOpenStores(entry.id.kind()) || members.users(entry.id).isEmpty())
            ? provider.prepare(entry.id, spec, cluster)
            : CompletableFuture.completedFuture(Optional.empty());
    return prepared.thenComposeAsync(
        opening ->
            opening.isPresent()
                ? open(entry, stored, opening.get())
                : examine(entry, provider, spec),
        scope);
  }

  /** The files then belong to the store under its present name or kind, which is unknown. */
  private static boolean sharesDirectory(
      ComponentId id, SortedMap<ComponentId, Catalog.Entry> entries) {
    List<String> own = entries.get(id).spec().directories();
    return entries.entrySet().stream()
        .filter(other -> !other.getKey().equals(id) && other.getValue().holdsData())
        .anyMatch(other -> !Collections.disjoint(own, other.getValue().spec().directories()));
  }

  private static boolean canOpen(NodeStatus node, ComponentId id) {
    return node.membership().isEmpty()
        || node.hasOpened(id)
        || node.closed().kinds().contains(id.kind());
  }

  private CompletableFuture<Void> examine(Closed entry, StoreProvider provider, Spec spec) {
    return entry.settled
        ? CompletableFuture.allOf()
        : onDisk(() -> provider.isEmpty(entry.id, spec, context.environment().storage()))
            .thenAccept(empty -> entry.empty = empty);
  }

  /**
   * The catalog names this node as a holder before the store has any file here. A store with
   * standbys registers the node when its first copy arrives.
   */
  private CompletableFuture<Void> open(
      Closed entry, Catalog.Entry stored, Supplier<Lifecycle> opening) {
    CompletableFuture<Boolean> allowed =
        ComponentKinds.hasStandbys(entry.id.kind())
            ? CompletableFuture.completedFuture(stored.holdsData())
            : context.catalog().hold(entry.id, entry.generation);
    return allowed
        .thenComposeAsync(
            held ->
                held && entry.isCurrent()
                    ? onDisk(() -> claims.maintain(entry.id, stored, opening))
                    : CompletableFuture.completedFuture(Optional.<Lifecycle>empty()),
            scope)
        .thenAccept(opened -> opened.ifPresent(store -> opened(entry, store)));
  }

  private void opened(Closed entry, Lifecycle store) {
    log.info("closed store is maintained component={}", entry.id);
    entry.store = Optional.of(store);
    entry.empty = false;
    entry.settled = false;
    scope.then(
        CompletableFuture.anyOf(components.dataOf(entry.id), store.ended()),
        (done, reportedByItsStatus) -> entry.settled = true);
  }

  /** Any thread. */
  CompletableFuture<ComponentDetail.Closed> describe() {
    return scope
        .call(() -> CompletableFuture.completedFuture(describeNow()))
        .exceptionally(ended -> ComponentDetail.Closed.NONE);
  }

  private ComponentDetail.Closed describeNow() {
    Catalog catalog = context.catalog().latest();
    track(catalog.entries());
    NodeId self = context.environment().self();
    boolean isMember = context.bootstrap().members().contains(self);
    List<ComponentId> awaited =
        select(each -> isMember && !each.settled && !each.isOlderThan(AWAITED_NANOS));
    return new ComponentDetail.Closed(
        List.copyOf(providers.keySet()),
        components.maintained(),
        isMember && catalog.revision() == 0 ? List.of(ComponentKinds.CLUSTER) : awaited,
        select(each ->
            each.store.isEmpty()
                && each.isOlderThan(RETIRED_NANOS)
                && catalog.entries().get(each.id).holders().contains(self)),
        select(each -> each.empty));
  }

  private List<ComponentId> select(Predicate<Closed> test) {
    return closed.values().stream().filter(test).map(each -> each.id).toList();
  }
}
