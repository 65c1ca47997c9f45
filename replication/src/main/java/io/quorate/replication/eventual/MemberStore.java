package io.quorate.replication.eventual;

import static io.quorate.replication.calls.KeyValueConverter.required;

import io.quorate.core.Environment;
import io.quorate.core.Lifecycle;
import io.quorate.core.NodeId;
import io.quorate.core.RefusedException;
import io.quorate.core.admin.Operable;
import io.quorate.core.admin.Report;
import io.quorate.core.callback.ReplyFuture;
import io.quorate.core.callback.StoreCallMeter;
import io.quorate.core.catalog.Spec;
import io.quorate.core.cluster.ClusterNode;
import io.quorate.core.cluster.Handoff;
import io.quorate.core.cluster.Reconfiguration;
import io.quorate.core.codec.Codec;
import io.quorate.core.future.FutureCombinators;
import io.quorate.core.status.ComponentDetail;
import io.quorate.core.status.ComponentStatus;
import io.quorate.core.status.HealthAspect;
import io.quorate.replication.calls.KeyValueConverter;
import io.quorate.replication.calls.StoreCallRunner;
import io.quorate.replication.cluster.SharedOptions;
import io.quorate.replication.cluster.StoreHost;
import io.quorate.replication.cluster.StoreNodeListCodec;
import io.quorate.replication.cluster.StoreOpeningGate;
import io.quorate.replication.local.store.Cell;
import io.quorate.replication.local.store.Key;
import io.quorate.replication.scan.KeyValueScan;
import io.quorate.replication.scan.ResumableBackup;
import java.io.OutputStream;
import java.time.Duration;
import java.util.Collection;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Executor;
import java.util.function.Consumer;
import java.util.function.Supplier;

/**
 * The base class of a member's eventually consistent stores, independent of how they resolve
 * conflicts.
 */
abstract class MemberStore<K, V> implements Lifecycle {
  private static final long RECENT_NANOS = 60_000_000_000L;

  private final Environment environment;
  private final String kind;
  private final EventualOptions options;
  private final StoreHost host;
  private final StoreOpeningGate gate;
  private final Codec<K> keys;
  final StoreCallMeter.Pair meters;
  private volatile boolean standalone;
  private volatile boolean isNewStore;

  /** Null until the gate opens. */
  volatile EventualNode node;

  /** Without the limit of the transport until the gate opens. */
  volatile KeyValueConverter<K, V> values;

  MemberStore(
      Environment environment,
      String kind,
      Codec<K> keys,
      Codec<V> values,
      EventualOptions options) {
    this.environment = required("environment", environment);
    this.kind = kind;
    this.options = required("options", options);
    this.values = new KeyValueConverter<>(keys, values, options.maxValueBytes(), Integer.MAX_VALUE);
    this.host = new StoreHost(environment, kind, options.name(), options.local().directory());
    this.gate = host.gate();
    this.keys = keys;
    this.meters = host.meterCalls();
  }

  /** Opens the node without a cluster, and lets the list of any cluster change the members. */
  final CompletableFuture<Void> serve(Collection<NodeId> members, Operable operations) {
    return host.claim()
        .whenFree(() -> EventualNode.open(environment, members, options, kind))
        .thenAccept(opened -> {
          host.begin(CompletableFuture.completedFuture(opened), this::opened, this::checkKeys);
          standalone = true;
          host.own(backupSource().offer(environment));
          host.register(operations);
        });
  }

  /** Completes once other nodes have all writes of this one. */
  final CompletableFuture<?> handOffWrites() {
    return whenOpen(() -> node.shareWrites());
  }

  /** Returns whether the store was opened without a cluster. */
  final boolean isStandalone() {
    return standalone;
  }

