package io.quorate.replication.replica;

import io.quorate.core.NodeId;
import java.util.Collection;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;
import java.util.TreeSet;
import java.util.function.IntUnaryOperator;

/**
 * Decides, from what is known of the peers, how far others may rely on this replica. Pure.
 *
 * <p>It <em>has caught up</em>, and may stand for what was acknowledged, once it has compared
 * itself with so many serving members of each of its sets that every write quorum had one of them;
 * or once every other member has said that its disk was never used, as its own: then the cluster is
 * new. Not fewer will do: of three members of which two have lost their disks, the third may hold
 * what was acknowledged. A member of a new cluster takes no writes before the cluster <em>is
 * formed</em>: before so many serve that the others can catch up with them, who would find a used
 * disk otherwise.
 *
 * <p>A disk that is an old copy lacks what was acknowledged since. It counts again once it was
 * compared with as many serving members as a new disk, or with all members, whatever they are like:
 * so a cluster whose every disk was copied goes on.
 *
 * <p>While keys move, it <em>is prepared</em>, and may take writes of keys that come to it, once it
 * knows what was forgotten by so many sources that none can have forgotten more. And it <em>has
 * received</em> its keys once it has compared itself with so many serving sources of each of them,
 * all of the new epoch, that every quorum of the epoch before had one of them: then it holds all
 * that was acknowledged under that epoch, and nothing can be any more. Keys that stay where they
 * are need no comparison.
 *
 * <p>A write at a weaker level may be on one source alone. So the move <em>is complete</em> here
 * only once this replica has also compared itself with every source that gives up keys, unless that
 * source does not serve or has failed for a while.
 */
final class CatchUp {
  /** The wait for an unreachable source that stays: it hands its writes over when it returns. */
  private static final long STAYING_NANOS = 1_000_000_000L;

  /** The wait for an unreachable source that is being removed. */
  private static final long LEAVING_NANOS = 5_000_000_000L;

  /** The wait for a source that answers and fails, and for a neighbour that may be restarting. */
  private static final long FAILING_NANOS = 60_000_000_000L;

  private final NodeId self;
  private final SyncQuorumRule quorums;
  private final Set<NodeId> serving = new TreeSet<>();
  private final Set<NodeId> unused = new TreeSet<>();
  private final Set<NodeId> compared = new TreeSet<>();
  /** Those that have said what they are like. */
  private final Set<NodeId> known = new TreeSet<>();
  /** Those that were compared with, serving or not. */
  private final Set<NodeId> examined = new TreeSet<>();
  /** The peers whose last question has failed because they cannot be reached. */
  private final Set<NodeId> unreachable = new TreeSet<>();

  /** The nodes that an operator has given up, until they answer again. Outlasts a topology. */
  private final Set<NodeId> abandoned = new TreeSet<>();

  private Topology topology;

  /** The sets of sources that include this node. */
  private List<List<NodeId>> own;

  /**
   * The sets of sources of moving keys that this node will hold; empty while none are new to it and
   * no other node has asked.
   */
  private List<List<NodeId>> arriving;

  /** The sources that give up keys and that are still awaited. */
  private final Set<NodeId> givers = new TreeSet<>();

  /** The first failure of each of {@link #givers}. */
  private final Map<NodeId, Long> failingSinceNanos = new TreeMap<>();

  private boolean caughtUp;
  private boolean formed;
  private boolean received;

  /** True if the move in progress may end with the keys of the sources that still serve. */
  private boolean acceptsLoss;

  /** True if this disk is an old copy. */
  private boolean isOldCopy;

  CatchUp(
      NodeId self,
      SyncQuorumRule quorums,
      Topology topology,
      boolean caughtUp,
      boolean used,
      boolean isOldCopy) {
    this.self = self;
    this.quorums = quorums;
    this.caughtUp = caughtUp;
    this.isOldCopy = isOldCopy;
    this.formed = caughtUp && used;
    begin(topology);
  }

  /**
   * Begins anew under another topology: what was known of the peers was known under the old one.
   */
  void begin(Topology topology) {
    this.topology = topology;
    this.own = topology.sourcesWith(self);
    this.arriving = topology.isReceiver(self) ? topology.sourcesFor(self) : List.of();
    givers.clear();
    givers.addAll(arriving.isEmpty() ? List.of() : topology.giversTo(self));
    failingSinceNanos.clear();
    acceptsLoss = false;
    serving.clear();
    unused.clear();
    compared.clear();
    known.clear();
    examined.clear();
    unreachable.clear();
    received = false;
  }

  /**
   * Compares this replica also for moving keys that it holds already. Another node may have to rely
   * on that if a receiver of these keys is down.
   */
  void include() {
    if (topology.isMoving() && arriving.isEmpty()) {
      arriving = topology.sourcesFor(self);
      received &= arriving.isEmpty();
      givers.addAll(topology.giversTo(self));
      givers.removeAll(compared);
    }
  }

