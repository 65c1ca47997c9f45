package io.quorate.replication.checkpoint;

import io.quorate.core.AgreedValue;
import io.quorate.core.Registration;
import io.quorate.core.codec.ByteReader;
import io.quorate.core.codec.ByteWriter;
import io.quorate.core.lifecycle.Scope;
import io.quorate.core.lifecycle.StepRetryRule;
import io.quorate.core.storage.StorageException;
import io.quorate.replication.calls.StoreName;
import io.quorate.replication.cluster.BackgroundFailureLogger;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Executor;
import java.util.function.Consumer;
import java.util.function.Supplier;
import java.util.function.UnaryOperator;
import java.util.stream.Stream;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * An agreed value with the tombstones of a store's deleted checkpoints. Each node removes its own
 * copies of them, and fetches none. Owned by the event loop.
 *
 * <pre>
 * int8 version 1 | varint count | each, the oldest first:
 *     id, as in {@link CheckpointMessage} | int64 savedAtMillis
 * </pre>
 *
 * <p>A node that has not read the record may use an id again. The time of the save tells such a
 * checkpoint from the deleted one.
 */
final class DeletionRecord implements AutoCloseable {
  private static final Logger log = LoggerFactory.getLogger(DeletionRecord.class);
  private static final int VERSION = 1;
  static final int MAX_TOMBSTONES = 2_000;

  /** Covers an election. Checkpoints must stay usable while the voters have no majority. */
  private static final long READ_NANOS = 5_000_000_000L;

  private static final long PURGE_NANOS = 30_000_000_000L;
  private static final StepRetryRule INSISTING =
      StepRetryRule.pausing(200_000_000L, 5_000_000_000L);

  record Tombstone(CheckpointId id, long savedAtMillis) {
    static Tombstone of(CheckpointInfo info) {
      return new Tombstone(info.id(), info.savedAtMillis());
    }
  }

  private final AgreedValue<byte[]> value;
  private final Scope scope;
  private final Executor disk;
  private final CheckpointFiles files;
  private final Consumer<CheckpointId> heardOf;
  private Registration watch = () -> {};

  /** The content of {@link #knownVersion}. Read by any thread. */
  private volatile List<Tombstone> known = List.of();

  private long knownVersion;

  /** The tombstones that {@link #lastWrite} will add, once the write before it has ended. */
  private final List<Tombstone> unwritten = new ArrayList<>();

  private CompletableFuture<Void> lastWrite = CompletableFuture.allOf();

  /** The running restores, whose checkpoints may still have tombstones. */
  private int restores;

  DeletionRecord(
      AgreedValue<byte[]> value,
      Scope scope,
      Executor disk,
      CheckpointFiles files,
      Consumer<CheckpointId> heardOf) {
    this.value = value;
    this.scope = scope;
    this.disk = disk;
    this.files = files;
    this.heardOf = heardOf;
  }

  static String valueName(CheckpointOptions options) {
    return new StoreName(options.name()).service("checkpoint-deleted");
  }

  /** Follows the record from now on. Any thread. */
  synchronized void follow() {
    watch = value.watch(unconfirmed -> readSoon());
    readSoon();
    // A copy may have been on its way, or in use, during the deletion.
    scope.every(PURGE_NANOS, this::purgeLateCopies);
  }

  private void readSoon() {
    BackgroundFailureLogger.watch(
        scope, "read the deleted checkpoints", scope.repeat(this::read, INSISTING));
  }

  private void purgeLateCopies() {
    if (!known.isEmpty()) {
      BackgroundFailureLogger.watch(
          scope,
          "remove deleted checkpoints",
          scope
              .blocking(disk, this::ownCopies)
              .thenCompose(own -> own.isEmpty() ? CompletableFuture.allOf() : read()));
    }
  }

  /** Returns whether {@code info} is known to be deleted. Any thread. */
  boolean covers(CheckpointInfo info) {
    return known.contains(Tombstone.of(info));
  }

  /** Returns whether a checkpoint with {@code id} is known to be deleted. Any thread. */
  boolean names(CheckpointId id) {
    return known.stream().anyMatch(tombstone -> tombstone.id.equals(id));
  }

  /**
   * Reads the record, and removes this node's copies. Without an answer in time, the last content
   * stays in force. Never fails.
   */
  CompletableFuture<Void> refresh() {
    CompletableFuture<Void> over = new CompletableFuture<>();
    CompletableFuture<Optional<AgreedValue.Version<byte[]>>> answer = value.read();
    scope.finishAfter(
        READ_NANOS,
        () -> {
          if (!answer.isDone()) {
            over.complete(null);
          }
        });
    CompletableFuture<Void> applied = answer.thenComposeAsync(this::apply, scope);
    BackgroundFailureLogger.watch(scope, "read the deleted checkpoints", applied);
    scope.then(applied, (done, logged) -> over.complete(null));
    return over;
  }

  private CompletableFuture<Void> read() {
    return value.read().thenComposeAsync(this::apply, scope);
  }

