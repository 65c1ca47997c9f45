package io.quorate.consensus.topic;

import io.quorate.consensus.raft.Applied;
import io.quorate.consensus.raft.Frozen;
import io.quorate.consensus.replica.FileBackedFrozenState;
import io.quorate.consensus.replica.InternalReplica;
import io.quorate.consensus.replica.InternalStateMachine;
import io.quorate.core.Clock;
import io.quorate.core.EventLoop;
import io.quorate.core.Faults;
import io.quorate.core.MemoryBudget;
import io.quorate.core.NodeId;
import io.quorate.core.Registration;
import io.quorate.core.codec.ByteReader;
import io.quorate.core.codec.ByteWriter;
import io.quorate.core.lifecycle.LoopPool;
import io.quorate.core.lifecycle.Scope;
import io.quorate.core.lsm.BatchFiles;
import io.quorate.core.lsm.RunFile;
import io.quorate.core.lsm.RunFolder;
import io.quorate.core.memory.MemoryShares;
import io.quorate.core.pubsub.TopicPattern;
import io.quorate.core.pubsub.TopicStatus;
import io.quorate.core.pubsub.broker.protocol.BrokerCommand;
import io.quorate.core.pubsub.broker.protocol.BrokerCore;
import io.quorate.core.pubsub.broker.protocol.BrokerEffect;
import io.quorate.core.pubsub.broker.protocol.BrokerSnapshot;
import io.quorate.core.pubsub.broker.protocol.Outcome;
import io.quorate.core.pubsub.host.ClientSessionAuthorizer;
import io.quorate.core.pubsub.host.FileBrokerHistory;
import io.quorate.core.pubsub.host.WallTimeConverter;
import io.quorate.core.pubsub.host.WallTimeOffsetFile;
import io.quorate.core.rights.RequiredRight;
import java.io.DataInputStream;
import java.io.IOException;
import java.io.InputStream;
import java.io.OutputStream;
import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import java.util.Objects;
import java.util.Optional;
import java.util.OptionalLong;
import java.util.concurrent.Executor;
import java.util.concurrent.RejectedExecutionException;
import java.util.function.LongSupplier;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * One replica of the broker. Every replica comes to the same effects; here those of this node's own
 * sessions are passed on, so that messages reach a subscriber from the replica beside it.
 *
 * <p>Time is log time, which passes while the group has a leader: leases, redelivery and retention
 * stand still while there is none, and no clock of any node decides about them.
 *
 * <p>A snapshot is {@code int8 1 | int32 length | Streams | BrokerSnapshot}. If it refers to files,
 * it is {@code int8 2 | int32 length | Streams | int32 length | RunFile* | BrokerSnapshot}.
 * Snapshots copy the files instead while the {@link FileSnapshotGate} is closed.
 * Some of the files may be {@link BatchFiles} of the log, once the level of 0.5.0 is recorded.
 */
final class TopicMachine implements InternalStateMachine<TopicCommand, TopicResult> {
  private static final Logger log = LoggerFactory.getLogger(TopicMachine.class);
  private static final int WHOLE = 1;
  private static final int WITH_FILES = 2;

  /** Messages take no more of the heap than this before the oldest leave for files. */
  private static final long MAX_HEAP_BYTES = 64L << 20;

  /** Nor more than one of so many parts of the memory for all data. */
  private static final int PARTS_OF_BUDGET = 4;

  /** Lets a simulation with few messages use files. */
  private static final long SMALL_HEAP_BYTES = 8_000;

  private final Listeners listeners;
  private final Optional<Executor> executor;
  private final FileSnapshotGate fileSnapshots = new FileSnapshotGate();
  private BrokerCore core = new BrokerCore();
  private final EffectLog effects = new EffectLog(this::withWallTime);
  private Streams streams = new Streams();
  private InternalReplica<TopicCommand, TopicResult> replica;
  private EventLoop applyLoop;
  private Scope scope;
  private WallTimeConverter times;
  private Registration heapShare = () -> {};

  /** The files with older messages; null if all are in the heap. */
  private RunFolder folder;

  /** The large batches of the log, in {@link #folder}; null without that folder. */
  private BatchFiles batches;

  private FileBrokerHistory history;

  /** The files of the snapshot that is being restored. */
  private List<RunFile> restored = List.of();

