package io.quorate.consensus.store.access;

import io.quorate.consensus.raft.RaftNode;
import io.quorate.consensus.raft.Read;
import io.quorate.consensus.replica.InternalReplica;
import io.quorate.consensus.replica.ReadDelayCallback;
import io.quorate.consensus.replica.ResultDecodingMode;
import io.quorate.consensus.store.state.IndexAges;
import io.quorate.consensus.store.state.KeyFilter;
import io.quorate.consensus.store.state.KeyedRecord;
import io.quorate.consensus.store.state.RecordTable;
import io.quorate.consensus.store.state.ReleasedValue;
import io.quorate.consensus.store.state.ScanRange;
import io.quorate.consensus.store.state.StoreCommand;
import io.quorate.consensus.store.state.StoreMachine;
import io.quorate.consensus.store.state.StoreQueryCodec;
import io.quorate.consensus.store.state.StoreRecord;
import io.quorate.consensus.store.state.StoreResult;
import io.quorate.consensus.store.state.TurnReply;
import io.quorate.consensus.store.state.TurnRequest;
import io.quorate.core.Environment;
import io.quorate.core.Registration;
import io.quorate.core.callback.ReplyFuture;
import io.quorate.core.future.FutureCombinators;
import io.quorate.core.lsm.ByteTree;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentSkipListSet;
import java.util.concurrent.atomic.AtomicLong;
import java.util.function.Function;

/** Access through the replica on this node. */
public final class LocalAccess implements StoreAccess {
  /** Larger scans use a frozen state, so that later commands need not wait. */
  private static final int QUICK_ITEMS = 256;

  /** Far more than the components of a node. */
  private static final int MAX_AGREED = 10_000;

  private final RaftNode<StoreCommand, StoreResult, StoreMachine> node;
  private final StoreMachine machine;
  private final StoreRequestHandler handler;
  private final Set<byte[]> agreed = new ConcurrentSkipListSet<>(Arrays::compareUnsigned);
  private final boolean quick;
  private final AtomicLong acknowledged = new AtomicLong();

  /**
   * @param quick whether the codecs of the store neither block nor throw: then small values are
   *     decoded where the records are read, which saves a thread switch
   */
  public LocalAccess(
      RaftNode<StoreCommand, StoreResult, StoreMachine> node,
      StoreMachine machine,
      StoreRequestHandler handler,
      boolean quick) {
    this.node = node;
    this.machine = machine;
    this.handler = handler;
    this.quick = quick;
  }

  @Override
  public RaftNode<StoreCommand, StoreResult, StoreMachine> node() {
    return node;
  }

  @Override
  public Environment environment() {
    return machine.replica().environment();
  }

  @Override
  public <T> CompletableFuture<T> submit(StoreCommand command, Function<StoreResult, T> answer) {
    return machine.replica().submit(command, result -> answer.apply(noteAcknowledged(result)));
  }

  @Override
  public CompletableFuture<StoreResult> submitInternally(StoreCommand command) {
    return machine.replica().submit(command, Long.MAX_VALUE);
  }

  @Override
  public <T> CompletableFuture<T> get(byte[] key, Read mode, Function<StoreRecord, T> answer) {
    CompletableFuture<StoreRecord> read =
        machine.readsBlock()
            ? machine.replica().readAsync(() -> machine.records().getAsync(key), mode)
            : node.read(replica -> replica.records().get(key), mode);
    return ReplyFuture.decoded(environment(), read, answer, this::isQuick);
  }

  private boolean isQuick(StoreRecord found) {
    return quick && (found == null || found.value().length <= ResultDecodingMode.MAX_QUICK_BYTES);
  }

  /**
   * Reads those of {@code keys} that exist, all at one moment. The future completes and fails as in
   * {@link InternalReplica#readInternally}.
   */
  public CompletableFuture<Stretch> getInternally(
      List<byte[]> keys, Read mode, ReadDelayCallback delays) {
    return machine.readsBlock()
        ? machine.replica().readInternallyAsync(() -> findAsync(keys), mode, delays)
        : machine.replica().readInternally(() -> find(keys), mode, delays);
  }

  private Stretch find(List<byte[]> keys) {
    List<StoreRecord> records = new ArrayList<>(keys.size());
    keys.forEach(key -> records.add(machine.records().get(key)));
    return existing(machine.index(), keys, records);
  }

  private CompletableFuture<Stretch> findAsync(List<byte[]> keys) {
    long index = machine.index();
    return FutureCombinators.values(keys.stream().map(machine.records()::getAsync).toList())
        .thenApply(records -> existing(index, keys, records));
  }

