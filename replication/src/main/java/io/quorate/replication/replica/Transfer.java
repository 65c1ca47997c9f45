package io.quorate.replication.replica;

import io.quorate.core.EventLoop;
import io.quorate.core.NodeId;
import io.quorate.core.RefusedException;
import io.quorate.core.future.FailureInspector;
import io.quorate.core.remote.RequestTimeouts;
import io.quorate.core.remote.Result;
import java.time.Duration;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.Deque;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;
import java.util.TreeSet;
import java.util.concurrent.CompletableFuture;
import java.util.function.Consumer;
import java.util.function.Predicate;

/**
 * Brings here what the peers hold for this replica, until enough were
 * compared with: when a disk is new, and when keys move. Begun again after a crash it costs only
 * what is still missing. Belongs to the table's event loop.
 */
final class Transfer {
  private static final Duration MIN_TIMEOUT = Duration.ofSeconds(2);

  /** Near peers are compared one after the other. A distant one takes a dozen round trips. */
  private static final long DISTANT_NANOS = 20_000_000;

  private static final int MAX_DISTANT_PEERS = 4;

  /** The time in which a peer that has just started opens its stores. */
  private static final long OPENING_NANOS = 5_000_000_000L;

  private final RepairExchangeGroup.Tools tools;
  private final CellTable table;
  private final CatchUp catchUp;
  private final RequestTimeouts timeouts;
  private final EventLoop loop;
  private final Pace pace;
  private final Consumer<RepairExchange.Result> exchanged;
  private final Runnable onCompared;
  /** The shared keys by set of nodes, as reported by the peer that has the most of them. */
  private final Map<String, RepairMessage.Group> expected = new TreeMap<>();
  private long lastSequence;
  private int turn;

  /** See {@link Repair#neighbours}. */
  Predicate<NodeId> isNeighbour = peer -> false;

  private String problem = "";

  /** Peers whose comparison is in progress. */
  private final Set<NodeId> running = new TreeSet<>();

  /** Peers that have not told what they are like, and why. */
  private final Map<NodeId, String> silent = new TreeMap<>();

  /** The time since which each peer has answered that it has not opened the store. */
  private final Map<NodeId, Long> unopenedSinceNanos = new TreeMap<>();

  /** Peers to which {@link #next} has sent a question that is still open. */
  private final Set<NodeId> asking = new TreeSet<>();

  Transfer(
      RepairExchangeGroup.Tools tools,
      CatchUp catchUp,
      Pace pace,
      Consumer<RepairExchange.Result> exchanged,
      Runnable onCompared) {
    this.tools = tools;
    this.table = tools.table;
    this.timeouts = new RequestTimeouts(tools.environment.clock(), MIN_TIMEOUT);
    this.loop = tools.loop;
    this.catchUp = catchUp;
    this.pace = pace;
    this.exchanged = exchanged;
    this.onCompared = onCompared;
  }

  /** Forgets how far it was: keys move otherwise now. */
  void begin() {
    expected.clear();
    silent.clear();
    unopenedSinceNanos.clear();
    problem = "";
  }

  /** Why it does not come on; empty if it does. */
  String problem() {
    return problem.isEmpty() && !silent.isEmpty() ? "without " + silent : problem;
  }

  /**
   * Asks all peers that matter and are not known to serve what they are like, and goes on with one
   * of the rest.
   */
  void next() {
    Set<NodeId> peers = catchUp.peers();
    for (NodeId peer : peers) {
      if (!catchUp.hasHeard(peer) && asking.add(peer)) {
        hear(peer)
            .whenComplete(
                (shared, failure) -> {
                  asking.remove(peer);
                  if (failure == null) {
                    silent.remove(peer);
                  } else {
                    silent.put(peer, String.valueOf(FailureInspector.cause(failure).getMessage()));
                  }
                });
      }
    }
    bringNext();
  }

  /** Begins the comparison with the next peer, unless enough are in progress. */
  void bringNext() {
    List<NodeId> left =
        catchUp.peers().stream()
            .filter(peer -> catchUp.isToBeCompared(peer) && !running.contains(peer))
            .toList();
    if (left.isEmpty() || !table.isSummarized() || !hasRoom()) {
      return;
    }
    NodeId peer = left.get(turn++ % left.size());
    running.add(peer);
    bring(peer)
        .whenComplete(
            (v, failure) -> {
              running.remove(peer);
              if (failure == null) {
                onCompared.run();
              }
            });
  }

  private boolean hasRoom() {
    return running.isEmpty()
        || running.size() < MAX_DISTANT_PEERS
            && !catchUp.isOldCopy()
            && running.stream().allMatch(peer -> timeouts.shortestNanos(peer) >= DISTANT_NANOS);
  }

  /** Returns whether {@code peer} answers, and under which topology; on the loop. */
  CompletableFuture<Repair.Contact> contact(NodeId peer) {
    return ask(peer, table.topology().epoch())
        .handleAsync(
            (answer, failure) -> {
              if (failure != null) {
                return timeouts.mayBeSlow(peer) ? Repair.Contact.SLOW : Repair.Contact.SILENT;
              }
              return RepairMessage.CODEC.decode(answer) instanceof RepairMessage.Shared
                  ? Repair.Contact.COMPARABLE
                  : Repair.Contact.ELSEWHERE;
            },
            loop);
  }

