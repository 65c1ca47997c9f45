package io.quorate.replication.parameters.node;

import io.quorate.core.Environment;
import io.quorate.core.EventLoop;
import io.quorate.core.RefusedException;
import io.quorate.core.Registration;
import io.quorate.core.callback.ListenerRegistry;
import io.quorate.core.callback.ReplyFuture;
import io.quorate.core.future.FutureCombinators;
import io.quorate.core.lifecycle.Scope;
import io.quorate.core.pubsub.MessageBus;
import io.quorate.core.pubsub.SubscribeOptions;
import io.quorate.core.pubsub.Subscription;
import io.quorate.replication.parameters.Lookup;
import io.quorate.replication.parameters.ParameterStore;
import io.quorate.replication.parameters.ParameterTable;
import io.quorate.replication.parameters.ReaderOptions;
import io.quorate.replication.parameters.core.ParameterJobSettings;
import io.quorate.replication.parameters.core.SnapshotId;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import java.util.concurrent.CompletableFuture;
import java.util.function.Consumer;
import java.util.stream.IntStream;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Serves rows of one version and switches to the next as a whole. Caches the rows that were looked
 * up, and fetches their changes before it switches. Owned by the event loop.
 */
public final class RowVersionReader {
  private static final Logger log = LoggerFactory.getLogger(RowVersionReader.class);

  private final Environment environment;
  private final ParameterJobSettings job;
  private final Scope scope;
  private final RowClient client;
  private final PlanLookup plans;
  private final ReaderOptions options;
  private final RowCache cache;
  private final ListenerRegistry<Long> listeners;

  /** The version that is served. */
  private SnapshotId snapshot = SnapshotId.BEGIN;

  private boolean renewing;

  /**
   * Rows of {@link #snapshot} that arrived while the next version was being fetched: their values
   * there are unknown.
   */
  private final List<long[]> late = new ArrayList<>();

  private final List<Subscription> subscriptions = new ArrayList<>();
  private boolean closed;

  RowVersionReader(
      Environment environment,
      ParameterJobSettings job,
      EventLoop loop,
      RowClient client,
      PlanLookup plans,
      ReaderOptions options) {
    this.environment = environment;
    this.job = job;
    this.scope = new Scope(loop, environment.clock(), "the parameter reader");
    this.client = client;
    this.plans = plans;
    this.options = options;
    this.cache = new RowCache(options.cacheBytes());
    this.listeners = ListenerRegistry.ofState(environment, "parameter versions");
  }

  /** Starts to poll for versions. Call this on the loop. */
  void poll() {
    if (!closed) {
      refresh();
      scope.schedule(options.pollInterval().toNanos(), this::poll);
    }
  }

  /** Switches to new versions as soon as {@code bus} reports them. */
  public CompletableFuture<Void> follow(MessageBus bus) {
    return bus.subscribe(
            ParameterStore.topic(job.name),
            SubscribeOptions.defaults(),
            delivery -> scope.execute(this::refresh))
        .thenAccept(subscription -> scope.execute(() -> keep(subscription)));
  }

  private void keep(Subscription subscription) {
    if (closed) {
      subscription.close();
    } else {
      subscriptions.add(subscription);
    }
  }

  /** Calls {@code listener} with each version, beginning with the present one if there is one. */
  public Registration listen(Consumer<Long> listener) {
    CompletableFuture<Registration> added = new CompletableFuture<>();
    scope.execute(() ->
        added.complete(
            snapshot.equals(SnapshotId.BEGIN)
                ? listeners.add(listener)
                : listeners.add(listener, snapshot.step())));
    return () -> added.thenAccept(Registration::close);
  }

  /** Looks up rows, all of one version. Thread-safe. */
  public CompletableFuture<Lookup> lookup(ParameterTable table, long[] keys, Duration timeout) {
    int index = job.indexOf(table);
    plans.markUsed();
    CompletableFuture<Lookup> result = new CompletableFuture<>();
    long deadlineNanos = environment.clock().monotonicNanos() + timeout.toNanos();
    long[] own = keys.clone();
    if (!scope.offer(() -> look(index, own, deadlineNanos, result))) {
      result.completeExceptionally(new RefusedException("parameter reader was closed"));
    }
    return ReplyFuture.of(environment, result);
  }