  /** Pairs each key with its record, unless the record is null. */
  private static Stretch existing(long index, List<byte[]> keys, List<StoreRecord> records) {
    List<KeyedRecord> found = new ArrayList<>(keys.size());
    for (int i = 0; i < keys.size(); i++) {
      if (records.get(i) != null) {
        found.add(new KeyedRecord(keys.get(i), records.get(i)));
      }
    }
    return new Stretch(index, found);
  }

  private <S, T> CompletableFuture<T> decoded(CompletableFuture<S> read, Function<S, T> answer) {
    return ReplyFuture.decoded(environment(), read, answer);
  }

  @Override
  public <T> CompletableFuture<T> scan(ScanRange range, Read mode, Function<Stretch, T> answer) {
    if (range.limit() <= QUICK_ITEMS) {
      return decoded(
          node.read(replica -> read(replica.index(), replica.records()::visit, range), mode),
          answer);
    }
    return decoded(
        node.read(LocalAccess::freeze, mode),
        moment -> {
          try (Moment frozen = moment) {
            return answer.apply(read(frozen.index(), frozen.records()::visit, range));
          }
        });
  }

  private static Moment freeze(StoreMachine replica) {
    return new Moment(
        replica.index(),
        replica.timeMillis(),
        replica.nextDeadlineMillis().isPresent(),
        replica.records().freeze(),
        StoreMachine.lowest());
  }

  @Override
  public void markAgreed(byte[] key) {
    if (agreed.size() < MAX_AGREED) {
      agreed.add(key);
    }
  }

  boolean isAgreed(byte[] key) {
    return agreed.contains(key);
  }

  /** The number of callers that wait for {@code key}; only the leader knows any. */
  public int waiting(byte[] key) {
    return machine.waitQueues().waiting(new KeyFilter(key, true));
  }

  /** Closes {@code registration} when the store is closed on this node. */
  public void closeWithStore(Registration registration) {
    machine.replica().closeWithGroup(registration);
  }

  @Override
  public CompletableFuture<Moment> freeze() {
    return node.read(LocalAccess::freeze, Read.LINEARIZABLE);
  }

  @Override
  public CompletableFuture<Long> timeMillis(long index) {
    return node.read(StoreMachine::timeMillis, Read.atLeast(index));
  }

  @Override
  public Registration watch(long fromIndex, KeyFilter filter, PageReader reader) {
    Registration reporting = handler.reportFailure(reader);
    LocalWatch watch =
        new LocalWatch(
                machine.recent(), fromIndex, filter, reader, environment().callbackExecutor())
            .begin();
    return () -> {
      reporting.close();
      watch.close();
    };
  }

  @Override
  public CompletableFuture<TurnReply> turn(TurnRequest turn) {
    return handler.turn(turn);
  }

  @Override
  public CompletableFuture<Boolean> handOver(byte[] key, ReleasedValue released) {
    return handler.handOver(key, released);
  }

  @Override
  public boolean allowsAdditions() {
    return machine.allowsAdditions();
  }

  @Override
  public boolean hasPendingCommands() {
    return machine.replica().hasPendingCommands();
  }

  @Override
  public void decline(TurnRequest turn) {
    handler.decline(turn, true);
  }

  @Override
  public CompletableFuture<Long> logId() {
    return CompletableFuture.completedFuture(handler.logId());
  }

  @Override
  public long appliedIndex() {
    return node.status().appliedIndex();
  }

  @Override
  public long acknowledgedIndex() {
    return acknowledged.get();
  }

  private StoreResult noteAcknowledged(StoreResult result) {
    acknowledged.setRelease(result.version());
    return result;
  }

  @Override
  public CompletableFuture<IndexAges> indexAges() {
    return node.read(replica -> replica.indexAges().inSameProcess(), Read.LOCAL);
  }

  @Override
  public CompletableFuture<Void> ended() {
    return node.ended();
  }

  @Override
  public void close() {

    handler.close();
    node.close();
  }

  /** Visits a range, as {@link RecordTable#visit} does. */
  private interface Visiting {
    void visit(byte[] from, byte[] to, ByteTree.Visitor<StoreRecord> visitor);
  }

  private Stretch read(long index, Visiting records, ScanRange range) {
    ScanSizeLimit size = new ScanSizeLimit(environment());
    List<KeyedRecord> found = new ArrayList<>();
    long[] bytes = {0};
    records.visit(
        range.from(),
        range.to(),
        (key, record) -> {
          size.add(key, record);
          found.add(new KeyedRecord(key, record));
          bytes[0] += key.length + record.value().length;
          return found.size() < range.limit()
              && !(range.onePage() && bytes[0] >= StoreQueryCodec.MAX_PAGE_BYTES);
        });
    return new Stretch(index, found);
  }
}
