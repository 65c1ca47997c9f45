package io.quorate.consensus.store;

import io.quorate.consensus.raft.Raft;
import io.quorate.consensus.raft.RaftNode;
import io.quorate.consensus.raft.RaftOptions;
import io.quorate.consensus.raft.Read;
import io.quorate.consensus.raft.client.ClientService;
import io.quorate.consensus.raft.client.MemberRouter;
import io.quorate.consensus.replica.InternalKeyCodec;
import io.quorate.consensus.replica.ResultDecodingMode;
import io.quorate.consensus.store.access.CallingThread;
import io.quorate.consensus.store.access.DelayedWatcher;
import io.quorate.consensus.store.access.LocalAccess;
import io.quorate.consensus.store.access.LocalStores;
import io.quorate.consensus.store.access.RemoteAccess;
import io.quorate.consensus.store.access.StoreAccess;
import io.quorate.consensus.store.access.StoreBackupStream;
import io.quorate.consensus.store.access.StoreQueries;
import io.quorate.consensus.store.access.StoreRequestHandler;
import io.quorate.consensus.store.access.StoreService;
import io.quorate.consensus.store.access.ViewAccess;
import io.quorate.consensus.store.lease.KeptRegistration;
import io.quorate.consensus.store.lease.KeptValues;
import io.quorate.consensus.store.lease.LeaseWriter;
import io.quorate.consensus.store.lease.LockAcquisition;
import io.quorate.consensus.store.state.KeyCondition;
import io.quorate.consensus.store.state.KeyFilter;
import io.quorate.consensus.store.state.KeyedRecord;
import io.quorate.consensus.store.state.ScanRange;
import io.quorate.consensus.store.state.StoreCommand;
import io.quorate.consensus.store.state.StoreMachine;
import io.quorate.consensus.store.state.StoreMutation;
import io.quorate.consensus.store.state.StoreRecord;
import io.quorate.consensus.store.state.StoreResult;
import io.quorate.consensus.store.state.TurnRequest;
import io.quorate.consensus.store.typed.ActiveStoreWatch;
import io.quorate.consensus.store.typed.KeyTypeGate;
import io.quorate.consensus.store.typed.KeyTypeGateCache;
import io.quorate.consensus.store.typed.KeyUpdater;
import io.quorate.consensus.store.typed.UnknownFieldKeeper;
import io.quorate.consensus.store.typed.UpdateOrder;
import io.quorate.consensus.store.typed.UpdateTurn;
import io.quorate.consensus.store.typed.UpdatedKey;
import io.quorate.consensus.store.typed.WatchListener;
import io.quorate.core.AgreedValue;
import io.quorate.core.Environment;
import io.quorate.core.Lifecycle;
import io.quorate.core.NodeId;
import io.quorate.core.Registration;
import io.quorate.core.argument.DurationClamp;
import io.quorate.core.argument.Text;
import io.quorate.core.callback.CallbackObserver;
import io.quorate.core.callback.ReplyFuture;
import io.quorate.core.callback.ResourceClaim;
import io.quorate.core.callback.StoreCallMeter;
import io.quorate.core.codec.Codec;
import io.quorate.core.codec.MalformedException;
import io.quorate.core.codec.evolution.EvolvingCodec;
import java.io.InputStream;
import java.io.OutputStream;
import java.time.Duration;
import java.time.temporal.ChronoUnit;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.Collection;
import java.util.List;
import java.util.Objects;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Executor;
import java.util.function.Consumer;
import java.util.function.Function;
import java.util.stream.Stream;

/**
 * A map that all its nodes agree on: every operation on it is linearizable, on every node. Writes
 * that were acknowledged survive the loss of any minority of nodes, and of power on all of them.
 *
 * <p>Safe for use by many threads. Futures complete and fail as those of {@link RaftNode} do. Keys are
 * ordered by the unsigned bytes that their codec makes.
 *
 * <p>A store that is out of memory or disk space refuses new data, but its {@linkplain #item items}
 * can still change. A node keeps a reserve for freeing space: half the size of its largest file,
 * and room for its recent changes.
 */
public final class ConsistentStore<K, V> implements Lifecycle {
  private static final long WATCH_BYTES = 8L << 20;
  private static final int MIN_KEPT_MILLIS = 30;
  private static final int PAGE_ITEMS = 1_000;

  static {
    UpdateTurn.register(ConsistentStore::access);
  }

  private final StoreAccess access;
  private final UpdateOrder updates;

  /** The values that this process keeps; a view shares those of its store. */
  private final KeptValues kept;

