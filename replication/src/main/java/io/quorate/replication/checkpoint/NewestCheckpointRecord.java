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
 * int8 version 1 | id, as in {@link CheckpointMessage} | text job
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
  private Optional<Entry> known = Optional.empty();

  private boolean wasRead;

  /** The newest entry that this node has yet to store; present while a write is in progress. */
  private Optional<Entry> unwritten = Optional.empty();

  /** A checkpoint and its job, whose name is empty if there is none. */
  record Entry(CheckpointId id, String job) {
    byte[] encode() {
      ByteWriter out = new ByteWriter().int8(VERSION);
      CheckpointMessage.writeId(out, id);
      return out.text(job).toByteArray();
    }

    static Entry decode(byte[] bytes) {
      ByteReader in = new ByteReader(bytes);
      in.expectVersion(VERSION, "record of the newest checkpoint");
      return new Entry(CheckpointMessage.readId(in), in.text());
    }

    boolean isAfter(Optional<CheckpointId> other) {
      return other.isEmpty() || id.compareTo(other.get()) > 0;
    }
  }

  NewestCheckpointRecord(AgreedValue<byte[]> value, Scope scope, Consumer<CheckpointId> heardOf) {
    this.value = value;
    this.scope = scope;
    this.heardOf = heardOf;
  }

  static String valueName(CheckpointOptions options) {
    return new StoreName(options.name()).service("checkpoint-newest");
  }

  boolean wasRead() {
    return wasRead;
  }

  /** Reads the record, or returns the last known one if the cluster does not answer in time. */
  CompletableFuture<Optional<Entry>> read() {
    CompletableFuture<Optional<Entry>> result = new CompletableFuture<>();
    scope.finishAfter(READ_NANOS, () -> result.complete(known));
    scope.then(
        value.read().thenApply(found -> found.map(its -> Entry.decode(its.value()))),
        (found, failure) -> {
          if (failure == null) {
            wasRead = true;
            known = found;
            found.map(Entry::id).ifPresent(heardOf);
          } else if (!scope.isClosed()) {
            log.warn(
                "record of the newest checkpoint not read reason={}",
                FailureInspector.reason(failure));
          }
          result.complete(known);
        });
    return result;
  }

  /** Records {@code info} in the background, unless a newer checkpoint is recorded. */
  void raise(CheckpointInfo info) {
    Entry entry = new Entry(info.id(), Retention.jobOf(info));
    boolean isWriting = unwritten.isPresent();
    if (entry.isAfter(unwritten.map(Entry::id))) {
      unwritten = Optional.of(entry);
    }
    if (!isWriting) {
      BackgroundFailureLogger.watch(
          scope, "record the newest checkpoint", scope.repeat(this::write, INSISTING));
    }
  }

  private CompletableFuture<Void> write() {
    Entry entry = unwritten.orElseThrow();
    return value
        .read()
        .thenCompose(
            found ->
                !scope.isClosed() && entry.isAfter(found.map(its -> Entry.decode(its.value()).id()))
                    ? value.compareAndSet(
                        found.map(AgreedValue.Version::version).orElse(0L), entry.encode())
                    : CompletableFuture.completedFuture(true))
        .thenComposeAsync(
            stored -> {
              unwritten = unwritten.filter(newest -> !stored || !newest.equals(entry));
              return unwritten.isPresent() ? write() : CompletableFuture.allOf();
            },
            scope);
  }
}