  /** Opens the node in the background, and hands this store over to {@code cluster}. */
  final void serve(ClusterNode cluster, Operable operations) {
    Supplier<CompletableFuture<List<NodeId>>> listed =
        () ->
            host.awaitCluster(host.scope().call(cluster::listedNodes))
                .thenApply(StoreNodeListCodec::idsOf);
    String directory = options.local().directory();
    Spec spec =
        Spec.of(Spec.Data.LOCAL).withDirectories(directory).withValues(host.valueName("options"));
    host.adopt(cluster, this, new StoreHost.Part(spec, operations, this::ready, this::converge));
    host.own(backupSource().offer(environment));
    SharedOptions shared =
        SharedOptions.in(directory)
            .with("maxDriftNanos", StoreCallRunner.nanosOf(options.maxDrift()))
            .with("repairIntervalNanos", StoreCallRunner.nanosOf(options.repairInterval()));
    Supplier<CompletableFuture<EventualNode>> opening =
        () -> {
          host.share(cluster, shared, this::shared);
          return EventualNode.open(
              environment,
              List.of(),
              listed,
              host::generation,
              options,
              kind,
              host.isForMaintenance());
        };
    host.begin(
        host.claim().whenFree(() -> host.inOwnDirectory(opening)), this::opened, this::checkKeys);
  }

  private void shared(boolean isFirst) {
    isNewStore = isFirst;
    if (node != null) {
      node.skipFirstSyncIf(isFirst);
    }
  }

  private CompletableFuture<Optional<String>> checkKeys(EventualNode opened) {
    return opened.scan(page -> {}).checkKeyType(keys);
  }

  /** As {@link #begin(Duration, long, StoreCallRunner.Work)}, for a user's read or write. */
  final <T> CompletableFuture<T> begin(
      StoreCallMeter meter, Duration timeout, long bytes, StoreCallRunner.Work<T> work) {
    return meter.observe(meter.begin(), begin(timeout, bytes, work));
  }

  private CompletableFuture<Handoff> converge(Reconfiguration change) {
    return whenOpen(() -> node.follow(StoreNodeListCodec.idsOf(change.nodes()), change.former()));
  }

  /** Receives the node before any operation begins. */
  void opened(EventualNode opened) {
    node = opened;
    opened.skipFirstSyncIf(isNewStore);
    values = values.within(opened.maxPayloadBytes());
  }

  /** Starts an operation that holds {@code bytes} of memory, once the node is open. */
  final <T> CompletableFuture<T> begin(Duration timeout, long bytes, StoreCallRunner.Work<T> work) {
    return gate.pass(timeout, left -> node.calls().begin(left, bytes, work));
  }

  /** Runs work that has no time-out of its own, once the node is open. */
  final <T> CompletableFuture<T> whenOpen(Supplier<CompletableFuture<T>> work) {
    return gate.pass(EventualNode.TIMEOUT, left -> work.get());
  }

  /** As {@link #whenOpen}, for a scan. On a new disk, it waits for the first sync. */
  final <T> CompletableFuture<T> whenFilled(Supplier<CompletableFuture<T>> scan) {
    return whenOpen(() -> node.whenFilled().thenCompose(filled -> scan.get()));
  }

  /**
   * Writes locally and notifies the other members; completes with {@code written} once the write is
   * durable, and a deletion is older than all later writes of other members.
   */
  final <T> void write(Key key, Cell cell, CompletableFuture<T> result, T written) {
    node.requireMember();
    long sequence = node.table().keep(key, cell);
    node.calls().takesEffect(result);
    node.tell(key, cell);
    Runnable done = () -> node.identity().whenBelowCeiling(() -> result.complete(written));
    node.table()
        .store()
        .whenDurable(sequence, cell.isTombstone() ? () -> node.whenPast(cell.tag(), done) : done);
  }

  /** Passes the cell of {@code read} to {@code next}; a damaged cell refuses {@code result}. */
  static void whenRead(
      CompletableFuture<Optional<Cell>> read,
      CompletableFuture<?> result,
      Consumer<Optional<Cell>> next) {
    FutureCombinators.onOutcome(
        read,
        result,
        (cell, failure) -> {
          if (failure != null) {
            throw new RefusedException("the value is damaged on this node", failure);
          }
          next.accept(cell);
        });
  }

