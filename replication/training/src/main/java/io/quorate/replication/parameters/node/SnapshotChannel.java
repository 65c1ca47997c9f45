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
import io.quorate.replication.cluster.JobStoreRegistry;
import io.quorate.replication.cluster.TableRowRegistry.Backlog;
import io.quorate.replication.cluster.TableRowRegistry.Claim;
import io.quorate.replication.cluster.TableRowRegistry.Upload;
import io.quorate.replication.parameters.core.SnapshotId;
import io.quorate.replication.parameters.node.SnapshotPartLayout.Segment;
import io.quorate.replication.parameters.rows.SnapshotContents;
import io.quorate.replication.parameters.rows.SnapshotMerge;
import io.quorate.replication.parameters.rows.SnapshotSlotReader;
import java.nio.ByteBuffer;
import java.time.Duration;
import java.util.ArrayList;
import java.util.BitSet;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Optional;
import java.util.SequencedMap;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Executor;
import java.util.concurrent.Future;
import java.util.function.Consumer;
import java.util.function.Function;
import java.util.function.Supplier;
import java.util.stream.IntStream;

/**
 * Reads and writes the snapshots on the disk of any node, including this one, and answers such
 * requests. Needs no leader. Owned by the event loop, on which all futures complete.
 *
 * <pre>
 * 1 byte    version: 1 for the kinds up to 3, and 2 for the others, which 0.4.0 refuses
 * 1 byte    kind
 * text      the cut
 * Slots (1): nothing more. Answered by the receiver's slots of the cut (a set of bits)
 * Piece (2): number of the file, offset (varints), then bytes of the file to the end
 * Merge (3): count of the files (varint), then the slots to take (a set of bits) to the end
 * Contents (4): nothing more. Answered by {@link SnapshotContents}, or by nothing during the scan
 * Read (5): slot, offset, length (varints). Answered by these bytes of the slot
 * Backlog (6): nothing more, and the cut is ignored. Answered by one byte, whether the receiver is
 *     closing, and then to the end the cut (text) and the claim (1 byte) of each of its uploads
 * </pre>
 */
final class SnapshotChannel implements Handler, AutoCloseable {
  static final Duration TIMEOUT = Duration.ofSeconds(30);

  private static final int SLOTS = 1;
  private static final int PIECE = 2;
  private static final int MERGE = 3;
  private static final int CONTENTS = 4;
  private static final int READ = 5;
  private static final int BACKLOG = 6;
  private static final int MAX_FILES = 1 << 20;
  private static final int MAX_SLOT = (1 << 16) - 1;

  /** The snapshots that can be read at once. An upload that loses its scan is repeated. */
  private static final int MAX_SCANS = 4;

  /** Short, since a node that is down delays each upload by this time. */
  private static final Duration CONTENTS_TIMEOUT = Duration.ofSeconds(10);

  /** The receiver reads and writes its whole part of the snapshot. */
  private static final Duration MERGE_TIMEOUT = Duration.ofHours(1);

  private record Scan(SnapshotSlotReader reader, CompletableFuture<SnapshotContents> contents) {}

  private final Environment environment;
  private final Storage storage;
  private final String job;
  private final Scope scope;

  /** Empty on a node without rows. */
  private final Optional<RowServerDriver> host;

  private final PeerChannel channel;

  /** The scans that no read has used yet, the least recently requested first. */
  private final SequencedMap<SnapshotId, Scan> scans = new LinkedHashMap<>();

  /** The scans in use. A repeated upload scans again, since damage may have failed the last one. */
  private final SequencedMap<SnapshotId, SnapshotSlotReader> readers = new LinkedHashMap<>();

  private CompletableFuture<?> lastRound = CompletableFuture.allOf();
  private volatile Consumer<NodeId> onUpload = _ -> {};

  SnapshotChannel(
      Environment environment,
      String job,
      EventLoop loop,
      Scope scope,
      Optional<RowServerDriver> host) {
    this.environment = environment;
    this.storage = environment.storage();
    this.job = job;
    this.scope = scope;
    this.host = host;
    this.channel = PeerChannel.open(environment, "parameter-cuts." + job, loop, this);
  }

  /** Passes each node that requests rows for an archive to {@code listener}. Thread-safe. */
  void onUpload(Consumer<NodeId> listener) {
    onUpload = listener;
  }

  /** Returns whether a checkpoint store of this node has an archive. */
  boolean hasArchive() {
    return !JobStoreRegistry.of(environment).archives().isEmpty();
  }

  /** Returns whether the connection to {@code node} has many unsent bytes. */
  boolean isCrowded(NodeId node) {
    return channel.isCrowded(node);
  }

  /** The thread for the files of snapshots. */
  Executor disk() {
    return environment.blockingExecutor("parameters-cuts-" + job);
  }

