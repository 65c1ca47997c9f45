package io.quorate.consensus.catalog;

import io.quorate.consensus.raft.Raft;
import io.quorate.consensus.raft.RaftNode;
import io.quorate.consensus.replica.FinalFailureClassifier;
import io.quorate.consensus.store.ConsistentStore;
import io.quorate.core.AgreedValue;
import io.quorate.core.NodeId;
import io.quorate.core.OperationException;
import io.quorate.core.Registration;
import io.quorate.core.catalog.Catalog;
import io.quorate.core.catalog.Catalog.Entry;
import io.quorate.core.catalog.ComponentId;
import io.quorate.core.catalog.JobRecord;
import io.quorate.core.catalog.Phase;
import io.quorate.core.catalog.Spec;
import io.quorate.core.future.FailureInspector;
import io.quorate.core.future.FutureCombinators;
import io.quorate.core.lifecycle.Scope;
import io.quorate.core.lifecycle.StepRetryRule;
import io.quorate.core.maintenance.CatalogAccess;
import io.quorate.core.status.ComponentKinds;
import java.util.Collections;
import java.util.List;
import java.util.Optional;
import java.util.Set;
import java.util.SortedMap;
import java.util.SortedSet;
import java.util.TreeSet;
import java.util.concurrent.CompletableFuture;
import java.util.function.Function;
import java.util.function.LongConsumer;
import java.util.function.Predicate;
import java.util.function.Supplier;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * One member's part in the catalog: it declares the node's components, keeps a copy for reports,
 * and deletes the files of dropped entries. Thread-safe.
 *
 * <p>Files are deleted only after a linearizable read has shown a tombstone that names this node as
 * a holder. This node cannot open the next generation until it has removed its name.
 */
public final class CatalogAgent implements CatalogAccess {
  private static final Logger log = LoggerFactory.getLogger(CatalogAgent.class);

  /** The time for the application to open the stores that it still uses. */
  private static final long OPENING_NANOS = 30_000_000_000L;

  /** Combines the changes of nodes that start together into one read. */
  private static final long PAUSE_NANOS = 50_000_000L;

  private static final long RETRY_NANOS = 2_000_000_000L;
  private static final StepRetryRule INSISTING =
      StepRetryRule.pausing(20_000_000L, 1_000_000_000L)
          .after(failure -> !FinalFailureClassifier.isFinal(failure));

  private final NodeId self;
  private final Scope scope;
  private final RaftNode<?, ?, ?> group;
  private final CatalogStore store;
  private final ComponentFiles files;
  private final NodeObserver observer;
  private final CatalogImport imports;
  private final CompletableFuture<Void> begun = new CompletableFuture<>();

  /**
   * The entries whose directories this process has searched. Owned by the scope, as are the next
   * fields.
   */
  private final Set<ComponentId> searched = new TreeSet<>();

  private boolean refreshing;
  private boolean stale;
  private String lastFailure = "";

  private volatile Function<ComponentId, CompletableFuture<?>> closing;
  private volatile Registration watch = () -> {};
  private volatile Catalog latest = Catalog.EMPTY;

  /** Creates the agent of a member; {@code all} is the whole store of the coordination group. */
  public CatalogAgent(
      Raft raft, ConsistentStore<byte[], byte[]> all, NodeObserver observer, Scope scope) {
    this.self = raft.self();
    this.scope = scope;
    this.group = all.node();
    this.store = new CatalogStore(all);
    this.files = new ComponentFiles(raft, scope);
    this.observer = observer;
    this.imports = new CatalogImport(store, files, this::members);
  }

  public CatalogStore store() {
    return store;
  }

  SortedSet<NodeId> members() {
    return group.status().configuration().members();
  }

  /** The catalog as last read, without the phases of jobs. */
  public Catalog latest() {
    return latest;
  }

  CompletableFuture<Void> insist(Supplier<CompletableFuture<?>> step) {
    return scope.repeat(() -> step.get().thenRun(() -> {}), INSISTING);
  }

  /**
   * Follows the catalog from now on. Call this once the node is a member.
   *
   * @param closing closes a component on this node, and fails if it stays open
   */
  public CompletableFuture<Void> begin(Function<ComponentId, CompletableFuture<?>> closing) {
    this.closing = closing;
    // A declaration imports its own entry, so it need not wait for the others.
    begun.complete(null);
    return insist(imports::fromRecords)
        // A node that is ready must know the stores that it has to maintain.
        .thenCompose(imported -> insist(() -> store.read().thenAccept(first -> latest = first)))
        .thenRun(() -> {
          watch = store.watch(() -> scope.execute(this::refresh));
          scope.execute(this::refresh);
        });
  }

  /**
   * Also imports stores that are only on this node's disk, for a cluster that owns its environment.
   */
  public void searchDisk() {
    scope.then(
        begun,
        (member, never) ->
            scope.later(
                OPENING_NANOS,
                () -> scope.then(insist(imports::fromDirectories), (done, ended) -> {})));
  }

