package io.quorate.replication.parameters.node;

import io.quorate.core.IndeterminateException;
import io.quorate.core.NodeId;
import io.quorate.core.RefusedException;
import io.quorate.core.future.FailureInspector;
import io.quorate.core.future.FutureCombinators;
import io.quorate.core.lifecycle.Scope;
import io.quorate.core.remote.RangeCopy;
import io.quorate.core.storage.Storage;
import io.quorate.core.storage.StorageFile;
import io.quorate.core.transport.failure.NoServiceException;
import io.quorate.core.transport.failure.PeerRefusedException;
import io.quorate.replication.parameters.core.SnapshotId;
import io.quorate.replication.parameters.rows.RowServer;
import java.nio.ByteBuffer;
import java.time.Duration;
import java.util.ArrayList;
import java.util.BitSet;
import java.util.Comparator;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;
import java.util.TreeSet;
import java.util.concurrent.CompletableFuture;
import java.util.function.Function;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Copies the snapshots of a node that leaves to the nodes that stay, so that every checkpoint keeps
 * its rows. Needs no leader. Each slot goes to one node that lacks it. A node that only stops
 * copies just the slots that no other node has. Owned by the event loop.
 */
final class SnapshotHandoff {
  private static final Logger log = LoggerFactory.getLogger(SnapshotHandoff.class);

  /** Lets {@code can-stop} answer within its ten seconds while a node is frozen. */
  private static final Duration SURVEY_TIMEOUT = Duration.ofSeconds(5);

  /** The time without progress after which a closing node stops waiting, as for a hung disk. */
  private static final long STALL_NANOS = 30_000_000_000L;

  /** The further time for a merge, which shows no progress: 5 MB of the sent files per second. */
  private static final long MERGE_NANOS_PER_BYTE = 200;

  private static final CompletableFuture<Void> DONE = CompletableFuture.completedFuture(null);

  private final Storage storage;
  private final Scope scope;
  private final RowServerDriver driver;
  private final SnapshotChannel channel;

  /** The time at which a piece was last read for another node, or at which a merge is due. */
  private long progressNanos;

  SnapshotHandoff(Storage storage, Scope scope, RowServerDriver driver, SnapshotChannel channel) {
    this.storage = storage;
    this.scope = scope;
    this.driver = driver;
    this.channel = channel;
  }

  /** Fails if some rows of a snapshot are on none of {@code nodes} afterwards. */
  CompletableFuture<Void> give(List<NodeId> nodes) {
    return enqueue(giving -> giving.run(nodes));
  }

  /**
   * Copies the slots of checkpoints that none of {@code others} has. Copies nothing if none of them
   * answers, since this node may be the only one with tables.
   */
  CompletableFuture<Void> shareSoleCopies(List<NodeId> others) {
    List<NodeId> answering = new ArrayList<>(others);
    return enqueue(
        giving -> driver.isUnpublished(giving.snapshot) ? DONE : giving.share(answering));
  }

  /**
   * As {@link #shareSoleCopies}, for a closing node. Copies nothing while one of {@code holders} is
   * down or has closed its tables. That node's disk may have the slots, and nodes that close in
   * turn would otherwise pile all rows on the last one. Skips older checkpoints, since each restart
   * of a node leaves some with sole copies, and a rolling restart would send whole tables.
   */
  CompletableFuture<Void> shareBeforeClose(List<NodeId> others, Set<NodeId> holders) {
    List<NodeId> answering = new ArrayList<>(others);
    progressNanos = scope.nowNanos();
    CompletableFuture<Void> shared =
        forEachSnapshot(giving ->
            driver.isUnpublished(giving.snapshot) || driver.isSuperseded(giving.snapshot)
                ? DONE
                : giving.shareUnlessAbsent(answering, holders));
    failOnStall(shared);
    return shared;
  }

  private void failOnStall(CompletableFuture<Void> work) {
    long leftNanos = STALL_NANOS - (scope.nowNanos() - progressNanos);
    if (leftNanos <= 0) {
      work.completeExceptionally(new IndeterminateException("the copy makes no progress"));
    } else if (!work.isDone()) {
      scope.later(leftNanos, () -> failOnStall(work));
    }
  }

  private CompletableFuture<Void> enqueue(Function<Giving, CompletableFuture<Void>> step) {
    return channel.inTurn(() -> forEachSnapshot(step));
  }

  private CompletableFuture<Void> forEachSnapshot(Function<Giving, CompletableFuture<Void>> step) {
    return driver
        .with(RowServer::filesOfSnapshots)
        .thenCompose(snapshots -> {
          CompletableFuture<Void> all = DONE;
          // The newest first, since a closing process may be killed.
          for (SnapshotId snapshot : snapshots.reversed().keySet()) {
            all =
                all.thenCompose(earlier -> driver.with(rows -> rows.slotsOf(snapshot)))
                    .thenCompose(
                        own -> step.apply(new Giving(snapshot, snapshots.get(snapshot), own)));
          }
          return all;
        });
  }

