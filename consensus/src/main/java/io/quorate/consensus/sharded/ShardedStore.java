package io.quorate.consensus.sharded;

import io.quorate.consensus.raft.Raft;
import io.quorate.consensus.raft.Read;
import io.quorate.consensus.store.ConsistentStore;
import io.quorate.consensus.store.Scan;
import io.quorate.consensus.store.StoreEvent;
import io.quorate.consensus.store.StoreOptions;
import io.quorate.consensus.store.StoreWatch;
import io.quorate.consensus.store.Versioned;
import io.quorate.consensus.store.WatchOptions;
import io.quorate.consensus.time.Spans;
import io.quorate.core.AgreedValue;
import io.quorate.core.Environment;
import io.quorate.core.EventLoop;
import io.quorate.core.NodeId;
import io.quorate.core.RefusedException;
import io.quorate.core.Text;
import io.quorate.core.callback.Failures;
import io.quorate.core.callback.Reply;
import io.quorate.core.codec.Codec;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Collection;
import java.util.List;
import java.util.Objects;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.function.Consumer;
import java.util.function.Function;
import java.util.function.UnaryOperator;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * A strongly consistent map whose size and speed grow with the number of nodes. Its keys are spread
 * over many shards. Each shard is a {@link ConsistentStore} on a few nodes, so one write costs the
 * same on 3 and on 100 nodes.
 *
 * <p>All operations, including {@linkplain #transact transactions} over any keys, take effect at
 * one moment between call and answer.
 *
 * <p>Thread-safe. Futures complete and fail as those of {@link ConsistentStore} do.
 */
public final class ShardedStore<K, V> implements AutoCloseable {
  private static final Logger log = LoggerFactory.getLogger(ShardedStore.class);

  static final String LOOP = "sharded-stores";

  /** Leaves room for the number of a shard in the name of its group. */
  private static final int MAX_NAME_LENGTH = 58;

  private final Environment environment;
  private final Codec<K> keys;
  private final Codec<V> values;
  private final String name;
  private final EventLoop loop;
  private final ShardMembers members;
  private final ShardClients clients;
  private final LockBreaker locks;
  private final ShardAccess access;
  private final Transactions transactions;
  private final AgreedLayout layout;

  /** The replicas on this node; empty if it can have none. */
  private final Optional<ShardHost> host;

  private ShardedStore(
      Environment environment,
      Optional<Raft> raft,
      String name,
      AgreedValue<byte[]> agreed,
      Codec<K> keys,
      Codec<V> values,
      StoreOptions options) {
    this.environment = environment;
    this.name = Text.requireName("name", name);
    if (name.length() > MAX_NAME_LENGTH) {
      throw new IllegalArgumentException(
          "name must have at most " + MAX_NAME_LENGTH + " characters, had " + name.length());
    }
    this.keys = Objects.requireNonNull(keys, "keys");
    this.values = Objects.requireNonNull(values, "values");
    this.loop = environment.eventLoop(LOOP);
    this.members = new ShardMembers(environment, name);
    this.clients = new ShardClients(environment, name);
    this.locks = new LockBreaker(loop, environment.clock(), this::shard);
    this.access = new ShardAccess(this::shard, locks);
    this.transactions =
        new Transactions(
            this::shard,
            this::shardOf,
            access,
            locks,
            environment.random("transactions"),
            environment.clock());
    this.host = raft.map(own -> new ShardHost(own, name, loop, members, options, new Work()));
    this.layout =
        new AgreedLayout(
            name,
            loop,
            Objects.requireNonNull(agreed, "agreed"),
            next -> host.ifPresent(replicas -> replicas.follow(next)));
  }

  /**
   * Opens the store called {@code name}, and the replicas that this node should have. A new store
   * must be {@linkplain #form formed} once.
   *
   * @param agreed the layout of the store, on which all nodes agree: an item of a {@link
   *     ConsistentStore}, the same on all nodes
   */
  public static <K, V> ShardedStore<K, V> open(
      Raft raft, String name, AgreedValue<byte[]> agreed, Codec<K> keys, Codec<V> values) {
    return open(raft, name, agreed, keys, values, StoreOptions.defaults());
  }

  /**
   * As above.
   *
   * @param options the settings for the replicas on this node; other nodes may have others
   */
  public static <K, V> ShardedStore<K, V> open(
      Raft raft,
      String name,
      AgreedValue<byte[]> agreed,
      Codec<K> keys,
      Codec<V> values,
      StoreOptions options) {
    return new ShardedStore<>(
        raft.environment(), Optional.of(raft), name, agreed, keys, values, options);
  }

  /**
   * Opens the store called {@code name} of other nodes, for a process that stores none of its data.
   *
   * @param agreed as in {@link #open}, for example from {@link ConsistentStore#remote}
   */
  public static <K, V> ShardedStore<K, V> remote(
      Environment environment,
      String name,
      AgreedValue<byte[]> agreed,
      Codec<K> keys,
      Codec<V> values) {
    return new ShardedStore<>(
        environment, Optional.empty(), name, agreed, keys, values, StoreOptions.defaults());
  }

  /**
   * Spreads the shards of a new store over {@code nodes}, which must have opened it. Call this once
   * in the life of the store, on any node.
   *
   * @param patience the time after which the future fails, for example because a node has not
   *     opened the store. The store is formed all the same once all nodes are there
   * @return completes when all shards answer; fails with a {@link RefusedException} if the store
   *     was formed before
   */
  public CompletableFuture<Void> form(
      Collection<NodeId> nodes, ShardOptions options, Duration patience) {
    ShardLayout first = ShardLayout.of(nodes, options);
    Duration limit = Spans.requirePositive("patience", patience);
    return Reply.of(
        environment,
        host.map(ShardHost::hasData)
            .orElse(CompletableFuture.completedFuture(false))
            .thenCompose(hasData -> hasData ? layout.refuseToForm() : layout.form(first, limit)));
  }

  /**
   * Completes when all shards answer this node, and its own replicas have caught up. Fails with the
   * reason if that takes more than a few seconds, for example because the store is not formed. Wait
   * for success before you restart the next node or replace its disk.
   */
  public CompletableFuture<Void> ready() {
    return Reply.of(
        environment,
        layout
            .known()
            .thenCompose(clients::ready)
            .thenCompose(answered -> layout.await(() -> host.map(ShardHost::backlog).orElse(""))));
  }

  /** As {@link ConsistentStore#get(Object)}. */
  public CompletableFuture<Optional<Versioned<V>>> get(K key) {
    return get(key, Read.LINEARIZABLE);
  }

  /**
   * As {@link ConsistentStore#get(Object, Read)}. Each shard has its own versions, so {@link
   * Read#atLeast} needs a version of this key or of its group.
   */
  public CompletableFuture<Optional<Versioned<V>>> get(K key, Read mode) {
    byte[] bytes = encode(key);
    Objects.requireNonNull(mode, "mode");
    return on(
        now ->
            access
                .get(now.shardOf(bytes), bytes, mode)
                .thenApply(
                    found ->
                        found.map(is -> new Versioned<>(values.decode(is.value()), is.version()))));
  }

  /** As {@link ConsistentStore#put(Object, Object)}. */
  public CompletableFuture<Long> put(K key, V value) {
    return write(key, Write.of(encodeValue(value)), Expected.ANYTHING)
        .thenApply(Optional::orElseThrow);
  }

  /** As {@link ConsistentStore#put(Object, Object, Duration)}. */
  public CompletableFuture<Long> put(K key, V value, Duration ttl) {
    Write write = new Write(Optional.of(encodeValue(value)), requireTtl(ttl));
    return write(key, write, Expected.ANYTHING).thenApply(Optional::orElseThrow);
  }

  /** As {@link ConsistentStore#putIfAbsent(Object, Object)}. */
  public CompletableFuture<Optional<Long>> putIfAbsent(K key, V value) {
    return write(key, Write.of(encodeValue(value)), Expected.ABSENT);
  }

  /** As {@link ConsistentStore#compareAndSet(Object, long, Object)}. */
  public CompletableFuture<Optional<Long>> compareAndSet(K key, long expectedVersion, V value) {
    return writeVersion(key, expectedVersion, Write.of(encodeValue(value)));
  }

  /** As {@link ConsistentStore#delete(Object)}. */
  public CompletableFuture<Optional<Long>> delete(K key) {
    return write(key, Write.DELETION, Expected.PRESENT);
  }

  /** As {@link ConsistentStore#delete(Object, long)}. */
  public CompletableFuture<Optional<Long>> delete(K key, long expectedVersion) {
    return writeVersion(key, expectedVersion, Write.DELETION);
  }

  private CompletableFuture<Optional<Long>> writeVersion(K key, long expected, Write write) {
    if (expected < 1) {
      throw new IllegalArgumentException("expectedVersion must be at least 1, was " + expected);
    }
    return write(key, write, Expected.version(expected));
  }

  private CompletableFuture<Optional<Long>> write(K key, Write write, Expected expected) {
    byte[] bytes = encode(key);
    return on(now -> access.write(now.shardOf(bytes), bytes, write, expected));
  }

  /**
   * Runs {@code work} as a transaction over any keys: it sees one state of the store, and all or
   * none of its writes take effect, at one moment.
   *
   * <pre>{@code
   * accounts.transact(tx ->
   *     tx.get("ada").thenCombine(tx.get("bob"), (ada, bob) -> {
   *       tx.put("ada", ada.orElseThrow() - 10);
   *       tx.put("bob", bob.orElse(0L) + 10);
   *       return "done";
   *     }));
   * }</pre>
   *
   * <p>If other operations change its keys first, the function runs again, so it must have no other
   * effects. After a few attempts, its keys are locked before it runs. It may block. A transaction
   * over keys of one {@linkplain ShardOptions#groupedBy group} costs as much as one write, others
   * about three times as much. No further attempt begins once the caller has cancelled the future.
   *
   * @param work returns a future that completes after all reads and writes of the transaction
   * @return the result of {@code work}, once the writes are durable; fails with its exception,
   *     which cancels the transaction, or with a {@link RefusedException} if other operations came
   *     first for ten seconds, or for up to a minute if attempts are slow
   */
  public <T> CompletableFuture<T> transact(
      Function<? super ShardTransaction<K, V>, ? extends CompletableFuture<T>> work) {
    Objects.requireNonNull(work, "work");
    AtomicBoolean abandoned = new AtomicBoolean();
    CompletableFuture<T> result =
        on(
            now ->
                new TransactionCall<K, V, T>(
                        environment,
                        loop,
                        transactions,
                        hold -> new ShardTransaction<>(transactions, keys, values, hold),
                        work)
                    .run(abandoned::get));
    result.whenComplete((value, failure) -> abandoned.set(true));
    return result;
  }

  /**
   * Calls {@code listener} for each change of some or all keys, one call at a time. Changes of one
   * group are reported in their order; groups are independent of each other. Begins once the store
   * is formed.
   *
   * @param options {@link WatchOptions#from} is possible for one key or one group: the index comes
   *     from a {@link Scan} or a {@link Versioned} of this group
   */
  public StoreWatch watch(WatchOptions<K> options, Consumer<? super StoreEvent<K, V>> listener) {
    ShardWatches<K, V> watches =
        new ShardWatches<>(environment, keys, values, Objects.requireNonNull(listener, "listener"));
    Optional<byte[]> key = options.key().map(this::encode);
    if (options.fromIndex().isPresent() && key.isEmpty()) {
      throw new IllegalArgumentException("a watch of all keys cannot begin at an index");
    }
    layout
        .first()
        .thenAccept(now -> watches.begin(watch(now, options, key, watches)))
        .exceptionally(
            failure -> {
              watches.fail(Failures.cause(failure));
              return null;
            });
    return watches;
  }

  private List<StoreWatch> watch(
      ShardLayout now, WatchOptions<K> options, Optional<byte[]> key, ShardWatches<K, V> watches) {
    boolean oneShard = key.isPresent() && (!options.prefix() || now.hasGroup(key.get()));
    if (options.fromIndex().isPresent() && !oneShard) {
      throw new IllegalArgumentException(
          "only a watch of one key or one group can begin at an index, since each shard has its"
              + " own indexes");
    }
    WatchOptions<byte[]> stored =
        new WatchOptions<>(
            key.map(bytes -> options.prefix() ? StoredKey.prefix(bytes) : StoredKey.value(bytes)),
            options.prefix(),
            options.fromIndex(),
            options.logId());
    List<StoreWatch> all = new ArrayList<>();
    for (int shard = 0; shard < now.shards(); shard++) {
      if (!oneShard || shard == now.shardOf(key.get())) {
        ShardWatch.Shard watched =
            new ShardWatch.Shard(shard, () -> layout.requireCurrent(now()), clients, loop);
        all.add(new ShardWatch(watched, stored, watches::accept).begin());
      }
    }
    return all;
  }

  /**
   * The items of one group whose keys begin with {@code prefix}, in the order of their bytes.
   *
   * @param prefix must contain the separator of {@link ShardOptions#groupedBy}, as {@code "ada/"}
   *     does
   */
  public CompletableFuture<Scan<K, V>> scan(K prefix, int limit, Read mode) {
    byte[] bytes = encode(prefix);
    if (limit < 1) {
      throw new IllegalArgumentException("limit must be at least 1, was " + limit);
    }
    return on(
        now -> {
          if (!now.hasGroup(bytes)) {
            throw new IllegalArgumentException(
                "prefix must contain the separator of the store's groups, was " + prefix);
          }
          byte[] stored = StoredKey.prefix(bytes);
          return access
              .scan(
                  now.shardOf(bytes),
                  (store, items) -> store.scanPrefix(stored, items, mode),
                  limit,
                  mode)
              .thenApply(found -> new Scan<>(found.index(), items(found)));
        });
  }

  private List<Scan.Item<K, V>> items(Scan<byte[], byte[]> found) {
    return found.items().stream()
        .map(
            item ->
                new Scan.Item<>(
                    keys.decode(StoredKey.key(item.key())),
                    values.decode(item.value()),
                    item.version()))
        .toList();
  }

  /**
   * Calls {@code action} with all items, one shard after another; items that change meanwhile may
   * be missing or old.
   *
   * @return the number of items
   */
  public CompletableFuture<Long> forEach(Consumer<? super Scan.Item<K, V>> action) {
    Objects.requireNonNull(action, "action");
    return on(
        now -> new ShardVisit(access, now.shards(), page -> items(page).forEach(action)).run());
  }

  /** The nodes over which the store is spread; empty until it is formed. */
  public List<NodeId> members() {
    return layout.newest().map(ShardLayout::members).orElse(List.of());
  }

  /**
   * Moves shards to {@code node}, which must have opened the store.
   *
   * @param patience the time after which the future fails; the shards continue to move
   * @return completes when all shards have moved
   */
  public CompletableFuture<Void> addMember(NodeId node, Duration patience) {
    return change(now -> now.with(node), patience);
  }

  /**
   * Moves all shards away from {@code node}, which may be dead; otherwise as {@link #addMember}.
   */
  public CompletableFuture<Void> removeMember(NodeId node, Duration patience) {
    return change(now -> now.without(node), patience);
  }

  private CompletableFuture<Void> change(UnaryOperator<ShardLayout> next, Duration patience) {
    return Reply.of(
        environment, layout.change(next, Spans.requirePositive("patience", patience), members));
  }

  /** Closes the replicas on this node; other nodes continue. */
  @Override
  public void close() {
    layout.close();
    host.ifPresent(replicas -> loop.execute(replicas::close));
    clients.close();
  }

  /** Performs the work of the replicas on this node. */
  private final class Work implements ShardHost.Clients {
    @Override
    public void wake(int shard) {
      CompletableFuture.completedFuture(shard)
          .thenCompose(number -> clients.ask(now(), number))
          .exceptionally(
              failure -> {
                log.debug("shard not woken store={} shard={}", name, shard, failure);
                return null;
              });
    }

    @Override
    public CompletableFuture<Void> endForming(ShardLayout forming) {
      return CompletableFuture.completedFuture(forming)
          .thenCompose(clients::ready)
          .thenCompose(answered -> layout.formed());
    }

    @Override
    public CompletableFuture<Void> complete(int shard, Scan.Item<byte[], byte[]> verdict) {
      return CompletableFuture.completedFuture(verdict)
          .thenCompose(its -> locks.complete(shard, its));
    }
  }

  private ShardLayout now() {
    return layout
        .newest()
        .orElseThrow(() -> new IllegalStateException("store " + name + " has no layout yet"));
  }

  private ConsistentStore<byte[], byte[]> shard(int shard) {
    return clients.shard(now(), shard);
  }

  private int shardOf(byte[] key) {
    return now().shardOf(key);
  }

  private byte[] encode(K key) {
    return keys.encode(Objects.requireNonNull(key, "key"));
  }

  private byte[] encodeValue(V value) {
    return values.encode(Objects.requireNonNull(value, "value"));
  }

  static Duration requireTtl(Duration ttl) {
    if (ttl.compareTo(Duration.ofMillis(1)) < 0) {
      throw new IllegalArgumentException("ttl must be at least 1 ms, was " + ttl);
    }
    return Spans.countable(ttl);
  }

  /** Calls {@code operation} with the newest layout, once there is one. */
  private <T> CompletableFuture<T> on(Function<ShardLayout, CompletableFuture<T>> operation) {
    return Reply.of(
        environment,
        layout
            .newest()
            .map(CompletableFuture::completedFuture)
            .orElseGet(layout::known)
            .thenApply(layout::requireCurrent)
            .thenCompose(operation));
  }
}
