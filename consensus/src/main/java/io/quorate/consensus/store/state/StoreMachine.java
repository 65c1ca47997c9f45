package io.quorate.consensus.store.state;

import io.quorate.consensus.raft.Applied;
import io.quorate.consensus.raft.Frozen;
import io.quorate.consensus.replica.EncodedCommandMachine;
import io.quorate.consensus.replica.InternalKeyCodec;
import io.quorate.consensus.replica.InternalReplica;
import io.quorate.consensus.replica.InternalStateMachine;
import io.quorate.consensus.replica.VersionRange;
import io.quorate.core.Environment;
import io.quorate.core.MemoryBudget;
import io.quorate.core.NodeId;
import io.quorate.core.codec.ByteReader;
import io.quorate.core.codec.ByteWriter;
import io.quorate.core.codec.MalformedException;
import io.quorate.core.lsm.ByteTree;
import io.quorate.core.lsm.RunFile;
import io.quorate.core.lsm.RunFolder;
import io.quorate.core.lsm.RunReaderPool;
import io.quorate.core.rights.RequiredRight;
import java.io.DataInputStream;
import java.io.IOException;
import java.io.InputStream;
import java.util.List;
import java.util.Optional;
import java.util.OptionalLong;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Executor;
import java.util.concurrent.atomic.AtomicLong;
import java.util.zip.CRC32C;