  /** This disk is an old copy from now on: its node was away while keys have moved. */
  void becomeOldCopy() {
    caughtUp = false;
    isOldCopy = true;
  }

  boolean hasCaughtUp() {
    return caughtUp;
  }

  /** Returns whether it may take writes, as far as the age of the cluster goes. */
  boolean isFormed() {
    return formed;
  }

  boolean hasReceived() {
    return received;
  }

  /** Returns whether it has received its keys, including those that one source alone held. */
  boolean isComplete() {
    return received && givers.isEmpty();
  }

  /**
   * Records that a question to {@code peer}, or a comparison with it, has failed.
   *
   * @param isNeighbour whether reads within a zone rely on this replica in the place of the peer
   */
  void failed(NodeId peer, boolean isUnreachable, boolean isNeighbour, long nowNanos) {
    mark(unreachable, peer, isUnreachable);
    long patienceNanos = FAILING_NANOS;
    if (isUnreachable && topology.isLeaving(peer)) {
      patienceNanos = LEAVING_NANOS;
    } else if (isUnreachable && !isNeighbour) {
      patienceNanos = STAYING_NANOS;
    }
    if (givers.contains(peer)
        && nowNanos - failingSinceNanos.computeIfAbsent(peer, first -> nowNanos) >= patienceNanos) {
      givers.remove(peer);
    }
  }

  /** Returns whether there is anything left to compare for. */
  boolean isDone() {
    return caughtUp && formed && (isComplete() || !topology.isMoving()) || !concernsSelf();
  }

  /** The other nodes that this one has to know more about, sorted. */
  Set<NodeId> peers() {
    Set<NodeId> peers = new TreeSet<>(givers);
    if (!caughtUp || !formed) {
      own.forEach(peers::addAll);
    }
    if (!received) {
      arriving.forEach(peers::addAll);
    }
    peers.remove(self);
    return peers;
  }

  private boolean concernsSelf() {
    return topology.nodes().contains(self);
  }

  /** A peer of the same epoch has said what it is like. */
  void heard(NodeId peer, RepairMessage.Standing standing) {
    mark(serving, peer, standing.serving());
    mark(unused, peer, !standing.used());
    known.add(peer);
    unreachable.remove(peer);
    abandoned.remove(peer);
    if (!standing.serving()) {
      givers.remove(peer);
    }
  }

  /**
   * An unreachable peer that has never opened the store has an unused disk. The store begins without
   * such peers only if they are so few that each can later catch up with the others of its sets.
   */
  void openedOnlyBy(Collection<NodeId> holders) {
    long absent = topology.nodes().stream().filter(node -> !holders.contains(node)).count();
    if (own.stream().anyMatch(set -> set.size() - absent < quorums.catchUp(set.size()))) {
      return;
    }
    unreachable.stream()
        .filter(peer -> !known.contains(peer) && !isOldCopy)
        .forEach(peer -> mark(unused, peer, !holders.contains(peer)));
  }

  private static void mark(Set<NodeId> nodes, NodeId peer, boolean mark) {
    if (mark) {
      nodes.add(peer);
    } else {
      nodes.remove(peer);
    }
  }

  /** All that this replica shares with {@code peer} was compared. */
  void compared(NodeId peer) {
    examined.add(peer);
    if (serving.contains(peer)) {
      compared.add(peer);
      givers.remove(peer);
    }
  }

  boolean hasHeard(NodeId peer) {
    return serving.contains(peer);
  }

  /**
   * Returns whether to compare with {@code peer} next: with all that serve, and on an old copy, if
   * none of those is left, with the others too.
   */
  boolean isToBeCompared(NodeId peer) {
    if (serving.contains(peer)) {
      return !compared.contains(peer);
    }
    return isOldCopy
        && compared.containsAll(serving)
        && known.contains(peer)
        && !examined.contains(peer);
  }

  /**
   * Returns whether this disk is an old copy that has not caught up: what was deleted since it was
   * made, and forgotten, is still here.
   */
  boolean isOldCopy() {
    return isOldCopy && !caughtUp;
  }

  /**
   * Returns whether {@code peer} may have the keys of {@code set}. A serving peer does not get them
   * from an old copy that has not synced with a serving member of that set: deleted keys would come
   * back.
   */
  boolean mayGiveTo(NodeId peer, List<NodeId> set) {
    return !isOldCopy()
        || count(compared, set) > 0
        || known.contains(peer) && !serving.contains(peer);
  }

