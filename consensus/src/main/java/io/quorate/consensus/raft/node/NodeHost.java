package io.quorate.consensus.raft.node;

import io.quorate.consensus.raft.Raft;
import io.quorate.consensus.raft.RaftNode;
import io.quorate.consensus.raft.RaftOptions;
import io.quorate.consensus.raft.RaftStoppedException;
import io.quorate.consensus.raft.apply.Group;
import io.quorate.consensus.raft.client.ClientService;
import io.quorate.consensus.raft.core.Electorate;
import io.quorate.consensus.raft.core.Member;
import io.quorate.consensus.raft.storage.Deletions;
import io.quorate.consensus.raft.storage.Home;
import io.quorate.consensus.raft.storage.Journal;
import io.quorate.consensus.raft.storage.LogOpening;
import io.quorate.consensus.raft.storage.MemoryJournal;
import io.quorate.consensus.raft.storage.SnapshotFiles;
import io.quorate.consensus.raft.storage.WalJournal;
import io.quorate.consensus.replica.OwnMachine;
import io.quorate.core.Environment;
import io.quorate.core.EventLoop;
import io.quorate.core.NodeId;
import io.quorate.core.Registration;
import io.quorate.core.callback.Failures;
import io.quorate.core.callback.Reply;
import io.quorate.core.callback.Scope;
import io.quorate.core.codec.ByteReader;
import io.quorate.core.codec.ByteWriter;
import io.quorate.core.codec.MalformedException;
import io.quorate.core.storage.NoSpaceException;
import io.quorate.core.storage.Storage;
import io.quorate.core.storage.StorageException;
import io.quorate.core.transport.Endpoint;
import io.quorate.core.transport.Handler;
import io.quorate.core.transport.Request;
import io.quorate.core.wal.DurabilityListener;
import io.quorate.core.wal.LogicalLog;
import io.quorate.core.wal.WriteAheadLog;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Optional;
import java.util.Set;
import java.util.SortedSet;
import java.util.TreeSet;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.ConcurrentMap;
import java.util.concurrent.ConcurrentSkipListSet;
import java.util.concurrent.Executor;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * The resources that all groups of a node share: its log, its endpoint, its loops. Users see it as
 * {@link Raft}.
 */
public final class NodeHost {
  private static final Logger log = LoggerFactory.getLogger(NodeHost.class);
  private static final String SERVICE = "raft";

  private final Environment environment;
  private final RaftOptions options;
  private final EventLoop loop;
  private final EventLoop applyLoop;
  private final Storage storage;
  private final CompletableFuture<Void> opened = new CompletableFuture<>();

  /** Null until the log is open, and always null without durability. Written by the loop. */
  private WriteAheadLog wal;

  private final WalJournal.Syncs syncs = new WalJournal.Syncs();

  /** Null until this node's previous host has ended. */
  private volatile Endpoint endpoint;

  private final ClientRequests requests = new ClientRequests(id -> this.drivers.get(id));
  private final MessageEncoder encoder = new MessageEncoder();
  private final Ticker ticker;
  private final Pulse pulse;
  private final GroupMemory memory;
  private final Scope scope;

  /** Null until the log is open, and always null without durability. Written by the loop. */
  private DiskSpace disk;

  /** The drivers by group id. Written by the loop. */
  private final LinkedHashMap<Long, RaftDriver<?, ?>> drivers = new LinkedHashMap<>();

  /** The drivers with an open {@link RaftNode}, by group name. */
  private final ConcurrentMap<String, RaftDriver<?, ?>> running = new ConcurrentHashMap<>();

  /** Groups whose data is being deleted. */
  private final Set<String> deleting = new ConcurrentSkipListSet<>();

  /** Set before any group starts. */
  private Member member;

  /** Groups that must fetch their data from other nodes. Set before any group starts. */
  private SortedSet<String> fetching = new TreeSet<>();

  private volatile boolean closed;

  /** Completes when the endpoint is open. */
  private final CompletableFuture<Void> joined = new CompletableFuture<>();

  /** Completes when all groups and the log have closed. */
  private final CompletableFuture<Void> ended = new CompletableFuture<>();

  private boolean openingLog;

  /** Holds the present host of a node, if any. */
  private static final class Holder {
    private NodeHost current;
  }

