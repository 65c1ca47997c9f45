package io.quorate.replication.parameters.node;

import io.quorate.core.NodeId;
import io.quorate.core.future.FailureInspector;
import io.quorate.core.future.FutureCombinators;
import io.quorate.core.lifecycle.Scope;
import io.quorate.core.transport.failure.NotListeningException;
import io.quorate.core.transport.failure.PeerRefusedException;
import io.quorate.replication.cluster.TableRowRegistry;
import io.quorate.replication.cluster.TableRowRegistry.Backlog;
import io.quorate.replication.cluster.TableRowRegistry.Rival;
import io.quorate.replication.cluster.TableRowRegistry.Upload;
import io.quorate.replication.parameters.core.SnapshotId;
import java.util.Collection;
import java.util.Comparator;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.function.Function;
import java.util.function.LongSupplier;
import java.util.function.Predicate;
import java.util.function.Supplier;
import java.util.stream.Stream;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Follows the uploads of a job's rows on the other nodes, so that only one node uploads a snapshot,
 * and a closing node keeps its rows available meanwhile. Thread-safe; the work runs on the tables'
 * loop.
 *
 * <p>Each node judges its own progress, and lists no uploads while they stall or keep failing. Two
 * nodes that decide at the same moment may both upload, which costs only the traffic.
 */
final class PeerUploadMonitor implements TableRowRegistry.Peers {
  private static final Logger log = LoggerFactory.getLogger(PeerUploadMonitor.class);
  private static final long POLL_NANOS = 250_000_000;

  /** The time for which an uploading node may be silent, as during a pause of its process. */
  private static final long SILENCE_NANOS = 30_000_000_000L;

  private static final Backlog IDLE = new Backlog(List.of(), false);

  private final NodeId self;
  private final Scope scope;
  private final SnapshotChannel channel;
  private final Supplier<CompletableFuture<Collection<NodeId>>> nodes;

  /**
   * Creates a monitor.
   *
   * @param nodes finds the nodes that may have the tables open; called on the loop
   */
  PeerUploadMonitor(
      NodeId self,
      Scope scope,
      SnapshotChannel channel,
      Supplier<CompletableFuture<Collection<NodeId>>> nodes) {
    this.self = self;
    this.scope = scope;
    this.channel = channel;
    this.nodes = nodes;
  }

  @Override
  public CompletableFuture<Rival> rivalOf(Upload own) {
    return onPeers(peer -> backlogOn(peer).thenApply(backlog -> rivalIn(backlog, peer, own)))
        .thenApply(rivals -> rivals.stream().max(Comparator.naturalOrder()).orElse(Rival.NONE));
  }

  private Rival rivalIn(Backlog backlog, NodeId peer, Upload own) {
    for (Upload other : backlog.uploads()) {
      int order = other.claim().compareTo(own.claim());
      if (other.snapshot().equals(own.snapshot())
          && (order > 0 || (order == 0 && peer.compareTo(self) < 0))) {
        return Rival.SAME_SNAPSHOT;
      }
    }
    SnapshotId snapshot = SnapshotId.parse(own.snapshot());
    return snapshotsIn(backlog).anyMatch(other -> other.compareTo(snapshot) > 0)
        ? Rival.NEWER_SNAPSHOT
        : Rival.NONE;
  }

  /**
   * Completes once the other nodes have ended their uploads. For a node that is not closing, a
   * further step or checkpoint ends the wait: the job goes on, and its rows have other copies.
   *
   * @param step the highest step that has reached this node's rows
   */
  CompletableFuture<?> whenRowsAreSpare(LongSupplier step) {
    long firstStep = step.getAsLong();
    return onPeers(peer ->
        backlogOn(peer)
            .thenCompose(first -> {
              SnapshotId last =
                  snapshotsIn(first).max(Comparator.naturalOrder()).orElse(SnapshotId.BEGIN);
              Predicate<Backlog> isSpare =
                  now ->
                      !now.isClosing()
                          && (now.uploads().isEmpty()
                              || step.getAsLong() > firstStep
                              || snapshotsIn(now).anyMatch(other -> other.compareTo(last) > 0));
              CompletableFuture<Void> over = new CompletableFuture<>();
              if (isSpare.test(first)) {
                over.complete(null);
              } else {
                log.info("closing node waits for an upload of rows on={}", peer);
                follow(peer, isSpare, scope.nowNanos(), over);
              }
              return over;
            }));
  }

  private void follow(
      NodeId peer, Predicate<Backlog> isSpare, long heardNanos, CompletableFuture<Void> over) {
    if (scope.isClosed() || scope.nowNanos() - heardNanos > SILENCE_NANOS) {
      over.complete(null);
      return;
    }
    scope.finishAfter(
        POLL_NANOS,
        () ->
            FutureCombinators.begun(() -> channel.backlogOn(peer))
                .whenComplete((backlog, failure) -> {
                  if (failure == null && !isSpare.test(backlog)) {
                    follow(peer, isSpare, scope.nowNanos(), over);
                  } else if (failure != null && !provesEnd(FailureInspector.cause(failure))) {
                    follow(peer, isSpare, heardNanos, over);
                  } else {
                    over.complete(null);
                  }
                }));
  }

  /** A paused process loses its connections, so other refusals prove nothing. */
  private static boolean provesEnd(Throwable failure) {
    return failure instanceof NotListeningException || failure instanceof PeerRefusedException;
  }

  private static Stream<SnapshotId> snapshotsIn(Backlog backlog) {
    return backlog.uploads().stream().map(upload -> SnapshotId.parse(upload.snapshot()));
  }

  private CompletableFuture<Backlog> backlogOn(NodeId peer) {
    return FutureCombinators.begun(() -> channel.backlogOn(peer)).exceptionally(absent -> IDLE);
  }

  private <T> CompletableFuture<List<T>> onPeers(Function<NodeId, CompletableFuture<T>> call) {
    return scope.call(() ->
        nodes
            .get()
            .thenCompose(all ->
                FutureCombinators.values(
                    all.stream().filter(node -> !node.equals(self)).map(call).toList())));
  }
}
