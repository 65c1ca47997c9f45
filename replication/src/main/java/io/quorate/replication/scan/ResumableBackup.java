package io.quorate.replication.scan;

import io.quorate.core.Environment;
import io.quorate.core.NodeId;
import io.quorate.core.OperationException;
import io.quorate.core.RefusedException;
import io.quorate.core.Registration;
import io.quorate.core.catalog.ComponentId;
import io.quorate.core.lifecycle.Scope;
import io.quorate.core.lifecycle.StepRetryRule;
import io.quorate.replication.calls.StoreCallRunner;
import io.quorate.replication.local.store.Key;
import io.quorate.replication.merkle.MerkleTree;
import java.io.OutputStream;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.TreeSet;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentSkipListMap;
import java.util.function.Consumer;
import java.util.function.Function;

/**
 * The operator's backup of a store, which outlasts the store's instance. When the application opens
 * or closes the store, the backup continues with the next instance on this node. Owned by the
 * scope.
 */
public final class ResumableBackup {
  private static final long PAUSE_NANOS = 500_000_000L;

  /** The time for peers to reopen the store, while this node's instance stays. */
  private static final long PEER_NANOS = 10_000_000_000L;

  /** The time for this node to begin opening a closed store. */
  private static final long CLOSED_NANOS = 60_000_000_000L;

  /** The time for a new instance to read its files. */
  private static final long OPENING_NANOS = 300_000_000_000L;

  private final Environment environment;
  private final Scope scope;
  private final Consumer<NodeId> unread;

  /** The keys that were saved of unfinished leaves, which a new scan lists again. */
  private final Set<Key> saved = new TreeSet<>();

  /** The instance that has given the last page. */
  private Source source;

  private Optional<KeyValueScan> scan = Optional.empty();

  /** True once a key has stayed unreadable, so that the backup will fail. */
  private boolean damaged;

  /**
   * One instance of a store.
   *
   * @param life closes with the instance
   * @param scans begins a complete scan, and passes on the nodes that the scan cannot read
   */
  public record Source(
      ComponentId id,
      Scope life,
      Function<Consumer<NodeId>, CompletableFuture<KeyValueScan>> scans) {
    /** Lets the backups of earlier instances continue with this one, until the result is closed. */
    public Registration offer(Environment environment) {
      Map<ComponentId, Source> sources = OpenSources.of(environment).byId;
      sources.put(id, this);
      return () -> sources.remove(id, this);
    }
  }

  private record OpenSources(Map<ComponentId, Source> byId) {
    static OpenSources of(Environment environment) {
      return environment.shared(
          OpenSources.class, () -> new OpenSources(new ConcurrentSkipListMap<>()));
    }
  }

  public ResumableBackup(Environment environment, Source source, Consumer<NodeId> unread) {
    this.environment = environment;
    this.scope =
        new Scope(environment.eventLoop(source.id.kind()), environment.clock(), "the backup");
    this.source = source;
    this.unread = unread;
  }

  /** Any thread: writes all keys, and completes with their number. Call this once. */
  public CompletableFuture<Long> writeTo(OutputStream out) {
    StoreCallRunner calls = new StoreCallRunner(environment, scope, "the backup", 1);
    return persist(CompletableFuture::completedFuture)
        .thenCompose(first -> first.over(calls, (from, withValues) -> page(from)).backup(out));
  }

  private CompletableFuture<KeyScanPage> page(int from) {
    long beganNanos = scope.nowNanos();
    return persist(current ->
            current.pageWithValues(from).thenApplyAsync(page -> readable(page, beganNanos), scope))
        .whenCompleteAsync(
            (page, failure) -> {
              if (failure == null) {
                page.found().removeIf(found -> saved.contains(found.key()));
                saved.removeIf(key -> MerkleTree.leafOf(key.hash()) < page.nextLeaf());
                page.found().stream()
                    .map(KeyScanPage.Found::key)
                    .filter(key -> MerkleTree.leafOf(key.hash()) >= page.nextLeaf())
                    .forEach(saved::add);
              }
            },
            scope);
  }

  /** Values are also unreadable for a moment while their replicas reopen the store. */
  private KeyScanPage readable(KeyScanPage page, long beganNanos) {
    if (!page.unreadable().isEmpty() && !damaged) {
      if (hasTime(beganNanos - PAUSE_NANOS)) {
        throw new RefusedException(page.unreadable().size() + " keys could not be read");
      }
      damaged = true;
    }
    return page;
  }

  private <T> CompletableFuture<T> persist(Function<KeyValueScan, CompletableFuture<T>> step) {
    long beganNanos = scope.nowNanos();
    return scope.repeat(
        () -> attempt(step),
        StepRetryRule.pausing(PAUSE_NANOS, PAUSE_NANOS)
            .after(failure -> failure instanceof OperationException && hasTime(beganNanos)));
  }

  private <T> CompletableFuture<T> attempt(Function<KeyValueScan, CompletableFuture<T>> step) {
    Source instance = openSource().orElseThrow(() -> new RefusedException("the store is closed"));
    CompletableFuture<KeyValueScan> begun =
        scan.filter(any -> instance.equals(source))
            .map(CompletableFuture::completedFuture)
            .orElseGet(() -> instance.scans.apply(unread));
    // A scan that has failed may have dropped keys of its page.
    scan = Optional.empty();
    return begun.thenCompose(current ->
        step.apply(current)
            .thenApplyAsync(
                result -> {
                  source = instance;
                  scan = Optional.of(current);
                  return result;
                },
                scope));
  }

  private Optional<Source> openSource() {
    return source.life.isClosed()
        ? Optional.ofNullable(OpenSources.of(environment).byId.get(source.id))
        : Optional.of(source);
  }

  private boolean hasTime(long beganNanos) {
    long limitNanos =
        openSource()
            .map(open -> open.equals(source) ? PEER_NANOS : OPENING_NANOS)
            .orElse(CLOSED_NANOS);
    return scope.nowNanos() - beganNanos < limitNanos;
  }
}
