package io.quorate.consensus.sharded;

import io.quorate.consensus.raft.Raft;
import io.quorate.consensus.raft.RaftNode;
import io.quorate.consensus.raft.RaftStatus;
import io.quorate.consensus.raft.Role;
import io.quorate.consensus.raft.admin.GroupOperations;
import io.quorate.consensus.replica.FinalFailureClassifier;
import io.quorate.consensus.store.ConsistentStore;
import io.quorate.consensus.store.StoreOptions;
import io.quorate.core.Lifecycle;
import io.quorate.core.NodeId;
import io.quorate.core.codec.Codec;
import io.quorate.core.future.FailureInspector;
import io.quorate.core.lifecycle.Scope;
import java.time.Duration;
import java.util.ArrayList;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Set;
import java.util.SortedMap;
import java.util.SortedSet;
import java.util.TreeMap;
import java.util.TreeSet;
import java.util.concurrent.CompletableFuture;
import java.util.regex.Pattern;
import java.util.stream.IntStream;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Hosts the replicas of shards on this node. The layout is the desired state, and the membership of
 * each Raft group is the actual state. This node opens the replicas that it should have, the leader
 * of each shard changes the members of its group, and a replica that is in neither the layout nor
 * the group is deleted. So a move continues after the failure of any node. Owned by the loop.
 *
 * <p>No move begins while the layout cannot be read, and a leader that has lost access to the
 * layout transfers its leadership. A node that reads an older layout than it knows writes its own
 * back. If no owner has a shard yet, a client asks all other nodes, even recently removed ones.
 */
final class ShardHost implements AgreedLayout.Follower {
  private static final Logger log = LoggerFactory.getLogger(ShardHost.class);
  private static final long ROUND_NANOS = 1_000_000_000L;

  /** The time for one attempt to move a shard; another shard may be tried then. */
  private static final Duration TIMEOUT = Duration.ofSeconds(30);

  /** The moves that this node leads at the same time, so that clients are not disturbed. */
  private static final int MAX_MOVES = 2;

  /** The shards that this node receives at the same time, so that other work can go on. */
  private static final int MAX_RECEIVED = 2;

  /** The rounds that an empty replica waits for a leader while other shards are to be received. */
  private static final int CONTACT_ROUNDS = 5;

  /** The rounds between two comparisons of the zones of the nodes with those of the layout. */
  private static final int ZONE_ROUNDS = 30;

  /** The rounds between two checks that a node that leads shards can still read the layout. */
  private static final int LAYOUT_ROUNDS = 30;

  /** The time without a layout after which the stored replicas are opened all the same. */
  private static final long LAYOUT_TIMEOUT_NANOS = 2_000_000_000L;

  /** The rounds without another attempt after a move or a transfer of leadership has failed. */
  private static final int PAUSE = 30;

  private final Raft raft;
  private final String name;
  private final ShardContext shards;
  private final Scope loop;
  private final ShardMemberQuery members;
  private final StoreOptions options;
  private final Clients clients;
  private final SortedMap<Integer, Replica> replicas = new TreeMap<>();
  private final SortedSet<Integer> deleting = new TreeSet<>();

  /** Shards that were opened but received no data, in the order in which they are retried. */
  private final Set<Integer> postponed = new LinkedHashSet<>();

  private ShardLayout layout;
  private int moves;
  private int rounds;
  private boolean closed;
  private volatile String backlog = "the shards of this node are not open yet";

  /** The work that needs access to shards on other nodes. */
  interface Clients {
    /** Completes when no other instance of the store has replicas open on this node. */
    CompletableFuture<Void> filesFree();

    /** Reports a replica that this node has opened. */
    void opened(int shard, Lifecycle replica);

    /** Ends the rest of a shard, so that its leader finds a member that has lost its data. */
    void wake(int shard);

    /** Marks a layout as formed once all its shards answer. */
    CompletableFuture<Void> endForming(ShardLayout layout);

    /** Returns whether a new read shows that no later layout has been agreed. */
    CompletableFuture<Boolean> isLatest(ShardLayout layout);

    /** Changes the layout if the zones of its members have changed. */
    CompletableFuture<?> followZones(ShardLayout layout);
  }

