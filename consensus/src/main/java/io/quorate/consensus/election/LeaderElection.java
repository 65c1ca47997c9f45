package io.quorate.consensus.election;

import io.quorate.consensus.raft.Raft;
import io.quorate.consensus.raft.RaftNode;
import io.quorate.consensus.store.ConsistentStore;
import io.quorate.core.NodeId;
import io.quorate.core.RefusedException;
import io.quorate.core.Registration;
import io.quorate.core.argument.DurationClamp;
import io.quorate.core.argument.Text;
import io.quorate.core.cluster.ClusterNode;
import java.time.Duration;
import java.util.Collection;
import java.util.Objects;
import java.util.Optional;
import java.util.OptionalLong;
import java.util.concurrent.CompletableFuture;
import java.util.function.Consumer;

/**
 * Elects one of a group's nodes, or one of all processes that use a store.
 *
 * <p>At most one node leads in a term, and the term is its fencing token: a system that receives
 * tokens refuses those below the highest that it has seen, so a paused leader cannot interfere with
 * its successor. {@link #confirm} asks a majority whether this node still leads.
 *
 * <p>An election has a lease: one node's leadership ends before the next begins, provided that no
 * clock runs more than a tenth faster than another.
 *
 * <p>Safe for use by many threads.
 *
 * <p>In a Raft group of its own, each leader, even the first, waits for 1.1 leases before it gets
 * its token, and the group sends heartbeats even while it is idle. A lease of zero avoids both, but
 * a deposed leader may then still act while its successor begins.
 */
public final class LeaderElection implements ClusterNode.Election {
  private static final Duration MIN_LEASE = Duration.ofMillis(100);
  private static final Duration MIN_DEFAULT_LEASE = Duration.ofSeconds(2);
  private static final int ELECTION_TIMEOUTS_PER_LEASE = 4;

  private final Candidacy seat;

  private LeaderElection(Candidacy seat) {
    this.seat = seat;
  }

  /**
   * Joins the election called {@code name} among {@code members}, of which this node is one. The
   * lease is four election time-outs, and at least 2 seconds. Nodes with different time-outs must
   * therefore pass a lease.
   */
  public static LeaderElection open(Raft raft, String name, Collection<NodeId> members) {
    Duration lease = raft.options().electionTimeout().multipliedBy(ELECTION_TIMEOUTS_PER_LEASE);
    return open(
        raft, name, members, lease.compareTo(MIN_DEFAULT_LEASE) > 0 ? lease : MIN_DEFAULT_LEASE);
  }

  /**
   * As {@link #open(Raft, String, Collection)}, with another lease.
   *
   * @param lease how long a leader that is cut off keeps leading, and how long its successor waits;
   *     the same on all nodes; 0 for no lease. With less than a few election time-outs, leaders on
   *     a busy machine step down
   */
  public static LeaderElection open(
      Raft raft, String name, Collection<NodeId> members, Duration lease) {
    if (lease.isNegative()) {
      throw new IllegalArgumentException("lease must not be negative, was " + lease);
    }
    return new LeaderElection(GroupCandidacy.join(raft, name, members, DurationClamp.countable(lease)));
  }

  /**
   * Joins the election called {@code name} among all processes that use {@code store}, in its group
   * or {@linkplain ConsistentStore#remote outside}. Leaderships never overlap.
   *
   * @param lease how long others wait for a leader that is silent, in log time; at least 100 ms
   */
  public static LeaderElection open(
      ConsistentStore<String, String> store, String name, Duration lease) {
    if (lease.compareTo(MIN_LEASE) < 0) {
      throw new IllegalArgumentException("lease must be at least " + MIN_LEASE + ", was " + lease);
    }
    return new LeaderElection(
        new StoreCandidacy(store, Text.requireName("election", name), DurationClamp.countable(lease)).begin());
  }

  /**
   * Completes once this process has reached a working group, however long that takes; the winner
   * may not be known yet. Fails if the election ends first.
   */
  @Override
  public CompletableFuture<Void> ready() {
    return seat.participation().ready();
  }

  /**
   * Completes once this process has left the election. Fails if an error, such as a broken disk,
   * has stopped the group on this node.
   */
  @Override
  public CompletableFuture<Void> ended() {
    return seat.participation().ended();
  }

  /** Returns whether this node leads, as far as it knows. */
  public boolean isLeader() {
    return fencingToken().isPresent();
  }

  /** The current leader, as far as this node knows. */
  @Override
  public Optional<NodeId> leader() {
    return seat.leader();
  }

  /** The token of this node's leadership; empty if it does not lead. */
  public OptionalLong fencingToken() {
    return seat.token();
  }

  /**
   * Asks a majority whether this node leads; returns the token if it did at some time after the
   * call, otherwise fails with {@link RefusedException}.
   */
  public CompletableFuture<Long> confirm() {
    return seat.confirm();
  }

  /**
   * Tells {@code listener} this node's token when it begins to lead, and empty when it leads no
   * more; first how things are now. One call at a time; it may block or throw without affecting
   * other listeners. One that falls behind goes on with the newest state.
   *
   * @return ends it
   */
  @Override
  public Registration listen(Consumer<? super OptionalLong> listener) {
    return seat.listen(Objects.requireNonNull(listener, "listener"));
  }

  /** Lets another node lead. */
  @Override
  public CompletableFuture<Void> resign() {
    return seat.resign();
  }

  /**
   * The group underneath.
   *
   * @throws IllegalStateException if this node is not in it
   */
  public RaftNode<?, ?, ?> node() {
    return seat.node();
  }

  @Override
  public void close() {
    seat.close();
  }
}
