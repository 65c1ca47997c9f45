package io.quorate.replication.parameters.node;

import io.quorate.core.IndeterminateException;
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
import java.time.Duration;
import java.util.Collection;
import java.util.Comparator;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.TreeMap;
import java.util.TreeSet;
import java.util.concurrent.CompletableFuture;
import java.util.function.BooleanSupplier;
import java.util.function.Function;
import java.util.function.LongSupplier;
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
 *
 * <p>Silence does not end an upload. A peer that is known to upload is asked again for as long as
 * the transport keeps its connection, as on a full link. Without a connection, a paused process
 * looks like a lost machine, so that wait has a limit. To know the uploads before it closes, this
 * node follows each peer from its first request for rows. Any other silent peer is asked again only
 * if this node has an archive, while the peer is connected, and within the same limit.
 */
final class PeerUploadMonitor implements TableRowRegistry.Peers {
  private static final Logger log = LoggerFactory.getLogger(PeerUploadMonitor.class);
  private static final long POLL_NANOS = 250_000_000;

  /** Short, since a node that is down delays each upload and each closing node by this time. */
  private static final Duration FIRST_TIMEOUT = Duration.ofSeconds(5);

  /** The time for which an uploading node may be unreachable, as during a pause of its process. */
  private static final long ABSENCE_NANOS = 120_000_000_000L;

  private static final Backlog IDLE = new Backlog(List.of(), false);

  /** A peer that may need the rows of this node. */
  private static final class Uploader {
    /** The newest snapshot in its answer; empty if the last question has failed. */
    Optional<SnapshotId> newest = Optional.empty();

    boolean isClosing;

    /** False if the peer has only been silent. */
    boolean isConfirmed;

    /** The last time at which a confirmed peer had a connection; else the start of its silence. */
    long sinceNanos;
  }

  private final NodeId self;
  private final Scope scope;
  private final SnapshotChannel channel;
  private final Supplier<CompletableFuture<Collection<NodeId>>> nodes;
  private final Map<NodeId, Uploader> uploaders = new TreeMap<>();

  /** The peers with a running or scheduled poll. Includes all {@link #uploaders}. */
  private final Set<NodeId> polled = new TreeSet<>();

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
    channel.onUpload(this::rowsRequestedBy);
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
        ask(peer, FIRST_TIMEOUT)
            .thenCompose(_ -> {
              CompletableFuture<Void> over = new CompletableFuture<>();
              await(peer, () -> step.getAsLong() > firstStep, Optional.empty(), over);
              if (!over.isDone()) {
                log.info("closing node waits for an upload of rows on={}", peer);
              }
              return over;
            }));
  }

  /**
   * Completes {@code over} once {@code peer} no longer needs the rows.
   *
   * @param first the newest snapshot in the peer's first answer since this node began to close
   */
  private void await(
      NodeId peer,
      BooleanSupplier hasStepped,
      Optional<SnapshotId> first,
      CompletableFuture<Void> over) {
    Uploader uploader = uploaders.get(peer);
    if (uploader == null || scope.isClosed()) {
      over.complete(null);
      return;
    }
    Optional<SnapshotId> newest = uploader.newest;
    boolean hasSaved =
        first.isPresent() && newest.isPresent() && newest.get().compareTo(first.get()) > 0;
    if (!uploader.isClosing && (hasSaved || hasStepped.getAsBoolean())) {
      over.complete(null);
    } else {
      scope.finishAfter(POLL_NANOS, () -> await(peer, hasStepped, first.or(() -> newest), over));
    }
  }

  private void rowsRequestedBy(NodeId peer) {
    if (!peer.equals(self)) {
      follow(peer).isConfirmed = true;
    }
  }

  /** Records that {@code peer} has a connection, and polls it until it needs no rows. */
  private Uploader follow(NodeId peer) {
    Uploader uploader = uploaders.computeIfAbsent(peer, _ -> new Uploader());
    uploader.sinceNanos = scope.nowNanos();
    if (polled.add(peer)) {
      scope.later(POLL_NANOS, () -> poll(peer));
    }
    return uploader;
  }

  private void poll(NodeId peer) {
    if (uploaders.containsKey(peer)) {
      scope.then(
          ask(peer, SnapshotChannel.TIMEOUT), (_, _) -> scope.later(POLL_NANOS, () -> poll(peer)));
    } else {
      polled.remove(peer);
    }
  }

  /** Updates the peer's entry in {@link #uploaders}. Never fails. */
  private CompletableFuture<Void> ask(NodeId peer, Duration timeout) {
    return FutureCombinators.begun(() -> channel.backlogOn(peer, timeout))
        .handle((backlog, failure) -> {
          if (failure == null) {
            answered(peer, backlog);
          } else {
            unanswered(peer, FailureInspector.cause(failure));
          }
          return null;
        });
  }

  private void answered(NodeId peer, Backlog backlog) {
    if (backlog.equals(IDLE)) {
      uploaders.remove(peer);
      return;
    }
    Uploader uploader = follow(peer);
    uploader.newest = snapshotsIn(backlog).max(Comparator.naturalOrder());
    uploader.isClosing = backlog.isClosing();
    uploader.isConfirmed = true;
  }

  private void unanswered(NodeId peer, Throwable failure) {
    Uploader uploader = uploaders.get(peer);
    // A request is sent only over a connection, and a full queue belongs to one.
    boolean wasConnected = failure instanceof IndeterminateException || channel.isCrowded(peer);
    if (provesEnd(failure)) {
      uploaders.remove(peer);
    } else if (uploader == null) {
      if (wasConnected && channel.hasArchive()) {
        follow(peer);
      }
    } else if (uploader.isConfirmed && wasConnected) {
      follow(peer).newest = Optional.empty();
    } else if (!uploader.isConfirmed && !wasConnected) {
      uploaders.remove(peer);
    } else if (scope.nowNanos() - uploader.sinceNanos > ABSENCE_NANOS) {
      log.warn("node that may upload rows stays silent, no longer waiting for it node={}", peer);
      uploaders.remove(peer);
    } else {
      uploader.newest = Optional.empty();
      // Further steps now come from another master, whose checkpoints replace the upload.
      uploader.isClosing = false;
    }
  }

  /** A paused process loses its connections, so other refusals prove nothing. */
  private static boolean provesEnd(Throwable failure) {
    return failure instanceof NotListeningException || failure instanceof PeerRefusedException;
  }

  private static Stream<SnapshotId> snapshotsIn(Backlog backlog) {
    return backlog.uploads().stream().map(upload -> SnapshotId.parse(upload.snapshot()));
  }

  private CompletableFuture<Backlog> backlogOn(NodeId peer) {
    return FutureCombinators.begun(() -> channel.backlogOn(peer, FIRST_TIMEOUT))
        .exceptionally(absent -> IDLE);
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
