package io.quorate.replication.eventual;

import static io.quorate.replication.calls.KeyValueConverter.required;

import io.quorate.core.Environment;
import io.quorate.core.NodeId;
import io.quorate.core.RefusedException;
import io.quorate.core.cluster.ClusterNode;
import io.quorate.core.codec.Codec;
import io.quorate.core.codec.MalformedException;
import io.quorate.core.future.FutureCombinators;
import io.quorate.replication.Tag;
import io.quorate.replication.calls.StoreCallRunner;
import io.quorate.replication.crdt.Actor;
import io.quorate.replication.crdt.Merge;
import io.quorate.replication.local.store.Cell;
import io.quorate.replication.local.store.Key;
import io.quorate.replication.local.store.LocalStore;
import io.quorate.replication.quorum.WriteOptions;
import io.quorate.replication.scan.KeyScanPage;
import io.quorate.replication.scan.KeyValueScan;
import java.io.InputStream;
import java.time.Duration;
import java.util.Arrays;
import java.util.Collection;
import java.util.Optional;
import java.util.concurrent.Callable;
import java.util.concurrent.CompletableFuture;
import java.util.function.BiConsumer;

/**
 * Values are joined where they meet. What is joined of two gets a version of its own unless it is
 * one of them, so that a version names one value; where the values are alike already the larger
 * version stays, so that the exchange comes to an end.
 *
 * <p>Codecs, changes and the merge function run away from the event loop, for each key one after
 * the other. What they cannot join stays as it is here, is named, and holds up no other key.
 */
final class JoiningStore<K, V> extends MemberStore<K, V> implements MergingStore<K, V> {
  /** The time that joining received values may take before they are left out. */
  private static final Duration JOIN_TIMEOUT = Duration.ofSeconds(2);

  private static final String KIND = "merging";

  private final V empty;
  private final Merge<V> merge;
  private final PerKeyTaskQueue turns = new PerKeyTaskQueue();

  private JoiningStore(
      Environment environment,
      Codec<K> keys,
      Codec<V> values,
      V empty,
      Merge<V> merge,
      EventualOptions options) {
    super(environment, KIND, keys, values, options);
    this.empty = required("empty", empty);
    this.merge = required("merge", merge);
  }

  static <K, V> MergingStore<K, V> open(
      ClusterNode cluster,
      Codec<K> keys,
      Codec<V> values,
      V empty,
      Merge<V> merge,
      EventualOptions options) {
    Environment environment = required("cluster", cluster).environment();
    JoiningStore<K, V> store = new JoiningStore<>(environment, keys, values, empty, merge, options);
    store.serve(cluster, new EventualOperations.Merging<>(store, keys, values));
    return store;
  }

  static <K, V> CompletableFuture<MergingStore<K, V>> open(
      Environment environment,
      Collection<NodeId> members,
      Codec<K> keys,
      Codec<V> values,
      V empty,
      Merge<V> merge,
      EventualOptions options) {
    required("keys", keys);
    required("values", values);
    JoiningStore<K, V> store = new JoiningStore<>(environment, keys, values, empty, merge, options);
    return store
        .serve(members, new EventualOperations.Merging<>(store, keys, values))
        .thenApply(open -> store);
  }

  @Override
  void opened(EventualNode opened) {
    super.opened(opened);
    opened.joinWith(this::arrive);
  }

  /** The held cell; empty if it is deleted or has expired. */
  private Optional<Cell> present(Optional<Cell> cell) {
    return cell.filter(held -> !held.isAbsentAt(node.clock().wallMillis()));
  }

  private V valueOf(Key key, Optional<Cell> cell) {
    Optional<Cell> present = present(cell);
    return present.isEmpty() ? empty : values.read(key, MergeableContent.of(present.get()).value());
  }

  @Override
  public CompletableFuture<V> get(K key) {
    Key its = values.keyOf(key);
    return begin(
        meters.reads(),
        EventualNode.TIMEOUT,
        0,
        result ->
            whenRead(
                node.read(its, result),
                result,
                cell ->
                    FutureCombinators.pipe(aside(EventualNode.TIMEOUT, () -> valueOf(its, cell)), result)));
  }

  /** As {@link #get}, but tells an absent key from one with the empty value. */
  CompletableFuture<Optional<V>> find(K key) {
    Key its = values.keyOf(key);
    return this.<Boolean>begin(
            EventualNode.TIMEOUT,
            0,
            result ->
                whenRead(
                    node.read(its, result),
                    result,
                    cell -> result.complete(present(cell).isPresent())))
        .thenCompose(isThere -> get(key).thenApply(it -> Optional.of(it).filter(any -> isThere)));
  }

  private <T> CompletableFuture<T> aside(Duration timeout, Callable<T> work) {
    return node.calls().aside(timeout, "a codec, change or merge function", work);
  }

