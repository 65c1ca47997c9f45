package io.quorate.replication.quorum.node;

import static io.quorate.replication.calls.KeyValueConverter.required;

import io.quorate.core.Environment;
import io.quorate.core.NodeId;
import io.quorate.core.RefusedException;
import io.quorate.core.admin.Operable;
import io.quorate.core.admin.Report;
import io.quorate.core.argument.ArgumentBounds;
import io.quorate.core.callback.ReplyFuture;
import io.quorate.core.callback.StoreCallMeter;
import io.quorate.core.catalog.Spec;
import io.quorate.core.cluster.ClusterNode;
import io.quorate.core.cluster.Handoff;
import io.quorate.core.cluster.ListedNode;
import io.quorate.core.cluster.Reconfiguration;
import io.quorate.core.codec.Codec;
import io.quorate.core.future.FutureCombinators;
import io.quorate.core.status.ComponentStatus;
import io.quorate.replication.Tag;
import io.quorate.replication.Versioned;
import io.quorate.replication.calls.BulkOperationPacer;
import io.quorate.replication.calls.BulkOperationRunner;
import io.quorate.replication.calls.ClosingStoreTracker;
import io.quorate.replication.calls.KeyValueConverter;
import io.quorate.replication.calls.StoreCallRunner;
import io.quorate.replication.cluster.SharedOptions;
import io.quorate.replication.cluster.StoreHost;
import io.quorate.replication.cluster.StoreNodeListCodec;
import io.quorate.replication.cluster.StoreOpeningGate;
import io.quorate.replication.local.store.Cell;
import io.quorate.replication.local.store.Key;
import io.quorate.replication.quorum.Consistency;
import io.quorate.replication.quorum.MoveProgress;
import io.quorate.replication.quorum.Placement;
import io.quorate.replication.quorum.PlacementChange;
import io.quorate.replication.quorum.PlacementRegister;
import io.quorate.replication.quorum.PlacementState;
import io.quorate.replication.quorum.QuorumOptions;
import io.quorate.replication.quorum.QuorumStore;
import io.quorate.replication.quorum.ReadOptions;
import io.quorate.replication.quorum.ReplicaStatus;
import io.quorate.replication.quorum.Session;
import io.quorate.replication.quorum.WriteOptions;
import io.quorate.replication.quorum.core.CoordinatorCore;
import io.quorate.replication.quorum.core.Operation;
import io.quorate.replication.quorum.core.QuorumSizes;
import io.quorate.replication.scan.KeyValueRestore;
import io.quorate.replication.scan.KeyValueScan;
import io.quorate.replication.scan.ResumableBackup;
import java.io.InputStream;
import java.io.OutputStream;
import java.time.Duration;
import java.util.AbstractMap.SimpleImmutableEntry;
import java.util.ArrayList;
import java.util.Collection;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.OptionalLong;
import java.util.SortedSet;
import java.util.TreeMap;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Executor;
import java.util.function.BiConsumer;
import java.util.function.Consumer;
import java.util.function.Function;
import java.util.function.IntConsumer;

/** Encodes and decodes keys and values around a {@link QuorumNode}. */
public final class TypedQuorumStore<K, V> implements QuorumStore<K, V> {
  private static final Duration TIMEOUT = Duration.ofSeconds(10);

  private final Environment environment;
  private final QuorumOptions options;
  private final Codec<K> keyCodec;
  private final Codec<V> valueCodec;
  private final StoreHost host;
  private final StoreOpeningGate gate;
  private final StoreCallMeter.Pair meters;

  /** The zones of the last list of the cluster. */
  private volatile Map<NodeId, String> listedZones = new TreeMap<>();

  /** Null until the gate opens. */
  private volatile QuorumNode node;

  /** Without the limit of the transport until the gate opens. */
  private volatile KeyValueConverter<K, V> values;