  /** The heap that messages may take before the oldest are moved to files. */
  private LongSupplier heapLimitBytes = () -> Long.MAX_VALUE;

  /** True once messages are in files, or may be soon. From then on, no command runs on the loop. */
  private boolean usesFiles;

  /** Runs the tasks of {@link #executor()} while they cannot wait for the disk; otherwise null. */
  private volatile EventLoop loop;

  private volatile MemoryBudget budget;

  /** Null until the topics are open. */
  private volatile ClientSessionAuthorizer clients;

  /** Accounts for the messages that are in the heap and cannot be moved to disk. */
  private MemoryBudget.Account messages;

  /** Replaces {@link #messages} while the disk takes no more, so that refusals name the disk. */
  private MemoryBudget.Account unwritten;

  /** A replica with all messages in the heap, applied on an event loop. */
  TopicMachine(Listeners listeners) {
    this(listeners, Optional.empty(), false);
  }

  /**
   * @param executor applies the commands once older messages leave the heap, since it may wait for
   *     the disk; if it is empty, all stay
   * @param onDisk whether snapshots refer to files without asking the other members
   */
  TopicMachine(
      Listeners listeners, Optional<Executor> executor, boolean onDisk) {
    this.listeners = listeners;
    this.executor = executor;
    if (onDisk) {
      fileSnapshots.open();
    }
  }

  @Override
  public Optional<Executor> executor() {
    // The loop saves two thread switches for each batch.
    return executor.map(
        blocking -> task -> Objects.requireNonNullElse(loop, blocking).execute(task));
  }

  @Override
  public String kind() {
    return "topics";
  }

  @Override
  public List<RequiredRight> toApply(NodeId peer, byte[] command) {
    return TopicCommand.CODEC.decode(command).commands().stream()
        .flatMap(part -> clients.needsOf(peer, part.decode()).stream())
        .toList();
  }

  @Override
  public byte[] restricted(NodeId peer, byte[] command) {
    TopicCommand batch = TopicCommand.CODEC.decode(command);
    List<TopicCommand.Part> parts =
        batch.commands().stream().map(part -> restricted(peer, part)).toList();
    return parts.equals(batch.commands())
        ? command
        : TopicCommand.CODEC.encode(
            new TopicCommand(batch.stream(), batch.number(), batch.after(), parts));
  }

  private TopicCommand.Part restricted(NodeId peer, TopicCommand.Part part) {
    // Messages are not decoded a second time.
    return !part.mayGrowState() && part.decode() instanceof BrokerCommand.Subscribe wish
        ? new TopicCommand.Part(BrokerCommand.CODEC.encode(clients.restricted(peer, wish)))
        : part;
  }

  @Override
  public boolean servesClients() {
    return clients != null;
  }

  /** Begins to accept the commands of clients that need grants. */
  void serve(ClientSessionAuthorizer sessions) {
    clients = sessions;
  }

  FileSnapshotGate fileSnapshots() {
    return fileSnapshots;
  }

  @Override
  public void checkCommand(ByteReader command) {
    TopicCommand.readStream(command);
  }

  @Override
  public void joined(InternalReplica<TopicCommand, TopicResult> newReplica) {
    replica = newReplica;
    applyLoop = LoopPool.loop(replica.environment(), LOOP, replica.group());
    scope = new Scope(applyLoop, replica.environment().clock(), "topics");
    times = openTimes();
    budget = MemoryBudget.of(replica.environment());
    messages = budget.account("messages of topics");
    unwritten = budget.account("messages for which the disk has no room");
    if (executor.isPresent() && replica.files().isPresent()) {
      folder =
          new RunFolder(
              replica.files().get(),
              replica.directory(),
              executor.get(),
              replica.writer(),
              replica.environment().random("runs/" + replica.group())::nextLong);
      batches = new BatchFiles(folder);
      MemoryShares.Share share =
          MemoryShares.of(replica.environment()).join(MAX_HEAP_BYTES);
      heapShare = share;
      Faults faults = replica.environment().faults();
      heapLimitBytes =
          () ->
              faults.buggify("topics.small-heap")
                  ? SMALL_HEAP_BYTES
                  : Math.min(share.bytes(), budget.limitBytes() / PARTS_OF_BUDGET);
      core =
          BrokerCore.withHistory(
              this::openHistory,
              // On the loop, messages stay in the heap until the next task, which is not run there.
              () -> applyLoop.inLoop() ? Long.MAX_VALUE : heapLimitBytes.getAsLong());
    }
  }