  /** A value that was made of others, and how it is stored. */
  private record Made<V>(V value, byte[] stored, long expiryMillis) {}

  @Override
  public CompletableFuture<V> update(K key, Change<V> change) {
    required("change", change);
    return update(values.keyOf(key), change, EventualNode.TIMEOUT, Optional.empty());
  }

  @Override
  public CompletableFuture<V> update(K key, Change<V> change, WriteOptions options) {
    required("change", change);
    EventualNode.requireOne(required("options", options).consistency());
    return update(values.keyOf(key), change, options.timeout(), options.timeToLive());
  }

  private CompletableFuture<V> update(
      Key key, Change<V> change, Duration timeout, Optional<Duration> timeToLive) {
    return begin(
        meters.writes(),
        timeout,
        0,
        result -> inTurn(key, result, end -> change(key, change, timeToLive, result, end)));
  }

  @Override
  public CompletableFuture<Boolean> delete(K key) {
    Key its = values.keyOf(key);
    return begin(
        meters.writes(),
        EventualNode.TIMEOUT,
        0,
        result -> inTurn(its, result, end -> writeTombstone(its, result, end)));
  }

  /** Writes a value that is not merged with the versions that this node has seen. */
  CompletableFuture<Tag> overwrite(Key key, byte[] value, Optional<Duration> timeToLive) {
    return begin(
        EventualNode.TIMEOUT,
        value.length,
        result ->
            inTurn(
                        key,
                        result,
                        end -> {
                          FutureCombinators.orFail(
                              result,
                              () -> {
                                byte[] stored =
                                    new MergeableContent(node.table().tagOf(key).time(), value).stored();
                                values.requireCarried(key, stored);
                                long expiryMillis =
                                    timeToLive
                                        .map(ttl -> node.clock().wallMillis() + StoreCallRunner.millisOf(ttl))
                                        .orElse(0L);
                                Cell cell = Cell.value(node.newTag(key), expiryMillis, stored);
                                write(key, cell, result, cell.tag());
                              });
                          end.run();
                }));
  }

  private void writeTombstone(Key key, CompletableFuture<Boolean> result, Runnable end) {
    long nowMillis = node.clock().wallMillis();
    boolean isThere = node.table().find(key).map(held -> !held.isAbsentAt(nowMillis)).orElse(false);
    Cell cell = Cell.tombstone(node.deletionTag(key));
    FutureCombinators.orFail(result, () -> write(key, cell, result, isThere));
    end.run();
  }

  private void inTurn(Key key, CompletableFuture<?> result, PerKeyTaskQueue.Turn turn) {
    turns.take(
        key,
        end -> {
          // Given up: the next may begin, and what comes of this one is thrown away.
          result.whenComplete((value, failure) -> end.run());
          if (!result.isDone()) {
            turn.begin(end);
          }
        });
  }

  private void change(
      Key key,
      Change<V> change,
      Optional<Duration> timeToLive,
      CompletableFuture<V> result,
      Runnable end) {
    whenRead(
        node.table().store().read(key),
        result,
        cell -> {
          Actor actor = new Actor(node.environment().self(), node.identity().actor());
          FutureCombinators.onSuccess(
              aside(EventualNode.TIMEOUT, () -> changed(key, cell, change, actor, timeToLive)),
              result,
              made -> {
                if (!result.isDone()) {
                  FutureCombinators.orFail(result, () -> keep(key, made, result));
                  end.run();
                }
              });
        });
  }

  private Made<V> changed(
      Key key,
      Optional<Cell> held,
      Change<V> change,
      Actor actor,
      Optional<Duration> timeToLive) {
    Optional<Cell> present = present(held);
    long since =
        present.isPresent()
            ? MergeableContent.of(present.get()).since()
            : held.map(gone -> gone.tag().time()).orElse(0L);
    V next = required("what the change returns", change.apply(valueOf(key, present), actor));
    byte[] stored = new MergeableContent(since, values.bytesOf(next)).stored();
    values.requireCarried(key, stored);
    long nowMillis = node.clock().wallMillis();
    long expiryMillis = timeToLive.map(ttl -> nowMillis + StoreCallRunner.millisOf(ttl)).orElse(0L);
    return new Made<>(
        next, stored, Math.max(expiryMillis, present.map(Cell::expiryMillis).orElse(0L)));
  }

  private void keep(Key key, Made<V> made, CompletableFuture<V> result) {
    node.requireMember();
    Cell cell = Cell.value(node.newTag(key), made.expiryMillis, made.stored);
    long sequence = node.table().keep(key, cell);
    node.calls().takesEffect(result);
    node.table()
        .store()
        .whenDurable(
            sequence,
            () -> {
              // Not earlier: after a crash no other node may know a change of this actor that is lost
              // here.
              node.tell(key, cell);
              node.identity().whenBelowCeiling(() -> result.complete(made.value));
            });
  }