  private final Codec<K> keys;
  private final Codec<V> values;
  private final UnknownFieldKeeper unknownFields;
  private final KeyTypeGateCache keyTypes;
  private final KeyTypeGate keyType;
  private final StoreCallMeter.Pair meters;

  /** The latest query of {@link #ready}; null before the first. */
  private volatile CompletableFuture<Long> answering;

  ConsistentStore(StoreAccess access, KeptValues kept, Codec<K> keys, Codec<V> values) {
    this(access, kept, keys, values, StoreCallMeter.Pair.NONE, new KeyTypeGateCache());
  }

  private ConsistentStore(
      StoreAccess access,
      KeptValues kept,
      Codec<K> keys,
      Codec<V> values,
      StoreCallMeter.Pair meters,
      KeyTypeGateCache keyTypes) {
    this.meters = meters;
    this.keyTypes = keyTypes;
    this.keyType = keyTypes.gateOf(access, keys);
    this.access = access;
    this.updates = UpdateOrder.of(access.environment());
    this.kept = kept;
    this.keys = keys;
    this.values = EvolvingCodec.forValues(values);
    this.unknownFields = UnknownFieldKeeper.of(this.values);
  }

  /**
   * This node's part in the store called {@code name}.
   *
   * @param members the voters that the store begins with, the same on each of them; none for a node
   *     that is to be added later
   */
  public static <K, V> ConsistentStore<K, V> open(
      Raft raft, String name, Collection<NodeId> members, Codec<K> keys, Codec<V> values) {
    return open(raft, name, members, keys, values, StoreOptions.defaults());
  }

  /**
   * As above.
   *
   * @param options the settings of this node; other nodes may have others
   */
  public static <K, V> ConsistentStore<K, V> open(
      Raft raft,
      String name,
      Collection<NodeId> members,
      Codec<K> keys,
      Codec<V> values,
      StoreOptions options) {
    Optional<Executor> executor =
        options.onDisk()
            ? Optional.of(raft.environment().blockingExecutor(Text.nameOfPath(name) + "-state"))
            : Optional.empty();
    StoreMachine machine =
        keys instanceof InternalKeyCodec own
            ? new StoreMachine(WATCH_BYTES, executor, own)
            : new StoreMachine(WATCH_BYTES, executor);
    var node =
        raft.group(name).members(members).open(machine, StoreCommand.CODEC, StoreResult.CODEC);
    StoreRequestHandler member = new StoreRequestHandler(ClientService.idOf(name), node, machine).begin();
    LocalAccess access =
        new LocalAccess(node, machine, member, ResultDecodingMode.of(keys, values) != ResultDecodingMode.CALLBACK);
    LocalStores.of(raft.environment()).add(name, access, keys, values);
    return new ConsistentStore<>(
        access,
        new KeptValues(raft.environment(), raft.options().maxCommandBytes()),
        keys,
        values,
        metersOf(raft.environment(), keys instanceof InternalKeyCodec ? "" : name),
        new KeyTypeGateCache());
  }

  /**
   * The store called {@code name} of other nodes, for a process that is not in its group. Only
   * {@link #backup} needs a member.
   *
   * @param members some members of the group: as many as may be down at a time, and one; this
   *     node's transport must know where they are
   */
  public static <K, V> ConsistentStore<K, V> remote(
      Environment environment,
      String name,
      Collection<NodeId> members,
      Codec<K> keys,
      Codec<V> values) {
    return remote(environment, name, members, keys, values, RaftOptions.defaults());
  }

  /**
   * As above.
   *
   * @param options only the time-outs, {@code maxCommandBytes} and {@code maxQueuedBytes} are used
   */
  public static <K, V> ConsistentStore<K, V> remote(
      Environment environment,
      String name,
      Collection<NodeId> members,
      Codec<K> keys,
      Codec<V> values,
      RaftOptions options) {
    MemberRouter router = new MemberRouter(environment, name, members, options);
    return new ConsistentStore<>(
        new RemoteAccess(router, ResultDecodingMode.of(keys, values)),
        new KeptValues(environment, options.maxCommandBytes()),
        keys,
        values,
        metersOf(environment, keys instanceof InternalKeyCodec ? "" : name),
        new KeyTypeGateCache());
  }

  private static StoreCallMeter.Pair metersOf(Environment environment, String name) {
    return name.isEmpty()
        ? StoreCallMeter.Pair.NONE
        : StoreCallMeter.Pair.of(environment, "store", name);
  }

