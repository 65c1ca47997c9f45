package io.quorate.models;

import io.quorate.core.NodeId;
import io.quorate.core.RefusedException;
import io.quorate.core.codec.ByteReader;
import io.quorate.core.remote.BulkTraffic;
import io.quorate.core.remote.RangeCopy;
import java.time.Duration;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.stream.IntStream;

/**
 * Copies the files of one version from one node, and checks them against the catalog's digest.
 * Owned by the scope.
 *
 * <p>The transfer is a {@link RangeCopy} with chunks of 16 KiB, so it shares the replica's budget
 * for bulk traffic. If the connection returns within ten seconds, it resumes at the first missing
 * chunk.
 */
final class ModelFileTransfer implements RangeCopy.Mover {
  /** A broken connection gets this time to return. Another source would begin at the first byte. */
  private static final long TIMEOUT_NANOS = 10_000_000_000L;

  private static final Duration TIMEOUT = Duration.ofSeconds(30);

  private final RegistryContext context;
  private final LocalModelFileStore local;
  private final NodeId source;
  private final String files;
  private List<ModelVersionManifest.Item> items = List.of();

  /** The indexes of the items that are not empty: one for each range of the copy. */
  private int[] indexes = {};

  private boolean stopped;

  /** The time at which the source has last delivered bytes. */
  private long answeredNanos;

  ModelFileTransfer(
      RegistryContext context, LocalModelFileStore local, NodeId source, String files) {
    this.context = context;
    this.local = local;
    this.source = source;
    this.files = files;
  }

  NodeId source() {
    return source;
  }

  /** Completes once nothing more is written, even after a failure. */
  CompletableFuture<ModelVersionManifest> run(String digest) {
    long askedNanos = context.scope().nowNanos();
    return ask(new RegistryMessage.ReadManifest(files))
        .thenApply(bytes -> ModelVersionManifest.read(new ByteReader(bytes)))
        .thenCompose(manifest -> {
          BulkTraffic.measured(
              context.environment(), source, context.scope().nowNanos() - askedNanos);
          if (!manifest.digest().equals(digest)) {
            throw new RefusedException(source + " has other content for " + files);
          }
          return local.create(files, manifest);
        })
        .thenCompose(
            manifest -> copy(manifest.items()).thenCompose(all -> local.verify(files, manifest)));
  }

  void stop() {
    stopped = true;
  }

  private CompletableFuture<Void> copy(List<ModelVersionManifest.Item> all) {
    items = all;
    answeredNanos = context.scope().nowNanos();
    indexes = IntStream.range(0, all.size()).filter(index -> all.get(index).bytes() > 0).toArray();
    List<RangeCopy.Range> ranges =
        IntStream.of(indexes).mapToObj(i -> new RangeCopy.Range(0, all.get(i).bytes())).toList();
    return RangeCopy.ofFiles(context.environment(), context.scope(), source, () -> false)
        .run(ranges, this);
  }

  /** A request has no length, so the source decides it. */
  @Override
  public int pieceBytes(int suggestedBytes) {
    return LocalModelFileStore.CHUNK_BYTES;
  }

  @Override
  public CompletableFuture<byte[]> read(RangeCopy.Piece piece) {
    return stopped
        ? CompletableFuture.failedFuture(new RefusedException("the transfer was stopped"))
        : CompletableFuture.completedFuture(new byte[0]);
  }

  @Override
  public CompletableFuture<byte[]> request(RangeCopy.Piece piece, byte[] nothing) {
    return ask(new RegistryMessage.ReadChunk(files, indexes[piece.range()], piece.offset()));
  }

  @Override
  public CompletableFuture<Void> write(RangeCopy.Piece piece, byte[] received) {
    answeredNanos = context.scope().nowNanos();
    ModelVersionManifest.Item item = items.get(indexes[piece.range()]);
    return local.write(files, item, piece.offset(), received).thenRun(() -> {});
  }

  @Override
  public boolean resumes(RangeCopy.Gap gap) {
    // A source that has let a request time out is hung, and another one is the better choice.
    boolean isHung = context.scope().nowNanos() - answeredNanos >= TIMEOUT.toNanos();
    return !stopped && !isHung && gap.isTransient(TIMEOUT_NANOS);
  }

  private CompletableFuture<byte[]> ask(RegistryMessage request) {
    return context
        .wire()
        .ask(source, request, TIMEOUT)
        .thenApply(answer -> ((RegistryMessage.Bytes) answer).value());
  }
}