  /** Runs a round of writes after the earlier ones: a receiver has one set of files per sender. */
  CompletableFuture<Void> inTurn(Supplier<CompletableFuture<Void>> round) {
    CompletableFuture<Void> next =
        lastRound.handle((_, seenByItsCaller) -> null).thenCompose(_ -> round.get());
    lastRound = next;
    return next;
  }

  /** The slots of {@code snapshot} on the disk of {@code node}. */
  CompletableFuture<BitSet> slotsOn(NodeId node, SnapshotId snapshot, Duration timeout) {
    return ask(node, question(SLOTS, snapshot), timeout).thenApply(BitSet::valueOf);
  }

  /**
   * Writes one range of each file for a later {@link #merge}. The receiver creates a file at its
   * offset 0, even an empty one.
   */
  CompletableFuture<Void> write(
      NodeId node,
      SnapshotId snapshot,
      List<RangeCopy.Range> files,
      Function<RangeCopy.Piece, CompletableFuture<byte[]>> source) {
    return RangeCopy.ofFiles(environment, scope, node, () -> channel.isCrowded(node))
        .run(
            files,
            new PieceMover() {
              @Override
              public CompletableFuture<byte[]> read(RangeCopy.Piece piece) {
                return source.apply(piece);
              }

              @Override
              public CompletableFuture<byte[]> request(RangeCopy.Piece piece, byte[] read) {
                ByteWriter question = question(PIECE, snapshot);
                question.varint(piece.range()).varint(piece.offset()).bytes(read);
                return channel.requestAdmitted(node, question.toByteArray(), TIMEOUT);
              }
            });
  }

  /** Adds {@code slots} from the written files to the snapshot on {@code node}, durably. */
  CompletableFuture<Void> merge(NodeId node, SnapshotId snapshot, int files, BitSet slots) {
    ByteWriter question = question(MERGE, snapshot).varint(files).bytes(slots.toByteArray());
    return ask(node, question, MERGE_TIMEOUT).thenRun(() -> {});
  }

  /** The slots that {@code node} can deliver; empty while it is still verifying its files. */
  CompletableFuture<Optional<SnapshotContents>> contentsOn(NodeId node, SnapshotId snapshot) {
    return ask(node, question(CONTENTS, snapshot), CONTENTS_TIMEOUT)
        .thenApply(answer ->
            answer.length == 0 ? Optional.empty() : Optional.of(SnapshotContents.decode(answer)));
  }

  /** The uploads of this job's rows on {@code node}. */
  CompletableFuture<Backlog> backlogOn(NodeId node, Duration timeout) {
    return ask(node, question(BACKLOG, SnapshotId.BEGIN), timeout)
        .thenApply(SnapshotChannel::decodeBacklog);
  }

  static Backlog decodeBacklog(byte[] bytes) {
    ByteReader in = new ByteReader(bytes);
    boolean isClosing = in.bool();
    List<Upload> uploads = new ArrayList<>();
    while (in.remaining() > 0) {
      String snapshot = SnapshotId.parse(in.text()).toString();
      uploads.add(
          new Upload(snapshot, Claim.values()[in.varint(Claim.IS_SENDING.ordinal(), "claim")]));
    }
    return new Backlog(uploads, isClosing);
  }

  /** Encodes the backlogs of all stores of a node as one. */
  static byte[] encodeBacklogs(List<Backlog> backlogs) {
    ByteWriter out = new ByteWriter().bool(backlogs.stream().anyMatch(Backlog::isClosing));
    for (Backlog backlog : backlogs) {
      backlog.uploads().forEach(its -> out.text(its.snapshot()).varint(its.claim().ordinal()));
    }
    return out.toByteArray();
  }

  /** Reads {@code segments} into {@code part}, after {@link #contentsOn}. Verifies nothing. */
  CompletableFuture<Void> read(
      NodeId node, SnapshotId snapshot, List<Segment> segments, byte[] part) {
    return RangeCopy.ofFiles(environment, scope, node, () -> false)
        .run(
            segments.stream().map(segment -> new RangeCopy.Range(0, segment.bytes())).toList(),
            new PieceMover() {
              @Override
              public CompletableFuture<byte[]> request(RangeCopy.Piece piece, byte[] nothing) {
                Segment segment = segments.get(piece.range());
                ByteWriter question = question(READ, snapshot).varint(segment.slot());
                question.varint(segment.offsetInSlot() + piece.offset()).varint(piece.bytes());
                return channel.requestAdmitted(node, question.toByteArray(), TIMEOUT);
              }

              @Override
              public CompletableFuture<Void> write(RangeCopy.Piece piece, byte[] received) {
                int at = segments.get(piece.range()).offsetInPart() + (int) piece.offset();
                System.arraycopy(received, 0, part, at, piece.bytes());
                return CompletableFuture.allOf();
              }
            });
  }

  private abstract class PieceMover implements RangeCopy.Mover {
    @Override
    public int pieceBytes(int suggestedBytes) {
      return Math.min(suggestedBytes, channel.maxPayloadBytes() - KeyValueConverter.OVERHEAD_BYTES);
    }

