package io.quorate.consensus.raft.node;

import io.quorate.consensus.raft.RaftStatus;
import io.quorate.consensus.raft.Role;
import io.quorate.consensus.raft.apply.EntryApplier;
import io.quorate.consensus.raft.apply.LocalGroupConfig;
import io.quorate.consensus.raft.client.GroupRoster;
import io.quorate.consensus.raft.core.Electorate;
import io.quorate.consensus.raft.core.Lease;
import io.quorate.consensus.raft.core.LogView;
import io.quorate.consensus.raft.core.RaftCore;
import io.quorate.consensus.raft.core.SnapshotMark;
import io.quorate.core.Environment;
import io.quorate.core.Registration;
import io.quorate.core.callback.ListenerRegistry;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.OptionalInt;
import java.util.function.Consumer;

/**
 * The state of a group that threads of the application can read without asking its loop. Written by
 * the loop.
 */
public final class PublishedGroupStatus<C, R> {
  private final EntryApplier<C, R> applier;
  private final RaftMeters meters;
  private final ListenerRegistry<RaftStatus> listeners;

  /** Listeners inside this library, which are called on the loop itself. */
  private final List<Consumer<RaftStatus>> followers = new ArrayList<>();

  private volatile RaftStatus status;

  /** Null while this node has none. */
  private volatile Lease lease;

  /** The commit index at the end of the last backlog, see {@link RaftCore#hasBacklog}. */
  private volatile long backlogIndex;

  /** See {@link RaftCore#loadedIndex}; the maximum until the core exists. */
  private volatile long loadedIndex = Long.MAX_VALUE;

  /** The digest of the {@link GroupRoster} of {@link #status}; empty until it is needed. */
  private OptionalInt rosterDigest = OptionalInt.empty();

  PublishedGroupStatus(
      Environment environment, LocalGroupConfig<C, R> group, EntryApplier<C, R> applier) {
    Electorate first = SnapshotMark.initial(group.members()).configuration();
    this.meters = new RaftMeters(environment.metrics(), group.name());
    this.applier = applier;
    this.status =
        new RaftStatus(Role.FOLLOWER, 0, Optional.empty(), 0, 0, 0, 0, first.configuration());
    this.listeners = ListenerRegistry.ofState(environment, "raft status");
  }

  RaftMeters meters() {
    return meters;
  }

  /** Any thread. */
  public RaftStatus status() {
    RaftStatus last = status;
    return new RaftStatus(
        last.role(),
        last.term(),
        last.leader(),
        meters.commitIndex(),
        applier.appliedIndex(),
        meters.lastIndex(),
        last.configurationIndex(),
        last.configuration());
  }

  /** The digest that each request of an outside client is compared with. On the loop. */
  int rosterDigest() {
    if (rosterDigest.isEmpty()) {
      rosterDigest = OptionalInt.of(GroupRoster.digestOf(GroupRoster.encode(status)));
    }
    return rosterDigest.getAsInt();
  }

  /** Adds {@code listener}, which first receives the current state. Call this on the loop. */
  public Registration listen(Consumer<? super RaftStatus> listener) {
    return listeners.add(listener, status());
  }

  /** Adds {@code follower}, which is called on the loop. Call this on the loop. */
  void follow(Consumer<RaftStatus> follower) {
    followers.add(follower);
    follower.accept(status());
  }

  /**
   * Returns whether the state as applied here may be shown to a linearizable reader that began
   * before {@code nowNanos}. Any thread.
   *
   * <p>The clock must have been read before this is called: a lease is revoked before a successor
   * is nominated, so this method either sees the revocation, or the lease was still valid at that
   * time.
   */
  boolean mayRead(long nowNanos) {
    Lease held = lease;
    return held != null && held.holds(nowNanos) && applier.appliedIndex() >= held.index();
  }

  /** Returns whether the state contains {@code index} and is not within a replay. Any thread. */
  boolean hasApplied(long index) {
    return applier.appliedIndex() >= Math.max(index, backlogIndex);
  }

  /**
   * Returns whether the committed entry at {@code index} came from this node's disk. Any thread.
   */
  boolean wasLoaded(long index) {
    return index <= loadedIndex;
  }

  /** Call this before any effect of the last step becomes visible. */
  void stepped(RaftCore core) {
    if (core.hasBacklog()) {
      backlogIndex = core.commitIndex();
    }
    if (loadedIndex != core.loadedIndex()) {
      loadedIndex = core.loadedIndex();
    }
    Lease next = core.lease();
    Lease last = lease;
    boolean changed =
        next == null || last == null
            ? next != last
            : next.untilNanos() != last.untilNanos() || next.index() != last.index();
    if (changed) {
      lease = next;
    }
  }

  /** Records the changes of the last step. */
  void update(RaftCore core) {
    LogView log = core.log();
    meters.indexes(core.commitIndex(), applier.appliedIndex(), log.lastIndex());
    RaftStatus last = status;
    if (last.role() == core.role()
        && last.term() == core.term()
        && last.leader().equals(core.leader())
        && last.configurationIndex() == log.configurationIndex()
        && (last.configurationIndex() > 0 || hasSameVoters(last, log))) {
      return;
    }
    show(
        new RaftStatus(
            core.role(),
            core.term(),
            core.leader(),
            core.commitIndex(),
            applier.appliedIndex(),
            log.lastIndex(),
            log.configurationIndex(),
            log.configuration().configuration()));
  }

  /** The initial members have no index of their own, and may be set after the start. */
  private static boolean hasSameVoters(RaftStatus last, LogView log) {
    return last.configuration().voters().size() == log.configuration().voters().size();
  }

  /** Records that the group has stopped on this node. */
  void stopped() {
    lease = null;
    RaftStatus last = status;
    show(
        new RaftStatus(
            Role.FOLLOWER,
            last.term(),
            Optional.empty(),
            last.commitIndex(),
            applier.appliedIndex(),
            last.lastIndex(),
            last.configurationIndex(),
            last.configuration()));
  }

  /** Notifies the followers of a change that the status does not show. */
  void wakeFollowers() {
    followers.forEach(follower -> follower.accept(status()));
  }

  private void show(RaftStatus next) {
    status = next;
    rosterDigest = OptionalInt.empty();
    meters.status(next);
    followers.forEach(follower -> follower.accept(next));
    listeners.tell(next);
  }
}