  /** Joins what a peer holds with what is here; what cannot be joined is left out. */
  private CompletableFuture<Long> arrive(Key key, Cell arrived) {
    CompletableFuture<Long> result = new CompletableFuture<>();
    if (!node.table().isWelcome(key, arrived)) {
      result.complete(0L);
      return result;
    }
    turns.take(
        key,
        end -> {
          result.whenComplete((sequence, failure) -> end.run());
          node.table()
              .store()
              .read(key)
              .whenComplete(
                  (held, failure) -> {
                    if (failure == null) {
                      join(key, held, arrived, result);
                    } else {
                      // A damaged cell is replaced by what the peer has.
                      node.identity().forgetActor();
                      join(key, Optional.empty(), arrived, result);
                    }
                  });
        });
    return result;
  }

  private void join(Key key, Optional<Cell> held, Cell arrived, CompletableFuture<Long> result) {
    boolean isNewerWhole;
    try {
      isNewerWhole = held.isEmpty() || isNewerWhole(held.get(), arrived);
    } catch (MalformedException e) {
      leaveOut(key, e, result);
      return;
    }
    if (isNewerWhole) {
      keepArrived(key, arrived, result);
      return;
    }
    Cell here = held.get();
    FutureCombinators.onOutcome(
        aside(JOIN_TIMEOUT, () -> joined(key, here, arrived)),
        result,
        (both, failure) -> {
          if (failure != null) {
            leaveOut(key, failure, result);
          } else {
            keepArrived(key, versioned(both, here, arrived), result);
          }
        });
  }

  private void leaveOut(Key key, Throwable reason, CompletableFuture<Long> result) {
    node.leftOut().tell(key, String.valueOf(reason.getMessage()));
    result.complete(0L);
  }

  /**
   * Returns whether the newer of two versions is all that stays: one is a deletion, one is older
   * than the deletion behind which the other began, or they are alike.
   */
  private boolean isNewerWhole(Cell here, Cell arrived) {
    return node.table().isDead(here)
        || node.table().isDead(arrived)
        || here.tag().time() <= MergeableContent.of(arrived).since()
        || arrived.tag().time() <= MergeableContent.of(here).since()
        || here.expiryMillis() == arrived.expiryMillis()
            && Arrays.equals(here.value(), arrived.value());
  }

  /** Gives the joined cell a new version unless it is one of the two original cells. */
  private Cell versioned(Cell both, Cell here, Cell arrived) {
    return both == here || both == arrived
        ? both
        : Cell.value(node.clock().now(both.tag()), both.expiryMillis(), both.value());
  }

  private void keepArrived(Key key, Cell cell, CompletableFuture<Long> result) {
    FutureCombinators.complete(result, () -> node.table().keep(key, cell));
  }

  private Cell joined(Key key, Cell here, Cell arrived) {
    MergeableContent ours = MergeableContent.of(here);
    MergeableContent theirs = MergeableContent.of(arrived);
    V both =
        required(
            "what the merge function returns",
            merge.merge(values.read(key, ours.value()), values.read(key, theirs.value())));
    long since = Math.max(ours.since(), theirs.since());
    byte[] stored = new MergeableContent(since, values.anyBytesOf(both)).stored();
    if (key.bytes().length + (long) stored.length > LocalStore.MAX_CELL_BYTES) {
      throw new RefusedException("the merged value has " + stored.length + " bytes");
    }
    long expiryMillis = Math.max(here.expiryMillis(), arrived.expiryMillis());
    Cell newer = arrived.tag().compareTo(here.tag()) > 0 ? arrived : here;
    return expiryMillis == newer.expiryMillis() && Arrays.equals(stored, newer.value())
        ? newer
        : Cell.value(newer.tag(), expiryMillis, stored);
  }

  /** Pages with the values as users have made them. */
  @Override
  KeyValueScan scan() {
    return node.scan(
        page ->
            page.found()
                .replaceAll(
                    found -> {
                      Cell cell = found.cell();
                      return cell.isTombstone()
                          ? found
                          : new KeyScanPage.Found(
                              found.key(),
                              Cell.value(
                                  cell.tag(), cell.expiryMillis(), MergeableContent.of(cell).value()));
                    }));
  }

  @Override
  public CompletableFuture<Long> forEach(BiConsumer<? super K, ? super V> visitor) {
    required("visitor", visitor);
    return whenFilled(
        () ->
            scan()
                .forEach(
                    found -> {
                      K key = values.read(found.key());
                      V value = values.read(found.key(), found.cell().value());
                      return () -> visitor.accept(key, value);
                    }));
  }

  @Override
  public CompletableFuture<Long> restore(InputStream in) {
    required("in", in);
    return whenOpen(
        () ->
            node.restore(
                in,
                (key, value, timeToLive) ->
                    update(
                        key,
                        (old, its) -> merge.merge(old, values.read(key, value)),
                        EventualNode.TIMEOUT,
                        timeToLive)));
  }
}