  private NodeHost(Environment environment, RaftOptions options) {
    this.environment = environment;
    this.options = options;
    this.loop = environment.eventLoop(ClientService.LOOP);
    this.applyLoop = environment.eventLoop("raft-apply");
    this.storage = options.durable() ? environment.storage() : Storage.inMemory();
    this.ticker =
        new Ticker(
            loop, environment.clock()::monotonicNanos, options.electionTimeout().toNanos() / 24);
    this.pulse = new Pulse(this);
    this.memory = new GroupMemory(environment);
    this.scope = new Scope(loop, environment.clock(), "raft");
  }

  GroupMemory memory() {
    return memory;
  }

  /** The size of the log that a group keeps after its snapshot. */
  long retainedLogBytes() {
    return isDiskFull() ? 0 : memory.retainedBytes(drivers.size());
  }

  private boolean isDiskFull() {
    return disk != null && disk.isFull();
  }

  /** As {@link DiskSpace#isLow}. */
  boolean isDiskLow() {
    return disk != null && disk.isLow();
  }

  /** As {@link DiskSpace#committed}. */
  void committed(long bytes) {
    if (disk != null) {
      disk.committed(bytes);
    }
  }

  /** The life of this host on its loop. */
  Scope scope() {
    return scope;
  }

  /** Makes groups truncate their logs if these take too much memory, or the disk is full. */
  void relieveMemory() {
    memory.relieve(drivers.values());
    if (disk != null) {
      disk.check();
    }
  }

  /**
   * Returns the host of the node, and opens it if necessary. Fails if it is open with other
   * options.
   */
  public static NodeHost open(Environment environment, Optional<RaftOptions> options) {
    Holder holder = environment.shared(Holder.class, Holder::new);
    synchronized (holder) {
      NodeHost open = holder.current;
      if (open != null && !open.closed) {
        if (options.isPresent() && !options.get().equals(open.options)) {
          throw new IllegalStateException(
              "raft is open on node "
                  + environment.self()
                  + " with other options: "
                  + open.options);
        }
        return open;
      }
      NodeHost raft = new NodeHost(environment, options.orElseGet(RaftOptions::defaults));
      holder.current = raft;
      Registration ending = environment.onClose(raft::end);
      raft.ended.whenComplete((done, error) -> ending.close());
      if (open == null || open.ended.isDone()) {
        raft.join();
      } else {
        open.ended.whenComplete((done, error) -> raft.join());
      }
      return raft;
    }
  }

  private void join() {
    if (!closed) {
      endpoint = environment.transport().open(SERVICE, loop, new Messages());
      ClientService.of(environment).serve(requests);
      onLoop(this::openLog);
      LeaderZone.start(scope, environment, options, drivers.values());
    }
    joined.complete(null);
  }

  /**
   * Completes when the log is open; fails with {@link StorageException} if the log belongs to
   * another node, is damaged and must not be {@linkplain RaftOptions#repair repaired}, has a newer
   * format, or is in use.
   */
  public CompletableFuture<Void> opened() {
    return opened.copy();
  }

  /** The id of this node. */
  public NodeId self() {
    return environment.self();
  }

  /** The environment of this node. */
  public Environment environment() {
    return environment;
  }

  /**
   * Stops all groups: transfers their leadership, fails pending operations, then closes the log.
   * Returns at once. Idempotent.
   */
  public void close() {
    end();
  }

  private CompletableFuture<Void> end() {
    if (!closed) {
      closed = true;
      scope.close();
      onLoop(this::endNow);
    }
    return ended;
  }

  private void endNow() {
    ClientService.of(environment).end(requests);
    List.copyOf(drivers.values()).forEach(RaftDriver::leave);
    Endpoint open = endpoint;
    if (open != null) {
      // The next leader need not wait until all groups here have stopped.
      open.flush();
    }
    List.copyOf(drivers.values()).forEach(RaftDriver::close);
    if (open != null) {
      open.close();
    }
    opened.completeExceptionally(new RaftStoppedException("closed", null));
    if (wal != null) {
      release(wal);
    } else if (!openingLog) {
      ended.complete(null);
    }
  }