  private TypedQuorumStore(
      Environment environment, Codec<K> keys, Codec<V> values, QuorumOptions options) {
    this.environment = environment;
    this.options = options;
    this.values =
        new KeyValueConverter<>(keys, values, options.limits().maxValueBytes(), Integer.MAX_VALUE);
    this.keyCodec = keys;
    this.valueCodec = values;
    this.host = new StoreHost(environment, "quorum", options.name(), options.local().directory());
    this.gate = host.gate();
    this.meters = host.meterCalls();
  }

  public static <K, V> CompletableFuture<QuorumStore<K, V>> open(
      Environment environment,
      Placement placement,
      Codec<K> keys,
      Codec<V> values,
      QuorumOptions options) {
    required("environment", environment);
    required("options", options);
    for (List<NodeId> set : required("placement", placement).sets()) {
      QuorumSizes.of(options).requireIntersection(set.size());
    }
    required("keys", keys);
    required("values", values);
    return new TypedQuorumStore<>(environment, keys, values, options)
        .serve(opener -> opener.fixed(placement), QuorumOperations.Nodes.FIXED);
  }

  public static <K, V> CompletableFuture<QuorumStore<K, V>> open(
      Environment environment,
      PlacementRegister register,
      Codec<K> keys,
      Codec<V> values,
      QuorumOptions options) {
    required("environment", environment);
    required("register", register);
    required("keys", keys);
    required("values", values);
    required("options", options);
    return new TypedQuorumStore<>(environment, keys, values, options)
        .serve(opener -> opener.following(register), QuorumOperations.Nodes.REGISTER);
  }

  private SharedOptions shared(boolean hasOwnRegister) {
    return SharedOptions.in(options.local().directory())
        .with("ownRegister", hasOwnRegister ? 1 : 0)
        .with("onDisk", options.local().onDisk() ? 1 : 0)
        .with("readReplicas", options.readReplicas())
        .with("writeReplicas", options.writeReplicas())
        .with("maxDriftNanos", StoreCallRunner.nanosOf(options.maxDrift()))
        .with("repairIntervalNanos", StoreCallRunner.nanosOf(options.repairInterval()))
        .with("moveBytesPerSecond", options.moves().bytesPerSecond());
  }

  /** Opens a store on a cluster; {@code register} is empty unless the application has its own. */
  public static <K, V> QuorumStore<K, V> open(
      ClusterNode cluster,
      Codec<K> keys,
      Codec<V> values,
      QuorumOptions options,
      Optional<PlacementRegister> register) {
    Environment environment = required("cluster", cluster).environment();
    TypedQuorumStore<K, V> store = new TypedQuorumStore<>(environment, keys, values, options);
    store.serve(cluster, register);
    return store;
  }

  private void serve(ClusterNode cluster, Optional<PlacementRegister> register) {
    PlacementBootstrap forming = new PlacementBootstrap(cluster, host, register);
    String directory = options.local().directory();
    Spec spec =
        Spec.of(Spec.Data.LOCAL)
            .withDirectories(directory, directory + "-hints")
            .withValues(
                register.isPresent()
                    ? new String[] {host.valueName("options")}
                    : new String[] {host.valueName("placement"), host.valueName("options")});
    Operable operations =
        new QuorumOperations<>(this, keyCodec, valueCodec, QuorumOperations.Nodes.CLUSTER);
    host.adopt(cluster, this, new StoreHost.Part(spec, operations, this::hasData, this::converge));
    begin(
        openNode(opener ->
            host.inOwnDirectory(() -> {
              host.share(cluster, shared(register.isPresent()));
              return opener.forming(forming);
            })));
    host.own(cluster.watchNodes(this::rememberZones));
    forming.excuseAbsent(() -> Optional.ofNullable(node));
  }

  private CompletableFuture<QuorumStore<K, V>> serve(
      Function<QuorumNodeOpener, CompletableFuture<QuorumNode>> opening,
      QuorumOperations.Nodes nodes) {
    return openNode(opening)
        .thenApply(opened -> {
          begin(CompletableFuture.completedFuture(opened));
          host.register(new QuorumOperations<>(this, keyCodec, valueCodec, nodes));
          return this;
        });
  }