  /**
   * Returns this store with another name in the metrics; with an empty name, its calls are not
   * reported. A view otherwise has the name of its store.
   *
   * @since 0.4.0
   */
  public ConsistentStore<K, V> measuredAs(String name) {
    return new ConsistentStore<>(
        access, kept, keys, values, metersOf(environment(), name), keyTypes);
  }

  /**
   * Completes when the store answers this process: it has recovered, has a leader, and is reached.
   * All works before too, but may fail with what is in the way.
   */
  @Override
  public CompletableFuture<Void> ready() {
    return ReplyFuture.of(environment(), firstAnswer().thenApply(index -> (Void) null));
  }

  /** Callers share the query, or a probe would start another endless one at each call. */
  private CompletableFuture<Long> firstAnswer() {
    CompletableFuture<Long> pending = answering;
    if (pending == null || pending.isDone()) {
      pending = StoreQueries.index(access, () -> false);
      answering = pending;
    }
    return pending;
  }

  /** The value of {@code key}, linearizably. */
  public CompletableFuture<Optional<Versioned<V>>> get(K key) {
    return get(key, Read.LINEARIZABLE);
  }

  /** The value of {@code key}, as fresh as {@code mode} says. */
  public CompletableFuture<Optional<Versioned<V>>> get(K key, Read mode) {
    byte[] bytes = encode(key);
    return meters
        .reads()
        .observe(
            meters.reads().begin(),
            keyType.isOpen()
                ? read(key, bytes, mode)
                : ReplyFuture.of(environment(), keyType.pass(mode, () -> read(key, bytes, mode))));
  }

  private CompletableFuture<Optional<Versioned<V>>> read(K key, byte[] bytes, Read mode) {
    return access.get(
        bytes,
        mode,
        found -> {
          if (found == null) {
            return Optional.empty();
          }
          unknownFields.remember(bytes, found.version(), found.value());
          return Optional.of(new Versioned<>(valueOf(key, found.value()), found.version()));
        });
  }

  /** Writes a value; returns its version. */
  public CompletableFuture<Long> put(K key, V value) {
    return write(key, value, 0);
  }

  /**
   * Writes a value that goes by itself; returns its version.
   *
   * <p>In a store without writes, each change of leader can delay the expiry by 5 % of the
   * remaining time or by 1 s, whichever is more.
   *
   * @param ttl log time, which passes only while the store has a leader; at least 1 ms
   */
  public CompletableFuture<Long> put(K key, V value, Duration ttl) {
    return write(key, value, millis(ttl));
  }

  /** Writes a value if the key has none; returns its version, or empty if the key has one. */
  public CompletableFuture<Optional<Long>> putIfAbsent(K key, V value) {
    return conditional(new KeyCondition(encode(key), KeyCondition.Kind.ABSENT, 0),
        put(key, value, 0));
  }

  /** As {@link #putIfAbsent(Object, Object)}, for a time. */
  public CompletableFuture<Optional<Long>> putIfAbsent(K key, V value, Duration ttl) {
    return conditional(new KeyCondition(encode(key), KeyCondition.Kind.ABSENT, 0),
        put(key, value, millis(ttl)));
  }

  /**
   * Writes a value if the key's version is {@code expectedVersion}; returns the new version, or
   * empty if it is another or the key has no value.
   */
  public CompletableFuture<Optional<Long>> compareAndSet(K key, long expectedVersion, V value) {
    return conditional(version(key, expectedVersion), put(key, value, 0));
  }

  /** As {@link #compareAndSet(Object, long, Object)}, for a time. */
  public CompletableFuture<Optional<Long>> compareAndSet(
      K key, long expectedVersion, V value, Duration ttl) {
    return conditional(version(key, expectedVersion), put(key, value, millis(ttl)));
  }

