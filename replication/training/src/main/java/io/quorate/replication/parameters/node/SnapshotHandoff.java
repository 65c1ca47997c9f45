package io.quorate.replication.parameters.node;

import io.quorate.core.Environment;
import io.quorate.core.EventLoop;
import io.quorate.core.NodeId;
import io.quorate.core.RefusedException;
import io.quorate.core.codec.ByteReader;
import io.quorate.core.codec.ByteWriter;
import io.quorate.core.future.FailureInspector;
import io.quorate.core.future.FutureCombinators;
import io.quorate.core.lifecycle.Scope;
import io.quorate.core.remote.PeerChannel;
import io.quorate.core.remote.RangeCopy;
import io.quorate.core.storage.Storage;
import io.quorate.core.storage.StorageFile;
import io.quorate.core.transport.Handler;
import io.quorate.core.transport.Request;
import io.quorate.replication.calls.KeyValueConverter;
import io.quorate.replication.parameters.core.SnapshotId;
import io.quorate.replication.parameters.rows.RowServer;
import io.quorate.replication.parameters.rows.SnapshotMerge;
import java.nio.ByteBuffer;
import java.time.Duration;
import java.util.ArrayList;
import java.util.BitSet;
import java.util.Comparator;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Executor;
import java.util.function.Function;
import java.util.stream.IntStream;

/**
 * Copies the snapshots of a node that leaves to the nodes that stay, so that every checkpoint keeps
 * its rows. Needs no leader. Each slot goes to one node that lacks it. A node that only stops
 * copies just the slots that no other node has. Owned by the event loop.
 *
 * <pre>
 * 1 byte    version, 1
 * 1 byte    kind
 * text      the cut
 * Slots (1): nothing more. Answered by the receiver's slots of the cut (a set of bits)
 * Piece (2): number of the file, offset (varints), then bytes of the file to the end
 * Merge (3): count of the files (varint), then the slots to take (a set of bits) to the end
 * </pre>
 */
final class SnapshotHandoff implements Handler, AutoCloseable {
  private static final int VERSION = 1;
  private static final int SLOTS = 1;
  private static final int PIECE = 2;
  private static final int MERGE = 3;
  private static final int MAX_FILES = 1 << 20;
  private static final Duration TIMEOUT = Duration.ofSeconds(30);

  /** Lets {@code can-stop} answer within its ten seconds while a node is frozen. */
  private static final Duration SURVEY_TIMEOUT = Duration.ofSeconds(5);

  /** The receiver reads and writes its whole part of the snapshot. */
  private static final Duration MERGE_TIMEOUT = Duration.ofHours(1);

  private static final CompletableFuture<Void> DONE = CompletableFuture.completedFuture(null);

  private final Environment environment;
  private final Storage storage;
  private final Scope scope;
  private final RowServerDriver driver;
  private final Executor disk;
  private final PeerChannel channel;

  /**
   * The newest round. Rounds must not overlap, since a receiver has one set of files per sender.
   */
  private CompletableFuture<Void> lastRound = DONE;