  /**
   * Stores this node as a holder of {@code id}, however long that takes. Completes with the reason
   * if the catalog refuses that, and otherwise passes the generation to {@code accepted} first.
   */
  public CompletableFuture<Optional<String>> declare(
      ComponentId id, Spec spec, LongConsumer accepted) {
    CatalogStore.Update update =
        (stored, ready) ->
            Optional.of(
                CatalogTransitions.declared(
                    ready
                        ? Optional.of(CatalogTransitions.imported(stored, id, members()))
                        : stored,
                    spec,
                    self));
    return scope
        .call(() -> begun)
        .thenCompose(member -> scope.repeat(() -> store.update(id, update), INSISTING))
        .thenApply(Optional::orElseThrow)
        .thenApply(entry -> {
          Optional<String> refusal = CatalogTransitions.refusal(id, spec, entry);
          if (refusal.isEmpty()) {
            accepted.accept(entry.generation());
          }
          return refusal;
        });
  }

  @Override
  public Set<NodeId> knownHolders(ComponentId id) {
    Entry entry = latest.entries().get(id);
    return entry == null || entry.phase().isDropped()
        ? Collections.emptySortedSet()
        : entry.holders();
  }

  /** Makes the nodes that {@link HolderSuccession} chooses holders of {@code id}. */
  CompletableFuture<?> appointSuccessors(ComponentId id, NodeListState list) {
    return store
        .entry(id)
        .thenCompose(found ->
            found.isEmpty() || found.get().holders().containsAll(list.wanted().nodes())
                ? CompletableFuture.allOf()
                : observer
                    .survey(list.all(), ComponentKinds.CLUSTER.kind())
                    .thenCompose(
                        survey -> store.change(id, new HolderSuccession(id, list, survey)::apply))
                    .thenRun(() -> {}));
  }

  @Override
  public CompletableFuture<Boolean> hold(
      ComponentId id, long generation, Predicate<Set<NodeId>> admits) {
    Predicate<Entry> exists =
        entry -> entry.generation() == generation && !entry.phase().isDropped();
    return store
        .change(
            id,
            entry ->
                exists.test(entry) && admits.test(entry.holders())
                    ? CatalogTransitions.held(entry, List.of(self))
                    : entry)
        .thenApply(stored ->
            stored.filter(exists).filter(its -> its.holders().contains(self)).isPresent());
  }

  /** Records that {@code id} has been ready. */
  public CompletableFuture<Void> activate(ComponentId id) {
    return insist(() -> store.change(id, CatalogTransitions::activated));
  }

  @Override
  public AgreedValue<JobRecord> job(ComponentId id) {
    return store.job(id);
  }

  @Override
  public CompletableFuture<SortedSet<NodeId>> holders(ComponentId id) {
    return store.entry(id).thenApply(found -> found.map(Entry::holders).orElseGet(this::members));
  }

  private void refresh() {
    stale = true;
    if (refreshing || scope.isClosed()) {
      return;
    }
    refreshing = true;
    stale = false;
    scope.then(
        store.read().thenComposeAsync(this::follow, scope),
        (done, failure) -> {
          if (failure != null
              && !(failure instanceof OperationException)
              && !FailureInspector.reason(failure).equals(lastFailure)) {
            lastFailure = FailureInspector.reason(failure);
            log.warn("catalog not applied, will retry reason={}", lastFailure);
          }
          stale |= failure != null;
          scope.later(
              failure == null ? PAUSE_NANOS : RETRY_NANOS,
              () -> {
                refreshing = false;
                if (stale) {
                  refresh();
                }
              });
        });
  }

  private CompletableFuture<Void> follow(Catalog catalog) {
    latest = catalog;
    return FutureCombinators.each(catalog.entries().keySet(), id -> follow(id, catalog.entries()));
  }

  private CompletableFuture<?> follow(ComponentId id, SortedMap<ComponentId, Entry> entries) {
    Entry entry = entries.get(id);
    if (entry.phase().isDropped() && entry.holders().contains(self)) {
      return closing
          .apply(id)
          .thenCompose(closed -> files.delete(id, entries))
          .thenCompose(deleted -> {
            log.info("files of a dropped component deleted component={}", id);
            return store.change(
                id,
                now ->
                    now.phase().isDropped()
                        ? CatalogTransitions.released(now, List.of(self))
                        : now);
          });
    } else if (entry.phase() == Phase.DROPPING) {
      return store.finishDrop(id, ComponentFiles.exclusive(id, entries), members());
    } else if (ComponentKinds.WEAK.contains(id.kind())
        && entry.spec().directories().isEmpty()
        && !searched.contains(id)) {
      return imports.findDirectories(id).thenRunAsync(() -> searched.add(id), scope);
    }
    return CompletableFuture.allOf();
  }

  /** Stops following the catalog. */
  public void close() {
    watch.close();
  }
}