  /**
   * Reads the value of {@code key}, and replaces it with the result of {@code change}. If another
   * write comes first, this is repeated, so {@code change} must have no other effects. A write with
   * an unknown outcome is never repeated. The key keeps its time to live; each update can delay the
   * expiry by the duration of two writes.
   *
   * <p>Later writes of the calling thread to {@code key} wait for this update. Updates that wait
   * for each other are combined: watchers then miss some of their values, and their results may
   * share a version that is already outdated.
   *
   * @param change gets the present value, if there is one, and must not return null. It runs on a
   *     callback thread, and may block, but not for another update of the same key
   * @return the written value. Fails with the exception of {@code change}, which prevents the write,
   *     and is refused if other writes come first for 30 seconds, or if {@code change} blocks for
   *     30 seconds. Also refused for a key that this process {@linkplain #register registers} or
   *     keeps, until it closes that registration
   * @since 0.4.0
   */
  public CompletableFuture<Versioned<V>> update(
      K key, Function<? super Optional<V>, ? extends V> change) {
    Objects.requireNonNull(change, "change");
    byte[] bytes = encode(key);
    K own = decode(bytes.clone());
    Consumer<Throwable> begun = meters.writes().begin();
    CompletableFuture<Versioned<V>> updated =
        KeyUpdater.of(environment())
            .run(
                new EncodedKey(bytes.clone()),
                present -> {
                  V next = change.apply(present.map(value -> valueOf(own, value.clone())));
                  byte[] encoded =
                      values.encode(Objects.requireNonNull(next, "the result of change")).clone();
                  return new KeyUpdater.Change<>(
                      next, present.map(old -> unknownFields.merge(old, encoded)).orElse(encoded));
                });
    return meters.writes().observe(begun, updated);
  }

  /** A key for the updater, whose writes bypass the {@link UpdateOrder}. */
  private final class EncodedKey implements UpdatedKey {
    private final byte[] key;

    EncodedKey(byte[] key) {
      this.key = key;
    }

    @Override
    public Object identity() {
      return access.identityOf(key);
    }

    @Override
    public Object group() {
      return access.identity();
    }

    @Override
    public CompletableFuture<?> earlierWrites(CallingThread thread) {
      // The replicas apply the commands of this process in the order of their submission.
      return CompletableFuture.allOf(unknownFields.submitted(), kept.requireReleased(identity()));
    }

    @Override
    public CompletableFuture<Registration> turn() {
      return UpdateTurn.await(ConsistentStore.this, key);
    }

    @Override
    public CompletableFuture<Optional<Stored>> read() {
      return keyType.isOpen() ? readNow() : keyType.pass(Read.LINEARIZABLE, this::readNow);
    }

    private CompletableFuture<Optional<Stored>> readNow() {
      return access.get(
          key,
          Read.LINEARIZABLE,
          found ->
              Optional.ofNullable(found)
                  .map(its -> new Stored(its.value(), its.version(), its.expiryMillis() != 0)));
    }

    @Override
    public CompletableFuture<Optional<Duration>> timeLeft() {
      return encoded(Codec.BYTES).timeLeft(key);
    }

    @Override
    public CompletableFuture<Optional<Long>> write(long version, byte[] value, Duration ttl) {
      KeyCondition.Kind kind = version == 0 ? KeyCondition.Kind.ABSENT : KeyCondition.Kind.VERSION;
      return access.submit(
          single(
              List.of(new KeyCondition(key, kind, version)),
              new StoreMutation(key, value, ttl.toMillis())),
          ConsistentStore::versionIfHeld);
    }
  }

  /**
   * Deletes the key; returns the version of the deletion, or empty if the key has no value.
   *
   * <p>A leader with a full disk accepts deletions out of turn. If it dies before it has answered a
   * put and a later deletion of the same key, the put may take effect last. To rule that out, wait
   * for the put before you delete its key.
   */
  public CompletableFuture<Optional<Long>> delete(K key) {
    return submit(
        single(List.of(), new StoreMutation(encode(key), null, 0)),
        result -> result.effective() == 0 ? Optional.empty() : Optional.of(result.version()));
  }

  /** Deletes the key if its version is {@code expectedVersion}; otherwise returns empty. */
  public CompletableFuture<Optional<Long>> delete(K key, long expectedVersion) {
    return conditional(version(key, expectedVersion), new StoreMutation(encode(key), null, 0));
  }

  /** All items whose keys are at or behind {@code from}, at most {@code limit}. */
  public CompletableFuture<Scan<K, V>> scan(K from, int limit, Read mode) {
    return scan(encode(from), null, limit, mode);
  }

  /** The items with keys of {@code [from, to)} by their bytes, at most {@code limit}. */
  public CompletableFuture<Scan<K, V>> scan(K from, K to, int limit, Read mode) {
    return scan(encode(from), encode(to), limit, mode);
  }

  /**
   * All items whose keys begin with {@code prefix}, by a linearizable read. The result is in memory
   * as a whole; {@link #scanPrefix(Object, int, Read)} limits it.
   *
   * @since 0.4.0
   */
  public CompletableFuture<Scan<K, V>> scanPrefix(K prefix) {
    return scanPrefix(prefix, Integer.MAX_VALUE, Read.LINEARIZABLE);
  }

