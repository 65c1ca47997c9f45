package io.quorate.consensus.catalog;

import io.quorate.consensus.store.ConsistentStore;
import io.quorate.core.IndeterminateException;
import io.quorate.core.NodeId;
import io.quorate.core.RefusedException;
import io.quorate.core.argument.DurationClamp;
import io.quorate.core.catalog.Catalog;
import io.quorate.core.catalog.Catalog.Entry;
import io.quorate.core.catalog.ComponentId;
import io.quorate.core.catalog.JobRecord;
import io.quorate.core.catalog.Phase;
import io.quorate.core.catalog.Spec;
import io.quorate.core.future.FailureInspector;
import io.quorate.core.lifecycle.Scope;
import io.quorate.core.lifecycle.StepRetryRule;
import io.quorate.core.status.PhraseFormatter;
import java.time.Duration;
import java.util.List;
import java.util.Optional;
import java.util.SortedMap;
import java.util.TreeMap;
import java.util.TreeSet;
import java.util.concurrent.CompletableFuture;
import java.util.function.Supplier;

/** Lists and drops entries for applications and operators. Thread-safe. */
public final class CatalogRequestHandler {
  private static final StepRetryRule POLLING = StepRetryRule.pausing(50_000_000L, 500_000_000L);

  private final CatalogAgent agent;
  private final CatalogStore store;
  private final StoreViewCatalog views;
  private final NodeObserver observer;
  private final Scope scope;

  public CatalogRequestHandler(
      CatalogAgent agent, ConsistentStore<byte[], byte[]> all, NodeObserver observer, Scope scope) {
    this.agent = agent;
    this.store = agent.store();
    this.views = new StoreViewCatalog(all);
    this.observer = observer;
    this.scope = scope;
  }

  /** The whole catalog, with views and the phases of jobs. */
  public CompletableFuture<Catalog> list() {
    return store
        .read()
        .thenCompose(stored ->
            store.jobs().thenCombine(views.list(), (jobs, found) -> complete(stored, jobs, found)));
  }

  private Catalog complete(
      Catalog stored, SortedMap<ComponentId, JobRecord> jobs, List<ComponentId> found) {
    SortedMap<ComponentId, Entry> entries = new TreeMap<>(stored.entries());
    jobs.forEach((id, job) ->
        entries.merge(
            id,
            unheld(job),
            (entry, any) ->
                entry.phase().isDropped() ? entry : CatalogTransitions.in(job.phase(), entry)));
    found.forEach(id ->
        entries.put(id, new Entry(1, Spec.of(Spec.Data.NONE), Phase.ACTIVE, agent.members())));
    return new Catalog(stored.revision(), stored.members(), entries);
  }

  /** The entry of a job whose record was restored from a backup. */
  private static Entry unheld(JobRecord job) {
    return new Entry(1, Spec.of(Spec.Data.NONE), job.phase(), new TreeSet<>());
  }

  /** Lets the unreachable {@code nodes} leave, even if the closed entry loses its majority. */
  public CompletableFuture<?> acceptLoss(ComponentId id, List<NodeId> nodes) {
    return store.acceptLoss(id, nodes);
  }

  /** Stores a tombstone, and completes once all reachable members have deleted their files. */
  public CompletableFuture<Void> drop(ComponentId id, boolean evenIfOpen, Duration timeout) {
    long deadlineNanos = scope.nowNanos() + DurationClamp.countable(timeout).toNanos();
    return list()
        .thenCompose(catalog -> {
          Entry entry = catalog.entries().get(id);
          if (entry == null) {
            throw new RefusedException(
                "the catalog has no "
                    + id
                    + ", only "
                    + PhraseFormatter.names(catalog.entries().keySet()));
          } else if (id.kind().equals(StoreViewCatalog.KIND)) {
            return finish(
                id, () -> clear(id), StepRetryRule.pausing(1_000_000L, 1_000_000L), deadlineNanos);
          }
          return (entry.phase().isDropped()
                  ? CompletableFuture.allOf()
                  : requireDroppable(id, evenIfOpen))
              .thenCompose(checked ->
                  store.update(
                      id,
                      (stored, begun) ->
                          Optional.of(stored.orElse(entry))
                              .filter(now -> now.generation() == entry.generation())
                              .map(CatalogTransitions::dropping)))
              .thenCompose(marked -> finish(id, () -> requireDeleted(id), POLLING, deadlineNanos));
        });
  }

  private CompletableFuture<Void> requireDroppable(ComponentId id, boolean evenIfOpen) {
    return observer
        .survey(agent.members())
        .thenAccept(survey -> {
          if (!evenIfOpen && !survey.users(id).isEmpty()) {
            throw new RefusedException(
                id
                    + " is open on "
                    + PhraseFormatter.names(survey.users(id))
                    + "; close it there first");
          }
        });
  }

  private CompletableFuture<Void> finish(
      ComponentId id,
      Supplier<CompletableFuture<Void>> step,
      StepRetryRule rule,
      long deadlineNanos) {
    return scope
        .repeat(step, rule.within(deadlineNanos - scope.nowNanos()))
        .exceptionally(failure -> {
          throw new IndeterminateException(
              id + " is not deleted completely: " + FailureInspector.reason(failure), failure);
        });
  }

  private CompletableFuture<Void> clear(ComponentId id) {
    return views
        .deleteSome(id.name())
        .thenAccept(more -> {
          if (more) {
            throw new RefusedException("it has further keys; drop it again");
          }
        });
  }

  private CompletableFuture<Void> requireDeleted(ComponentId id) {
    return store
        .entry(id)
        .thenCompose(found -> {
          if (found.orElseThrow().phase() != Phase.DROPPING) {
            return CompletableFuture.allOf();
          }
          List<NodeId> holders =
              agent.members().stream().filter(found.get().holders()::contains).toList();
          return observer
              .survey(holders, "node")
              .thenAccept(survey -> {
                if (holders.isEmpty() || !survey.up().isEmpty()) {
                  throw new RefusedException(
                      holders + " are still deleting its files; see their logs");
                }
              });
        });
  }
}
