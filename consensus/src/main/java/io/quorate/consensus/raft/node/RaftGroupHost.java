package io.quorate.consensus.raft.node;

import io.quorate.consensus.raft.Raft;
import io.quorate.consensus.raft.RaftNode;
import io.quorate.consensus.raft.RaftOptions;
import io.quorate.consensus.raft.RaftStoppedException;
import io.quorate.consensus.raft.apply.LocalGroupConfig;
import io.quorate.consensus.raft.client.ClientService;
import io.quorate.consensus.raft.storage.GroupDeletionMarkers;
import io.quorate.consensus.raft.storage.Home;
import io.quorate.consensus.raft.storage.RaftLogOpener;
import io.quorate.consensus.raft.storage.SnapshotFiles;
import io.quorate.consensus.replica.InternalStateMachine;
import io.quorate.core.Environment;
import io.quorate.core.EventLoop;
import io.quorate.core.NodeId;
import io.quorate.core.Registration;
import io.quorate.core.callback.ReplyFuture;
import io.quorate.core.codec.ByteReader;
import io.quorate.core.codec.MalformedException;
import io.quorate.core.future.FailureInspector;
import io.quorate.core.lifecycle.ClosingStage;
import io.quorate.core.lifecycle.Scope;
import io.quorate.core.storage.NoSpaceException;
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
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Opens and closes the groups of a node and the {@linkplain RaftNodeResources resources} that they
 * share, and passes each message to its group. Users see it as {@link Raft}.
 */
public final class RaftGroupHost {
  private static final Logger log = LoggerFactory.getLogger(RaftGroupHost.class);

  /** Precedes the name of the node in the identity of its log. */
  static final String IDENTITY = "raft of node ";

  private final Environment environment;
  private final RaftOptions options;
  private final EventLoop loop;
  private final RaftNodeResources node;
  private final LogCompactionScheduler compaction;
  private final Scope scope;
  private final CompletableFuture<Void> opened = new CompletableFuture<>();
  private final ClientRequestDispatcher requests =
      new ClientRequestDispatcher(id -> this.drivers.get(id));

  /** The drivers by group id. Written by the loop. */
  private final LinkedHashMap<Long, RaftDriver<?, ?>> drivers = new LinkedHashMap<>();

  /** The drivers with an open {@link RaftNode}, by group name. */
  private final ConcurrentMap<String, RaftDriver<?, ?>> running = new ConcurrentHashMap<>();

  /** Groups whose data is being deleted. */
  private final Set<String> deleting = new ConcurrentSkipListSet<>();

  /** Groups that this host has closed, and whose data is still on the disk. */
  private final Set<String> closedGroups = new ConcurrentSkipListSet<>();

  private volatile boolean closed;

  /** Completes when the endpoint is open. */
  private final CompletableFuture<Void> joined = new CompletableFuture<>();

  /** Completes when all groups and the log have closed. */
  private final CompletableFuture<Void> ended = new CompletableFuture<>();

  /** Completes with {@link #ended}, unless the log fails first. */
  private final CompletableFuture<Void> outcome = ended.copy();

  private boolean openingLog;

  /** Holds the present host of a node, if any. */
  private static final class Holder {
    private RaftGroupHost current;
  }

  private RaftGroupHost(Environment environment, RaftOptions options) {
    this.environment = environment;
    this.options = options;
    GroupMemory memory = new GroupMemory(environment);
    this.compaction = new LogCompactionScheduler(environment, memory);
    this.node = new RaftNodeResources(environment, options, memory, compaction);
    this.loop = node.loop();
    this.scope = new Scope(loop, environment.clock(), "raft");
  }