  /**
   * Looks again at what is known.
   *
   * @param used whether this replica's disk holds anything, or has
   */
  void consider(boolean used) {
    if (!caughtUp && isSource(self)) {
      caughtUp = own.stream().allMatch(set -> hasCaughtUpIn(set, used));
    }
    if (topology.isMoving() && concernsSelf() && !received && (caughtUp || !isSource(self))) {
      received =
          arriving.stream()
                  .allMatch(set -> allHave(List.of(set), compared, quorums::move) || hasRest(set))
              || acceptsLoss && peers().stream().noneMatch(this::isToBeCompared);
      caughtUp |= received;
    }
    formed |= caughtUp && (used || allHave(own, serving, quorums::catchUp));
  }

  /** Returns whether {@code node} is a source of any keys. */
  boolean isSource(NodeId node) {
    return topology.isSource(node);
  }

  /** Accepts the loss of the data that is missing here, as decided by an operator. */
  void acceptLoss() {
    caughtUp = true;
    formed = true;
    acceptsLoss = true;
  }

  /** Lets moves go on without {@code nodes}, as decided by an operator. */
  void abandon(Collection<NodeId> nodes) {
    abandoned.addAll(nodes);
  }

  /** Returns whether {@code set} has lost nodes, and this replica has all that the others serve. */
  private boolean hasRest(List<NodeId> set) {
    return count(abandoned, set) > 0
        && set.stream()
            .filter(peer -> !peer.equals(self) && !abandoned.contains(peer))
            .allMatch(peer -> compared.contains(peer) || isEmptyHanded(peer));
  }

  private boolean isEmptyHanded(NodeId peer) {
    return known.contains(peer) && !serving.contains(peer);
  }

  /** Returns whether too few replicas of some keys can give them to this replica. */
  boolean lacksSources() {
    if (!caughtUp && !isOldCopy && lacksSources(own, quorums::catchUp)) {
      return true;
    }
    return topology.isMoving() && !received && lacksSources(arriving, quorums::move);
  }

  private boolean lacksSources(List<List<NodeId>> sets, IntUnaryOperator needed) {
    Set<NodeId> possible = new TreeSet<>(topology.nodes());
    possible.removeIf(peer -> peer.equals(self) || unreachable.contains(peer) || isEmptyHanded(peer));
    return (knowsUsedDisk() || !unreachable.isEmpty()) && !allHave(sets, possible, needed);
  }

  private boolean hasCaughtUpIn(List<NodeId> set, boolean used) {
    // An empty copy has no keys that could come back, so it also catches up like a new disk.
    if (isOldCopy && (used || hasCopyCaughtUpIn(set))) {
      return hasCopyCaughtUpIn(set);
    }
    boolean isNew =
        !used && set.stream().allMatch(peer -> peer.equals(self) || unused.contains(peer));
    // A peer that has never opened the store was in no write quorum.
    long absent =
        set.stream().filter(peer -> unused.contains(peer) && !known.contains(peer)).count();
    return isNew || count(compared, set) + absent >= quorums.catchUp(set.size());
  }

  private boolean hasCopyCaughtUpIn(List<NodeId> set) {
    int needed = quorums.catchUp(set.size());
    long usedOnes = count(examined, set) - count(unused, set);
    // If all were compared with there is nobody left who could know better.
    return set.size() == 1
        || usedOnes == set.size() - 1
        || (needed == 0
            ? usedOnes > 0 || count(examined, set) == set.size() - 1
            : count(compared, set) >= needed);
  }

  /**
   * Returns whether this replica waits for others that wait too: all members of one of its sets
   * have answered, too few of them serve, and none of the rest ever will.
   */
  boolean isStuck() {
    return !caughtUp
        && !isOldCopy
        && own.stream()
            .anyMatch(
                set ->
                    count(known, set) == set.size() - 1
                        && count(unused, set) < set.size() - 1
                        && count(serving, set) < quorums.catchUp(set.size()));
  }

  /** Returns whether a peer has said that its disk was used. */
  boolean knowsUsedDisk() {
    return !unused.containsAll(known);
  }

  /** Returns whether it may take writes of keys that come to it. */
  boolean isPrepared() {
    return received || allHave(arriving, serving, quorums::move);
  }

  /**
   * Returns whether each of {@code sets} has enough members among {@code peers} and this replica.
   */
  private boolean allHave(
      List<List<NodeId>> sets, Collection<NodeId> peers, IntUnaryOperator needed) {
    for (List<NodeId> set : sets) {
      int here = caughtUp && set.contains(self) ? 1 : 0;
      if (here + count(peers, set) < needed.applyAsInt(set.size())) {
        return false;
      }
    }
    return true;
  }

  private static long count(Collection<NodeId> peers, List<NodeId> set) {
    return set.stream().filter(peers::contains).count();
  }
}
