package io.quorate.examples.node;

import io.quorate.consensus.coordination.NodeList;
import io.quorate.consensus.raft.Read;
import io.quorate.consensus.raft.Role;
import io.quorate.core.NodeId;
import io.quorate.core.transport.Address;
import io.quorate.examples.node.ClusterEntry.Phase;
import io.quorate.replication.quorum.MoveProgress;
import io.quorate.replication.quorum.PlacementState;
import io.quorate.replication.quorum.QuorumStore;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.SortedMap;
import java.util.SortedSet;
import java.util.TreeSet;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.TimeoutException;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Passes the requests in the {@link Registry} to the library's {@link NodeList}, which changes the
 * Raft groups and moves the keys. Each node also registers itself and follows the addresses of the
 * others. Runs on its own thread.
 */
final class Steward implements AutoCloseable {
  /** The parts of a node on which the steward acts. */
  interface World {
    /** Updates the addresses of peers from all known entries. */
    void reach(SortedMap<NodeId, ClusterEntry> entries);

    /** The first address of each node that has moved while this node ran. */
    SortedMap<NodeId, Address> formerAddresses();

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

  private final NodeId self;
  private final Address listen;
  private final SortedSet<NodeId> founders;
  private final Optional<JoinClient> joining;
  private final Registry registry;
  private final NodeList nodes;
  private final World world;
  private final Thread thread;
  private CompletableFuture<?> change = CompletableFuture.completedFuture(null);
  private boolean entered;
  private volatile boolean closed;

  /**
   * Does nothing until {@link #start} is called.
   *
   * @param listen the advertised address of this node
   */
  Steward(
      Address listen,
      NodeOptions options,
      SortedSet<NodeId> founders,
      Registry registry,
      NodeList nodes,
      World world) {
    this.self = options.id();
    this.listen = listen;
    this.founders = founders;
    this.joining =
        options.joins() ? Optional.of(new JoinClient(options.join())) : Optional.empty();
    this.registry = registry;
    this.nodes = nodes;
    this.world = world;
    this.thread = new Thread(this::run, "steward");
    thread.setDaemon(true);
  }

  void start() {
    thread.start();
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
        SortedMap<NodeId, ClusterEntry> entries = await(registry.entries(Read.LOCAL));
        world.reach(entries);
        world.members(members(founders, entries));
        tellProgress(entries);
        enterSelf(entries.get(self));
        enterMovedFounders(entries);
        if (registry.node().status().role() == Role.LEADER && change.isDone()) {
          change = changeList();
        }
      } catch (InterruptedException e) {
        return;
      } catch (ExecutionException | TimeoutException | RuntimeException e) {
        // No quorum, a dead member or a concurrent change: the next round retries.
        log.debug("membership change failed, will retry node={}", self, e);
      }
    }
  }

  /** Registers this node; {@code own} is its entry, or null. */
  private void enterSelf(ClusterEntry own)
      throws InterruptedException, ExecutionException, TimeoutException {
    if (joining.isEmpty() && !entered) {
      await(registry.enterFounder(self, listen));
      entered = true;
    } else if (!entered) {
      // This node may have registered before, perhaps with another address.
      entered = (own != null && own.phase() != Phase.REMOVED) || joining.get().enter(self, listen);
    } else if (own != null && own.phase() == Phase.LEARNER) {
      // This node receives the log. A leader of an earlier release waits for this confirmation.
      await(registry.advance(self, Phase.LEARNER, Phase.MEMBER));
    }
  }

  /**
   * Registers the founders that have moved before they could register. Such a node hears of no
   * leader, since the others follow only a founder that has left its registered address.
   */
  private void enterMovedFounders(SortedMap<NodeId, ClusterEntry> entries)
      throws InterruptedException, ExecutionException, TimeoutException {
    for (Map.Entry<NodeId, Address> moved : world.formerAddresses().entrySet()) {
      if (founders.contains(moved.getKey()) && !entries.containsKey(moved.getKey())) {
        await(registry.enterFounder(moved.getKey(), moved.getValue()));
      }
    }
  }

  /** Begins the next change of the list. The list completes it even if the future fails. */
  private CompletableFuture<?> changeList()
      throws InterruptedException, ExecutionException, TimeoutException {
    SortedSet<NodeId> listed = await(nodes.current());
    SortedMap<NodeId, ClusterEntry> entries = await(registry.entries(Read.LINEARIZABLE));
    SortedSet<NodeId> inGroup = registry.node().status().configuration().members();
    SortedSet<NodeId> wanted = members(founders, entries);
    List<NodeId> newcomers = new ArrayList<>();
    for (NodeId id : entries.keySet()) {
      Phase phase = entries.get(id).phase();
      if (phase == Phase.LEARNER && !listed.contains(id)) {
        wanted.remove(id);
        newcomers.add(id);
      } else if (phase == Phase.LEAVING) {
        wanted.remove(id);
        if (!listed.contains(id) && !inGroup.contains(id)) {
          // The node has never joined, so no change of the list ends this phase.
          await(registry.advance(id, Phase.LEAVING, Phase.REMOVED));
        }
      }
    }
    // Earlier releases change the members without the list, so several may differ at once.
    if (!wanted.equals(listed)) {
      return nodes.set(wanted, PATIENCE);
    }
    return CompletableFuture.allOf(
        newcomers.stream().map(id -> nodes.add(id, PATIENCE)).toArray(CompletableFuture<?>[]::new));
  }

  private void tellProgress(SortedMap<NodeId, ClusterEntry> entries)
      throws InterruptedException, ExecutionException, TimeoutException {
    if (joining.isEmpty()) {
      return;
    }
    boolean votes = registry.node().status().configuration().votes(self);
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
