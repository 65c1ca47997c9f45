package io.quorate.replication.quorum.node;

import static io.quorate.replication.calls.Values.required;

import io.quorate.core.Environment;
import io.quorate.core.NodeId;
import io.quorate.core.RefusedException;
import io.quorate.core.Registration;
import io.quorate.core.admin.Admin;
import io.quorate.core.callback.Reply;
import io.quorate.core.codec.Codec;
import io.quorate.replication.Tag;
import io.quorate.replication.Versioned;
import io.quorate.replication.calls.Calls;
import io.quorate.replication.calls.Endings;
import io.quorate.replication.calls.StoreName;
import io.quorate.replication.calls.Values;
import io.quorate.replication.local.Cell;
import io.quorate.replication.local.Key;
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
import io.quorate.replication.scan.Restore;
import io.quorate.replication.scan.Scan;
import java.io.InputStream;
import java.io.OutputStream;
import java.time.Duration;
import java.util.List;
import java.util.Optional;
import java.util.OptionalLong;
import java.util.concurrent.CompletableFuture;
import java.util.function.BiConsumer;
import java.util.function.Consumer;

/** Encodes and decodes keys and values around a {@link QuorumNode}. */
public final class TypedQuorumStore<K, V> implements QuorumStore<K, V> {
  private static final Duration TIMEOUT = Duration.ofSeconds(10);

  private final Environment environment;
  private final QuorumNode node;
  private final Values<K, V> values;
  private volatile Registration operations = () -> {};

  private TypedQuorumStore(Environment environment, QuorumNode node, Values<K, V> values) {
    this.environment = environment;
    this.node = node;
    this.values = values;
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
    return Endings.untilClosed(
            environment, () -> new Opening(environment, options).fixed(placement))
        .thenApply(node -> over(environment, node, keys, values, options, false));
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
    return Endings.untilClosed(
            environment, () -> new Opening(environment, options).following(register))
        .thenApply(node -> over(environment, node, keys, values, options, true));
  }

  private static <K, V> QuorumStore<K, V> over(
      Environment environment,
      QuorumNode node,
      Codec<K> keys,
      Codec<V> values,
      QuorumOptions options,
      boolean movable) {
    int maxValueBytes = options.limits().maxValueBytes();
    TypedQuorumStore<K, V> store =
        new TypedQuorumStore<>(
            environment, node, new Values<>(keys, values, maxValueBytes, node.maxPayloadBytes()));
    QuorumSizes quorums = QuorumSizes.of(options);
    store.operations =
        Admin.of(environment)
            .register(
                "quorum",
                StoreName.forOperators(options.name(), options.local().directory()),
                movable
                    ? new QuorumOperations.Changing<>(
                        store, keys, values, environment.self(), quorums)
                    : new QuorumOperations<>(store, keys, values, environment.self(), quorums));
    return store;
  }

  @Override
  public CompletableFuture<Versioned<V>> get(K key, ReadOptions options) {
    Key its = values.keyOf(key);
    Consistency level = required("options", options).consistency();
    long timeoutNanos = Calls.nanosOf(options.timeout());
    long startNanos = environment.clock().monotonicNanos();
    Reply<Versioned<V>> reply = new Reply<>(environment);
    node.submit(Operation.Kind.GET, its, level, null, 0, timeoutNanos)
        .whenComplete(
            (outcome, failure) -> {
              if (failure != null) {
                reply.settle(null, failure);
                return;
              }
              long tookNanos = environment.clock().monotonicNanos() - startNanos;
              read(its, outcome, Duration.ofNanos(Math.max(1, timeoutNanos - tookNanos)))
                  .whenComplete(reply::settle);
            });
    return reply;
  }

  /** Runs on the loop, which only waits for the library's own codecs. */
  private CompletableFuture<Versioned<V>> read(
      Key key, CoordinatorCore.Outcome outcome, Duration left) {
    CompletableFuture<Versioned<V>> result = new CompletableFuture<>();
    Calls.orFail(
        result,
        () -> {
          Cell cell = Outcomes.cellOf(outcome);
          long nowMillis = node.clock().wallMillis();
          if (cell.isAbsentAt(nowMillis) || values.isReadAtOnce()) {
            result.complete(values.versioned(key, cell, nowMillis));
          } else {
            Calls.pipe(
                node.calls().aside(left, "the codec", () -> values.versioned(key, cell, nowMillis)),
                result);
          }
        });
    return result;
  }