/** The replica of a store. */
public final class StoreMachine
    implements InternalStateMachine<StoreCommand, StoreResult>, EncodedCommandMachine<StoreResult> {
  private static final byte[] EMPTY = {};
  private static final InternalKeyCodec USER_KEYS = new InternalKeyCodec() {};

  /** The part of the memory for data that one state on disk may use before it is written. */
  private static final int PARTS_OF_BUDGET = 16;

  /** The heap that a tombstone takes besides its key. */
  private static final int TOMBSTONE_BYTES = 32;

  private final RecentChanges recent;
  private final IndexTimeline timeline = new IndexTimeline();

  /** Applies commands if the state is on disk; empty if it is in the heap. */
  private final Optional<Executor> executor;

  private final InternalKeyCodec keys;
  private final Target target = new Target();
  private RecordTable records = new HeapRecordTable(Optional.empty());

  /** Kept by the leader, and no part of the replicated state. */
  private final WaitQueues waitQueues = new WaitQueues();

  /**
   * The space that a snapshot would free although the log has hardly grown. On disk, each expiry
   * leaves tombstones in the heap, and removed values stay in their files.
   */
  private final AtomicLong removedBytes = new AtomicLong();

  private long index;

  /** The identity of the log that {@link #index} belongs to, see {@link Applied#logId}. */
  private long logId;

  /** True once the log has had a {@link CounterAddition}. Read by any thread. */
  private volatile boolean allowsAdditions;

  private long timeMillis;
  private InternalReplica<StoreCommand, StoreResult> replica;
  private Optional<RunFolder> folder = Optional.empty();

  /**
   * @param watchBytes how much of the latest changes to keep for watchers, memory permitting
   * @param executor applies commands and reads the state, which is on disk; if it is empty, the
   *     state is in the heap
   */
  public StoreMachine(long watchBytes, Optional<Executor> executor) {
    this(watchBytes, executor, USER_KEYS);
  }

  /** As above, for a store that the library uses for itself. */
  public StoreMachine(long watchBytes, Optional<Executor> executor, InternalKeyCodec keys) {
    this.keys = keys;
    this.recent = new RecentChanges(() -> replica.fitting(watchBytes));
    this.executor = executor;
  }

  public RecordTable records() {
    return records;
  }

  public RecentChanges recent() {
    return recent;
  }

  /** The present ages of some indexes. */
  public IndexAges indexAges() {
    return timeline.ages(nowNanos());
  }

  private void addToTimeline(long logIndex) {
    timeline.applied(index, timeMillis, nowNanos());
    if (replica.isFromEarlierProcess(logIndex)) {
      timeline.inherited(index);
    }
  }

  private long nowNanos() {
    return replica.environment().clock().monotonicNanos();
  }

  public WaitQueues waitQueues() {
    return waitQueues;
  }

  /** Returns whether the log records that all members support additions. Thread-safe. */
  public boolean allowsAdditions() {
    return allowsAdditions;
  }

  /** The index of the last command or expiry, in the {@link VersionRange} of this store. */
  public long index() {
    return index;
  }

  /** The log time of the last entry; 0 before there is one. */
  public long timeMillis() {
    return timeMillis;
  }

  @Override
  public String kind() {
    return "store";
  }

  /** The rights that the keys of this store need. */
  public StoreRights rights() {
    return new StoreRights(replica.group(), keys);
  }

  @Override
  public List<RequiredRight> toApply(NodeId peer, byte[] command) {
    return rights().toApply(peer, StoreCommand.CODEC.decode(command));
  }

  @Override
  public List<RequiredRight> toAnswer(byte[] question) {
    return StoreQueryCodec.needsOf(question, rights());
  }

  @Override
  public boolean holdsNodes() {
    return keys.holdsNodes();
  }

  @Override
  public void checkCommand(ByteReader command) {
    StoreCommand.check(command);
  }

  @Override
  public void joined(InternalReplica<StoreCommand, StoreResult> newReplica) {
    replica = newReplica;
    folder =
        replica
            .files()
            .map(files ->
                new RunFolder(
                    files,
                    replica.directory(),
                    executor.orElse(replica.writer()),
                    replica.writer(),
                    replica.environment().random("runs/" + replica.group())::nextLong));
    folder.ifPresent(files -> files.onDamage(replica::damaged));
    Environment environment = replica.environment();
    records =
        executor.isPresent() && folder.isPresent()
            ? new DiskRecordTable(
                folder.get(),
                new RunReaderPool(
                    environment::blockingExecutor, environment.clock()::monotonicNanos))
            : new HeapRecordTable(folder);
  }

  @Override
  public Optional<Executor> executor() {
    return executor;
  }

  @Override
  public boolean readsBlock() {
    return executor.isPresent();
  }

  @Override
  public long snapshotLogBytes(long configured) {
    long budget = MemoryBudget.of(replica.environment()).limitBytes();
    return executor.isPresent()
        ? Math.max(0, Math.min(configured, budget / PARTS_OF_BUDGET) - removedBytes.get())
        : configured;
  }

  @Override
  public long deadBytes(long snapshotBytes, long stateBytes) {
    return Math.max(removedBytes.get(), executor.isPresent() ? 0 : snapshotBytes - stateBytes);
  }

  @Override
  public CompletableFuture<Boolean> reclaim() {
    return records.reclaim();
  }

  @Override
  public void received(List<RunFile> files) {
    folder.ifPresent(known -> known.beginSnapshot(files.stream().map(RunFile::name).toList()));
  }

  @Override
  public void ended() {
    records.close();
  }

  public InternalReplica<StoreCommand, StoreResult> replica() {
    return replica;
  }

  @Override
  public void expect(List<ByteReader> commands) {
    try {
      commands.forEach(StoreCommand::narrowToFirstKey);
    } catch (MalformedException e) {
      // Applying that command reports it.
      return;
    }
    records.prefetch(commands);
  }

  @Override
  public StoreResult apply(Applied at, StoreCommand command) {
    ByteReader encoded = new ByteReader(StoreCommand.CODEC.encode(command));
    return applyEncoded(at.index(), at.logId(), at.timeMillis(), encoded);
  }

  @Override
  public StoreResult applyEncoded(long index, long logId, long timeMillis, ByteReader command) {
    advanceTo(index);
    this.logId = logId;
    this.timeMillis = timeMillis;
    StoreResult result = StoreCommand.apply(command, this.index, target);
    addToTimeline(index);
    settleLines();
    return result;
  }

  private void advanceTo(long logIndex) {
    index = VersionRange.startOf(index) + logIndex;
  }

  @Override
  public void raiseVersions(long logIndex) {
    index = VersionRange.UPPER + logIndex;
  }

  @Override
  public long stateBytes() {
    return records.heapBytes();
  }

  @Override
  public boolean frees(StoreCommand command) {
    return command.frees();
  }

  @Override
  public byte[] forLog(byte[] command, long leadersLogId) {
    return StoreCommand.forLog(command, leadersLogId);
  }

  @Override
  public byte[] answer(byte[] question) {
    return StoreQueryCodec.answer(this, question);
  }

  @Override
  public CompletableFuture<byte[]> answerAsync(byte[] question) {
    return StoreQueryCodec.answerAsync(this, keys, question);
  }

  @Override
  public void timePassed(Applied at) {
    logId = at.logId();
    timeMillis = at.timeMillis();
    for (byte[] key = records.firstExpired(timeMillis);
        key != null;
        key = records.firstExpired(timeMillis)) {
      advanceTo(at.index());
      remove(key, true);
      removedBytes.addAndGet(2L * (key.length + TOMBSTONE_BYTES));
    }
    addToTimeline(at.index());
    settleLines();
  }

  private void settleLines() {
    if (!waitQueues.isEmpty()) {
      waitQueues.settle(records, nowNanos());
    }
  }

  @Override
  public OptionalLong nextDeadlineMillis() {
    return records.nextExpiryMillis();
  }

  @Override
  public Frozen freeze() {
    removedBytes.set(0);
    records.bookmark(keys.pending());
    return records.snapshot(new SnapshotHeader(index, allowsAdditions));
  }

  @Override
  public Frozen comparable() {
    RecordTable.View view = records.freeze();
    return out -> {
      CRC32C sum = new CRC32C();
      ByteWriter item = new ByteWriter();
      try (view) {
        view.visit(
            EMPTY,
            null,
            (key, record) -> {
              item.clear();
              item.block(key).block(record.value());
              item.int64(record.version()).int64(record.expiryMillis());
              sum.update(item.array(), 0, item.size());
              return true;
            });
      }
      out.write(new ByteWriter().int64(sum.getValue()).finish());
    };
  }

  @Override
  public void restore(InputStream in) throws IOException {
    DataInputStream data = new DataInputStream(in);
    int first = data.readByte();
    int format = first & ~(StoreSnapshot.UPPER_VERSIONS | StoreSnapshot.ADDITIONS);
    allowsAdditions = (first & StoreSnapshot.ADDITIONS) != 0;
    index = data.readLong();
    records.restore(format, data);
    recent.jumpedTo(index);
    timeline.clear();
    // A snapshot without files has just been read whole, so a second pass costs no more.
    keys.restored().ifPresent(prefix -> reportKeys(isInFiles(format) ? prefix : EMPTY));
  }

  private boolean isInFiles(int format) {
    return executor.isPresent() && format == StoreSnapshot.FILES;
  }

  private void reportKeys(byte[] prefix) {
    ByteTree.Visitor<StoreRecord> report =
        (key, record) -> {
          keys.written(key, new ByteReader(record.value()), record.version());
          return true;
        };
    records.visit(prefix, ScanRange.endOf(prefix), report);
    records.visitBookmarks(report);
  }

  @Override
  public void restored(Applied at) {
    logId = at.logId();
    timeMillis = at.timeMillis();
    addToTimeline(at.index());
  }

  /** Changes the state for the command at {@link #index}. */
  private final class Target implements StoreCommand.Target {
    @Override
    public StoreRecord get(byte[] key) {
      return records.get(key);
    }

    @Override
    public void put(byte[] key, ByteReader value, long ttlMillis) {
      if (!waitQueues.isEmpty() && records.get(key) == null) {
        waitQueues.changed(key, true);
      }
      records.put(key, value, index, ttlMillis == 0 ? 0 : timeMillis + ttlMillis);
      recent.add(index, key, value, false);
      keys.written(key, value, index);
    }

    @Override
    public boolean delete(byte[] key) {
      return remove(key, false);
    }

    @Override
    public void allowAdditions() {
      allowsAdditions = true;
    }
  }

  /** Returns false if {@code key} has no value. */
  private boolean remove(byte[] key, boolean expired) {
    StoreRecord removed = records.get(key);
    if (removed == null) {
      return false;
    }
    removedBytes.addAndGet(removed.value().length);
    records.remove(key);
    if (!waitQueues.isEmpty()) {
      waitQueues.changed(key, false);
    }
    recent.add(index, key, null, expired);
    keys.deleted(key);
    return true;
  }

  /** The lowest key of all. */
  public static byte[] lowest() {
    return EMPTY;
  }
}