    @Override
    public boolean resumes(RangeCopy.Gap gap) {
      return gap.isTransient(TIMEOUT.toNanos());
    }
  }

  private static int versionOf(int kind) {
    return kind <= MERGE ? 1 : 2;
  }

  private static ByteWriter question(int kind, SnapshotId snapshot) {
    return new ByteWriter().int8(versionOf(kind)).int8(kind).text(snapshot.toString());
  }

  private CompletableFuture<byte[]> ask(NodeId node, ByteWriter question, Duration timeout) {
    return channel
        .request(node, question.toByteArray(), timeout)
        .whenCompleteAsync((answer, failure) -> {}, scope::finish);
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
    int version = in.uint8();
    int kind = in.uint8();
    if (version != versionOf(kind)) {
      throw in.malformed("request for snapshots of version " + version + " and kind " + kind);
    }
    if (kind == BACKLOG) {
      return FutureCombinators.values(
              JobStoreRegistry.of(environment).archives().stream()
                  .map(archive -> archive.backlogOf(job))
                  .toList())
          .thenApply(SnapshotChannel::encodeBacklogs);
    }
    RowServerDriver driver =
        host.orElseThrow(() -> new RefusedException(environment.self() + " keeps no rows"));
    SnapshotId snapshot = SnapshotId.parse(in.text());
    if (kind == CONTENTS || kind == READ) {
      onUpload.accept(from);
    }
    String name = "from-" + from + "-";
    return switch (kind) {
      case SLOTS -> driver.with(rows -> rows.slotsOf(snapshot).toByteArray());
      case PIECE -> {
        String path = driver.temporary(name + in.varint(MAX_FILES, "file"));
        yield scope.blocking(disk(), () -> store(path, in.varint(), in.bytes(in.remaining())));
      }
      case MERGE -> {
        List<String> paths =
            IntStream.range(0, in.varint(MAX_FILES, "files"))
                .mapToObj(file -> driver.temporary(name + file))
                .toList();
        BitSet slots = BitSet.valueOf(in.bytes(in.remaining()));
        yield driver
            .with(rows -> rows.merge(snapshot, name + "merged"))
            .thenCompose(merge -> install(driver, merge, paths, slots));
      }
      case CONTENTS ->
          driver
              .with(rows -> rows.slotReader(snapshot))
              .thenCompose(reader -> scanned(snapshot, reader));
      case READ -> {
        int slot = in.varint(MAX_SLOT, "slot");
        long offset = in.varint();
        int length = in.varint(channel.maxPayloadBytes(), "length");
        SnapshotSlotReader reader = readerOf(snapshot);
        yield scope.blocking(disk(), () -> reader.read(slot, offset, length));
      }
      default -> throw in.malformed("kind " + kind);
    };
  }

  private byte[] store(String path, long offset, byte[] bytes) {
    if (offset == 0) {
      storage.delete(path);
    }
    try (StorageFile file = offset == 0 ? storage.create(path) : storage.open(path)) {
      file.write(offset, ByteBuffer.wrap(bytes));
    }
    return new byte[0];
  }

  private CompletableFuture<byte[]> install(
      RowServerDriver driver, SnapshotMerge merge, List<String> paths, BitSet slots) {
    return scope
        .blocking(
            disk(),
            () -> {
              try {
                merge.write(paths, slots);
              } finally {
                paths.forEach(storage::delete);
              }
              return merge;
            })
        .thenCompose(_ ->
            driver.with(rows -> {
              merge.install();
              return new byte[0];
            }));
  }

  /** Answers at once: a time-out that allowed for a scan would also wait for a frozen node. */
  private CompletableFuture<byte[]> scanned(SnapshotId snapshot, SnapshotSlotReader reader) {
    Scan scan = scans.remove(snapshot);
    if (scan == null || !scan.reader.hasFilesOf(reader)) {
      Executor thread = environment.blockingExecutor("parameters-scans-" + job);
      scan = new Scan(reader, scope.blocking(thread, reader::scan));
    }
    if (!scan.contents.isCompletedExceptionally()) {
      scans.put(snapshot, scan);
    }
    if (scans.size() > MAX_SCANS) {
      scans.pollFirstEntry();
    }
    return scan.contents.isDone()
        ? scan.contents.thenApply(SnapshotContents::encode)
        : CompletableFuture.completedFuture(new byte[0]);
  }

  private SnapshotSlotReader readerOf(SnapshotId snapshot) {
    Scan scan = scans.get(snapshot);
    if (scan != null && scan.contents.state() == Future.State.SUCCESS) {
      readers.putLast(snapshot, scans.remove(snapshot).reader);
    }
    if (readers.size() > MAX_SCANS) {
      readers.pollFirstEntry();
    }
    if (!readers.containsKey(snapshot)) {
      throw new RefusedException(environment.self() + " has not verified snapshot " + snapshot);
    }
    return readers.get(snapshot);
  }

  @Override
  public void close() {
    channel.close();
  }
}