  private void look(int table, long[] keys, long deadlineNanos, CompletableFuture<Lookup> result) {
    if (closed || environment.clock().monotonicNanos() - deadlineNanos >= 0) {
      result.completeExceptionally(
          new RefusedException(
              closed
                  ? "parameter reader was closed"
                  : plans.problem(snapshot.equals(SnapshotId.BEGIN))));
      return;
    }
    if (snapshot.equals(SnapshotId.BEGIN)) {
      refresh().whenComplete((done, failure) -> look(table, keys, deadlineNanos, result));
      return;
    }
    int width = job.table(table).width;
    float[] values = new float[keys.length * width];
    int[] missing =
        IntStream.range(0, keys.length)
            .filter(i -> {
              float[] row = cache.get(table, keys[i]);
              if (row != null) {
                System.arraycopy(row, 0, values, i * width, width);
              }
              return row == null;
            })
            .toArray();
    SnapshotId now = snapshot;
    if (missing.length == 0) {
      result.complete(new Lookup(now.step(), values));
      return;
    }
    long[] wanted = IntStream.of(missing).mapToLong(i -> keys[i]).toArray();
    float[] found = new float[wanted.length * width];
    client
        .look(
            table,
            wanted,
            found,
            now,
            () ->
                !plans.routes().plan.isServed(now)
                    || environment.clock().monotonicNanos() - deadlineNanos >= 0)
        .whenComplete((done, failure) -> {
          if (failure != null) {
            // Another version has replaced this one, so all rows are looked up again.
            refresh().whenComplete((next, problem) -> look(table, keys, deadlineNanos, result));
            return;
          }
          for (int i = 0; i < missing.length; i++) {
            System.arraycopy(found, i * width, values, missing[i] * width, width);
          }
          keep(table, wanted, found, now);
          result.complete(new Lookup(now.step(), values));
        });
  }

  private void keep(int table, long[] keys, float[] values, SnapshotId version) {
    if (!version.equals(snapshot)) {
      return;
    }
    int width = job.table(table).width;
    for (int i = 0; i < keys.length; i++) {
      cache.put(table, keys[i], Arrays.copyOfRange(values, i * width, (i + 1) * width));
      if (renewing) {
        late.add(new long[] {table, keys[i]});
      }
    }
  }

  /** Asks for the newest version, and starts to switch to it if it is a new one. */
  private CompletableFuture<Void> refresh() {
    return plans.refresh().thenAccept(routes -> renew());
  }

  private void renew() {
    SnapshotId next = plans.routes().plan.published();
    if (closed || renewing || next.compareTo(snapshot) <= 0) {
      return;
    }
    renewing = true;
    SnapshotId before = snapshot;
    List<Map<Long, float[]>> changes = new ArrayList<>();
    List<CompletableFuture<Void>> all = new ArrayList<>();
    for (int t = 0; t < job.tables(); t++) {
      Map<Long, float[]> changed = new TreeMap<>();
      changes.add(changed);
      all.add(
          client.renew(
              t, cache.keys(t), before, next, changed, () -> !plans.routes().plan.isServed(next)));
    }
    FutureCombinators.all(all)
        .whenComplete((done, failure) -> {
          renewing = false;
          if (failure == null) {
            goOver(next, changes);
          } else {
            // A newer version exists already.
            log.debug("version not loaded job={} version={}", job.name, next, failure);
            cache.clear();
          }
          late.clear();
          renew();
        });
  }

  private void goOver(SnapshotId next, List<Map<Long, float[]>> changes) {
    late.forEach(row -> cache.remove((int) row[0], row[1]));
    for (int t = 0; t < changes.size(); t++) {
      int table = t;
      changes
          .get(t)
          .forEach((key, row) -> {
            if (cache.get(table, key) != null) {
              cache.put(table, key, row);
            }
          });
    }
    snapshot = next;
    listeners.tell(next.step());
  }

  /** Closes the reader. Current and later lookups fail. */
  public void close() {
    scope.execute(() -> {
      closed = true;
      subscriptions.forEach(Subscription::close);
      cache.clear();
    });
  }
}