  private CompletableFuture<QuorumNode> openNode(
      Function<QuorumNodeOpener, CompletableFuture<QuorumNode>> opening) {
    return ClosingStoreTracker.untilClosed(
        environment,
        () ->
            host.claim().whenFree(() -> opening.apply(new QuorumNodeOpener(environment, options))));
  }

  private void begin(CompletableFuture<QuorumNode> opening) {
    host.own(backupSource().offer(environment));
    host.begin(
        opening,
        opened -> {
          node = opened;
          opened.loop().execute(() -> opened.zones().remember(listedZones));
          values = values.within(opened.maxPayloadBytes());
        },
        opened -> opened.localScan().checkKeyType(keyCodec));
  }

  private void rememberZones(List<ListedNode> nodes) {
    listedZones = StoreNodeListCodec.zonesOf(nodes);
    QuorumNode now = node;
    if (now != null) {
      now.loop().execute(() -> now.zones().remember(listedZones));
    }
  }

  private CompletableFuture<Void> hasData() {
    return gate.pass(() ->
        node.calls()
            .begin(
                StoreCallRunner.NO_LIMIT,
                has -> QuorumReadinessMonitor.awaitData(node, environment.clock(), has)));
  }

  private CompletableFuture<Handoff> converge(Reconfiguration change) {
    rememberZones(change.nodes());
    return onLoop(() -> node.nodeChanges().converge(change));
  }

  /** As {@link Operable.Movable#use}, for a store that was opened with a register. */
  CompletableFuture<?> use(SortedSet<NodeId> nodes) {
    return onLoop(
        () -> node.nodeChanges().use(nodes, List.of(), now -> PlacementChange.toNodes(now, nodes)));
  }

  /** Describes this node's part by {@code description}, which runs on the loop. */
  CompletableFuture<Report> report(Function<QuorumNode, ComponentStatus> description) {
    return host.report(
        () -> onLoop(() -> CompletableFuture.completedFuture(description.apply(node))));
  }

  /** Completes once other nodes have all writes of this one. */
  CompletableFuture<?> handOffWrites() {
    return onLoop(() -> node.repair().share());
  }

  NodeId self() {
    return environment.self();
  }

  QuorumSizes quorums() {
    return QuorumSizes.of(options);
  }

  @Override
  public CompletableFuture<Versioned<V>> get(K key, ReadOptions options) {
    Key its = values.keyOf(key);
    Consistency level = required("options", options).consistency();
    return metered(
        meters.reads(),
        options.timeout(),
        left -> {
          ReplyFuture<Versioned<V>> reply = new ReplyFuture<>(environment);
          get(its, level, StoreCallRunner.nanosOf(left), null, reply::settle);
          return reply;
        });
  }

  @Override
  public CompletableFuture<Map<K, Versioned<V>>> getAll(Collection<? extends K> keys) {
    return getAll(keys, ReadOptions.at(Consistency.QUORUM));
  }

  @Override
  public CompletableFuture<Map<K, Versioned<V>>> getAll(
      Collection<? extends K> keys, ReadOptions options) {
    BulkReadSource source = new BulkReadSource(required("options", options));
    PagedKeyReader<K, V> reader =
        new PagedKeyReader<>(environment, source, pace(options.timeout()), required("keys", keys));
    return ReplyFuture.of(environment, reader.readAll());
  }

  private final class BulkReadSource implements PagedKeyReader.Source<K, V> {
    private final ReadOptions options;

    BulkReadSource(ReadOptions options) {
      this.options = options;
    }

    @Override
    public Key encode(K key) {
      return values.keyOf(key);
    }

    @Override
    public CompletableFuture<Void> whenOpen(Function<Duration, CompletableFuture<Void>> reads) {
      return gate.pass(options.timeout(), reads);
    }

