package io.quorate.replication.cluster;

import io.quorate.core.Environment;
import io.quorate.core.argument.Text;
import io.quorate.core.checksum.ChecksummedFile;
import io.quorate.core.codec.ByteReader;
import io.quorate.core.codec.ByteWriter;
import io.quorate.core.codec.MalformedException;
import io.quorate.core.future.FailureInspector;
import io.quorate.core.lifecycle.Scope;
import io.quorate.core.storage.CorruptionException;
import io.quorate.core.storage.Storage;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Executor;
import java.util.function.Function;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * A small file with facts that a node can also learn from its peers, so that the node knows them
 * after a restart without these peers. A damaged file counts as missing, and a failed write is
 * repeated. Owned by the event loop.
 *
 * <pre>
 * 1 byte    version, 1
 * bytes     content
 * 4 bytes   CRC32C of all before
 * </pre>
 */
public final class PeerFactFile {
  private static final Logger log = LoggerFactory.getLogger(PeerFactFile.class);

  private static final int VERSION = 1;
  private static final int MAX_BYTES = 16 << 20;
  private static final long RETRY_NANOS = 5_000_000_000L;

  private final Storage storage;
  private final String path;
  private final Scope scope;
  private final Executor disk;

  /** The content of the last call of {@link #write}. */
  private ByteWriter newest;

  /** Creates the file {@code name} in {@code directory}; writes end when {@code scope} closes. */
  public PeerFactFile(Environment environment, Scope scope, String directory, String name) {
    this.storage = environment.storage();
    this.path = directory + "/" + name;
    this.scope = scope;
    this.disk = environment.blockingExecutor(Text.nameOfPath(directory) + "-identity");
  }

  /** Reads the content with {@code reader}. */
  public <T> CompletableFuture<Optional<T>> read(Function<ByteReader, T> reader) {
    return scope.blocking(
        disk,
        () -> {
          try {
            Optional<ByteReader> found = ChecksummedFile.find(storage, path, MAX_BYTES);
            found.ifPresent(in -> in.expectVersion(VERSION, path));
            return found.map(reader);
          } catch (CorruptionException | MalformedException e) {
            log.warn("file ignored, the peers provide its content again file={}", path, e);
            return Optional.empty();
          }
        });
  }

  /** Replaces the content; completes after the first attempt, and never fails. */
  public CompletableFuture<Void> write(ByteWriter content) {
    newest = content;
    return attempt(content, true);
  }

  private CompletableFuture<Void> attempt(ByteWriter content, boolean isFirst) {
    if (content != newest || scope.isClosed()) {
      return CompletableFuture.completedFuture(null);
    }
    ByteWriter file = new ByteWriter().int8(VERSION).bytes(content.toByteArray());
    return scope
        .<Void>blocking(
            disk,
            () -> {
              ChecksummedFile.write(storage, path, file);
              return null;
            })
        .exceptionally(failure -> {
          if (isFirst && !scope.isClosed()) {
            log.warn(
                "file not written yet file={} reason={}", path, FailureInspector.reason(failure));
          }
          scope.later(
              RETRY_NANOS,
              () -> BackgroundFailureLogger.watch(scope, "write " + path, attempt(content, false)));
          return null;
        });
  }
}