  /** The items whose keys begin with the bytes of {@code prefix}, at most {@code limit}. */
  public CompletableFuture<Scan<K, V>> scanPrefix(K prefix, int limit, Read mode) {
    byte[] from = encode(prefix);
    return scan(from, ScanRange.endOf(from), limit, mode);
  }

  /** All items, at most {@code limit}. */
  public CompletableFuture<Scan<K, V>> scanAll(int limit, Read mode) {
    return scan(StoreMachine.lowest(), null, limit, mode);
  }

  /**
   * A page of the items whose keys follow {@code key}: at most 1,000 items and about 1 MiB, but at
   * least one item unless there is none. To read more data than fits into memory, begin with {@link
   * #scanAll} for one item, and continue with the last key of each page until a page is empty.
   */
  public CompletableFuture<Scan<K, V>> scanAfter(K key, Read mode) {
    byte[] last = encode(key);
    byte[] from = Arrays.copyOf(last, last.length + 1);
    return scan(new ScanRange(from, null, PAGE_ITEMS, true), mode);
  }

  /** Begins a transaction: compare, then or else. */
  public Transaction<K, V> transaction() {
    return new Transaction<>(this);
  }

  /**
   * The items whose keys begin with {@code prefix}, as a store of its own with other types: so that
   * many kinds of data share one group. Its keys have the prefix in this store and not in the view,
   * which costs nothing to open. Closing the view does nothing.
   *
   * @param prefix must not begin another prefix: end it with a character that names do not have
   */
  public <L, W> ConsistentStore<L, W> view(K prefix, Codec<L> viewKeys, Codec<W> viewValues) {
    return new ConsistentStore<>(
        new ViewAccess(
            access, encode(prefix), ResultDecodingMode.of(viewKeys, viewValues) == ResultDecodingMode.CALLBACK),
        kept,
        Objects.requireNonNull(viewKeys, "viewKeys"),
        Objects.requireNonNull(viewValues, "viewValues"),
        meters,
        keyTypes);
  }

  /**
   * One key, for parts of the library that need something on which all nodes agree. The backup of a
   * whole cluster leaves this key out.
   */
  public AgreedValue<V> item(K key) {
    access.markAgreed(encode(key));
    return new StoreItem<>(encoded(values), encode(key));
  }

  /**
   * Has {@code listener} told of every change from {@code fromIndex} on, in their order, as this
   * node applies them; one call at a time. It may block or throw without affecting other listeners.
   * What lies too far back, or is forgotten before it was told, is reported as a {@link
   * StoreEvent.Gap}.
   *
   * @return closes the watch
   */
  public AutoCloseable watch(long fromIndex, Consumer<StoreEvent<K, V>> listener) {
    return watch(WatchOptions.<K>all().from(fromIndex), listener);
  }

  /**
   * As {@link #watch(long, Consumer)}, for some keys, from now on, or with the present values.
   * Returns at once, even while the store has no leader. A watch from now on reports every write
   * that begins after this call, or a gap first. It may also report earlier writes: usually from
   * just before, but after a restart of all members also those that this member had missed.
   *
   * <p>While all members restart, the watch of a remote client or of a sharded store may begin with
   * a gap.
   */
  public StoreWatch watch(
      WatchOptions<K> options, Consumer<? super StoreEvent<K, V>> listener) {
    Objects.requireNonNull(listener, "listener");
    KeyFilter filter =
        options
            .key()
            .map(key -> new KeyFilter(encode(key), !options.prefix()))
            .orElse(KeyFilter.ALL);
    Consumer<? super StoreEvent<K, V>> observed =
        CallbackObserver.of(access.environment()).observe("watch of a store", listener);
    ActiveStoreWatch watching =
        new ActiveStoreWatch(
            access,
            filter,
            new WatchListener<>(access.environment(), keys::decode, values::decode, observed));
    if (options.presentValues()) {
      return watching.beginWithValues();
    } else if (options.fromIndex().isPresent()) {
      return watching.beginAt(options.fromIndex().getAsLong(), options.logId());
    }
    return listener instanceof DelayedWatcher<?> delayed
        ? watching.beginSince(delayed.calledNanos(), 0)
        : watching.beginNow();
  }

  /**
   * The identity of the store's log. It changes when the store is set up again and restored: then
   * indexes and versions may be used again. Programs that remember an index for {@link
   * WatchOptions#from(long)} should remember the identity too, see {@link WatchOptions#inLog}.
   * Fails as {@link #get} does.
   */
  public CompletableFuture<Long> logId() {
    return ReplyFuture.of(
        environment(), StoreQueries.presentPosition(access).thenApply(StoreQueries.Position::logId));
  }

