package io.quorate.replication.checkpoint;

import io.quorate.core.NodeId;
import io.quorate.core.RefusedException;
import io.quorate.core.future.FailureInspector;
import io.quorate.core.lifecycle.Scope;
import io.quorate.replication.cluster.CheckpointLostException;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.Deque;
import java.util.List;
import java.util.SortedSet;
import java.util.TreeSet;
import java.util.concurrent.CompletableFuture;
import java.util.function.Function;
import java.util.function.Predicate;

/**
 * Fetches one checkpoint from the nearest holder. If no node of this zone has the checkpoint, the
 * nodes of the zone take turns in name order, so that usually only one of them fetches from another
 * zone. Owned by the event loop.
 */
final class NearestCheckpointFetch {
  private static final long FIRST_PAUSE_NANOS = 250_000_000L;
  private static final long MAX_PAUSE_NANOS = 8_000_000_000L;
  private static final long TURN_NANOS = 30_000_000_000L;

  /** A turn is longer by the time that the checkpoint takes at 8 Mbit/s. */
  private static final long NANOS_PER_BYTE = 1_000;

  private final NodeId self;
  private final Scope scope;
  private final CheckpointPeers peers;
  private final CheckpointId id;
  private final long beganNanos;
  private final CompletableFuture<CheckpointInfo> result = new CompletableFuture<>();
  private final List<NodeId> near = new ArrayList<>();
  private final List<NodeId> far = new ArrayList<>();
  private final List<NodeId> reserve = new ArrayList<>();

  /** The nodes that must all lack the checkpoint before it counts as lost. */
  private final List<NodeId> members = new ArrayList<>();

  /** The nodes whose last answer has not listed the checkpoint. */
  private final SortedSet<NodeId> without = new TreeSet<>();

  private String problem = "no node that answers has it";

  /** The length of the checkpoint; -1 until a node of another zone has described it. */
  private long bytes = -1;

  NearestCheckpointFetch(NodeId self, Scope scope, CheckpointPeers peers, CheckpointId id) {
    this.self = self;
    this.scope = scope;
    this.peers = peers;
    this.id = id;
    this.beganNanos = scope.nowNanos();
  }

  /** Asks {@code others} only if no keeper supplies the checkpoint. */
  CompletableFuture<CheckpointInfo> from(
      CheckpointPlacement placement, List<NodeId> others, Predicate<NodeId> isFar) {
    members.addAll(placement.keepers().peers());
    members.forEach(node -> (isFar.test(node) ? far : near).add(node));
    reserve.addAll(others);
    others.stream().filter(placement.listed()::contains).forEach(members::add);
    look(FIRST_PAUSE_NANOS);
    return scope.call(() -> result);
  }

  private void look(long pauseNanos) {
    Search inZone = new Search(near, this::fetch);
    inZone.otherwise(() -> {
      long earlier = inZone.lacking.stream().filter(node -> node.compareTo(self) < 0).count();
      long turnNanos = TURN_NANOS + Math.max(0, bytes) * NANOS_PER_BYTE;
      if (scope.nowNanos() - beganNanos >= earlier * turnNanos
          || (far.isEmpty() && without.containsAll(near))) {
        new Search(far, this::fetch).otherwise(this::useReserve);
      } else if (bytes < 0 && pauseNanos == MAX_PAUSE_NANOS) {
        new Search(far, this::measure).otherwise(this::useReserve);
      } else {
        scope.later(pauseNanos, () -> look(Math.min(MAX_PAUSE_NANOS, 2 * pauseNanos)));
      }
    });
  }

  private CompletableFuture<?> fetch(NodeId holder) {
    return peers.fetch(holder, id).thenAccept(result::complete);
  }

  /** Also ends the wait for a checkpoint that no node has. */
  private CompletableFuture<?> measure(NodeId holder) {
    return peers
        .describe(holder, id)
        .thenAcceptAsync(
            info -> {
              bytes = info.bytes();
              look(MAX_PAUSE_NANOS);
            },
            scope);
  }

  private void useReserve() {
    new Search(reserve, this::fetch).otherwise(this::fail);
  }

  private void fail() {
    boolean isLost = !without.isEmpty() && without.containsAll(members);
    String message = "checkpoint " + id + " was not fetched: " + problem;
    result.completeExceptionally(
        isLost ? new CheckpointLostException(message) : new RefusedException(message));
  }

  /** Asks some nodes, and tries the holders in the order of their answers until one succeeds. */
  private final class Search {
    final List<NodeId> lacking = new ArrayList<>();
    private final List<NodeId> nodes;
    private final Function<NodeId, CompletableFuture<?>> use;
    private final Deque<NodeId> holders = new ArrayDeque<>();
    private Runnable onFailure;
    private int unanswered;
    private boolean isUsing;

    Search(List<NodeId> nodes, Function<NodeId, CompletableFuture<?>> use) {
      this.nodes = nodes;
      this.use = use;
    }

    /** Begins the search, and runs {@code next} if no holder succeeds. */
    void otherwise(Runnable next) {
      onFailure = next;
      unanswered = nodes.size();
      for (NodeId node : nodes) {
        scope.then(
            peers.list(node),
            (listed, unreachable) -> {
              unanswered--;
              without.remove(node);
              if (unreachable == null && listed.ids().contains(id)) {
                holders.add(node);
              } else if (unreachable == null) {
                lacking.add(node);
                without.add(node);
              }
              proceed();
            });
      }
      if (nodes.isEmpty()) {
        proceed();
      }
    }

    private void proceed() {
      if (isUsing || scope.isClosed()) {
        return;
      }
      NodeId holder = holders.poll();
      if (holder != null) {
        isUsing = true;
        scope.then(
            use.apply(holder),
            (done, failure) -> {
              if (failure != null) {
                problem = holder + ": " + FailureInspector.reason(failure);
                isUsing = false;
                proceed();
              }
            });
      } else if (unanswered == 0) {
        onFailure.run();
      }
    }
  }
}