  private FileBrokerHistory openHistory() {
    history = new FileBrokerHistory(folder, restored, fileSnapshots.isOpen());
    history.referTo(batches);
    return history;
  }

  @Override
  public Optional<BatchFiles> batchFiles() {
    return Optional.ofNullable(batches);
  }

  private WallTimeConverter openTimes() {
    Clock clock = replica.environment().clock();
    if (executor.isEmpty() || replica.files().isEmpty()) {
      return new WallTimeConverter(clock, observed -> {});
    }
    WallTimeOffsetFile file =
        new WallTimeOffsetFile(replica.files().get(), replica.directory() + "/times", replica.writer());
    WallTimeConverter opened = new WallTimeConverter(clock, file::write);
    executor.get().execute(() -> opened.restore(file.read()));
    return opened;
  }

  /** See {@link WallTimeConverter#locate}. */
  BrokerCommand.Subscribe locate(BrokerCommand.Subscribe wish) {
    return times.locate(wish, core);
  }

  @Override
  public void received(List<RunFile> files) {
    if (folder != null) {
      folder.beginSnapshot(files.stream().map(RunFile::name).toList());
    }
  }

  /** Any thread: frees heap and files after the commands that are being applied, the last ones. */
  void close() {
    scope.finish(
        () -> {
          try {
            executor.orElseThrow().execute(this::free);
          } catch (RejectedExecutionException e) {
            // The next start deletes the files.
            log.debug("environment closed, message files closed with it", e);
          }
        });
  }

  private void free() {
    core.close();
    messages.close();
    unwritten.close();
    heapShare.close();
  }

  InternalReplica<TopicCommand, TopicResult> replica() {
    return replica;
  }

  EffectLog effects() {
    return effects;
  }

  BrokerCore core() {
    return core;
  }

  /** Returns whether files of deleted messages wait for a snapshot. */
  boolean wantsSnapshot() {
    return history != null && history.wantsSnapshot();
  }

  @Override
  public TopicResult apply(Applied at, TopicCommand batch) {
    TopicResult objection = streams.objection(batch, at.timeMillis());
    if (objection != null) {
      return objection;
    }
    List<List<Outcome>> outcomes = new ArrayList<>(batch.commands().size());
    for (TopicCommand.Part command : batch.commands()) {
      outcomes.add(step(at, command.decode()));
    }
    countMessages();
    if (usesFiles) {
      fileSnapshots.filesAreUsed();
      // Until the level is recorded, this node may go back to a release that needs the copies.
      batches.want(core.hasRetryLevel() && fileSnapshots.isOpen() && history.wantsBatchFiles());
    }
    return new TopicResult.Applied(outcomes);
  }

  @Override
  public boolean frees(TopicCommand batch) {
    return batch.commands().stream().allMatch(this::frees);
  }

  private boolean frees(TopicCommand.Part command) {
    if (!command.mayGrowState()) {
      return true;
    }
    // Tombstones are the only messages that free memory; others are not worth a look.
    return budget != null
        && budget.isFull()
        && command.decode() instanceof BrokerCommand.Publish publish
        && publish.messages().stream().noneMatch(message -> message.payload().hasRemaining());
  }

  @Override
  public void timePassed(Applied at) {
    step(at, new BrokerCommand.Tick());
    countMessages();
  }

  @Override
  public OptionalLong nextDeadlineMillis() {
    return core.nextDeadlineMillis();
  }

  private void countMessages() {
    if (messages != null) {
      boolean diskIsFull = history != null && history.isFailing();
      (diskIsFull ? unwritten : messages).set(core.heapBytes());
      (diskIsFull ? messages : unwritten).set(0);
      usesFiles =
          usesFiles
              || history != null && history.hasFiles()
              || core.movableBytes() > heapLimitBytes.getAsLong() / 2;
      loop = usesFiles ? null : applyLoop;
    }
  }

  private List<Outcome> step(Applied at, BrokerCommand command) {
    if (history != null) {
      history.requireIntact();
    }
    // The first commands of a leader may share their time with the last message before an outage.
    if (times != null && (at.timeMillis() > core.nowMillis() || !command.messages().isEmpty())) {
      times.applied(at.term(), at.timeMillis());
    }
    BrokerCore.Step step = core.step(at.timeMillis(), command);
    listeners.tell(step.effects(), this::withWallTime);
    effects.applied(at.index(), at.timeMillis(), command, step.effects());
    return step.outcomes();
  }

