package io.quorate.models;

import io.quorate.core.NodeId;
import io.quorate.core.RefusedException;
import io.quorate.core.callback.Futures;
import io.quorate.core.codec.ByteReader;
import java.time.Duration;
import java.util.List;
import java.util.concurrent.CompletableFuture;

/**
 * Copies the files of one version from one node, and checks them against the catalog's digest.
 * Owned by the scope.
 */
final class Transfer {
  /** The most chunks in flight: 4 MiB. */
  private static final int MAX_WINDOW = 256;

  /**
   * The window shrinks once chunks queue for this time, since heartbeats and calls share their
   * link.
   */
  private static final long QUEUE_NANOS = 50_000_000L;

  private static final Duration TIMEOUT = Duration.ofSeconds(30);

  private final Host host;
  private final LocalFiles local;
  private final NodeId source;
  private final String files;
  private final CompletableFuture<Void> written = new CompletableFuture<>();
  private int window = 1;
  private int inFlight;
  private long quickestNanos = Long.MAX_VALUE;

  /** The reason to ask for no further chunk; null while there is none. */
  private Throwable failure;

  // The next chunk.
  private int index;
  private long offset;

  Transfer(Host host, LocalFiles local, NodeId source, String files) {
    this.host = host;
    this.local = local;
    this.source = source;
    this.files = files;
  }

  NodeId source() {
    return source;
  }

  /** Completes once nothing more is written, even after a failure. */
  CompletableFuture<Manifest> run(String digest) {
    return ask(new Message.ReadManifest(files))
        .thenApply(bytes -> Manifest.read(new ByteReader(bytes)))
        .thenCompose(
            manifest -> {
              if (!manifest.digest().equals(digest)) {
                throw new RefusedException(source + " has other content for " + files);
              }
              return local.create(files, manifest);
            })
        .thenCompose(
            manifest -> copy(manifest.items()).thenCompose(all -> local.verify(files, manifest)));
  }

  void stop() {
    failure = new RefusedException("the transfer was stopped");
  }

  private CompletableFuture<Void> copy(List<Manifest.Item> items) {
    while (failure == null && inFlight < window && index < items.size()) {
      if (offset < items.get(index).bytes()) {
        copyChunk(items, items.get(index), offset);
        offset += LocalFiles.CHUNK_BYTES;
      } else {
        index++;
        offset = 0;
      }
    }
    if (inFlight == 0) {
      Futures.settle(written, null, failure);
    }
    return written;
  }

  private void copyChunk(List<Manifest.Item> items, Manifest.Item item, long from) {
    long beganNanos = host.scope().nowNanos();
    inFlight++;
    host.scope()
        .then(
            ask(new Message.ReadChunk(files, index, from))
                .thenCompose(chunk -> local.write(files, item, from, chunk)),
            (done, failed) -> {
              long tookNanos = host.scope().nowNanos() - beganNanos;
              quickestNanos = Math.min(quickestNanos, tookNanos);
              window =
                  tookNanos - quickestNanos < QUEUE_NANOS
                      ? Math.min(MAX_WINDOW, window + 1)
                      : Math.max(1, window - 1);
              failure = failure == null ? failed : failure;
              inFlight--;
              copy(items);
            });
  }

  private CompletableFuture<byte[]> ask(Message request) {
    return host.wire()
        .ask(source, request, TIMEOUT)
        .thenApply(answer -> ((Message.Bytes) answer).value());
  }
}