  /**
   * The remaining time to live of {@code key}: {@link ChronoUnit#FOREVER} if it does not expire,
   * empty if there is none. For a key that expires, this costs as much as a write, since only the
   * log knows the time.
   */
  public CompletableFuture<Optional<Duration>> timeLeft(K key) {
    byte[] bytes = encode(key);
    return access
        .get(bytes, Read.LINEARIZABLE, Optional::ofNullable)
        .thenCompose(
            found ->
                found.isEmpty() || found.get().expiryMillis() == 0
                    ? CompletableFuture.completedFuture(found.map(record -> left(record, 0)))
                    : timeUntilExpiry(bytes));
  }

  private CompletableFuture<Optional<Duration>> timeUntilExpiry(byte[] bytes) {
    return StoreQueries.timeMillis(access)
        .thenCompose(
            now ->
                access.get(
                    bytes,
                    Read.atLeast(now.index()),
                    found -> Optional.ofNullable(found).map(r -> left(r, now.timeMillis()))));
  }

  private static Duration left(StoreRecord record, long nowMillis) {
    return record.expiryMillis() == 0
        ? ChronoUnit.FOREVER.getDuration()
        : Duration.ofMillis(Math.max(0, record.expiryMillis() - nowMillis));
  }

  /**
   * Keeps a value in the store for as long as this process runs, such as the address of a service.
   * Returns at once; the value is written when the store answers, and again after an outage that
   * was longer than {@code ttl}. It replaces the value of an earlier process, and waits while a
   * later process has one.
   *
   * @param ttl the time after which the value of a crashed process expires, in log time; at least
   *     30 ms
   * @return deletes the value when closed, as closing the environment does
   */
  public Registration register(K key, V value, Duration ttl) {
    kept(key, value, ttl);
    ConsistentStore<byte[], byte[]> bytes = encoded(Codec.BYTES);
    byte[] keyBytes = encode(key);
    byte[] valueBytes = encodeValue(value);
    return new KeptRegistration(
            environment(),
            () -> bytes.keep(keyBytes, valueBytes, ttl),
            timeout -> bytes.keepIfAbsent(keyBytes, valueBytes, ttl, timeout))
        .begin();
  }

  /** This store with encoded keys, for callers that use an argument after the call has returned. */
  private <W> ConsistentStore<byte[], W> encoded(Codec<W> otherValues) {
    return new ConsistentStore<>(access, kept, Codec.BYTES, otherValues);
  }

  /**
   * Writes a value that lives as long as this process does, whatever {@code key} had before. An
   * outage that is longer than {@code ttl} ends it; see {@link #register}. A caller that stops
   * waiting for the future abandons the request.
   *
   * @param ttl the time after which the value of a crashed process expires, in log time; at least
   *     30 ms
   */
  public CompletableFuture<Kept> keep(K key, V value, Duration ttl) {
    StoreMutation change = kept(key, value, ttl);
    CompletableFuture<Kept> written =
        LeaseWriter.write(access, kept, List.of(), List.of(change))
            .thenApply(attempt -> attempt.taken().orElseThrow());
    return ResourceClaim.of(environment(), written, Kept::close);
  }

  /**
   * As {@link #keep}, once {@code key} has no value: waits for that up to {@code timeout}, then
   * returns empty. Callers that wait for the same key get it in the order of their calls.
   */
  public CompletableFuture<Optional<Kept>> keepIfAbsent(
      K key, V value, Duration ttl, Duration timeout) {
    Duration countable = LockAcquisition.requireTimeout(timeout);
    StoreMutation change = kept(key, value, ttl);
    KeyFilter resource = new KeyFilter(change.key(), true);
    TurnRequest turn =
        new TurnRequest(
            resource,
            1,
            1,
            StoreService.of(environment()).newCallerId(),
            0,
            !timeout.isZero(),
            kept.fitsTakeover(change) ? TurnRequest.Answer.TAKE_OVER : TurnRequest.Answer.GO);
    return new LockAcquisition<Kept>(
            access, turn, countable, reply -> LeaseWriter.take(access, kept, change, reply))
        .begin();
  }