    @Override
    public void read(
        Key key, Duration timeout, IntConsumer size, BiConsumer<Versioned<V>, Throwable> end) {
      Consumer<Throwable> metered = meters.reads().beginAndCount();
      get(
          key,
          options.consistency(),
          StoreCallRunner.nanosOf(timeout),
          size,
          (value, failure) -> {
            metered.accept(failure);
            end.accept(value, failure);
          });
    }
  }

  @Override
  public CompletableFuture<Void> putAll(Map<? extends K, ? extends V> entries) {
    return putAll(entries, WriteOptions.at(Consistency.QUORUM));
  }

  @Override
  public CompletableFuture<Void> putAll(
      Map<? extends K, ? extends V> entries, WriteOptions options) {
    required("options", options);
    List<Map.Entry<K, V>> copy = new ArrayList<>();
    required("entries", entries)
        .forEach((key, value) -> copy.add(new SimpleImmutableEntry<>(key, value)));
    BulkOperationPacer pace = pace(options.timeout());
    return ReplyFuture.of(
        environment,
        BulkOperationRunner.write(
            copy.iterator(),
            pace,
            (Map.Entry<K, V> entry) -> {
              Key key = values.keyOf(entry.getKey());
              byte[] bytes = values.bytesOf(entry.getValue());
              return pace.write(bytes.length, () -> put(key, bytes, options, true));
            }));
  }

  private <T> CompletableFuture<T> metered(
      StoreCallMeter meter, Duration timeout, Function<Duration, CompletableFuture<T>> call) {
    return meter.observe(meter.begin(), gate.pass(timeout, call));
  }

  private BulkOperationPacer pace(Duration timeout) {
    return new BulkOperationPacer(
        environment,
        options.limits().maxOperations(),
        StoreCallRunner.nanosOf(timeout),
        () -> node == null ? 0 : node.bulkDelayNanos());
  }

  /** Reads one key; {@code bulkSize} is null unless the read is part of a bulk operation. */
  private void get(
      Key key,
      Consistency level,
      long timeoutNanos,
      IntConsumer bulkSize,
      BiConsumer<Versioned<V>, Throwable> end) {
    // Only a codec of the application needs the time that is left.
    long deadlineNanos =
        values.isReadAtOnce() ? 0 : environment.clock().monotonicNanos() + timeoutNanos;
    node.submit(Operation.Kind.GET, key, level, null, 0, timeoutNanos, bulkSize != null)
        .whenComplete((outcome, failure) -> {
          if (failure != null) {
            end.accept(null, failure);
            return;
          }
          if (bulkSize != null && outcome instanceof CoordinatorCore.Outcome.Done done) {
            bulkSize.accept(done.cell().value().length);
          }
          decode(key, outcome, deadlineNanos).whenComplete(end);
        });
  }

  /** Runs on the loop, which only waits for the library's own codecs. */
  private CompletableFuture<Versioned<V>> decode(
      Key key, CoordinatorCore.Outcome outcome, long deadlineNanos) {
    try {
      Cell cell = QuorumOutcomeConverter.cellOf(outcome);
      long nowMillis = cell.expiryMillis() == 0 ? 0 : node.clock().wallMillis();
      if (cell.isAbsentAt(nowMillis) || values.isReadAtOnce()) {
        return CompletableFuture.completedFuture(values.versioned(key, cell, nowMillis));
      }
      long leftNanos = Math.max(1, deadlineNanos - environment.clock().monotonicNanos());
      return node.calls()
          .aside(
              Duration.ofNanos(leftNanos),
              "the codec",
              () -> values.versioned(key, cell, nowMillis));
    } catch (RuntimeException e) {
      return CompletableFuture.failedFuture(e);
    }
  }

  @Override
  public CompletableFuture<Tag> put(K key, V value, WriteOptions options) {
    return put(values.keyOf(key), values.bytesOf(value), required("options", options), false);
  }