  /**
   * Returns the host of the node, and opens it if necessary. Fails if it is open with other
   * options.
   */
  public static RaftGroupHost open(Environment environment, Optional<RaftOptions> options) {
    Holder holder = environment.shared(Holder.class, Holder::new);
    synchronized (holder) {
      RaftGroupHost open = holder.current;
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
      RaftGroupHost raft = new RaftGroupHost(environment, options.orElseGet(RaftOptions::defaults));
      holder.current = raft;
      Registration ending = ClosingStage.COMPONENTS.add(environment, raft::end);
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
      node.openEndpoint(new Messages());
      ClientService.of(environment).serve(requests);
      onLoop(this::openLog);
      LeaderZoneMonitor.start(scope, environment, options, drivers.values());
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

  /** Completes when this host has closed; fails when the log does. */
  public CompletableFuture<Void> outcome() {
    return ReplyFuture.ofEnd(environment, outcome);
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
    Endpoint open = node.endpoint();
    if (open != null) {
      // The next leader need not wait until all groups here have stopped.
      open.flush();
    }
    List.copyOf(drivers.values()).forEach(RaftDriver::close);
    if (open != null) {
      open.close();
    }
    opened.completeExceptionally(new RaftStoppedException("closed", null));
    if (node.wal().isPresent()) {
      release(node.wal().get());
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
  public <C, R> RaftDriver<C, R> start(LocalGroupConfig<C, R> group) {
    if (closed) {
      throw new IllegalStateException("raft is closed");
    }
    if (deleting.contains(group.name())) {
      throw new IllegalStateException("group " + group.name() + " is being deleted");
    }
    RaftDriver<C, R> driver = new RaftDriver<>(node, group);
    if (running.putIfAbsent(group.name(), driver) != null) {
      driver.state().memory().close();
      throw new IllegalStateException(
          "group "
              + group.name()
              + " is already open on node "
              + environment.self()
              + ": use that instance, or close it first");
    }
    if (group.machine() instanceof InternalStateMachine<C, R> own) {
      own.joined(
          new GroupReplica<>(
              driver.state(),
              driver.requestRouter(),
              driver.publishedStatus(),
              closedGroups.contains(group.name())));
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
    SnapshotFiles snapshots = new SnapshotFiles(node.storage(), group);
    CompletableFuture<Void> deleted =
        scope.call(() ->
            opened
                // Before any data is gone, so that a half deleted group has no vote either.
                .thenRunAsync(() -> recordDeletion(group, random), node.blocking())
                .thenComposeAsync(done -> deleteLog(group), loop)
                .thenRunAsync(snapshots::deleteAll, node.blocking()));
    deleted.whenComplete((done, error) -> {
      if (error == null) {
        closedGroups.remove(group);
      }
      deleting.remove(group);
    });
    return ReplyFuture.of(environment, deleted);
  }

  private void recordDeletion(String group, int random) {
    try {
      new GroupDeletionMarkers(node.storage()).add(group, random);
    } catch (NoSpaceException e) {
      // Operators delete groups because the disk is full.
      new SnapshotFiles(node.storage(), group).truncateAll();
      new GroupDeletionMarkers(node.storage()).add(group, random);
    }
  }

  /** The groups with data on this node, open or not. */
  public CompletableFuture<SortedSet<String>> stored() {
    return ReplyFuture.of(
        environment,
        scope.call(() -> opened.thenApplyAsync(done -> listGroups(), node.blocking())));
  }

  private SortedSet<String> listGroups() {
    SortedSet<String> stored = new TreeSet<>(new Home(node.storage()).groups());
    if (new SnapshotFiles(node.storage(), Home.FIRST_LOG).ownFiles().isEmpty()) {
      stored.remove(Home.FIRST_LOG);
    }
    return stored;
  }

  private CompletableFuture<Void> deleteLog(String group) {
    if (node.wal().isEmpty()) {
      return CompletableFuture.completedFuture(null);
    }
    LogicalLog log = node.wal().get().log(ClientService.idOf(group), loop);
    // The next sweep frees the files of the log.
    compaction.appended(0);
    return log.durable(log.delete());
  }

  public RaftOptions options() {
    return options;
  }

  /** The number of resting groups of this node. Any thread. */
  public int restingGroups() {
    return node.heartbeats().restingGroups();
  }

  public void remove(String group, RaftDriver<?, ?> driver) {
    if (options.durable()) {
      closedGroups.add(group);
    }
    running.remove(group, driver);
    onLoop(() -> {
      driver.leave();
      // There is no endpoint while the node's former log is closing.
      Optional.ofNullable(node.endpoint()).ifPresent(Endpoint::flush);
      driver.close();
      drivers.values().remove(driver);
      compaction.remove(driver.snapshots());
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
      node.useMemory();
      opened.complete(null);
      return;
    }
    openingLog = true;
    new RaftLogOpener(
            environment,
            DerivedRaftOptions.wal(options, IDENTITY + environment.self()),
            options.repair(),
            loop,
            node.blocking())
        .run()
        .whenComplete((log, error) -> {
          openingLog = false;
          if (error != null) {
            opened.completeExceptionally(FailureInspector.cause(error));
            outcome.completeExceptionally(FailureInspector.cause(error));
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

  private void begin(RaftLogOpener.Opened log) {
    node.useLog(log);
    compaction.watchDisk(scope, log.log());
    log.log().listen(loop, new Durability());
    opened.complete(null);
  }

  private void add(LocalGroupConfig<?, ?> group, RaftDriver<?, ?> driver) {
    if (closed || driver.state().isStopped()) {
      driver.close();
      return;
    }
    if (drivers.putIfAbsent(group.id(), driver) != null) {
      driver.fail(
          "cannot start", new IllegalStateException("the group is already running on this node"));
      return;
    }
    compaction.add(driver.snapshots());
    node.heartbeats().greet(group.members().membersBesides(environment.self()));
    opened.whenComplete((done, error) -> {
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
      node.durable(position);
    }

    @Override
    public void failed(StorageException cause) {
      List.copyOf(drivers.values()).forEach(driver -> driver.failed(cause));
      outcome.completeExceptionally(cause);
    }
  }

  private final class Messages implements Handler {
    @Override
    public void onMessage(NodeId from, byte[] payload) {
      try {
        ByteReader in = new ByteReader(payload);
        long group = in.int64();
        if (group == NodeHeartbeatMonitor.GROUP) {
          node.heartbeats().received(from, in);
          return;
        }
        if (group == SlowLinkMonitor.NOTICE) {
          node.slowLinks().received(from);
          return;
        }
        if (group == NodeHeartbeatMonitor.QUESTION) {
          node.heartbeats().asked(from);
          return;
        }
        RaftDriver<?, ?> driver = drivers.get(group == ChainRouter.GROUP ? in.int64() : group);
        if (driver != null && group == ChainRouter.GROUP) {
          driver.receivedInChain(from, in);
        } else if (driver != null) {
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
        } else if (!GroupRights.refuse(driver, request, ClientService.COMMANDS, in)) {
          driver.forwarder().requested(request, in);
        }
      } catch (MalformedException e) {
        log.warn("raft request refused from={} reason={}", request.from(), e.getMessage());
        request.refuse(e.getMessage());
      }
    }
  }
}