  /**
   * Writes all items as they are now, while the store goes on; on a member of its group. What is
   * written can be {@linkplain #restore restored} anywhere, whatever the nodes there are called.
   *
   * <p>A backup of {@code Coordination.all()} leaves out locks and permits, and its restore keeps
   * the present placements and layouts.
   *
   * @param out may block; is flushed, not closed
   * @return how many items; fails as {@link #get} does, or with the {@link java.io.IOException} of
   *     {@code out}
   */
  public CompletableFuture<Long> backup(OutputStream out) {
    Objects.requireNonNull(out, "out");
    return new StoreBackupStream(access).write(key -> isCopied(key) ? key : null, out);
  }

  /**
   * Puts all items of a {@linkplain #backup backup}, with new versions. The age of the backup
   * counts against each time to live, and expired items are left out. Other keys stay, and so does
   * a present {@linkplain #item item}.
   *
   * @param in may block; is not closed
   * @return how many items the backup has; fails with an {@link java.io.IOException} if {@code in} ends early or is
   *     damaged, naming how many were put by then: only undamaged ones
   */
  public CompletableFuture<Long> restore(InputStream in) {
    Objects.requireNonNull(in, "in");
    return new StoreBackupStream(access).read(in, this::isCopied);
  }

  private boolean isCopied(byte[] key) {
    return !(keys instanceof InternalKeyCodec own && own.isBound(key));
  }

  private StoreMutation kept(K key, V value, Duration ttl) {
    long millis = DurationClamp.countable(ttl).toMillis();
    if (millis < MIN_KEPT_MILLIS) {
      throw new IllegalArgumentException(
          "ttl must be at least " + MIN_KEPT_MILLIS + " ms, was " + ttl);
    }
    StoreMutation change = put(key, value, millis);
    kept.requireRenewable(change);
    return change;
  }

  /** The node's door to the world. */
  public Environment environment() {
    return access.environment();
  }

  /**
   * The group underneath, for its status, its members and its snapshots.
   *
   * @throws IllegalStateException if this node is not in it
   */
  public RaftNode<?, ?, ?> node() {
    return access.node();
  }

  /** {@inheritDoc} A view ends with its store. */
  @Override
  public CompletableFuture<Void> ended() {
    return access.ended();
  }

  /** {@inheritDoc} A view has nothing to close, so its future is complete at once. */
  @Override
  public CompletableFuture<Void> shutdown() {
    return access instanceof ViewAccess
        ? CompletableFuture.completedFuture(null)
        : Lifecycle.super.shutdown();
  }

  @Override
  public void close() {
    if (access instanceof LocalAccess) {
      meters.remove(environment());
    }
    if (!(access instanceof ViewAccess)) {
      kept.close(access::close);
    }
  }

  KeptValues keptValues() {
    return kept;
  }

  StoreAccess access() {
    return access;
  }

  private CompletableFuture<Long> write(K key, V value, long ttlMillis) {
    if (unknownFields.isActive()) {
      // The write may wait, so it must not borrow the key.
      return submit(single(List.of(), put(key, value, ttlMillis)), StoreResult::version);
    }
    StoreMutation change = new StoreMutation(borrow(keys, key, "key"), borrow(values, value, "value"), ttlMillis);
    return submit(single(List.of(), change), StoreResult::version);
  }

  /** Encodes {@code item}; the result may be the caller's array, and is valid during the call. */
  private static <T> byte[] borrow(Codec<T> codec, T item, String name) {
    Objects.requireNonNull(item, name);
    return codec == Codec.BYTES ? (byte[]) item : codec.encode(item);
  }

  StoreMutation put(K key, V value, long ttlMillis) {
    return new StoreMutation(encode(key), values.encode(Objects.requireNonNull(value, "value")), ttlMillis);
  }

  byte[] encodeValue(V value) {
    return values.encode(value);
  }

  private V valueOf(K key, byte[] value) {
    try {
      return values.decode(value);
    } catch (MalformedException e) {
      throw new MalformedException(
          "the value of key "
              + key
              + " was not written with this codec, or is damaged: "
              + e.getMessage());
    }
  }

  K decode(byte[] key) {
    return keys.decode(key);
  }

  byte[] encode(K key) {
    return keys.encode(Objects.requireNonNull(key, "key"));
  }

  static long millis(Duration ttl) {
    long millis = DurationClamp.countable(ttl).toMillis();
    if (millis < 1) {
      throw new IllegalArgumentException("ttl must be at least 1 ms, was " + ttl);
    }
    return millis;
  }

  private KeyCondition version(K key, long version) {
    if (version < 1) {
      throw new IllegalArgumentException("expectedVersion must be at least 1, was " + version);
    }
    return new KeyCondition(encode(key), KeyCondition.Kind.VERSION, version);
  }