  private CompletableFuture<Tag> put(Key its, byte[] bytes, WriteOptions options, boolean inBulk) {
    Consistency level = options.consistency();
    return metered(
        meters.writes(),
        options.timeout(),
        left ->
            ReplyFuture.of(
                environment, put(its, bytes, level, options.timeToLive(), left, inBulk)));
  }

  private CompletableFuture<Tag> put(
      Key key,
      byte[] value,
      Consistency level,
      Optional<Duration> timeToLive,
      Duration timeout,
      boolean inBulk) {
    try {
      values.requireCarried(key, value);
    } catch (RefusedException e) {
      return CompletableFuture.failedFuture(e);
    }
    long ttlMillis = timeToLive.map(StoreCallRunner::millisOf).orElse(0L);
    return node.submit(
            Operation.Kind.PUT,
            key,
            level,
            value,
            ttlMillis,
            StoreCallRunner.nanosOf(timeout),
            inBulk)
        .thenApply(this::writtenTag);
  }

  private Tag writtenTag(CoordinatorCore.Outcome outcome) {
    if (outcome instanceof CoordinatorCore.Outcome.Refused refused) {
      throw new RefusedException(
          refused.reason() + node.repair().purgeObstacle().map(text -> "; " + text).orElse(""));
    }
    return QuorumOutcomeConverter.cellOf(outcome).tag();
  }

  @Override
  public CompletableFuture<Optional<Tag>> delete(K key, WriteOptions options) {
    Key its = values.keyOf(key);
    Consistency level = required("options", options).consistency();
    return metered(
        meters.writes(),
        options.timeout(),
        left ->
            ReplyFuture.of(
                environment,
                node.submit(
                        Operation.Kind.DELETE,
                        its,
                        level,
                        null,
                        0,
                        StoreCallRunner.nanosOf(left),
                        false)
                    .thenApply(QuorumOutcomeConverter::deletedTag)));
  }

  @Override
  public Session<K, V> session(int maxKeys) {
    return new MonotonicSession<>(
        this, () -> (gate.isOpen() ? node.clock() : environment.clock()).wallMillis(), maxKeys);
  }

  Executor callbacks() {
    return environment.callbackExecutor();
  }

  CompletableFuture<KeyValueScan> scanWhenOpen(boolean complete) {
    return gate.pass(TIMEOUT, left -> CompletableFuture.completedFuture(scan(complete)));
  }

  private KeyValueScan scan(boolean complete) {
    return scan(
        complete,
        unread -> {
          if (complete) {
            throw new RefusedException("node " + unread + " has not listed its keys");
          }
        });
  }

  /** Writes one key of a backup, once the store is open. */
  CompletableFuture<Tag> restore(
      Key key, byte[] value, Optional<Duration> timeToLive, Consistency level) {
    return put(key, value, level, timeToLive, TIMEOUT, true);
  }

  private KeyValueScan scan(boolean complete, Consumer<NodeId> unread) {
    return new KeyValueScan(node.calls(), node.clock(), node.pages(complete, unread));
  }

  @Override
  public CompletableFuture<Long> forEach(BiConsumer<? super K, ? super Versioned<V>> visitor) {
    required("visitor", visitor);
    return gate.pass(TIMEOUT, left -> visit(visitor));
  }

  private CompletableFuture<Long> visit(BiConsumer<? super K, ? super Versioned<V>> visitor) {
    return scan(false)
        .forEach(found -> {
          K key = values.read(found.key());
          Versioned<V> value =
              values.versioned(found.key(), found.cell(), node.clock().wallMillis());
          return () -> visitor.accept(key, value);
        });
  }

  @Override
  public CompletableFuture<Long> count() {
    return gate.pass(TIMEOUT, left -> scan(false).count());
  }

  @Override
  public CompletableFuture<Long> backup(OutputStream out) {
    required("out", out);
    return gate.pass(TIMEOUT, left -> scan(true, unread -> {}).backup(out));
  }

