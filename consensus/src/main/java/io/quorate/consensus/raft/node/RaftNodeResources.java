package io.quorate.consensus.raft.node;

import io.quorate.consensus.raft.RaftOptions;
import io.quorate.consensus.raft.apply.LocalGroupConfig;
import io.quorate.consensus.raft.client.ClientService;
import io.quorate.consensus.raft.core.Electorate;
import io.quorate.consensus.raft.core.MemberIncarnation;
import io.quorate.consensus.raft.storage.BatchFileJournal;
import io.quorate.consensus.raft.storage.GroupDeletionMarkers;
import io.quorate.consensus.raft.storage.Journal;
import io.quorate.consensus.raft.storage.MemoryGroupJournal;
import io.quorate.consensus.raft.storage.RaftLogOpener;
import io.quorate.consensus.raft.storage.WalJournal;
import io.quorate.consensus.replica.InternalStateMachine;
import io.quorate.core.Environment;
import io.quorate.core.EventLoop;
import io.quorate.core.lifecycle.LoopPool;
import io.quorate.core.lifecycle.Scope;
import io.quorate.core.rights.PeerAuthorizer;
import io.quorate.core.storage.Storage;
import io.quorate.core.transport.Endpoint;
import io.quorate.core.transport.Handler;
import io.quorate.core.wal.WriteAheadLog;
import java.util.List;
import java.util.Optional;
import java.util.SortedSet;
import java.util.TreeSet;
import java.util.concurrent.Executor;

/**
 * The loops, the endpoint, the log and the memory that all groups of a node share. The {@link
 * RaftGroupHost} opens and closes them. Owned by the host's loop, unless stated otherwise.
 */
public final class RaftNodeResources {
  public static final String SERVICE = "raft";

  /** Frees the memory and the disk space that the logs of all groups take. */
  public interface Compaction {
    /** As {@link DiskSpaceReclaimer#isLow}. */
    boolean isDiskLow();

    /** The size of the log that a group keeps after its snapshot. */
    long retainedLogBytes();

    /** As {@link DiskSpaceReclaimer#appended}. */
    void appended(long bytes);

    /** Makes groups truncate their logs if these take too much memory, or the disk is full. */
    void relieve();
  }

  private final Environment environment;
  private final PeerAuthorizer rights;
  private final RaftOptions options;
  private final GroupMemory memory;
  private final Compaction compaction;
  private final EventLoop loop;
  private final Storage storage;
  private final GroupTicker ticker;
  private final SlowLinkMonitor slowLinks;
  private final NodeHeartbeatMonitor heartbeats;
  private final BusyLeaderDetector busyLeaders;
  private final MessageEncoder encoder = new MessageEncoder();
  private final WalJournal.Syncs syncs;

  /** Null until this node's previous host has ended. */
  private volatile Endpoint endpoint;

  /** Null until the log is open, and always null without durability. */
  private WriteAheadLog wal;

  /** The id of this node's directory. Set before any group starts. */
  private long birth;

  /** Groups that must fetch their data from other nodes. Set before any group starts. */
  private SortedSet<String> fetching = new TreeSet<>();

  /** Groups of which this node is to become the only voter. Owned by the loop. */
  private final SortedSet<String> recovering = new TreeSet<>();

  RaftNodeResources(
      Environment environment, RaftOptions options, GroupMemory memory, Compaction compaction) {
    this.environment = environment;
    this.rights = PeerAuthorizer.of(environment);
    this.options = options;
    this.memory = memory;
    this.compaction = compaction;
    this.loop = environment.eventLoop(ClientService.LOOP);
    this.syncs = new WalJournal.Syncs(environment.clock());
    this.storage = options.durable() ? environment.storage() : Storage.inMemory();
    this.ticker =
        new GroupTicker(
            loop, environment.clock()::monotonicNanos, options.electionTimeout().toNanos() / 24);
    this.busyLeaders = new BusyLeaderDetector(environment.clock().monotonicNanos());
    this.slowLinks = new SlowLinkMonitor(environment, options, this::endpoint);
    this.heartbeats = new NodeHeartbeatMonitor(environment, options, this::endpoint, slowLinks);
  }

  /** Opens the endpoint of all groups. */
  void openEndpoint(Handler handler) {
    endpoint = environment.transport().open(SERVICE, loop, handler);
  }

  /** Makes the groups write to {@code opened}. */
  void useLog(RaftLogOpener.Opened opened) {
    wal = opened.log();
    fetching = opened.fetching();
    recovering.addAll(opened.recovering());
    birth = opened.birth();
  }

  /** Makes the groups keep their logs in memory. */
  void useMemory() {
    birth = RaftLogOpener.birthOf(environment.random("raft-birth").nextLong());
  }

  public Environment environment() {
    return environment;
  }

  public RaftOptions options() {
    return options;
  }

  public GroupMemory memory() {
    return memory;
  }

  public Compaction compaction() {
    return compaction;
  }

  EventLoop loop() {
    return loop;
  }

  EventLoop applyLoop(String group) {
    return LoopPool.loop(environment, InternalStateMachine.LOOP, group);
  }

  public Executor blocking() {
    return environment.blockingExecutor("raft-snapshots");
  }

  public Storage storage() {
    return storage;
  }

  GroupTicker ticker() {
    return ticker;
  }

  SlowLinkMonitor slowLinks() {
    return slowLinks;
  }

  BusyLeaderDetector busyLeaders() {
    return busyLeaders;
  }

  NodeHeartbeatMonitor heartbeats() {
    return heartbeats;
  }

  MessageEncoder encoder() {
    return encoder;
  }

  Endpoint endpoint() {
    return endpoint;
  }

  /** The log of all groups; empty until it is open, and without durability. */
  Optional<WriteAheadLog> wal() {
    return Optional.ofNullable(wal);
  }

  Journal journal(LocalGroupConfig<?, ?> group, Scope scope, Journal.Durable listener) {
    if (wal == null) {
      return new MemoryGroupJournal(loop, listener);
    }
    return new BatchFileJournal(
        new WalJournal(wal.log(ClientService.idOf(group.name()), loop), syncs, listener),
        group.machine() instanceof InternalStateMachine<?, ?> own
            ? own.batchFiles()
            : Optional.empty(),
        environment,
        group.name(),
        scope);
  }

  /** Reports to the journals that the log is durable up to {@code position}. */
  void durable(long position) {
    syncs.durable(position);
  }

  /** The usual time of a sync of the log; 0 before the first, or without a disk. */
  long syncNanos() {
    return syncs.usualNanos();
  }

  /** This node with its directory id for {@code group}. Blocks; call this once the log is open. */
  MemberIncarnation member(String group) {
    return new MemberIncarnation(
        environment.self(), new GroupDeletionMarkers(storage).birth(group, birth));
  }

  /** The initial members of a group that has no log here. */
  Electorate firstMembers(LocalGroupConfig<?, ?> group) {
    return wasRepaired(group.name()) ? Electorate.of(List.of()) : group.members();
  }

  /** Returns true, once, if an operator has ordered the recovery of {@code group}. */
  boolean takeRecoveryOrder(String group) {
    return recovering.remove(group);
  }

  /** Returns whether damaged data of {@code group} has been set aside on this node. */
  boolean wasRepaired(String group) {
    return fetching.contains(group);
  }

  public PeerAuthorizer rights() {
    return rights;
  }
}
