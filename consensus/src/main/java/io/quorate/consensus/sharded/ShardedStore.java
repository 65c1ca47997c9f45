package io.quorate.consensus.sharded;

import io.quorate.consensus.raft.Raft;
import io.quorate.consensus.raft.RaftOptions;
import io.quorate.consensus.raft.Read;
import io.quorate.consensus.store.ConsistentStore;
import io.quorate.consensus.store.Scan;
import io.quorate.consensus.store.StoreEvent;
import io.quorate.consensus.store.StoreOptions;
import io.quorate.consensus.store.StoreWatch;
import io.quorate.consensus.store.Versioned;
import io.quorate.consensus.store.WatchOptions;
import io.quorate.consensus.store.access.CallingThread;
import io.quorate.consensus.store.access.LocalStores;
import io.quorate.consensus.store.typed.KeyTypeGate;
import io.quorate.consensus.store.typed.KeyUpdater;
import io.quorate.consensus.store.typed.UpdateOrder;
import io.quorate.consensus.store.typed.UpdateTurn;
import io.quorate.consensus.store.typed.UpdatedKey;
import io.quorate.core.AgreedValue;
import io.quorate.core.Environment;
import io.quorate.core.Lifecycle;
import io.quorate.core.NodeId;
import io.quorate.core.RefusedException;
import io.quorate.core.Registration;
import io.quorate.core.admin.Admin;
import io.quorate.core.argument.DurationClamp;
import io.quorate.core.argument.Text;
import io.quorate.core.callback.CallbackObserver;
import io.quorate.core.callback.ReplyFuture;
import io.quorate.core.callback.ResourceClaim;
import io.quorate.core.callback.StoreCallMeter;
import io.quorate.core.catalog.ComponentId;
import io.quorate.core.codec.Codec;
import io.quorate.core.future.FailureInspector;
import io.quorate.core.lifecycle.CompositeTermination;
import io.quorate.core.lifecycle.Scope;
import io.quorate.core.maintenance.StoreClaims;
import java.nio.ByteBuffer;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Collection;
import java.util.List;
import java.util.Objects;
import java.util.Optional;
import java.util.OptionalLong;
import java.util.concurrent.CompletableFuture;
import java.util.function.Consumer;
import java.util.function.Function;
import java.util.function.Supplier;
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
public final class ShardedStore<K, V> implements Lifecycle {
  private static final Logger log = LoggerFactory.getLogger(ShardedStore.class);

  static final String LOOP = "sharded-stores";

  /** Leaves room for the number of a shard in the name of its group. */
  private static final int MAX_NAME_LENGTH = 58;

  private final Environment environment;
  private final StoreCodecs<K, V> codecs;
  private final String name;
  private final Optional<String> leaderZone;
  private final Scope scope;
  private final CompositeTermination end;
  private final ShardMemberQuery members;
  private final ShardClientCache clients;
  private final LocalLeaderReader leaders;
  private final ShardAccess access;
  private final KeyWriteOrder writeOrder;
  private final UpdateOrder updates;
  private final KeyTypeGate keyType;
  private final StoreCallMeter.Pair meters;
  private final TransactionCommitter transactions;
  private final AgreedLayout layout;
  private final Registration operations;
  private final Registration claimed;

  /** The replicas on this node; empty if it can have none. */
  private final Optional<ShardHost> host;

  /** The resources of a node that can have replicas. */
  private record Hosting(Raft raft, StoreOptions options) {}