  private void release(WriteAheadLog log) {
    log.shutdown().whenComplete((done, error) -> ended.complete(null));
  }

  /** Runs {@code task} on the loop; does nothing once the loop has ended. */
  private void onLoop(Runnable task) {
    if (!scope.offer(task)) {
      ended.complete(null);
    }
  }

  /**
   * Starts this node's part in {@code group}.
   *
   * @throws IllegalStateException if the group is running already, or the host is closed
   */
  public <C, R> RaftDriver<C, R> start(Group<C, R> group) {
    if (closed) {
      throw new IllegalStateException("raft is closed");
    }
    if (deleting.contains(group.name())) {
      throw new IllegalStateException("group " + group.name() + " is being deleted");
    }
    RaftDriver<C, R> driver = new RaftDriver<>(this, group);
    if (running.putIfAbsent(group.name(), driver) != null) {
      driver.memory().close();
      throw new IllegalStateException(
          "group "
              + group.name()
              + " is already open on node "
              + environment.self()
              + ": use that instance, or close it first");
    }
    if (group.machine() instanceof OwnMachine<C, R> own) {
      own.joined(new GroupReplica<>(this, group.name(), driver));
    }
    joined.whenComplete((done, error) -> onLoop(() -> add(group, driver)));
    return driver;
  }

  /**
   * Deletes the data of {@code group} on this node.
   *
   * @throws IllegalStateException if the group is open on this node, or being deleted
   */
  public CompletableFuture<Void> delete(String group) {
    if (!deleting.add(group)) {
      throw new IllegalStateException("group " + group + " is being deleted already");
    }
    if (running.containsKey(group)) {
      deleting.remove(group);
      throw new IllegalStateException(
          "group " + group + " is open on node " + environment.self() + ": close it first");
    }
    int random = environment.random("raft-deletion").nextInt();
    CompletableFuture<Void> deleted =
        scope.call(
            () ->
                opened
                    // Before any data is gone, so that a half deleted group has no vote either.
                    .thenRunAsync(() -> recordDeletion(group, random), blocking())
                    .thenComposeAsync(done -> deleteLog(group), loop)
                    .thenRunAsync(() -> new SnapshotFiles(storage, group).deleteAll(), blocking()));
    deleted.whenComplete((done, error) -> deleting.remove(group));
    return Reply.of(environment, deleted);
  }

  private void recordDeletion(String group, int random) {
    try {
      new Deletions(storage).add(group, random);
    } catch (NoSpaceException e) {
      // Operators delete groups because the disk is full.
      new SnapshotFiles(storage, group).truncateAll();
      new Deletions(storage).add(group, random);
    }
  }

  /** The groups with data on this node, open or not. */
  public CompletableFuture<SortedSet<String>> stored() {
    return Reply.of(
        environment, scope.call(() -> opened.thenApplyAsync(done -> listGroups(), blocking())));
  }

  private SortedSet<String> listGroups() {
    SortedSet<String> stored = new TreeSet<>(new Home(storage).groups());
    if (new SnapshotFiles(storage, Home.FIRST_LOG).ownFiles().isEmpty()) {
      stored.remove(Home.FIRST_LOG);
    }
    return stored;
  }

  private CompletableFuture<Void> deleteLog(String group) {
    if (wal == null) {
      return CompletableFuture.completedFuture(null);
    }
    LogicalLog log = wal.log(ClientService.idOf(group), loop);
    // The next sweep frees the files of the log.
    committed(0);
    return log.durable(log.delete());
  }

  /** The driver of a group on this node, or null. Call this on the loop. */
  RaftDriver<?, ?> driver(long id) {
    return drivers.get(id);
  }

  public RaftOptions options() {
    return options;
  }

  EventLoop loop() {
    return loop;
  }

  EventLoop applyLoop() {
    return applyLoop;
  }

  Executor blocking() {
    return environment.blockingExecutor("raft-snapshots");
  }

  /** This node with its directory id for {@code group}. Blocks; call this once the log is open. */
  Member member(String group) {
    return new Member(member.id(), new Deletions(storage).birth(group, member.birth()));
  }

  /** The initial members of a group that has no log here. */
  Electorate firstMembers(Group<?, ?> group) {
    return wasRepaired(group.name()) ? Electorate.of(List.of()) : group.members();
  }

