package io.quorate.replication.checkpoint;

import io.quorate.core.AgreedValue;
import io.quorate.core.callback.FailureInspector;
import io.quorate.core.callback.Scope;
import io.quorate.core.callback.StepRetryRule;
import io.quorate.core.codec.ByteReader;
import io.quorate.core.codec.ByteWriter;
import io.quorate.replication.calls.StoreName;
import io.quorate.replication.cluster.BackgroundFailureLogger;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.function.Consumer;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * An agreed value that names the newest checkpoint with fewer copies than a quorum of the whole
 * cluster needs. Jobs on a few nodes save such checkpoints, and a survey of the other nodes cannot
 * find them. Owned by the event loop.
 *
 * <pre>
 * int8 version 1 | id, as in {@link CheckpointMessage}
 * </pre>
 */
final class NewestCheckpointRecord {
  private static final Logger log = LoggerFactory.getLogger(NewestCheckpointRecord.class);
  private static final int VERSION = 1;

  /** Covers an election. Checkpoints must stay usable while the voters have no majority. */
  private static final long READ_NANOS = 5_000_000_000L;

  private static final StepRetryRule INSISTING =
      StepRetryRule.pausing(200_000_000L, 5_000_000_000L);

  private final AgreedValue<byte[]> value;
  private final Scope scope;
  private final Consumer<CheckpointId> heardOf;

  /** The result of the last successful read. */
  private Optional<CheckpointId> known = Optional.empty();

  private boolean wasRead;

  /** The newest id that this node has yet to store; present while a write is in progress. */
  private Optional<CheckpointId> unwritten = Optional.empty();

  NewestCheckpointRecord(AgreedValue<byte[]> value, Scope scope, Consumer<CheckpointId> heardOf) {
    this.value = value;
    this.scope = scope;
    this.heardOf = heardOf;
  }

  static String valueName(CheckpointOptions options) {
    return new StoreName(options.name()).service("checkpoint-newest");
  }

  static byte[] encode(CheckpointId id) {
    ByteWriter out = new ByteWriter().int8(VERSION);
    CheckpointMessage.writeId(out, id);
    return out.toByteArray();
  }

  static CheckpointId decode(byte[] bytes) {
    ByteReader in = new ByteReader(bytes);
    in.expectVersion(VERSION, "record of the newest checkpoint");
    return CheckpointMessage.readId(in);
  }

  /** Returns whether the last read has succeeded in time. */
  boolean wasRead() {
    return wasRead;
  }

  /** Returns whether the record, as last read, names a newer checkpoint than {@code found}. */
  boolean isAfter(Optional<CheckpointId> found) {
    return known.isPresent() && follows(known.get(), found);
  }

  private static boolean follows(CheckpointId id, Optional<CheckpointId> other) {
    return other.isEmpty() || id.compareTo(other.get()) > 0;
  }

  /** Reads the record, and completes on the loop. Never fails; see {@link #wasRead}. */
  CompletableFuture<Void> read() {
    CompletableFuture<Boolean> succeeded = new CompletableFuture<>();
    scope.finishAfter(READ_NANOS, () -> succeeded.complete(false));
    scope.then(
        value.read().thenApply(found -> found.map(its -> decode(its.value()))),
        (found, failure) -> {
          if (failure == null) {
            known = found;
            found.ifPresent(heardOf);
          } else if (!scope.isClosed()) {
            log.warn(
                "record of the newest checkpoint not read reason={}",
                FailureInspector.reason(failure));
          }
          succeeded.complete(failure == null);
        });
    return succeeded.thenAccept(inTime -> wasRead = inTime);
  }

  /** Records {@code id} in the background, unless a newer checkpoint is recorded. */
  void raise(CheckpointId id) {
    boolean isWriting = unwritten.isPresent();
    if (follows(id, unwritten)) {
      unwritten = Optional.of(id);
    }
    if (!isWriting) {
      BackgroundFailureLogger.watch(
          scope, "record the newest checkpoint", scope.repeat(this::write, INSISTING));
    }
  }

  /** Replaces a newer id with {@code id}. A save that is recorded meanwhile takes precedence. */
  CompletableFuture<Void> lower(CheckpointId id) {
    return value
        .read()
        .thenCompose(
            found ->
                found.isPresent() && decode(found.get().value()).compareTo(id) > 0
                    ? value.compareAndSet(found.get().version(), encode(id)).thenRun(() -> {})
                    : CompletableFuture.allOf())
        .thenRunAsync(() -> known = Optional.empty(), scope);
  }

  private CompletableFuture<Void> write() {
    CheckpointId id = unwritten.orElseThrow();
    return value
        .read()
        .thenCompose(
            found ->
                !scope.isClosed() && follows(id, found.map(its -> decode(its.value())))
                    ? value.compareAndSet(
                        found.map(AgreedValue.Version::version).orElse(0L), encode(id))
                    : CompletableFuture.completedFuture(true))
        .thenComposeAsync(
            stored -> {
              unwritten = unwritten.filter(newest -> !stored || !newest.equals(id));
              return unwritten.isPresent() ? write() : CompletableFuture.allOf();
            },
            scope);
  }
}