  /** A shard on this node. */
  private static final class Replica {
    final ConsistentStore<byte[], byte[]> store;

    final LockSweeper sweeper;
    final IdleShardFlusher flusher;

    /** The round in which the replica was opened. */
    final int firstRound;

    /** True until this node has the data of a shard that it receives from others. */
    boolean receiving;

    /** The commit index in the last round; the largest number if this node was no voter then. */
    long committedBefore = Long.MAX_VALUE;

    /** True if this node should stop leading, since it can no longer learn of moves. */
    boolean resigns;

    /** The attempts to resign; each asks another voter. */
    int resignations;

    boolean caughtUp;
    boolean busy;
    int pause;

    /** The layout of the last attempt, whose failure delays no work for a later layout. */
    ShardLayout attempted;

    Replica(
        ConsistentStore<byte[], byte[]> store,
        LockSweeper sweeper,
        boolean receiving,
        int firstRound) {
      this.sweeper = sweeper;
      this.flusher = new IdleShardFlusher(store.node());
      this.store = store;
      this.firstRound = firstRound;
      this.receiving = receiving;
    }

    boolean leads() {
      return store.node().status().role() == Role.LEADER;
    }

    void close() {
      sweeper.close();
      store.close();
    }
  }

  /** Creates a host without replicas. */
  ShardHost(
      Raft raft,
      String name,
      ShardContext shards,
      ShardMemberQuery members,
      StoreOptions options,
      Clients clients) {
    this.raft = raft;
    this.name = name;
    this.shards = shards;
    this.loop = shards.scope();
    this.members = members;
    this.options = options;
    this.clients = clients;
  }

  static String group(String name, int shard) {
    return name + "." + shard;
  }

  private CompletableFuture<SortedSet<String>> storedGroups() {
    return clients.filesFree().thenCompose(free -> raft.stored());
  }

  /** Returns whether this node has data of any shard. */
  CompletableFuture<Boolean> hasData() {
    return storedGroups().thenApply(groups -> !stored(groups).isEmpty());
  }

  /** Opens the stored replicas soon even without a layout, since their groups need their votes. */
  void start() {
    loop.later(
        LAYOUT_TIMEOUT_NANOS,
        () -> {
          if (layout == null) {
            loop.then(storedGroups(), this::openWithoutLayout);
          }
        });
  }

  /** Frees the heap of idle replicas from now on, for a store that the application does not use. */
  void flushWhenIdle() {
    loop.every(
        IdleShardFlusher.PERIOD_NANOS,
        () -> replicas.values().forEach(replica -> replica.flusher.flushIfIdle(loop)));
  }

  private void openWithoutLayout(SortedSet<String> groups, Throwable failure) {
    if (failure != null || layout != null || closed) {
      return;
    }
    try {
      stored(groups).forEach(shard -> open(shard, List.of(), false));
    } catch (IllegalStateException e) {
      log.warn("shards not opened store={} reason={}", name, e.getMessage());
    }
  }

  private List<Integer> stored(SortedSet<String> groups) {
    return groups.stream()
        .filter(Pattern.compile(Pattern.quote(name) + "\\.(0|[1-9][0-9]{0,4})").asMatchPredicate())
        .map(group -> Integer.valueOf(group.substring(name.length() + 1)))
        .toList();
  }

  @Override
  public void follow(ShardLayout next) {
    boolean first = layout == null;
    layout = next;
    if (first) {
      // A replica that was opened without the layout knows no initial members.
      for (int shard : List.copyOf(replicas.keySet())) {
        if (next.forming() || shard >= next.shards()) {
          replicas.remove(shard).close();
        }
      }
      loop.then(storedGroups(), this::begin);
    }
  }

  @Override
  public boolean hasReplicas() {
    return !replicas.isEmpty();
  }