  /** Returns whether damaged data of {@code group} has been set aside on this node. */
  boolean wasRepaired(String group) {
    return fetching.contains(group);
  }

  Storage storage() {
    return storage;
  }

  Endpoint endpoint() {
    return endpoint;
  }

  /** For use on the loop only. */
  MessageEncoder encoder() {
    return encoder;
  }

  /** For use on the loop only. */
  Ticker ticker() {
    return ticker;
  }

  /** For use on the loop only. */
  public Pulse pulse() {
    return pulse;
  }

  Journal journal(String group, Journal.Durable listener) {
    return wal == null
        ? new MemoryJournal(loop, listener)
        : new WalJournal(wal.log(ClientService.idOf(group), loop), syncs, listener);
  }

  /** Writes the start of every message: the id of its group. */
  void writeHeader(ByteWriter out, long groupId) {
    out.int64(groupId);
  }

  public void remove(String group, RaftDriver<?, ?> driver) {
    running.remove(group, driver);
    onLoop(
        () -> {
          driver.leave();
          endpoint.flush();
          driver.close();
          drivers.values().remove(driver);
        });
  }

  private void openLog() {
    if (closed) {
      return;
    }
    if (!options.durable()) {
      log.warn(
          "raft log and votes are in memory only, a restart loses them node={}",
          environment.self());
      long nonce = environment.random("raft-birth").nextLong();
      member = new Member(environment.self(), LogOpening.birthOf(nonce));
      opened.complete(null);
      return;
    }
    openingLog = true;
    new LogOpening(
            environment,
            Settings.wal(options, "raft of node " + environment.self()),
            options.repair(),
            loop,
            blocking())
        .run()
        .whenComplete(
            (log, error) -> {
              openingLog = false;
              if (error != null) {
                opened.completeExceptionally(Failures.cause(error));
                if (closed) {
                  ended.complete(null);
                }
              } else if (closed) {
                release(log.log());
              } else {
                begin(log);
              }
            });
  }

  private void begin(LogOpening.Opened log) {
    wal = log.log();
    disk = new DiskSpace(scope, environment, wal, drivers.values());
    fetching = log.fetching();
    member = new Member(environment.self(), log.birth());
    wal.listen(loop, new Durability());
    opened.complete(null);
  }

  private void add(Group<?, ?> group, RaftDriver<?, ?> driver) {
    if (closed) {
      driver.close();
      return;
    }
    if (drivers.putIfAbsent(group.id(), driver) != null) {
      driver.fail(
          "cannot start", new IllegalStateException("the group is already running on this node"));
      return;
    }
    pulse.greet(group.members().membersBesides(environment.self()));
    opened.whenComplete(
        (done, error) -> {
          if (error != null) {
            driver.fail("cannot open the log", error);
          } else {
            driver.start();
          }
        });
  }

  private final class Durability implements DurabilityListener {
    @Override
    public void durable(long position) {
      syncs.durable(position);
    }

    @Override
    public void failed(StorageException cause) {
      List.copyOf(drivers.values()).forEach(driver -> driver.failed(cause));
    }
  }

  private final class Messages implements Handler {
    @Override
    public void onMessage(NodeId from, byte[] payload) {
      try {
        ByteReader in = new ByteReader(payload);
        long group = in.int64();
        if (group == Pulse.GROUP) {
          pulse.received(from, in);
          return;
        }
        if (group == Pulse.QUESTION) {
          pulse.asked(from);
          return;
        }
        RaftDriver<?, ?> driver = drivers.get(group);
        if (driver != null) {
          driver.received(from, in);
        }
      } catch (MalformedException e) {
        log.warn("raft message dropped from={} reason={}", from, e.getMessage());
      }
    }

    @Override
    public void onRequest(Request request) {
      try {
        ByteReader in = new ByteReader(request.payload());
        RaftDriver<?, ?> driver = drivers.get(in.int64());
        if (driver == null) {
          request.refuse("no such group here");
        } else {
          driver.relay().requested(request, in);
        }
      } catch (MalformedException e) {
        log.warn("raft request refused from={} reason={}", request.from(), e.getMessage());
        request.refuse(e.getMessage());
      }
    }
  }
}