  /** Submits a write. With an evolving codec, adds the unknown fields of the values it replaces. */
  <T> CompletableFuture<T> submit(StoreCommand command, Function<StoreResult, T> answer) {
    if (!updates.isIdle()) {
      List<Object> written =
          Stream.concat(command.changes().stream(), command.otherwise().stream())
              .map(change -> access.identityOf(change.key().clone()))
              .toList();
      if (updates.delays(written)) {
        // The arrays of the command may belong to the caller.
        StoreCommand own = StoreCommand.CODEC.decode(StoreCommand.CODEC.encode(command));
        return updates.writeLater(written, () -> submitNow(own, answer));
      }
    }
    return submitNow(command, answer);
  }

  private <T> CompletableFuture<T> submitNow(
      StoreCommand command, Function<StoreResult, T> answer) {
    return meters
        .writes()
        .observe(
            meters.writes().begin(),
            keyType.isOpen()
                ? send(command, answer)
                : ReplyFuture.of(environment(), keyType.pass(() -> send(command, answer))));
  }

  private <T> CompletableFuture<T> send(StoreCommand command, Function<StoreResult, T> answer) {
    if (!unknownFields.isActive()) {
      return access.submit(command, answer);
    }
    List<CompletableFuture<StoreMutation>> changes =
        command.changes().stream().map(each -> withUnknownFields(each, command)).toList();
    CompletableFuture<StoreCommand> whole =
        CompletableFuture.allOf(changes.toArray(CompletableFuture<?>[]::new))
            .thenApply(
                all ->
                    new StoreCommand(
                        command.conditions(),
                        changes.stream().map(CompletableFuture::join).toList(),
                        command.otherwise(),
                        command.logId(),
                        command.evenIfFull()));
    return ReplyFuture.of(
        environment(),
        unknownFields.inOrder(
            whole,
            environment().callbackExecutor(),
            next -> access.submit(next, result -> answer.apply(remembered(next, result)))));
  }

  private StoreResult remembered(StoreCommand command, StoreResult result) {
    // In a transaction, a later change may replace the value of an earlier one.
    if (result.held() && command.changes().size() == 1) {
      StoreMutation change = command.changes().get(0);
      if (change.value() != null) {
        unknownFields.remember(change.key(), result.version(), change.value());
      }
    }
    return result;
  }

  /** Adds the unknown fields of the version that a condition of {@code command} names. */
  private CompletableFuture<StoreMutation> withUnknownFields(
      StoreMutation change, StoreCommand command) {
    byte[] key = change.key();
    for (KeyCondition condition : command.conditions()) {
      if (change.value() != null
          && condition.kind() == KeyCondition.Kind.VERSION
          && Arrays.equals(condition.key(), key)) {
        return unknownFields
            .replacement(key, condition.version(), change.value(),
                () -> encoded(Codec.BYTES).get(key))
            .thenApply(value -> new StoreMutation(key, value, change.ttlMillis()));
      }
    }
    return CompletableFuture.completedFuture(change);
  }

  private CompletableFuture<Optional<Long>> conditional(KeyCondition condition, StoreMutation change) {
    return submit(single(List.of(condition), change), ConsistentStore::versionIfHeld);
  }

  private static Optional<Long> versionIfHeld(StoreResult result) {
    return result.held() ? Optional.of(result.version()) : Optional.empty();
  }

  private static StoreCommand single(List<KeyCondition> conditions, StoreMutation change) {
    return new StoreCommand(conditions, List.of(change), List.of());
  }

  private CompletableFuture<Scan<K, V>> scan(byte[] from, byte[] to, int limit, Read mode) {
    if (limit < 1) {
      throw new IllegalArgumentException("limit must be at least 1, was " + limit);
    }
    return scan(new ScanRange(from, to, limit), mode);
  }

  private CompletableFuture<Scan<K, V>> scan(ScanRange range, Read mode) {
    return meters.reads().observe(meters.reads().begin(), access.scan(range, mode, this::scan));
  }

  private Scan<K, V> scan(StoreAccess.Stretch stretch) {
    List<Scan.Item<K, V>> items = new ArrayList<>(stretch.found().size());
    for (KeyedRecord found : stretch.found()) {
      StoreRecord record = found.record();
      K key = keys.decode(found.key());
      items.add(new Scan.Item<>(key, valueOf(key, record.value()), record.version()));
    }
    return new Scan<>(stretch.index(), items);
  }
}