  /**
   * Opens all replicas with data on this node. Some may have moved away while it was down, and are
   * then deleted in an orderly way.
   */
  private void begin(SortedSet<String> groups, Throwable failure) {
    if (failure != null) {
      log.warn("data of moved shards not searched store={}", name, failure);
    } else {
      for (int shard = 0; shard < layout.shards() && !closed; shard++) {
        if (groups.contains(group(name, shard)) && !replicas.containsKey(shard)) {
          try {
            open(shard, layout.forming() ? layout.owners(shard) : List.of(), false);
          } catch (IllegalStateException e) {
            log.warn("shards not opened store={} reason={}", name, e.getMessage());
            backlog = "the shards of this node cannot be opened: " + e.getMessage();
            return;
          }
        }
      }
    }
    round();
  }

  void close() {
    closed = true;
    replicas.values().forEach(replica -> replica.close());
    replicas.clear();
  }

  /** Opens the replicas that this node should have, but only a few that it must receive first. */
  private void openMissing() {
    List<Integer> missing = missing();
    if (layout.forming()) {
      missing.forEach(shard -> open(shard, layout.owners(shard), false));
      return;
    }
    if (!missing.isEmpty()) {
      postponeUnanswered();
    }
    long received = replicas.values().stream().filter(this::isReceiving).count();
    for (int i = 0; i < missing.size() && received + i < MAX_RECEIVED; i++) {
      // A node that is added later must not form a group of its own.
      open(missing.get(i), List.of(), true);
      clients.wake(missing.get(i));
    }
  }

  /**
   * The shards to open, the postponed ones last. These are opened even if they belong to other
   * nodes by now, so that their directories are deleted.
   */
  private List<Integer> missing() {
    List<Integer> missing = new ArrayList<>();
    for (int shard = 0; shard < layout.shards(); shard++) {
      if (layout.owners(shard).contains(raft.self())
          && !replicas.containsKey(shard)
          && !deleting.contains(shard)
          && !postponed.contains(shard)) {
        missing.add(shard);
      }
    }
    missing.addAll(postponed);
    return missing;
  }

  /** Closes empty replicas that no leader has contacted: their shards may have no quorum. */
  private void postponeUnanswered() {
    for (int shard : List.copyOf(replicas.keySet())) {
      Replica replica = replicas.get(shard);
      RaftStatus status = replica.store.node().status();
      if (replica.receiving
          && !replica.busy
          && rounds - replica.firstRound >= CONTACT_ROUNDS
          && status.leader().isEmpty()
          && status.lastIndex() == 0) {
        replicas.remove(shard).close();
        postponed.add(shard);
      }
    }
  }

  /** Returns whether data arrives for {@code replica}, or is about to. */
  private boolean isReceiving(Replica replica) {
    RaftStatus status = replica.store.node().status();
    replica.receiving &= isWithoutSelf(status.configuration().voters());
    return replica.receiving && (status.leader().isPresent() || status.lastIndex() == 0);
  }

  private void open(int shard, List<NodeId> initialMembers, boolean receiving) {
    postponed.remove(shard);
    LockSweeper sweeper = new LockSweeper(shards, shard);
    ConsistentStore<byte[], byte[]> store =
        ConsistentStore.open(
            raft, group(name, shard), initialMembers, sweeper, Codec.BYTES, options);
    sweeper.begin(() -> layout != null && store.node().status().role() == Role.LEADER);
    replicas.put(shard, new Replica(store, sweeper, receiving, rounds));
    clients.opened(shard, store);
  }

  private void round() {
    if (closed) {
      return;
    }
    loop.schedule(ROUND_NANOS, this::round);
    try {
      openMissing();
    } catch (IllegalStateException e) {
      // Raft may be closed before the store.
      log.warn("shard not opened store={} reason={}", name, e.getMessage());
    }
    rounds++;
    if (rounds % LAYOUT_ROUNDS == 0 && replicas.values().stream().anyMatch(Replica::leads)) {
      // The watch of a removed node gets no events, so its layout may look complete.
      loop.then(clients.isLatest(layout), (latest, failure) -> layoutRead(failure));
    }
    for (int shard : List.copyOf(replicas.keySet())) {
      Replica replica = replicas.get(shard);
      RaftStatus status = replica.store.node().status();
      noteProgress(replica, status);
      if (shard == 0 && status.role() == Role.LEADER && rounds % ZONE_ROUNDS == 0) {
        checkZones();
      }
      if (replica.busy || (replica.pause-- > 0 && layout.equals(replica.attempted))) {
        continue;
      }
      if (status.role() == Role.LEADER) {
        lead(shard, replica, status);
      } else if (!layout.owners(shard).contains(raft.self())) {
        leave(shard, replica);
      }
    }
    long behind =
        IntStream.range(0, layout.shards())
            .filter(shard -> layout.owners(shard).contains(raft.self()))
            .filter(shard -> !replicas.containsKey(shard) || !replicas.get(shard).caughtUp)
            .count();
    backlog =
        replicas.values().stream()
            .flatMap(replica -> replica.store.node().failure().stream())
            .map(failure -> "a shard has stopped on this node: " + failure.getMessage())
            .findFirst()
            .orElse(behind == 0 ? "" : behind + " shards have not caught up on this node");
  }

