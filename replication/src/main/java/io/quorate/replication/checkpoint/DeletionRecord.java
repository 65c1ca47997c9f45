package io.quorate.replication.checkpoint;

import static io.quorate.core.codec.format.Formats.BOOL;
import static io.quorate.core.codec.format.Formats.INT64;
import static io.quorate.core.codec.format.Formats.list;
import static io.quorate.core.codec.format.Formats.record;
import static io.quorate.core.codec.format.Formats.versioned;
import static java.lang.invoke.MethodHandles.lookup;

import io.quorate.core.AgreedValue;
import io.quorate.core.IndeterminateException;
import io.quorate.core.NodeId;
import io.quorate.core.RefusedException;
import io.quorate.core.Registration;
import io.quorate.core.codec.ByteWriter;
import io.quorate.core.codec.Codec;
import io.quorate.core.future.FutureCombinators;
import io.quorate.core.lifecycle.Scope;
import io.quorate.core.lifecycle.StepRetryRule;
import io.quorate.core.storage.StorageException;
import io.quorate.replication.calls.StoreName;
import io.quorate.replication.cluster.BackgroundFailureLogger;
import java.util.ArrayList;
import java.util.HashSet;
import java.util.List;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Executor;
import java.util.function.Consumer;
import java.util.function.Predicate;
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
 *     id, as in {@link CheckpointMessage} | int64 savedAtMillis | int8 isExact
 * </pre>
 *
 * <p>An old tombstone is dropped only after all holders and the archive have shown that they lack
 * its checkpoint. The record therefore grows while a holder is absent.
 */
final class DeletionRecord implements AutoCloseable {
  private static final Logger log = LoggerFactory.getLogger(DeletionRecord.class);
  private static final Codec<Tombstone> TOMBSTONE =
      record(lookup(), Tombstone.class, CheckpointMessage.ID, INT64, BOOL);
  private static final Codec<List<Tombstone>> FORMAT =
      versioned(1, "record of deleted checkpoints", list("tombstones", Long.BYTES, TOMBSTONE));

  /** A record with twice as many tombstones is pruned down to these newest ones. */
  static final int KEPT_TOMBSTONES = 1_000;

  /** Half of the largest command by default; about 30,000 tombstones. */
  private static final int MAX_BYTES = 512 << 10;

  private static final long PURGE_NANOS = 30_000_000_000L;
  private static final StepRetryRule INSISTING =
      StepRetryRule.pausing(200_000_000L, 5_000_000_000L);

  /**
   * A deleted checkpoint. A node that has not read the record may use the id again, so the time of
   * the save identifies the checkpoint.
   *
   * @param isExact false if the manifest was unknown, and {@code savedAtMillis} is an upper bound
   */
  record Tombstone(CheckpointId id, long savedAtMillis, boolean isExact) {
    static Tombstone of(CheckpointInfo info) {
      return new Tombstone(info.id(), info.savedAtMillis(), true);
    }

    boolean covers(CheckpointInfo info) {
      return id.equals(info.id())
          && (isExact
              ? info.savedAtMillis() == savedAtMillis
              : info.savedAtMillis() <= savedAtMillis);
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

  /** True from the first read on. This node then knows at least its own deletions. */
  private boolean wasRead;

  private boolean isPruning;

  /** The tombstones that {@link #lastWrite} will add, once the write before it has ended. */
  private final List<Tombstone> unwritten = new ArrayList<>();

  private CompletableFuture<Void> lastWrite = CompletableFuture.allOf();

  /** The last answer to {@link CheckpointMessage.Learn}. */
  private CompletableFuture<Void> learning = CompletableFuture.allOf();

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
    return known.stream().anyMatch(tombstone -> tombstone.covers(info));
  }

  /** Returns whether a checkpoint with {@code id} is known to be deleted. Any thread. */
  boolean names(CheckpointId id) {
    return known.stream().anyMatch(tombstone -> tombstone.id.equals(id));
  }

  /**
   * Learns the completed deletion of a checkpoint, and removes this node's copies. Either the
   * voters or all of {@code keepers} must answer, so distant or absent voters cause no delay.
   *
   * @param keepers includes another holder and the checkpoint's origin, as {@link #announce} needs
   */
  CompletableFuture<Void> confirm(CheckpointPeers peers, List<NodeId> keepers) {
    CompletableFuture<Void> sure = new CompletableFuture<>();
    CompletableFuture<Void> agreed = value.read().thenAcceptAsync(this::learn, scope);
    CheckpointMessage asked = new CheckpointMessage.Deletions(knownVersion);
    CompletableFuture<Void> told =
        wasRead ? FutureCombinators.each(keepers, keeper -> ask(peers, keeper, asked)) : agreed;
    scope.then(
        agreed.exceptionallyCompose(unread -> told),
        (done, failure) -> {
          if (failure == null) {
            sure.complete(null);
          } else {
            sure.completeExceptionally(
                new RefusedException(
                    "cannot rule out that the newest checkpoint is deleted: that needs a majority,"
                        + " or all of "
                        + keepers
                        + " if neither they nor this node have restarted since the majority was"
                        + " lost; restore the majority, or read this node's copy with openReadOnly",
                    failure));
          }
        });
    scope.then(
        told,
        (done, failure) -> {
          if (failure == null) {
            sure.complete(null);
          }
        });
    return sure.thenComposeAsync(learned -> purge(), scope);
  }