  CompletableFuture<Long> backup(OutputStream out, Consumer<NodeId> unread) {
    return new ResumableBackup(environment, backupSource(), unread).writeTo(out);
  }

  private ResumableBackup.Source backupSource() {
    return new ResumableBackup.Source(
        host.id(),
        host.scope(),
        unread ->
            gate.pass(TIMEOUT, left -> CompletableFuture.completedFuture(scan(true, unread))));
  }

  @Override
  public CompletableFuture<Long> restore(InputStream in) {
    required("in", in);
    KeyValueRestore.Target target =
        (key, value, timeToLive) -> restore(key, value, timeToLive, Consistency.QUORUM);
    return gate.pass(
        TIMEOUT, left -> new KeyValueRestore(node.calls(), node.clock(), target).from(in));
  }

  @Override
  public CompletableFuture<Void> ready() {
    return gate.pass(() ->
        node.calls()
            .begin(
                StoreCallRunner.NO_LIMIT,
                ready -> QuorumReadinessMonitor.await(node, environment.clock(), ready)));
  }

  @Override
  public CompletableFuture<Integer> repair() {
    return onLoop(() -> node.repair().all());
  }

  @Override
  public CompletableFuture<Void> acceptLoss() {
    return onLoop(() -> {
      node.repair().acceptLoss();
      return CompletableFuture.completedFuture(null);
    });
  }

  /**
   * As {@link #acceptLoss()}, and lets this and later moves go on without the {@code unreachable}
   * nodes.
   */
  CompletableFuture<Void> acceptLoss(List<NodeId> unreachable) {
    return onLoop(() -> {
      node.placing().mover().abandon(unreachable);
      if (unreachable.isEmpty() || node.repair().awaitsOwnKeys()) {
        node.repair().acceptLoss();
      }
      return CompletableFuture.completedFuture(null);
    });
  }

  @Override
  public CompletableFuture<ReplicaStatus> status() {
    return onLoop(() -> CompletableFuture.completedFuture(node.status()));
  }

  @Override
  public CompletableFuture<PlacementState> change(
      PlacementChange change, Consumer<MoveProgress> listener) {
    required("change", change);
    required("listener", listener);
    requireRegister();
    return onLoop(() -> changes().change(OptionalLong.empty(), change, listener));
  }

  @Override
  public CompletableFuture<PlacementState> change(
      long epoch, PlacementChange change, Consumer<MoveProgress> listener) {
    ArgumentBounds.requireAtLeast("epoch", epoch, 1);
    required("change", change);
    required("listener", listener);
    requireRegister();
    return onLoop(() -> changes().change(OptionalLong.of(epoch), change, listener));
  }

  @Override
  public CompletableFuture<PlacementState> cancelChange() {
    requireRegister();
    return onLoop(() -> changes().cancel());
  }

  @Override
  public CompletableFuture<Optional<MoveProgress>> changeInProgress() {
    requireRegister();
    return onLoop(() -> CompletableFuture.completedFuture(changes().inProgress()));
  }

  @Override
  public CompletableFuture<PlacementState> placement() {
    return onLoop(() -> CompletableFuture.completedFuture(node.topology().state()));
  }

  /** Throws if the placement is fixed, which that of a store in a cluster never is. */
  private void requireRegister() {
    if (gate.isOpen()) {
      changes();
    }
  }

  private PlacementChangeHandler changes() {
    return node.placing().changes();
  }

  private interface Work<T> {
    CompletableFuture<T> run();
  }

  /** Runs work that ends by itself, or with the store. */
  private <T> CompletableFuture<T> onLoop(Work<T> work) {
    StoreCallRunner.Work<T> call =
        result -> {
          node.calls().takesEffect(result);
          FutureCombinators.pipe(work.run(), result);
        };
    return gate.pass(TIMEOUT, left -> node.calls().begin(StoreCallRunner.NO_LIMIT, call));
  }

  @Override
  public CompletableFuture<Void> shutdown() {
    return ReplyFuture.of(environment, host.shutdown());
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