  /**
   * A voter has caught up once it has applied what was committed a round ago. By then, the leader
   * has given a member with a new disk its vote back.
   */
  private void noteProgress(Replica replica, RaftStatus status) {
    boolean follows =
        status.leader().isPresent()
            && !status.configuration().isJoint()
            && !isWithoutSelf(status.configuration().voters());
    replica.caughtUp |= follows && status.appliedIndex() >= replica.committedBefore;
    replica.committedBefore = follows ? status.commitIndex() : Long.MAX_VALUE;
  }

  /** Returns whether this node has all its shards. Thread-safe. */
  boolean isCaughtUp() {
    return backlog.isEmpty();
  }

  /**
   * Succeeds if this node has all its shards; otherwise is refused with the reason. Thread-safe.
   */
  CompletableFuture<Void> caughtUp() {
    String reason = backlog;
    return reason.isEmpty() ? CompletableFuture.completedFuture(null) : AgreedLayout.notYet(reason);
  }

  private void lead(int shard, Replica replica, RaftStatus status) {
    RaftNode<?, ?, ?> node = replica.store.node();
    List<NodeId> owners = layout.owners(shard);
    SortedSet<NodeId> joining = new TreeSet<>(owners);
    joining.removeAll(status.configuration().voters());
    SortedSet<NodeId> leaving = new TreeSet<>(status.configuration().members());
    leaving.removeAll(owners);
    if (replica.resigns) {
      resign(shard, replica, status);
    } else if (!joining.isEmpty() || !leaving.isEmpty()) {
      if (moves < MAX_MOVES) {
        begin(replica, moveIfPossible(shard, node, joining, leaving));
      }
    } else if (shard == 0 && layout.forming()) {
      // Each attempt waits for a few seconds, so the next one needs no pause.
      begin(replica, clients.endForming(layout).exceptionally(notYet -> null));
    } else {
      layout
          .leader(shard, raft.options().leaderZone())
          .filter(successor -> !successor.equals(raft.self()))
          .ifPresent(successor -> transfer(shard, replica, successor));
    }
  }

  /** Returns whether a new read finds no layout after {@code known}; false if the read fails. */
  private CompletableFuture<Boolean> checkLayout(ShardLayout known) {
    return clients
        .isLatest(known)
        .handleAsync(
            (latest, failure) -> {
              layoutRead(failure);
              return failure == null && latest;
            },
            loop);
  }

  /**
   * Leaves the shards to other leaders if this node can never read the layout again, as after its
   * removal from the layout's group while it was unreachable. An outage of that group changes no
   * leader.
   */
  private void layoutRead(Throwable failure) {
    if (failure != null && FinalFailureClassifier.isHopeless(failure)) {
      log.info(
          "layout is unreadable here, transferring the leadership of shards store={} reason={}",
          name,
          FailureInspector.reason(failure));
      replicas.values().forEach(replica -> replica.resigns = replica.leads());
    } else if (failure != null) {
      log.debug("moves of shards wait for the layout store={}", name, failure);
    }
  }

  private void resign(int shard, Replica replica, RaftStatus status) {
    replica.resigns = false;
    List<NodeId> others = new ArrayList<>(status.configuration().voters());
    others.remove(raft.self());
    if (!others.isEmpty()) {
      transfer(shard, replica, others.get(replica.resignations++ % others.size()));
    }
  }