  /** The hand-over of one snapshot. */
  private final class Giving {
    private final SnapshotId snapshot;
    private final List<String> paths;

    /** The slots that no node has taken yet. */
    private final BitSet left;

    private final Map<NodeId, BitSet> held = new TreeMap<>();

    /** The nodes that are unreachable or have not opened the tables. */
    private final Set<NodeId> absent = new TreeSet<>();

    private String problem = "no node remains";

    Giving(SnapshotId snapshot, List<String> paths, BitSet slots) {
      this.snapshot = snapshot;
      this.paths = paths;
      this.left = slots;
    }

    CompletableFuture<Void> run(List<NodeId> nodes) {
      return survey(nodes, SnapshotChannel.TIMEOUT)
          .thenCompose(asked -> giveToEmptiest())
          .thenRun(this::requireHeld);
    }

    /** Removes the silent nodes from {@code nodes}, so that they delay no further snapshot. */
    CompletableFuture<Void> share(List<NodeId> nodes) {
      return survey(nodes, SURVEY_TIMEOUT)
          .thenCompose(asked -> {
            nodes.retainAll(held.keySet());
            held.values().forEach(left::andNot);
            return nodes.isEmpty() ? DONE : giveToEmptiest().thenRun(this::requireHeld);
          });
    }

    /** Takes a turn only to write, since a restore holds the turn for long. */
    CompletableFuture<Void> shareUnlessAbsent(List<NodeId> nodes, Set<NodeId> holders) {
      return survey(nodes, SURVEY_TIMEOUT)
          .thenCompose(_ -> {
            held.values().forEach(left::andNot);
            absent.retainAll(holders);
            if (!absent.isEmpty() && !left.isEmpty()) {
              log.info("rows not handed off, keep the disk of this node or of nodes={}", absent);
            }
            nodes.retainAll(absent.isEmpty() ? held.keySet() : Set.of());
            return nodes.isEmpty() || left.isEmpty()
                ? DONE
                : channel.inTurn(this::giveToEmptiest).thenRun(this::requireHeld);
          });
    }

    private CompletableFuture<Void> survey(List<NodeId> nodes, Duration timeout) {
      return FutureCombinators.each(
          nodes,
          node ->
              noting(
                  node,
                  channel
                      .slotsOn(node, snapshot, timeout)
                      .thenAccept(slots -> held.put(node, slots))));
    }

    private CompletableFuture<Void> giveToEmptiest() {
      List<NodeId> nodes = new ArrayList<>(held.keySet());
      nodes.sort(Comparator.comparing(node -> held.get(node).cardinality()));
      CompletableFuture<Void> all = DONE;
      for (NodeId node : nodes) {
        all = all.thenCompose(earlier -> noting(node, giveTo(node)));
      }
      return all;
    }

    private CompletableFuture<Void> noting(NodeId node, CompletableFuture<Void> step) {
      return step.exceptionally(failure -> {
        Throwable cause = FailureInspector.cause(failure);
        if (cause instanceof NoServiceException || !(cause instanceof PeerRefusedException)) {
          absent.add(node);
        }
        problem = node + ": " + FailureInspector.reason(failure);
        return null;
      });
    }

    private CompletableFuture<Void> giveTo(NodeId node) {
      BitSet wanted = (BitSet) left.clone();
      wanted.andNot(held.get(node));
      if (wanted.isEmpty()) {
        return DONE;
      }
      return send(node)
          .thenCompose(sent -> channel.merge(node, snapshot, paths.size(), wanted))
          .thenRun(() -> left.andNot(wanted));
    }

    private CompletableFuture<Void> send(NodeId node) {
      return scope
          .<List<RangeCopy.Range>>blocking(
              channel.disk(), () -> paths.stream().map(SnapshotHandoff.this::rangeOf).toList())
          .thenCompose(ranges ->
              channel.write(node, snapshot, ranges, this::read).thenRun(() -> expectMerge(ranges)));
    }

    private void expectMerge(List<RangeCopy.Range> files) {
      long bytes = files.stream().mapToLong(RangeCopy.Range::to).sum();
      progressNanos = scope.nowNanos() + bytes * MERGE_NANOS_PER_BYTE;
    }

    private CompletableFuture<byte[]> read(RangeCopy.Piece piece) {
      progressNanos = scope.nowNanos();
      return scope.blocking(channel.disk(), () -> readPiece(paths.get(piece.range()), piece));
    }

    private void requireHeld() {
      held.values().forEach(left::andNot);
      if (!left.isEmpty()) {
        throw new RefusedException("rows of snapshot " + snapshot + " were not copied: " + problem);
      }
    }
  }

  private RangeCopy.Range rangeOf(String path) {
    try (StorageFile file = storage.openToRead(path)) {
      return new RangeCopy.Range(0, file.size());
    }
  }

  private byte[] readPiece(String path, RangeCopy.Piece piece) {
    try (StorageFile file = storage.openToRead(path)) {
      byte[] bytes = new byte[piece.bytes()];
      file.read(piece.offset(), ByteBuffer.wrap(bytes));
      return bytes;
    }
  }
}