  /**
   * Completes once no node can {@link #confirm} the deleted {@code id}: its origin knows the
   * record, or all holders except for one do. Cut-off trainers may not know this node as a holder.
   *
   * @param holders the other holders; this node must not be the origin
   */
  CompletableFuture<Void> announce(CheckpointPeers peers, List<NodeId> holders, CheckpointId id) {
    if (holders.size() < 2) {
      return CompletableFuture.allOf();
    }
    CompletableFuture<Void> isFinal = new CompletableFuture<>();
    List<NodeId> unaware = new ArrayList<>(holders);
    List<NodeId> open = new ArrayList<>(holders);
    for (NodeId holder : holders) {
      scope.then(
          ask(peers, holder, new CheckpointMessage.Learn(knownVersion)),
          (done, failure) -> {
            open.remove(holder);
            if (failure == null) {
              unaware.remove(holder);
            }
            if (unaware.size() < 2 || (failure == null && holder.equals(id.origin()))) {
              isFinal.complete(null);
            } else if (open.isEmpty()) {
              isFinal.completeExceptionally(
                  new IndeterminateException(
                      "the deletion of checkpoint "
                          + id
                          + " is recorded, but "
                          + unaware
                          + " may use it until they reach a majority; start or remove these nodes",
                      failure));
            }
          });
    }
    return isFinal;
  }

  private CompletableFuture<Void> ask(CheckpointPeers peers, NodeId node, CheckpointMessage asked) {
    return peers
        .ask(node, asked)
        .thenAcceptAsync(
            answer -> {
              if (answer.remaining() > 0) {
                learn(answer.varint(), answer.bytes(answer.remaining()));
              }
            },
            scope);
  }

  /** Answers {@link CheckpointMessage.Deletions}. */
  CompletableFuture<byte[]> answer(CheckpointMessage.Deletions asked) {
    if (!wasRead) {
      return CompletableFuture.failedFuture(new RefusedException("the store is opening"));
    }
    return CompletableFuture.completedFuture(
        knownVersion > asked.knownVersion()
            ? new ByteWriter().varint(knownVersion).bytes(encode(known)).toByteArray()
            : new byte[0]);
  }

  /** Answers {@link CheckpointMessage.Learn}. Concurrent requests share a read. */
  CompletableFuture<byte[]> answer(CheckpointMessage.Learn asked) {
    learning =
        (learning.isDone() ? CompletableFuture.allOf() : learning)
            .thenComposeAsync(
                done -> knownVersion < asked.version() ? read() : CompletableFuture.allOf(), scope);
    return learning.thenApply(done -> new byte[0]);
  }

  /** Reads the record from the voters, and removes this node's copies. */
  CompletableFuture<Void> read() {
    return value.read().thenComposeAsync(this::apply, scope);
  }

  private CompletableFuture<Void> apply(Optional<AgreedValue.Version<byte[]>> found) {
    learn(found);
    return purge();
  }

  private void learn(Optional<AgreedValue.Version<byte[]>> found) {
    found.ifPresent(its -> learn(its.version(), its.value()));
    wasRead = true;
  }

  private void learn(long version, byte[] content) {
    if (version > knownVersion) {
      known = decode(content);
      knownVersion = version;
      known.stream().filter(Tombstone::isExact).map(Tombstone::id).forEach(heardOf);
    }
  }

  private CompletableFuture<Void> purge() {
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

  /** Records a deletion, and removes this node's copy. Any thread. */
  CompletableFuture<Void> add(Tombstone tombstone) {
    return scope.call(() -> enqueue(tombstone));
  }

  private CompletableFuture<Void> enqueue(Tombstone tombstone) {
    unwritten.add(tombstone);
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
    return change(stored -> Stream.concat(stored.stream(), added.stream()).distinct().toList());
  }

  /**
   * Drops the old tombstones of a large record in the background.
   *
   * @param survey completes with the test for the ids of which no copy is left
   */
  void prune(Supplier<CompletableFuture<Predicate<CheckpointId>>> survey) {
    if (isPruning || known.size() < 2 * KEPT_TOMBSTONES) {
      return;
    }
    isPruning = true;
    Set<Tombstone> old = new HashSet<>(known.subList(0, known.size() - KEPT_TOMBSTONES));
    BackgroundFailureLogger.watch(
        scope,
        "prune the deleted checkpoints",
        survey
            .get()
            .thenCompose(isGone -> remove(own -> old.contains(own) && isGone.test(own.id)))
            .whenCompleteAsync((done, failure) -> isPruning = false, scope::finish));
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
    return remove(tombstone -> restored.stream().anyMatch(tombstone::covers));
  }

  private CompletableFuture<Void> remove(Predicate<Tombstone> isRemoved) {
    return change(stored -> stored.stream().filter(isRemoved.negate()).toList());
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
                      .compareAndSet(versionOf(found), requireRoom(encode(next)))
                      .thenComposeAsync(won -> won ? readWritten() : change(change), scope);
            },
            scope);
  }

  private static byte[] requireRoom(byte[] record) {
    if (record.length > MAX_BYTES) {
      throw new RefusedException(
          "too many deleted checkpoints may still have copies: start or remove the absent nodes,"
              + " or delete these checkpoints from the archive");
    }
    return record;
  }

  private CompletableFuture<Void> readWritten() {
    return read()
        .exceptionally(failure -> {
          throw new IndeterminateException(
              "the record of deleted checkpoints was written, but not read again", failure);
        });
  }

  private static long versionOf(Optional<AgreedValue.Version<byte[]>> found) {
    return found.map(AgreedValue.Version::version).orElse(0L);
  }

  private static List<Tombstone> tombstonesOf(Optional<AgreedValue.Version<byte[]>> found) {
    return found.map(its -> decode(its.value())).orElse(List.of());
  }

  static byte[] encode(List<Tombstone> tombstones) {
    return FORMAT.encode(tombstones);
  }

  static List<Tombstone> decode(byte[] bytes) {
    return List.copyOf(FORMAT.decode(bytes));
  }

  @Override
  public synchronized void close() {
    watch.close();
  }
}