  @Override
  public CompletableFuture<Tag> put(K key, V value, WriteOptions options) {
    Key its = values.keyOf(key);
    byte[] bytes = values.bytesOf(value);
    Consistency level = required("options", options).consistency();
    return Reply.of(environment, put(its, bytes, level, options.timeToLive(), options.timeout()));
  }

  private CompletableFuture<Tag> put(
      Key key, byte[] value, Consistency level, Optional<Duration> timeToLive, Duration timeout) {
    try {
      values.requireCarried(key, value);
    } catch (RefusedException e) {
      return CompletableFuture.failedFuture(e);
    }
    long ttlMillis = timeToLive.map(Calls::millisOf).orElse(0L);
    return node.submit(Operation.Kind.PUT, key, level, value, ttlMillis, Calls.nanosOf(timeout))
        .thenApply(outcome -> Outcomes.cellOf(outcome).tag());
  }

  @Override
  public CompletableFuture<Optional<Tag>> delete(K key, WriteOptions options) {
    Key its = values.keyOf(key);
    Consistency level = required("options", options).consistency();
    return Reply.of(
        environment,
        node.submit(Operation.Kind.DELETE, its, level, null, 0, Calls.nanosOf(options.timeout()))
            .thenApply(Outcomes::deletedTag));
  }

  @Override
  public Session<K, V> session(int maxKeys) {
    return new MonotonicSession<>(this, node.clock(), maxKeys);
  }

  private Scan scan() {
    return new Scan(node.calls(), node.clock(), node.pages());
  }

  @Override
  public CompletableFuture<Long> forEach(BiConsumer<? super K, ? super Versioned<V>> visitor) {
    required("visitor", visitor);
    return scan()
        .forEach(
            found -> {
              K key = values.read(found.key());
              Versioned<V> value =
                  values.versioned(found.key(), found.cell(), node.clock().wallMillis());
              return () -> visitor.accept(key, value);
            });
  }

  @Override
  public CompletableFuture<Long> count() {
    return scan().count();
  }

  @Override
  public CompletableFuture<Long> backup(OutputStream out) {
    return scan().backup(required("out", out));
  }

  @Override
  public CompletableFuture<Long> restore(InputStream in) {
    return new Restore(
            node.calls(),
            node.clock(),
            (key, value, timeToLive) -> put(key, value, Consistency.QUORUM, timeToLive, TIMEOUT))
        .from(required("in", in));
  }

  @Override
  public CompletableFuture<Void> ready() {
    return node.calls()
        .begin(Calls.NO_LIMIT, result -> Readiness.await(node, environment.clock(), result));
  }

  @Override
  public CompletableFuture<Integer> repair() {
    return onLoop(() -> node.repair().all());
  }

  @Override
  public CompletableFuture<Void> acceptLoss() {
    return onLoop(
        () -> {
          node.repair().acceptLoss();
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
    Changes changes = node.placing().changes();
    return onLoop(() -> changes.change(OptionalLong.empty(), change, listener));
  }

  @Override
  public CompletableFuture<PlacementState> change(
      long epoch, PlacementChange change, Consumer<MoveProgress> listener) {
    if (epoch < 1) {
      throw new IllegalArgumentException("epoch must be at least 1, was " + epoch);
    }
    required("change", change);
    required("listener", listener);
    Changes changes = node.placing().changes();
    return onLoop(() -> changes.change(OptionalLong.of(epoch), change, listener));
  }

  @Override
  public CompletableFuture<PlacementState> cancelChange() {
    Changes changes = node.placing().changes();
    return onLoop(changes::cancel);
  }

  @Override
  public CompletableFuture<Optional<MoveProgress>> changeInProgress() {
    Changes changes = node.placing().changes();
    return onLoop(() -> CompletableFuture.completedFuture(changes.inProgress()));
  }

  @Override
  public CompletableFuture<PlacementState> placement() {
    return onLoop(() -> CompletableFuture.completedFuture(node.topology().state()));
  }

  private interface Work<T> {
    CompletableFuture<T> run();
  }

  /** Runs work that ends by itself, or with the store. */
  private <T> CompletableFuture<T> onLoop(Work<T> work) {
    return node.calls()
        .begin(
            Calls.NO_LIMIT,
            result -> {
              node.calls().takesEffect(result);
              Calls.pipe(work.run(), result);
            });
  }

  @Override
  public CompletableFuture<Void> shutdown() {
    operations.close();
    return Reply.of(environment, node.shutdown());
  }

  @Override
  public CompletableFuture<Void> ended() {
    return node.outcome();
  }

  @Override
  public void close() {
    operations.close();
    node.shutdown();
  }
}