  SnapshotHandoff(
      Environment environment, String job, EventLoop loop, Scope scope, RowServerDriver driver) {
    this.environment = environment;
    this.storage = environment.storage();
    this.scope = scope;
    this.driver = driver;
    this.disk = environment.blockingExecutor("parameters-cuts-" + job);
    this.channel = PeerChannel.open(environment, "parameter-cuts." + job, loop, this);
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

  private CompletableFuture<Void> enqueue(Function<Giving, CompletableFuture<Void>> step) {
    lastRound =
        lastRound.exceptionally(seenByItsCaller -> null).thenCompose(_ -> forEachSnapshot(step));
    return lastRound;
  }

  private CompletableFuture<Void> forEachSnapshot(Function<Giving, CompletableFuture<Void>> step) {
    return driver
        .with(RowServer::filesOfSnapshots)
        .thenCompose(snapshots -> {
          CompletableFuture<Void> all = DONE;
          for (SnapshotId snapshot : snapshots.keySet()) {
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
    private String problem = "no node remains";

    Giving(SnapshotId snapshot, List<String> paths, BitSet slots) {
      this.snapshot = snapshot;
      this.paths = paths;
      this.left = slots;
    }

    CompletableFuture<Void> run(List<NodeId> nodes) {
      return survey(nodes, TIMEOUT)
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

    private CompletableFuture<Void> survey(List<NodeId> nodes, Duration timeout) {
      return FutureCombinators.each(
          nodes,
          node ->
              noting(
                  node,
                  ask(node, question(SLOTS), timeout)
                      .thenAccept(slots -> held.put(node, BitSet.valueOf(slots)))));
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
      ByteWriter merge = question(MERGE).varint(paths.size()).bytes(wanted.toByteArray());
      return send(node)
          .thenCompose(sent -> ask(node, merge, MERGE_TIMEOUT))
          .thenRun(() -> left.andNot(wanted));
    }

    private CompletableFuture<Void> send(NodeId node) {
      RangeCopy copy = RangeCopy.ofFiles(environment, scope, node, () -> channel.isCrowded(node));
      return scope
          .<List<RangeCopy.Range>>blocking(
              disk, () -> paths.stream().map(SnapshotHandoff.this::rangeOf).toList())
          .thenCompose(ranges -> copy.run(ranges, new FileMover(node)));
    }

    /** Sends the files. The receiver creates each at its first piece, even an empty one. */
    private final class FileMover implements RangeCopy.Mover {
      private final NodeId node;

      FileMover(NodeId node) {
        this.node = node;
      }

      @Override
      public int pieceBytes(int suggestedBytes) {
        return Math.min(
            suggestedBytes, channel.maxPayloadBytes() - KeyValueConverter.OVERHEAD_BYTES);
      }

      @Override
      public CompletableFuture<byte[]> read(RangeCopy.Piece piece) {
        return scope.blocking(disk, () -> readPiece(paths.get(piece.range()), piece));
      }

      @Override
      public CompletableFuture<byte[]> request(RangeCopy.Piece piece, byte[] read) {
        ByteWriter question = question(PIECE).varint(piece.range()).varint(piece.offset());
        return channel.requestAdmitted(node, question.bytes(read).toByteArray(), TIMEOUT);
      }

      @Override
      public boolean resumes(RangeCopy.Gap gap) {
        return gap.isTransient(TIMEOUT.toNanos());
      }
    }

    private void requireHeld() {
      held.values().forEach(left::andNot);
      if (!left.isEmpty()) {
        throw new RefusedException("rows of snapshot " + snapshot + " were not copied: " + problem);
      }
    }

    private ByteWriter question(int kind) {
      return new ByteWriter().int8(VERSION).int8(kind).text(snapshot.toString());
    }
  }

  private CompletableFuture<byte[]> ask(NodeId node, ByteWriter question, Duration timeout) {
    return channel
        .request(node, question.toByteArray(), timeout)
        .whenCompleteAsync((answer, failure) -> {}, scope);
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

  @Override
  public void onRequest(Request request) {
    scope.then(
        scope.call(() -> answer(request.from(), new ByteReader(request.payload()))),
        (answer, failure) -> {
          if (failure == null) {
            request.respond(answer);
          } else {
            request.refuse(FailureInspector.reason(failure));
          }
        });
  }

  private CompletableFuture<byte[]> answer(NodeId from, ByteReader in) {
    in.expectVersion(VERSION, "hand-over of snapshots");
    int kind = in.uint8();
    SnapshotId snapshot = SnapshotId.parse(in.text());
    String name = "from-" + from + "-";
    return switch (kind) {
      case SLOTS -> driver.with(rows -> rows.slotsOf(snapshot).toByteArray());
      case PIECE -> {
        String path = driver.temporary(name + in.varint(MAX_FILES, "file"));
        yield scope.blocking(disk, () -> write(path, in.varint(), in.bytes(in.remaining())));
      }
      case MERGE -> {
        List<String> paths =
            IntStream.range(0, in.varint(MAX_FILES, "files"))
                .mapToObj(file -> driver.temporary(name + file))
                .toList();
        yield merge(snapshot, name + "merged", paths, BitSet.valueOf(in.bytes(in.remaining())));
      }
      default -> throw in.malformed("kind " + kind);
    };
  }

  private byte[] write(String path, long offset, byte[] bytes) {
    if (offset == 0) {
      storage.delete(path);
    }
    try (StorageFile file = offset == 0 ? storage.create(path) : storage.open(path)) {
      file.write(offset, ByteBuffer.wrap(bytes));
    }
    return new byte[0];
  }

  private CompletableFuture<byte[]> merge(
      SnapshotId snapshot, String name, List<String> paths, BitSet slots) {
    return driver
        .with(rows -> rows.merge(snapshot, name))
        .thenCompose(merge ->
            scope.<SnapshotMerge>blocking(
                disk,
                () -> {
                  try {
                    merge.write(paths, slots);
                  } finally {
                    paths.forEach(storage::delete);
                  }
                  return merge;
                }))
        .thenCompose(merge ->
            driver.with(rows -> {
              merge.install();
              return new byte[0];
            }));
  }

  @Override
  public void close() {
    channel.close();
  }
}