  /** The degree to which {@code peer} can be relied on; on the loop. */
  CompletableFuture<RepairMessage.Standing> standing(NodeId peer) {
    return ask(peer, table.topology().epoch())
        .thenApplyAsync(
            answer -> {
              if (RepairMessage.CODEC.decode(answer) instanceof RepairMessage.Shared shared) {
                return shared.standing();
              }
              throw new RefusedException("peer " + peer + " has another list of replicas");
            },
            loop);
  }

  private CompletableFuture<byte[]> ask(NodeId peer, long epoch) {
    RepairMessage question = new RepairMessage.Groups(new RepairMessage.Scope(epoch, List.of()));
    return tools.channel.request(peer, RepairMessage.CODEC.encode(question), timeouts);
  }

  private CompletableFuture<RepairMessage.Shared> hear(NodeId peer) {
    long epoch = table.topology().epoch();
    CompletableFuture<RepairMessage.Shared> heard = new CompletableFuture<>();
    ask(peer, epoch)
        .whenCompleteAsync(
            (answer, failure) -> {
              if (failure != null) {
                unanswered(peer, FailureInspector.cause(failure));
                heard.completeExceptionally(failure);
                return;
              }
              unopenedSinceNanos.remove(peer);
              try {
                heard.complete(take(peer, epoch, RepairMessage.CODEC.decode(answer)));
              } catch (RuntimeException e) {
                catchUp.failed(peer, false, false, nowNanos());
                heard.completeExceptionally(e);
              }
            },
            loop);
    return heard;
  }

  private void unanswered(NodeId peer, Throwable cause) {
    catchUp.failed(peer, !timeouts.mayBeSlow(peer), isNeighbour.test(peer), nowNanos());
    if (Result.ofFailure(cause) instanceof Result.NotOpen) {
      unopenedSinceNanos.putIfAbsent(peer, nowNanos());
    } else {
      unopenedSinceNanos.remove(peer);
    }
  }

  /** Returns whether a peer has been running for a few seconds without opening the store. */
  boolean awaitsOpening() {
    return unopenedSinceNanos.values().stream()
        .anyMatch(since -> nowNanos() - since >= OPENING_NANOS);
  }

  private long nowNanos() {
    return tools.environment.clock().monotonicNanos();
  }

  private RepairMessage.Shared take(NodeId peer, long epoch, RepairMessage message) {
    if (!(message instanceof RepairMessage.Shared shared)
        || table.topology().epoch() != epoch) {
      throw new RefusedException("peer " + peer + " is of another epoch: " + message);
    }
    // Learn which versions the peer has forgotten before the peer counts for anything.
    lastSequence = Math.max(lastSequence, table.raiseFloor(shared.standing().floor()));
    for (RepairMessage.Group group : shared.groups()) {
      expected.merge(
          group.set().toString(), group, (old, now) -> now.keys() > old.keys() ? now : old);
    }
    catchUp.heard(peer, shared.standing());
    return shared;
  }

  /** Compares all that is shared with one peer. */
  private CompletableFuture<Void> bring(NodeId peer) {
    long epoch = table.topology().epoch();
    return hear(peer)
        .thenCompose(shared -> compare(peer, shared))
        // Its disk may have been replaced meanwhile; then it does not serve any more.
        .thenCompose(v -> hear(peer))
        .thenCompose(shared -> durable())
        .whenComplete(
            (v, failure) -> {
              if (failure != null) {
                problem = peer + ": " + failure;
                catchUp.failed(peer, false, false, nowNanos());
              } else if (table.topology().epoch() == epoch) {
                problem = "";
                catchUp.compared(peer);
              }
            });
  }

  /**
   * The sets in which {@code peer} has keys; and on an old copy also those in which only this replica
   * has any, for the peer may have deleted them all.
   */
  private Deque<List<NodeId>> setsWith(NodeId peer, RepairMessage.Shared shared) {
    Deque<List<NodeId>> sets = new ArrayDeque<>();
    shared.groups().forEach(group -> sets.add(group.set()));
    if (catchUp.isOldCopy()) {
      for (List<NodeId> set : table.sets()) {
        if (table.sizeOf(set) > 0 && set.contains(peer) && !sets.contains(set)) {
          sets.add(set);
        }
      }
    }
    return sets;
  }

  private CompletableFuture<Void> compare(NodeId peer, RepairMessage.Shared shared) {
    RepairExchangeGroup exchanges = new RepairExchangeGroup(tools, peer, pace, catchUp.isOldCopy());
    // A source with a full disk must not keep this replica from receiving its keys.
    return (catchUp.isOldCopy() ? exchanges : exchanges.pushingIfPossible())
        .run(setsWith(peer, shared), shared.standing())
        .thenAccept(
            result -> {
              exchanged.accept(result);
              if (result.missing() > 0) {
                throw new RefusedException(result.missing() + " cells were not received");
              }
            });
  }

  private CompletableFuture<Void> durable() {
    CompletableFuture<Void> done = new CompletableFuture<>();
    table.store().whenDurable(lastSequence, () -> done.complete(null));
    return done;
  }

  /** The progress of each set of nodes, as far as this replica is concerned. */
  List<Progress> progress() {
    List<Progress> progress = new ArrayList<>();
    for (RepairMessage.Group group : expected.values()) {
      long keys = Math.min(group.keys(), table.sizeOf(group.set()));
      long bytes = group.keys() == 0 ? 0 : (long) ((double) group.bytes() * keys / group.keys());
      progress.add(new Progress(group.set(), keys, group.keys(), bytes, group.bytes()));
    }
    return progress;
  }
}
