package io.quorate.examples.node;

import io.quorate.consensus.raft.Configuration;
import io.quorate.consensus.raft.RaftNode;
import io.quorate.consensus.raft.RaftStatus;
import io.quorate.consensus.raft.Read;
import io.quorate.consensus.raft.Role;
import io.quorate.core.NodeId;
import io.quorate.core.transport.Address;
import io.quorate.examples.node.ClusterEntry.Phase;
import io.quorate.replication.quorum.MoveProgress;
import io.quorate.replication.quorum.PlacementChange;
import io.quorate.replication.quorum.PlacementState;
import io.quorate.replication.quorum.QuorumStore;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.SortedMap;
import java.util.SortedSet;
import java.util.TreeSet;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.TimeoutException;
import java.util.function.Consumer;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Makes the stores follow the {@link Registry}. Each node registers itself, the leader of each Raft
 * group changes that group, and the leader of the registry moves the keys of the quorum store. Each
 * step is idempotent, so a new leader can repeat it. Runs on its own thread.
 *
 * <p>New applications should use {@link io.quorate.consensus.coordination.NodeList} instead. This
 * program cannot, because nodes of its earlier releases do not run that group and enforce the
 * registry whenever they lead.
 */
final class Steward implements AutoCloseable {
  /** The parts of a node on which the steward acts. */
  interface World {
    /** Updates the addresses of peers from all known entries. */
    void reach(SortedMap<NodeId, ClusterEntry> entries);

    /** Sets the current members. */
    void members(SortedSet<NodeId> members);

    /** The quorum store, once it is open. */
    Optional<QuorumStore<String, byte[]>> quorum();

    /** Reports the progress of this node while it joins. */
    void progress(String line);
  }

  private static final Logger log = LoggerFactory.getLogger(Steward.class);
  private static final long PERIOD_MILLIS = 250;
  private static final long WAIT_SECONDS = 5;
  private static final Duration PATIENCE = Duration.ofSeconds(2);
  private static final CompletableFuture<Void> DONE = CompletableFuture.completedFuture(null);

  /** Rounds before a failed move is repeated; its target may be down. */
  private static final int ROUNDS_AFTER_FAILURE = 20;

  private final NodeId self;
  private final Address listen;
  private final SortedSet<NodeId> founders;
  private final Optional<JoinClient> joining;
  private final Registry registry;
  private final List<RaftNode<?, ?, ?>> groups;
  private final World world;
  private final Thread thread;
  private Optional<CompletableFuture<PlacementState>> moving = Optional.empty();
  private int roundsToWait;
  private boolean entered;
  private volatile Optional<MoveProgress> moved = Optional.empty();
  private volatile boolean closed;

  /**
   * Does nothing until {@link #start} is called.
   *
   * @param listen the advertised address of this node
   * @param groups all Raft groups, including that of the registry
   */
  Steward(
      Address listen,
      NodeOptions options,
      SortedSet<NodeId> founders,
      Registry registry,
      List<RaftNode<?, ?, ?>> groups,
      World world) {
    this.self = options.id();
    this.listen = listen;
    this.founders = founders;
    this.joining =
        options.joins() ? Optional.of(new JoinClient(options.join())) : Optional.empty();
    this.registry = registry;
    this.groups = groups;
    this.world = world;
    this.thread = new Thread(this::run, "steward");
    thread.setDaemon(true);
  }

  void start() {
    thread.start();
  }

  /** The progress of the keys that this node has moved; empty if it moves none. */
  Optional<MoveProgress> moved() {
    return moved;
  }

  /** The founders and the registered nodes, without the removed ones. */
  static SortedSet<NodeId> members(
      SortedSet<NodeId> founders, SortedMap<NodeId, ClusterEntry> entries) {
    SortedSet<NodeId> members = new TreeSet<>(founders);
    entries.forEach(
        (id, entry) -> {
          if (entry.phase() == Phase.REMOVED) {
            members.remove(id);
          } else {
            members.add(id);
          }
        });
    return members;
  }

  @Override
  public void close() {
    closed = true;
    thread.interrupt();
  }

  private void run() {
    while (!closed) {
      try {
        TimeUnit.MILLISECONDS.sleep(PERIOD_MILLIS);
        followRegistry();
        enterSelf();
        placeKeys();
        alignGroups();
      } catch (InterruptedException e) {
        return;
      } catch (ExecutionException | TimeoutException | RuntimeException e) {
        // No quorum, a dead member or a concurrent change: the next round retries.
        log.debug("membership change failed, will retry node={}", self, e);
      }
    }
  }

  private void followRegistry() throws InterruptedException, ExecutionException, TimeoutException {
    SortedMap<NodeId, ClusterEntry> entries = await(registry.entries(Read.LOCAL));
    world.reach(entries);
    world.members(members(founders, entries));
    tellProgress(entries);
  }

  private void enterSelf() throws InterruptedException, ExecutionException, TimeoutException {
    if (joining.isPresent()) {
      joinFurther();
    } else if (!entered) {
      await(registry.enterFounder(self, listen));
      entered = true;
    }
  }

