package io.quorate.replication.checkpoint;

import io.quorate.core.AgreedValue;
import io.quorate.core.codec.ByteReader;
import io.quorate.core.codec.ByteWriter;
import io.quorate.core.future.FailureInspector;
import io.quorate.core.lifecycle.Scope;
import io.quorate.core.lifecycle.StepRetryRule;
import io.quorate.replication.calls.StoreName;
import io.quorate.replication.cluster.BackgroundFailureLogger;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.function.Consumer;
import java.util.function.UnaryOperator;
import java.util.stream.Stream;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * An agreed value that names the newest checkpoint, so that a node numbers its saves correctly
 * while all holders are down. It also names the newest <em>sparse</em> checkpoint, which has fewer
 * copies than a quorum of the whole cluster needs. Jobs on a few nodes save such checkpoints, and a
 * survey of the other nodes cannot find them. Owned by the event loop.
 *
 * <p>While two or more holders are unreachable, {@code latest()} and backups are refused if they
 * find only older checkpoints, or if the record cannot be read and a standby has answered. Deleting
 * the recorded checkpoint does not lower the record. The next save outside a job replaces the
 * record with a higher id, and continues even if the record cannot be read.
 *
 * <pre>
 * int8 version 1 | newest id, as in {@link CheckpointMessage}
 * unless the newest checkpoint is sparse: int8 number of sparse ids, 0 or 1 | that id
 * </pre>
 *
 * <p>Release 0.2.0 reads only the first line, and takes the newest checkpoint for a sparse one.
 *
 * <p>While a store has standbys, all other saves are recorded too, once they are acknowledged. Such
 * a record only raises later ids, and refuses no read.
 */
final class NewestCheckpointRecord {
  private static final Logger log = LoggerFactory.getLogger(NewestCheckpointRecord.class);
  private static final int VERSION = 1;

  /** Covers an election. Checkpoints must stay usable while the voters have no majority. */
  private static final long READ_NANOS = 5_000_000_000L;

  private static final StepRetryRule INSISTING =
      StepRetryRule.pausing(200_000_000L, 5_000_000_000L);

  /** The content of the record; {@code sparse} is at most {@code newest}. */
  record Entry(CheckpointId newest, Optional<CheckpointId> sparse) {
    Entry merge(Optional<Entry> other) {
      return other
          .map(its ->
              new Entry(
                  follows(newest, Optional.of(its.newest)) ? newest : its.newest,
                  sparse.filter(own -> follows(own, its.sparse)).or(its::sparse)))
          .orElse(this);
    }

    Entry atMost(CheckpointId limit) {
      UnaryOperator<CheckpointId> lowered = id -> id.compareTo(limit) > 0 ? limit : id;
      return new Entry(lowered.apply(newest), sparse.map(lowered));
    }

    byte[] encode() {
      ByteWriter out = new ByteWriter().int8(VERSION);
      CheckpointMessage.ID.write(out, newest);
      if (!sparse.equals(Optional.of(newest))) {
        out.bool(sparse.isPresent());
        sparse.ifPresent(id -> CheckpointMessage.ID.write(out, id));
      }
      return out.toByteArray();
    }

    static Entry decode(byte[] bytes) {
      ByteReader in = new ByteReader(bytes);
      in.expectVersion(VERSION, "record of the newest checkpoint");
      CheckpointId newest = CheckpointMessage.ID.read(in);
      if (in.remaining() == 0) {
        return new Entry(newest, Optional.of(newest));
      }
      return new Entry(
          newest, in.bool() ? Optional.of(CheckpointMessage.ID.read(in)) : Optional.empty());
    }
  }

  private final AgreedValue<byte[]> value;
  private final Scope scope;
  private final Consumer<CheckpointId> heardOf;

  /** The result of the last successful read. */
  private Optional<Entry> known = Optional.empty();

  private boolean wasRead;

  /** The ids that this node has yet to store; present while a write is in progress. */
  private Optional<Entry> unwritten = Optional.empty();

  NewestCheckpointRecord(AgreedValue<byte[]> value, Scope scope, Consumer<CheckpointId> heardOf) {
    this.value = value;
    this.scope = scope;
    this.heardOf = heardOf;
  }

  static String valueName(CheckpointOptions options) {
    return new StoreName(options.name()).service("checkpoint-newest");
  }

  /** Returns whether the last read has succeeded in time. */
  boolean wasRead() {
    return wasRead;
  }

  /** Returns whether the record, as last read, names a newer checkpoint than {@code found}. */
  boolean isAfter(Optional<CheckpointId> found) {
    return known.filter(entry -> follows(entry.newest, found)).isPresent();
  }

  /** As {@link #isAfter}, for the checkpoints that a quorum may miss. */
  boolean hasSparseAfter(Optional<CheckpointId> found) {
    return known.flatMap(Entry::sparse).filter(id -> follows(id, found)).isPresent();
  }

  /** Makes the next id exceed both the record and {@code found} by {@code gap}. */
  void skipIds(CheckpointId found, long gap) {
    Stream.concat(known.map(Entry::newest).stream(), Stream.of(found))
        .forEach(id -> heardOf.accept(new CheckpointId(id.sequence() + gap, id.origin())));
  }

  private static boolean follows(CheckpointId id, Optional<CheckpointId> other) {
    return other.isEmpty() || id.compareTo(other.get()) > 0;
  }

  /** Reads the record, and completes on the loop. Never fails; see {@link #wasRead}. */
  CompletableFuture<Void> read() {
    CompletableFuture<Boolean> succeeded = new CompletableFuture<>();
    scope.finishAfter(READ_NANOS, () -> succeeded.complete(false));
    scope.then(
        value.read().thenApply(found -> found.map(its -> Entry.decode(its.value()))),
        (found, failure) -> {
          if (failure == null) {
            known = found;
            found.map(Entry::newest).ifPresent(heardOf);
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
  void raise(CheckpointId id, boolean isSparse) {
    boolean isWriting = unwritten.isPresent();
    unwritten =
        Optional.of(new Entry(id, Optional.of(id).filter(any -> isSparse)).merge(unwritten));
    if (!isWriting) {
      BackgroundFailureLogger.watch(
          scope, "record the newest checkpoint", scope.repeat(this::write, INSISTING));
    }
  }

  /** Replaces a newer id with {@code id}. A save that is recorded meanwhile takes precedence. */
  CompletableFuture<Void> lower(CheckpointId id) {
    return value
        .read()
        .thenCompose(found ->
            found
                .map(its -> Entry.decode(its.value()))
                .map(stored -> replace(found, stored.atMost(id)))
                .orElse(CompletableFuture.completedFuture(true)))
        .thenRunAsync(() -> known = Optional.empty(), scope);
  }

  /** Completes with false if another node has changed the record since it was {@code found}. */
  private CompletableFuture<Boolean> replace(
      Optional<AgreedValue.Version<byte[]>> found, Entry next) {
    return scope.isClosed()
            || found.filter(its -> Entry.decode(its.value()).equals(next)).isPresent()
        ? CompletableFuture.completedFuture(true)
        : value.compareAndSet(found.map(AgreedValue.Version::version).orElse(0L), next.encode());
  }

  private CompletableFuture<Void> write() {
    Entry entry = unwritten.orElseThrow();
    return value
        .read()
        .thenCompose(
            found -> replace(found, entry.merge(found.map(its -> Entry.decode(its.value())))))
        .thenComposeAsync(
            stored -> {
              unwritten = unwritten.filter(latest -> !stored || !latest.equals(entry));
              return unwritten.isPresent() ? write() : CompletableFuture.allOf();
            },
            scope);
  }
}