  private void checkZones() {
    if (raft.environment().zone().isPresent() && !layout.forming()) {
      loop.then(
          clients.followZones(layout),
          (done, failure) -> {
            if (failure != null && !closed) {
              log.info(
                  "shards not spread over zones, trying again store={} reason={}",
                  name,
                  FailureInspector.text(failure));
            }
          });
    }
  }

  /** A shard accepts no writes during a transfer, so one that would fail must not be tried. */
  private void transfer(int shard, Replica replica, NodeId successor) {
    begin(
        replica,
        members
            .canSucceed(shard, successor)
            .thenCompose(able ->
                able
                    ? replica.store.node().transferLeadership(successor)
                    : CompletableFuture.completedFuture(null)));
  }

  /**
   * Adds the nodes that have opened the shard, and removes others once all have. Reads the layout
   * again first: the group may differ from it because an earlier leader knew a later one.
   */
  private CompletableFuture<Void> moveIfPossible(
      int shard, RaftNode<?, ?, ?> node, Set<NodeId> joining, Set<NodeId> leaving) {
    ShardLayout known = layout;
    return members
        .openedBy(shard, joining)
        .thenCompose(opened -> {
          Set<NodeId> replaced = opened.equals(joining) ? leaving : Set.of();
          if (opened.isEmpty() && replaced.isEmpty()) {
            return CompletableFuture.completedFuture(null);
          }
          return checkLayout(known)
              .thenComposeAsync(
                  latest ->
                      latest
                          ? move(shard, node, opened, replaced)
                          : CompletableFuture.completedFuture(null),
                  loop);
        });
  }

  /** Changes the members of a shard, unless this node leads enough moves already. */
  private CompletableFuture<Void> move(
      int shard, RaftNode<?, ?, ?> node, Set<NodeId> joining, Set<NodeId> leaving) {
    if (moves == MAX_MOVES) {
      return CompletableFuture.completedFuture(null);
    }
    log.info("shard moves group={} joining={} leaving={}", group(name, shard), joining, leaving);
    CompletableFuture<Void> moved =
        GroupOperations.changeMembers(raft.environment(), node.group(), joining, leaving, TIMEOUT);
    moves++;
    return moved.whenCompleteAsync((done, failure) -> moves--, loop);
  }

  /** Starts no other work on {@code replica} until {@code work} has ended. */
  private void begin(Replica replica, CompletableFuture<Void> work) {
    replica.busy = true;
    replica.attempted = layout;
    work.whenCompleteAsync(
        (done, failure) -> {
          replica.busy = false;
          replica.pause = failure == null ? 0 : PAUSE;
          if (failure != null && !closed) {
            log.info(
                "shards not changed, trying again store={} reason={}",
                name,
                FailureInspector.text(FailureInspector.cause(failure)));
          }
        },
        loop);
  }

  /** Deletes a replica that neither most owners nor the leader count as a member any more. */
  private void leave(int shard, Replica replica) {
    List<NodeId> owners = layout.owners(shard);
    begin(
        replica,
        members
            .knownBy(shard, owners)
            .thenCombine(
                members.committed(shard, owners),
                (known, committed) ->
                    known.size() > owners.size() / 2
                        && known.stream().allMatch(this::isWithoutSelf)
                        && committed.filter(this::isWithoutSelf).isPresent())
            .thenAcceptAsync(
                removed -> {
                  if (removed && !layout.owners(shard).contains(raft.self()) && !closed) {
                    delete(shard, replica);
                  }
                },
                loop));
  }

  private boolean isWithoutSelf(Set<NodeId> voters) {
    return !voters.contains(raft.self());
  }

  private void delete(int shard, Replica replica) {
    replicas.remove(shard);
    deleting.add(shard);
    replica.close();
    log.info("shard has moved to other nodes group={}", group(name, shard));
    CompletableFuture.completedFuture(group(name, shard))
        .thenCompose(raft::delete)
        .whenCompleteAsync(
            (done, failure) -> {
              deleting.remove(shard);
              if (failure != null) {
                log.warn("data of a moved shard not deleted group={}", group(name, shard), failure);
              }
            },
            loop);
  }
}