  private ShardedStore(
      Environment environment,
      Optional<Hosting> hosting,
      String name,
      AgreedValue<byte[]> agreed,
      Codec<K> keys,
      Codec<V> values,
      RaftOptions options) {
    this.environment = environment;
    this.name = Text.requireName("name", name);
    if (name.length() > MAX_NAME_LENGTH) {
      throw new IllegalArgumentException(
          "name must have at most " + MAX_NAME_LENGTH + " characters, had " + name.length());
    }
    Objects.requireNonNull(agreed, "agreed");
    this.leaderZone = options.leaderZone();
    this.codecs = new StoreCodecs<>(environment, keys, values, options.maxCommandBytes());
    this.scope = new Scope(environment.eventLoop(LOOP), environment.clock(), "store " + name);
    this.updates = UpdateOrder.of(environment);
    this.writeOrder = new KeyWriteOrder(scope, options.operationTimeout().toNanos());
    this.keyType =
        new KeyTypeGate(
            environment, keys, mode -> on(now -> ShardKeySampler.sample(now, this::shard, mode)));
    this.meters = StoreCallMeter.Pair.of(environment, "sharded", name);
    this.end = new CompositeTermination(environment);
    this.members = new ShardMemberQuery(environment, name);
    this.clients = new ShardClientCache(environment, name, options);
    ShardContext shards =
        new ShardContext(this::shard, key -> now().shardOf(key), scope, options.maxCommandBytes());
    ShardAccess.KeyReader viaClients = ShardAccess.viaClients(shards);
    this.leaders = new LocalLeaderReader(environment, scope, options, viaClients);
    this.access =
        new ShardAccess(
            shards,
            (shard, key, mode) -> (owns(shard) ? leaders : viaClients).read(shard, key, mode));
    this.transactions =
        new TransactionCommitter(shards, environment.random("transactions"), environment.clock());
    Optional<StoreClaims.Claim> claim =
        hosting.map(own -> StoreClaims.of(environment).claim(new ComponentId("sharded", name)));
    this.claimed = () -> claim.ifPresent(its -> its.end().close());
    this.host =
        hosting.map(own ->
            new ShardHost(
                own.raft(),
                name,
                shards,
                members,
                own.options(),
                new Work(claim.orElseThrow().free())));
    this.layout =
        new AgreedLayout(name, scope, agreed, host.map(AgreedLayout.Follower.class::cast));
    host.ifPresent(ShardHost::start);
    host.filter(any -> claim.orElseThrow().isForMaintenance()).ifPresent(ShardHost::flushWhenIdle);
    ShardBackup backup = new ShardBackup(environment, name, shards, access, this::now);
    this.operations =
        host.isEmpty()
            ? () -> {}
            : Admin.of(environment)
                .register(
                    "sharded", name, new ShardOperations<>(this, keys, values, backup, host.get()));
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
        raft.environment(),
        Optional.of(new Hosting(raft, Objects.requireNonNull(options, "options"))),
        name,
        agreed,
        keys,
        values,
        raft.options());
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
    return remote(environment, name, agreed, keys, values, RaftOptions.defaults());
  }

  /**
   * As above.
   *
   * @param options only the time-outs, {@code maxCommandBytes} and {@code maxQueuedBytes} are used
   */
  public static <K, V> ShardedStore<K, V> remote(
      Environment environment,
      String name,
      AgreedValue<byte[]> agreed,
      Codec<K> keys,
      Codec<V> values,
      RaftOptions options) {
    return new ShardedStore<>(environment, Optional.empty(), name, agreed, keys, values, options);
  }

  /**
   * Spreads the shards of a new store over {@code nodes}, which must have opened it. Call this once
   * in the life of the store, on any node. The replicas of each shard are in different {@linkplain
   * Environment#zone zones}, as far as there are enough.
   *
   * @param timeout the time after which the future fails, for example because a node has not opened
   *     the store. The store is formed all the same once all nodes are there
   * @return completes when all shards answer; fails with a {@link RefusedException} if the store
   *     was formed before
   */
  public CompletableFuture<Void> form(
      Collection<NodeId> nodes, ShardOptions options, Duration timeout) {
    List<NodeId> first = ShardLayout.of(nodes, options).members();
    Duration limit = DurationClamp.requirePositive("timeout", timeout);
    return ReplyFuture.of(
        environment,
        host.map(ShardHost::hasData)
            .orElse(CompletableFuture.completedFuture(false))
            .thenCompose(hasData ->
                hasData
                    ? layout.refuseToForm()
                    : members
                        .zones(first)
                        .thenCompose(
                            zones -> layout.form(ShardLayout.of(first, options, zones), limit))));
  }

  /**
   * Completes when all shards answer this node, and its own replicas have caught up. Fails with the
   * reason if that takes more than a few seconds, for example because the store is not formed. Wait
   * for success before you restart the next node or replace its disk.
   */
  @Override
  public CompletableFuture<Void> ready() {
    return ReplyFuture.of(
        environment,
        layout
            .known()
            .thenCompose(clients::ready)
            .thenCompose(answered ->
                layout.await(() ->
                    host.map(ShardHost::caughtUp)
                        .orElse(CompletableFuture.completedFuture(null)))));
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
    byte[] bytes = codecs.existingKey(key);
    Objects.requireNonNull(mode, "mode");
    Consumer<Throwable> begun = meters.reads().begin();
    CompletableFuture<Optional<Versioned<byte[]>>> read =
        keyType.isOpen() ? read(bytes, mode) : keyType.pass(mode, () -> read(bytes, mode));
    return meters.reads().observe(begun, codecs.reply(bytes, read));
  }

  private CompletableFuture<Optional<Versioned<byte[]>>> read(byte[] key, Read mode) {
    return on(now -> access.get(now.shardOf(key), key, mode));
  }

  /** As {@link ConsistentStore#put(Object, Object)}. */
  public CompletableFuture<Long> put(K key, V value) {
    return put(key, ShardWrite.of(codecs.encode(value)));
  }

  /** As {@link ConsistentStore#put(Object, Object, Duration)}. */
  public CompletableFuture<Long> put(K key, V value, Duration ttl) {
    return put(key, new ShardWrite(Optional.of(codecs.encode(value)), requireTtl(ttl)));
  }

  private CompletableFuture<Long> put(K key, ShardWrite write) {
    return written(
        () -> submit(key, write, KeyExpectation.ANYTHING).thenApply(Optional::orElseThrow));
  }

  /** Begins {@code write}, and returns the caller's future. */
  private <T> CompletableFuture<T> written(Supplier<CompletableFuture<T>> write) {
    Consumer<Throwable> begun = meters.writes().begin();
    CompletableFuture<T> result = keyType.isOpen() ? write.get() : keyType.pass(write);
    return meters.writes().observe(begun, ReplyFuture.of(environment, result));
  }

  /** As {@link ConsistentStore#putIfAbsent(Object, Object)}. */
  public CompletableFuture<Optional<Long>> putIfAbsent(K key, V value) {
    return write(key, ShardWrite.of(codecs.encode(value)), KeyExpectation.ABSENT);
  }

  /** As {@link ConsistentStore#compareAndSet(Object, long, Object)}. */
  public CompletableFuture<Optional<Long>> compareAndSet(K key, long expectedVersion, V value) {
    return writeVersion(key, expectedVersion, ShardWrite.of(codecs.encode(value)));
  }

  /**
   * As {@link ConsistentStore#update}.
   *
   * @since 0.4.0
   */
  public CompletableFuture<Versioned<V>> update(
      K key, Function<? super Optional<V>, ? extends V> change) {
    Objects.requireNonNull(change, "change");
    byte[] bytes = codecs.newKey(key);
    Consumer<Throwable> begun = meters.writes().begin();
    CompletableFuture<Versioned<V>> updated =
        KeyUpdater.of(environment)
            .run(
                new EncodedKey(bytes.clone()),
                present -> {
                  V next = change.apply(present.map(value -> codecs.value(value.clone())));
                  byte[] encoded =
                      codecs.encode(Objects.requireNonNull(next, "the result of change")).clone();
                  return new KeyUpdater.Change<>(
                      next,
                      present.map(old -> codecs.unknownFields.merge(old, encoded)).orElse(encoded));
                });
    return meters.writes().observe(begun, updated);
  }

  private Object identityOf(byte[] key) {
    return List.of(this, ByteBuffer.wrap(key));
  }

  /** A key for the updater, whose writes bypass both orders. */
  private final class EncodedKey implements UpdatedKey {
    private final byte[] key;

    EncodedKey(byte[] key) {
      this.key = key;
    }

    @Override
    public Object identity() {
      return identityOf(key);
    }

    @Override
    public Object group() {
      return List.of(ShardedStore.this, layout.newest().map(now -> now.shardOf(key)));
    }

    @Override
    public CompletableFuture<?> earlierWrites(CallingThread thread) {
      return writeOrder.allEnded(thread, key);
    }

    @Override
    public CompletableFuture<Registration> turn() {
      return on(now -> UpdateTurn.await(shard(now.shardOf(key)), ShardKeyFormat.value(key)));
    }

    @Override
    public CompletableFuture<Optional<Stored>> read() {
      Supplier<CompletableFuture<Optional<Versioned<byte[]>>>> read =
          () -> ShardedStore.this.read(key, Read.LINEARIZABLE);
      return (keyType.isOpen() ? read.get() : keyType.pass(Read.LINEARIZABLE, read))
          .thenApply(found -> found.map(its -> new Stored(its.value(), its.version(), true)));
    }

    @Override
    public CompletableFuture<Optional<Duration>> timeLeft() {
      return on(now -> shard(now.shardOf(key)).timeLeft(ShardKeyFormat.value(key)));
    }

    @Override
    public CompletableFuture<Optional<Long>> write(long version, byte[] value, Duration ttl) {
      KeyExpectation expected =
          version == 0 ? KeyExpectation.ABSENT : KeyExpectation.version(version);
      ShardWrite write = new ShardWrite(Optional.of(value), ttl);
      return on(now -> access.write(now.shardOf(key), key, write, expected));
    }
  }

  /**
   * As {@link ConsistentStore#delete(Object)}.
   *
   * <p>This call and {@code putIfAbsent} delay the thread's later writes of other kinds to the key,
   * which could otherwise change their condition. A delayed write is refused after a minute, or
   * after 5 s without progress, so limit the open calls for each key.
   */
  public CompletableFuture<Optional<Long>> delete(K key) {
    return write(key, ShardWrite.DELETION, KeyExpectation.PRESENT);
  }

  /** As {@link ConsistentStore#delete(Object, long)}. */
  public CompletableFuture<Optional<Long>> delete(K key, long expectedVersion) {
    return writeVersion(key, expectedVersion, ShardWrite.DELETION);
  }

  private CompletableFuture<Optional<Long>> writeVersion(K key, long expected, ShardWrite write) {
    if (expected < 1) {
      throw new IllegalArgumentException("expectedVersion must be at least 1, was " + expected);
    }
    KeyExpectation expectation = KeyExpectation.version(expected);
    if (!codecs.unknownFields.isActive() || write.value().isEmpty()) {
      return write(key, write, expectation);
    }
    byte[] bytes = codecs.newKey(key);
    Supplier<CompletableFuture<Optional<Versioned<byte[]>>>> read =
        () ->
            codecs.reply(
                on(now -> access.get(now.shardOf(bytes), bytes, Read.LINEARIZABLE)),
                found -> found);
    // The write takes its place in the order before the read.
    return written(() ->
        inOrder(
            bytes,
            expectation,
            sender ->
                codecs
                    .unknownFields
                    .replacement(bytes, expected, write.value().get(), read)
                    .thenApply(value -> new ShardWrite(Optional.of(value), write.ttl()))
                    .thenCompose(whole ->
                        on(now ->
                            access.write(now.shardOf(bytes), bytes, whole, expectation, sender)))));
  }

  private CompletableFuture<Optional<Long>> write(
      K key, ShardWrite write, KeyExpectation expected) {
    return written(() -> submit(key, write, expected));
  }

  private CompletableFuture<Optional<Long>> submit(
      K key, ShardWrite write, KeyExpectation expected) {
    byte[] bytes = codecs.newKey(key);
    return inOrder(
        bytes,
        expected,
        sender -> on(now -> access.write(now.shardOf(bytes), bytes, write, expected, sender)));
  }

  /** Runs a write behind the calling thread's earlier updates and writes of {@code key}. */
  private <T> CompletableFuture<T> inOrder(
      byte[] key,
      KeyExpectation expected,
      Function<ShardAccess.AttemptSender, CompletableFuture<T>> attempts) {
    CallingThread thread = CallingThread.current();
    if (!updates.isIdle() && updates.delays(List.of(identityOf(key)))) {
      byte[] own = key.clone();
      return updates.writeLater(
          List.of(identityOf(own)), () -> writeOrder.run(thread, own, expected, attempts));
    }
    return writeOrder.run(thread, key, expected, attempts);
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
   * effects. Transactions that contend for a key run in about the order of their calls. The
   * function may block; a node runs up to 256 functions at a time. A transaction over keys of one
   * {@linkplain ShardOptions#groupedBy group} costs as much as one write, others about three times
   * as much. No further attempt begins once the caller has cancelled the future.
   *
   * <p>A transaction over several shards locks its keys. A write that meets such a lock is refused
   * if a later write of its thread to that key has come first. Transactions that have committed
   * complete even on a full shard.
   *
   * @param work returns a future that completes after all reads and writes of the transaction
   * @return the result of {@code work}, once the writes are durable; fails with its exception,
   *     which cancels the transaction, or with a {@link RefusedException} if other operations came
   *     first for ten seconds, or for up to a minute if attempts are slow, or if it has waited for
   *     its turn for two minutes
   */
  public <T> CompletableFuture<T> transact(
      Function<? super ShardTransaction<K, V>, ? extends CompletableFuture<T>> work) {
    Objects.requireNonNull(work, "work");
    TransactionCall<K, V, T> call = new TransactionCall<>(environment, transactions, codecs, work);
    ResourceClaim<T> reply = new ResourceClaim<>(environment);
    reply.whenAbandoned(call::abandon);
    Consumer<Throwable> begun = meters.writes().begin();
    Supplier<CompletableFuture<T>> run = () -> on(now -> call.run());
    // The work must not act on a key that it has missed.
    CompletableFuture<T> result =
        keyType.isOpen()
            ? run.get()
            : keyType
                .pass(Read.LINEARIZABLE, CompletableFuture::allOf)
                .thenCompose(checked -> run.get());
    meters.writes().observe(begun, result).whenComplete(reply::settle);
    return reply;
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
    ShardSubscription<K, V> watches =
        new ShardSubscription<>(
            environment,
            codecs,
            CallbackObserver.of(environment)
                .observe("watch of " + name, Objects.requireNonNull(listener, "listener")));
    Optional<byte[]> key = options.key().map(codecs::existingKey);
    if (options.fromIndex().isPresent() && key.isEmpty()) {
      throw new IllegalArgumentException("a watch of all keys cannot begin at an index");
    }
    CompletableFuture<ShardLayout> first = layout.first();
    OptionalLong calledNanos =
        first.isDone() ? OptionalLong.empty() : OptionalLong.of(scope.nowNanos());
    first
        .thenAccept(now ->
            watches.begin(watch(now, options, key, watches, calledNanos), options.presentValues()))
        .exceptionally(failure -> {
          watches.fail(FailureInspector.cause(failure));
          return null;
        });
    return watches;
  }

  private List<StoreWatch> watch(
      ShardLayout now,
      WatchOptions<K> options,
      Optional<byte[]> key,
      ShardSubscription<K, V> watches,
      OptionalLong calledNanos) {
    boolean oneShard = key.isPresent() && (!options.prefix() || now.hasGroup(key.get()));
    if (options.fromIndex().isPresent() && !oneShard) {
      throw new IllegalArgumentException(
          "only a watch of one key or one group can begin at an index, since each shard has its"
              + " own indexes");
    }
    WatchOptions<byte[]> stored =
        new WatchOptions<>(
            key.map(bytes ->
                options.prefix() ? ShardKeyFormat.prefix(bytes) : ShardKeyFormat.value(bytes)),
            options.prefix(),
            options.fromIndex(),
            options.logId(),
            false);
    List<StoreWatch> all = new ArrayList<>();
    for (int shard = 0; shard < now.shards(); shard++) {
      if (!oneShard || shard == now.shardOf(key.get())) {
        ShardWatch.Shard watched =
            new ShardWatch.Shard(shard, () -> layout.requireCurrent(now()), clients, scope);
        all.add(
            options.presentValues()
                ? new ShardValuesWatch(environment, watched, stored, watches)
                : new ShardWatch(watched, stored, watches::accept).begin(calledNanos));
      }
    }
    return all;
  }

  /**
   * All items of one group whose keys begin with {@code prefix}, by a linearizable read. The result
   * is in memory as a whole; {@link #scanPrefix(Object, int, Read)} limits it.
   *
   * @param prefix must contain the separator of {@link ShardOptions#groupedBy}
   * @since 0.4.0
   */
  public CompletableFuture<Scan<K, V>> scanPrefix(K prefix) {
    return scanPrefix(prefix, Integer.MAX_VALUE, Read.LINEARIZABLE);
  }

  /**
   * The items of one group whose keys begin with {@code prefix}, in the order of their bytes.
   *
   * @param prefix must contain the separator of {@link ShardOptions#groupedBy}, as {@code "ada/"}
   *     does
   */
  public CompletableFuture<Scan<K, V>> scanPrefix(K prefix, int limit, Read mode) {
    byte[] bytes = codecs.existingKey(prefix);
    if (limit < 1) {
      throw new IllegalArgumentException("limit must be at least 1, was " + limit);
    }
    Consumer<Throwable> begun = meters.reads().begin();
    CompletableFuture<Scan<byte[], byte[]>> scanned =
        on(now -> {
          if (!now.hasGroup(bytes)) {
            throw new IllegalArgumentException(
                "prefix must contain the separator of the store's groups, was " + prefix);
          }
          byte[] stored = ShardKeyFormat.prefix(bytes);
          return access.scan(
              now.shardOf(bytes),
              (store, items) -> store.scanPrefix(stored, items, mode),
              limit,
              mode);
        });
    return ReplyFuture.decoded(
        environment,
        meters.reads().observe(begun, scanned),
        found -> new Scan<>(found.index(), codecs.items(found)));
  }

  /**
   * Calls {@code action} with all items, one shard after another; items that change meanwhile may
   * be missing or old.
   *
   * @return the number of items
   */
  public CompletableFuture<Long> forEach(Consumer<? super Scan.Item<K, V>> action) {
    Objects.requireNonNull(action, "action");
    Consumer<Scan<byte[], byte[]>> pages = page -> codecs.items(page).forEach(action);
    return ReplyFuture.of(
        environment,
        on(now ->
            new ShardScanner(access, now.shards(), pages, environment.callbackExecutor()).run()));
  }

  /**
   * The node that normally leads the shard of {@code key}. Calls for the key work on every node,
   * but need no forwarding on this one. The answer is computed locally from the layout, so it may
   * name a node that is down or does not lead yet. A remote client needs the same {@link
   * RaftOptions#leaderZone} as the nodes.
   *
   * @return empty until this process knows the layout, and if the leaders' zone has no replica of
   *     the shard
   * @since 0.3.0
   */
  public Optional<NodeId> preferredNode(K key) {
    byte[] bytes = codecs.existingKey(key);
    return layout.newest().flatMap(now -> now.leader(now.shardOf(bytes), leaderZone));
  }

  /** The nodes over which the store is spread; empty until it is formed. */
  public List<NodeId> members() {
    return layout.newest().map(ShardLayout::members).orElse(List.of());
  }

  /**
   * Moves shards to {@code node}, which must have opened the store.
   *
   * @param timeout the time after which the future fails; the shards continue to move
   * @return completes when all shards have moved
   */
  public CompletableFuture<Void> addMember(NodeId node, Duration timeout) {
    Duration limit = DurationClamp.requirePositive("timeout", timeout);
    return ReplyFuture.of(
        environment,
        members
            .zones(List.of(node))
            .thenCompose(zones -> layout.change(now -> now.with(node, zones), limit, members)));
  }

  /**
   * Moves all shards away from {@code node}, which may be dead; otherwise as {@link #addMember}.
   */
  public CompletableFuture<Void> removeMember(NodeId node, Duration timeout) {
    Duration limit = DurationClamp.requirePositive("timeout", timeout);
    return ReplyFuture.of(environment, layout.change(now -> now.without(node), limit, members));
  }

  /**
   * Spreads the shards over exactly {@code nodes}, in one change; otherwise as {@link #addMember}.
   * Does nothing if the store is not formed.
   */
  public CompletableFuture<Void> changeNodes(Collection<NodeId> nodes, Duration timeout) {
    Duration limit = DurationClamp.requirePositive("timeout", timeout);
    List<NodeId> wanted = List.copyOf(nodes);
    if (wanted.isEmpty()) {
      throw new IllegalArgumentException("nodes must not be empty");
    }
    return ReplyFuture.of(
        environment,
        layout
            .exists()
            .thenCompose(formed ->
                formed
                    ? members
                        .zones(wanted)
                        .thenCompose(
                            zones -> layout.change(now -> now.on(wanted, zones), limit, members))
                    : CompletableFuture.completedFuture(null)));
  }

  /** The newest layout that this node knows; empty until the store is formed. */
  Optional<ShardLayout> layout() {
    return layout.newest();
  }

  /** {@inheritDoc} The failure of any replica on this node counts. */
  @Override
  public CompletableFuture<Void> ended() {
    return end.reply();
  }

  /** Closes the replicas on this node; other nodes continue. */
  @Override
  public void close() {
    operations.close();
    host.ifPresent(any -> meters.remove(environment));
    scope.close();
    layout.close();
    host.ifPresent(replicas -> scope.execute(replicas::close));
    clients.close();
    scope.finish(end::closed);
    claimed.close();
  }

  /** Performs the work of the replicas on this node. */
  private final class Work implements ShardHost.Clients {
    private final CompletableFuture<Void> filesFree;

    Work(CompletableFuture<Void> filesFree) {
      this.filesFree = filesFree;
    }

    @Override
    public CompletableFuture<Void> filesFree() {
      return filesFree;
    }

    @Override
    public void opened(int shard, Lifecycle replica) {
      end.await(replica.ended());
      LocalStores.of(environment)
          .find(ShardHost.group(name, shard))
          .ifPresent(local -> leaders.add(shard, local));
    }

    @Override
    public void wake(int shard) {
      CompletableFuture.completedFuture(shard)
          .thenCompose(number -> clients.ask(now(), number))
          .exceptionally(failure -> {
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
    public CompletableFuture<Boolean> isLatest(ShardLayout known) {
      return layout.isLatest(known);
    }

    @Override
    public CompletableFuture<?> followZones(ShardLayout known) {
      return members
          .zones(known.members())
          .thenCompose(zones ->
              known.inZones(zones).isAfter(known)
                  ? layout.write(now -> now.inZones(zones))
                  : CompletableFuture.completedFuture(null));
    }
  }

  private ShardLayout now() {
    return layout
        .newest()
        .orElseThrow(() -> new IllegalStateException("store " + name + " has no layout yet"));
  }

  /** Returns whether the layout has a replica here; any other may predate a forced recovery. */
  private boolean owns(int shard) {
    return now().owners(shard).contains(environment.self());
  }

  private ConsistentStore<byte[], byte[]> shard(int shard) {
    return clients.shard(now(), shard);
  }

  static Duration requireTtl(Duration ttl) {
    if (ttl.compareTo(Duration.ofMillis(1)) < 0) {
      throw new IllegalArgumentException("ttl must be at least 1 ms, was " + ttl);
    }
    return DurationClamp.countable(ttl);
  }

  /** Calls {@code operation} with the newest layout, once there is one. Completes on a loop. */
  private <T> CompletableFuture<T> on(Function<ShardLayout, CompletableFuture<T>> operation) {
    if (scope.isClosed()) {
      return CompletableFuture.failedFuture(new RefusedException("store " + name + " is closed"));
    }
    return layout.known().thenCompose(known -> operation.apply(layout.requireCurrent(known)));
  }
}