  BrokerCore.Letter inWallTime(BrokerCore.Letter letter) {
    long millis = letter.timestampMillis();
    return new BrokerCore.Letter(
        letter.partition(),
        letter.sequence(),
        times == null ? millis : times.wallMillis(millis),
        letter.message());
  }

  private BrokerEffect withWallTime(BrokerEffect effect) {
    return times == null ? effect : times.withWallTime(effect);
  }

  /** Covers sizes and positions; the files of messages have their own checksums. */
  @Override
  public Frozen comparable() {
    List<TopicStatus> topics = core.topics(TopicPattern.of("**"));
    return out -> {
      for (TopicStatus topic : topics) {
        ByteWriter status = new ByteWriter().text(topic.topic());
        topic.partitions().forEach(part -> status.int64(part.toSequence()).int64(part.bytes()));
        topic.groups().forEach((name, group) -> status.text(name).int64(group.lag()));
        out.write(status.finish());
      }
    };
  }

  @Override
  public Frozen freeze() {
    ByteWriter table = new ByteWriter();
    streams.write(table);
    if (times != null) {
      times.store();
    }
    if (history == null) {
      BrokerSnapshot broker = core.freeze();
      return out -> {
        begin(out, WHOLE, table);
        broker.writeTo(out);
      };
    }
    fileSnapshots.snapshotTaken();
    core.moveDurableMessages();
    FileBrokerHistory.Sealed sealed = history.seal();
    boolean refers = fileSnapshots.isOpen() && history.hasFiles();
    if (refers) {
      history.beginReferring();
    }
    BrokerSnapshot broker = core.freeze();
    return new FileBackedFrozenState() {
      @Override
      public void writeTo(OutputStream out) throws IOException {
        begin(out, refers ? WITH_FILES : WHOLE, table);
        if (refers) {
          replica.environment().faults().reached("topics.snapshot-with-files");
          sealed.force();
          ByteWriter list = new ByteWriter();
          RunFile.LIST.write(list, sealed.files());
          writeBlock(out, list);
        }
        broker.writeTo(out);
      }

      @Override
      public boolean refersToFiles() {
        return refers;
      }

      @Override
      public boolean refersToBatchFiles() {
        return sealed.hasBatchFiles();
      }

      @Override
      public List<RunFile> files() {
        // The newest come first, since retention may delete the oldest during a transfer.
        List<RunFile> inOrder = new ArrayList<>(refers ? sealed.files() : List.of());
        Collections.reverse(inOrder);
        return inOrder;
      }

      @Override
      public Runnable cleanup() {
        return sealed::durable;
      }
    };
  }

  private static void begin(OutputStream out, int format, ByteWriter table) throws IOException {
    out.write(format);
    writeBlock(out, table);
  }

  private static void writeBlock(OutputStream out, ByteWriter block) throws IOException {
    out.write(new ByteWriter(Integer.BYTES).int32(block.size()).toByteArray());
    out.write(block.array(), 0, block.size());
  }

  @Override
  public void restore(InputStream in) throws IOException {
    loop = null;
    DataInputStream data = new DataInputStream(in);
    int format = data.readByte();
    if (format != WHOLE && format != WITH_FILES) {
      throw new IOException(
          "topics of format " + format + ", this release knows " + WHOLE + " and " + WITH_FILES);
    }
    ByteReader table = new ByteReader(data.readNBytes(data.readInt()));
    Streams present = Streams.read(table);
    table.expectEnd();
    restored = List.of();
    if (format == WITH_FILES) {
      ByteReader list = new ByteReader(data.readNBytes(data.readInt()));
      restored = RunFile.LIST.read(list);
      list.expectEnd();
      // Its writer knew that all members read this format.
      fileSnapshots.open();
    }
    if (folder != null) {
      folder.restore(restored);
    }
    if (!restored.isEmpty()) {
      replica.environment().faults().reached("topics.restored-files");
    }
    List<String> before = core.sessions();
    core.restore(in);
    streams = present;
    effects.clear();
    countMessages();
    listeners.jumped(before, core.sessions());
  }
}