  private CompletableFuture<Void> apply(Optional<AgreedValue.Version<byte[]>> found) {
    if (versionOf(found) > knownVersion) {
      known = tombstonesOf(found);
      knownVersion = versionOf(found);
      known.forEach(tombstone -> heardOf.accept(tombstone.id));
    }
    return known.isEmpty() || restores > 0
        ? CompletableFuture.allOf()
        : scope.blocking(
            disk,
            () -> {
              ownCopies().forEach(files::delete);
              return null;
            });
  }

  /**
   * The deleted checkpoints that this node still has, and that no backup or reader holds. Blocks.
   */
  private List<CheckpointId> ownCopies() {
    return Stream.concat(files.listed().ids().stream(), files.setAside().stream())
        .filter(id -> names(id) && !files.busy().holds(id) && isOwnCopyDeleted(id))
        .toList();
  }

  private boolean isOwnCopyDeleted(CheckpointId id) {
    try {
      return covers(files.isCommitted(id) ? files.info(id) : files.setAsideInfo(id));
    } catch (StorageException e) {
      log.debug("copy not compared with its tombstone id={}", id, e);
      return false;
    }
  }

  /** Records the deletion of {@code info}, and removes this node's copy. Any thread. */
  CompletableFuture<Void> add(CheckpointInfo info) {
    return scope.call(() -> enqueue(info));
  }

  private CompletableFuture<Void> enqueue(CheckpointInfo info) {
    unwritten.add(Tombstone.of(info));
    if (unwritten.size() > 1) {
      return lastWrite;
    }
    // Concurrent writes would each repeat the whole record until they win.
    lastWrite = lastWrite.handle((done, failure) -> this).thenComposeAsync(ended -> write(), scope);
    return lastWrite;
  }

  private CompletableFuture<Void> write() {
    List<Tombstone> added = List.copyOf(unwritten);
    unwritten.clear();
    return change(
        stored -> {
          List<Tombstone> all = stored;
          for (Tombstone tombstone : added) {
            all = plus(all, tombstone);
          }
          return all;
        });
  }

  /** Adds {@code added} unless it is present. A full record loses its oldest tombstone. */
  static List<Tombstone> plus(List<Tombstone> stored, Tombstone added) {
    return stored.contains(added)
        ? stored
        : Stream.concat(stored.stream(), Stream.of(added))
            .skip(Math.max(0, stored.size() + 1 - MAX_TOMBSTONES))
            .toList();
  }

  /** Runs {@code reading}, and then revokes the deletions of the checkpoints that it has read. */
  CompletableFuture<CheckpointBackup.Restored> restore(
      Supplier<CompletableFuture<CheckpointBackup.Restored>> reading) {
    restores++;
    return reading
        .get()
        .thenCompose(restored -> revoke(restored.checkpoints()).thenApply(done -> restored))
        .whenCompleteAsync((restored, failure) -> restores--, scope::finish);
  }

  private CompletableFuture<Void> revoke(List<CheckpointInfo> restored) {
    List<Tombstone> revoked = restored.stream().map(Tombstone::of).toList();
    return change(stored -> stored.stream().filter(own -> !revoked.contains(own)).toList());
  }

  private CompletableFuture<Void> change(UnaryOperator<List<Tombstone>> change) {
    return value
        .read()
        .thenComposeAsync(
            found -> {
              List<Tombstone> stored = tombstonesOf(found);
              List<Tombstone> next = change.apply(stored);
              return next.equals(stored)
                  ? apply(found)
                  : value
                      .compareAndSet(versionOf(found), encode(next))
                      .thenComposeAsync(won -> won ? refresh() : change(change), scope);
            },
            scope);
  }

  private static long versionOf(Optional<AgreedValue.Version<byte[]>> found) {
    return found.map(AgreedValue.Version::version).orElse(0L);
  }

  private static List<Tombstone> tombstonesOf(Optional<AgreedValue.Version<byte[]>> found) {
    return found.map(its -> decode(its.value())).orElse(List.of());
  }

  static byte[] encode(List<Tombstone> tombstones) {
    ByteWriter out = new ByteWriter().int8(VERSION).varint(tombstones.size());
    for (Tombstone tombstone : tombstones) {
      CheckpointMessage.writeId(out, tombstone.id);
      out.int64(tombstone.savedAtMillis);
    }
    return out.toByteArray();
  }

  static List<Tombstone> decode(byte[] bytes) {
    ByteReader in = new ByteReader(bytes);
    in.expectVersion(VERSION, "record of deleted checkpoints");
    List<Tombstone> tombstones = new ArrayList<>();
    for (int left = in.count(Long.BYTES, "tombstones"); left > 0; left--) {
      tombstones.add(new Tombstone(CheckpointMessage.readId(in), in.int64()));
    }
    in.expectEnd();
    return List.copyOf(tombstones);
  }

  @Override
  public synchronized void close() {
    watch.close();
  }
}