  private void joinFurther() throws InterruptedException, ExecutionException, TimeoutException {
    Optional<ClusterEntry> own =
        Optional.ofNullable(await(registry.entries(Read.LOCAL)).get(self))
            .filter(entry -> entry.phase() != Phase.REMOVED);
    if (!entered && own.isPresent()) {
      // This node has registered before, perhaps with another address.
      entered = true;
    } else if (!entered) {
      entered = joining.orElseThrow().enter(self, listen);
    } else if (own.isPresent() && own.get().phase() == Phase.LEARNER && hasLogs()) {
      await(registry.advance(self, Phase.LEARNER, Phase.MEMBER));
    }
  }

  /** A linearizable read completes only when this node has all committed entries. */
  private boolean hasLogs() throws InterruptedException, ExecutionException, TimeoutException {
    for (RaftNode<?, ?, ?> group : groups) {
      if (!group.status().configuration().learners().contains(self)) {
        return false;
      }
      await(group.read(machine -> true, Read.LINEARIZABLE));
    }
    return true;
  }

  /** Changes the groups that this node leads. A dead member does not block the other changes. */
  private void alignGroups() throws InterruptedException, ExecutionException, TimeoutException {
    List<CompletableFuture<Void>> changes = new ArrayList<>();
    for (RaftNode<?, ?, ?> group : groups) {
      if (group.status().role() == Role.LEADER) {
        await(registry.entries(Read.LINEARIZABLE))
            .forEach((id, entry) -> changes.add(align(group, id, entry.phase())));
      }
    }
    await(CompletableFuture.allOf(changes.toArray(CompletableFuture<?>[]::new)));
  }

  private static CompletableFuture<Void> align(RaftNode<?, ?, ?> group, NodeId id, Phase phase) {
    Configuration now = group.status().configuration();
    boolean listed = now.members().contains(id);
    if (phase == Phase.REMOVED) {
      return listed ? group.removeMember(id, PATIENCE) : DONE;
    }
    if (phase == Phase.MEMBER) {
      return now.votes(id) ? DONE : group.addMember(id, PATIENCE);
    }
    return listed ? DONE : group.addLearner(id);
  }

  private void placeKeys() throws InterruptedException, ExecutionException, TimeoutException {
    Optional<QuorumStore<String, byte[]>> open = world.quorum();
    if (registry.node().status().role() != Role.LEADER || open.isEmpty()) {
      return;
    }
    if (moving.isPresent() && !moving.get().isDone()) {
      return;
    }
    if (moving.isPresent() && moving.get().isCompletedExceptionally() && roundsToWait-- > 0) {
      return;
    }
    moving = Optional.empty();
    moved = Optional.empty();
    QuorumStore<String, byte[]> quorum = open.get();
    PlacementState state = await(quorum.placement());
    if (state.isMoving()) {
      return;
    }
    SortedMap<NodeId, ClusterEntry> entries = await(registry.entries(Read.LINEARIZABLE));
    for (NodeId id : entries.keySet()) {
      boolean placed = state.nodes().contains(id);
      Phase phase = entries.get(id).phase();
      if (phase == Phase.MEMBER && !placed) {
        move(quorum, state, PlacementChange.add(id));
        return;
      }
      if (phase == Phase.LEAVING && placed) {
        move(quorum, state, PlacementChange.remove(id));
        return;
      }
      if (phase == Phase.LEAVING) {
        await(registry.advance(id, Phase.LEAVING, Phase.REMOVED));
        return;
      }
    }
  }

  private void move(
      QuorumStore<String, byte[]> quorum, PlacementState state, PlacementChange change) {
    CompletableFuture<PlacementState> begun =
        quorum.change(state.epoch(), change, progress -> moved = Optional.of(progress));
    moving = Optional.of(begun);
    roundsToWait = ROUNDS_AFTER_FAILURE;
    begun.exceptionally(
        failure -> {
          log.warn(
              "keys were not moved change={} reason={}",
              change,
              Answers.cause(failure).getMessage());
          return null;
        });
  }

  private void tellProgress(SortedMap<NodeId, ClusterEntry> entries)
      throws InterruptedException, ExecutionException, TimeoutException {
    if (joining.isEmpty()) {
      return;
    }
    boolean votes =
        groups.stream().allMatch(group -> group.status().configuration().votes(self));
    Optional<QuorumStore<String, byte[]>> quorum = world.quorum();
    Optional<PlacementState> placement =
        quorum.isPresent() ? Optional.of(await(quorum.get().placement())) : Optional.empty();
    boolean placed = placement.map(state -> state.nodes().contains(self)).orElse(false);
    if (!entries.containsKey(self)) {
      world.progress(entered ? "registered, waiting for the logs" : "registering");
    } else if (entries.get(self).phase() == Phase.REMOVED) {
      world.progress("removed");
    } else if (!votes) {
      world.progress("learner, catching up");
    } else if (!placed) {
      world.progress("voter, waiting for keys");
    } else if (placement.orElseThrow().isMoving()) {
      Optional<MoveProgress> progress = await(quorum.orElseThrow().changeInProgress());
      world.progress(
          "voter, keys are moving"
              + progress.map(is -> " " + is.keys() + " of " + is.keysInAll()).orElse(""));
    } else {
      world.progress("done");
    }
  }

  private static <T> T await(CompletableFuture<T> future)
      throws InterruptedException, ExecutionException, TimeoutException {
    return future.get(WAIT_SECONDS, TimeUnit.SECONDS);
  }
}