  final CompletableFuture<Report> report() {
    return host.report(
        () -> begin(StoreCallRunner.NO_LIMIT, 0, result -> result.complete(describe())));
  }

  private ComponentStatus describe() {
    return ComponentStatus.of(
            node.table().topology().nodes(), new ComponentDetail.Eventual(node.table().size()))
        .withPurgeObstacle(node.purgeObstacle())
        .with(HealthAspect.SERVING, node.hasData())
        .with(HealthAspect.WRITABLE, node.table().store().isWritable());
  }

  /** Scans all keys of this member. */
  KeyValueScan scan() {
    return node.scan(page -> {});
  }

  /** A scan once the node is open and, if {@code complete}, has the writes of all members. */
  final CompletableFuture<KeyValueScan> scanWhenOpen(boolean complete) {
    return whenOpen(() -> complete ? node.repairPatiently() : CompletableFuture.completedFuture(0))
        .thenApply(cells -> scan());
  }

  final Executor callbacks() {
    return environment.callbackExecutor();
  }

  public CompletableFuture<Long> count() {
    return whenFilled(() -> scan().count());
  }

  public CompletableFuture<Long> backup(OutputStream out) {
    required("out", out);
    return whenFilled(() -> scan().backup(out));
  }

  final CompletableFuture<Long> backupAfterRepair(OutputStream out, Consumer<NodeId> unread) {
    return new ResumableBackup(environment, backupSource(), unread).writeTo(out);
  }

  private ResumableBackup.Source backupSource() {
    return new ResumableBackup.Source(host.id(), host.scope(), this::scanAfterRepair);
  }

  /**
   * Refuses the backup of a member that is new or cut off, and so lacks the writes of others. A
   * dead member must not prevent a backup, and is passed to {@code unread}.
   */
  private CompletableFuture<KeyValueScan> scanAfterRepair(Consumer<NodeId> unread) {
    return ready()
        .handle((synced, failure) -> failure == null)
        .thenCompose(isReady -> fetchFromAll(unread).thenApply(fetched -> isReady && fetched))
        .thenCompose(complete -> staleness().thenApply(peers -> complete || hasRecentPeer(peers)))
        .thenApply(current -> {
          if (!current) {
            throw new RefusedException("this node has not synced with any other member lately");
          }
          return scan();
        });
  }

  private CompletableFuture<Boolean> fetchFromAll(Consumer<NodeId> unread) {
    return whenOpen(() -> node.fetchFromAll())
        .thenApply(failed -> {
          failed.forEach(unread);
          return failed.isEmpty();
        });
  }

  private static boolean hasRecentPeer(Staleness staleness) {
    return staleness.boundNanos().values().stream().anyMatch(nanos -> nanos < RECENT_NANOS);
  }

  public CompletableFuture<Void> changeMembers(Collection<NodeId> members) {
    return whenOpen(() -> node.changeMembers(members));
  }

  public CompletableFuture<Void> changeMembersEverywhere(Collection<NodeId> members) {
    return whenOpen(() -> node.changeMembersEverywhere(members));
  }

  @Override
  public CompletableFuture<Void> ready() {
    return gate.pass(() -> node.ready());
  }

  public CompletableFuture<Integer> repair() {
    return whenOpen(() -> node.repair());
  }

  public CompletableFuture<Staleness> staleness() {
    return whenOpen(() -> node.staleness());
  }

  @Override
  public CompletableFuture<Void> shutdown() {
    return ReplyFuture.ofEnd(environment, host.shutdown());
  }

  @Override
  public CompletableFuture<Void> ended() {
    return host.ended();
  }

  @Override
  public void close() {
    host.shutdown();
  }
}
