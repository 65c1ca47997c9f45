package io.quorate.replication.parameters.node;

import io.quorate.core.NodeId;
import io.quorate.core.RefusedException;
import io.quorate.core.codec.ByteWriter;
import io.quorate.core.future.AsyncStepLoops;
import io.quorate.core.future.FailureInspector;
import io.quorate.core.future.FutureCombinators;
import io.quorate.core.lifecycle.Scope;
import io.quorate.core.remote.RangeCopy;
import io.quorate.core.storage.StorageException;
import io.quorate.core.transport.failure.NoServiceException;
import io.quorate.core.transport.failure.PeerRefusedException;
import io.quorate.replication.checkpoint.CheckpointId;
import io.quorate.replication.checkpoint.CheckpointInfo;
import io.quorate.replication.checkpoint.CheckpointStore;
import io.quorate.replication.cluster.TableRowRegistry;
import io.quorate.replication.parameters.core.ParameterJobSettings;
import io.quorate.replication.parameters.core.SnapshotId;
import io.quorate.replication.parameters.node.SnapshotPartLayout.Segment;
import io.quorate.replication.parameters.rows.SnapshotContents;
import io.quorate.replication.training.TrainingException;
import java.util.Arrays;
import java.util.BitSet;
import java.util.Collection;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.function.BooleanSupplier;
import java.util.function.Function;
import java.util.function.Supplier;
import java.util.stream.IntStream;
import java.util.zip.CRC32C;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Copies the rows of one checkpoint from an archive to the disks of the nodes. Each node receives
 * one file with its slots, as from a node that leaves, and the leader then finds the snapshot as
 * after any restart. One part is in memory at a time. Owned by the tables' loop.
 */
final class ArchivedRowRestore {
  private static final Logger log = LoggerFactory.getLogger(ArchivedRowRestore.class);

  /**
   * The tables that receive the rows.
   *
   * @param holders finds the nodes that may have snapshots; called on the loop
   * @param openers the members that have ever opened the tables; none without a cluster
   * @param servers the number of nodes that the rows need
   */
  record Tables(
      ParameterJobSettings job,
      Scope scope,
      SnapshotChannel channel,
      Supplier<CompletableFuture<Collection<NodeId>>> holders,
      Supplier<Set<NodeId>> openers,
      int servers) {}

  private final Tables tables;
  private final ParameterJobSettings job;
  private final Scope scope;
  private final SnapshotChannel channel;
  private final CheckpointStore store;
  private final CheckpointInfo checkpoint;
  private final SnapshotId snapshot;
  private final List<TableRowRegistry.Archive> archives;

  /** Prepares the restore from the first of {@code archives} that has the rows. */
  ArchivedRowRestore(
      Tables tables,
      CheckpointStore store,
      CheckpointInfo checkpoint,
      List<TableRowRegistry.Archive> archives) {
    this.tables = tables;
    this.job = tables.job;
    this.scope = tables.scope;
    this.channel = tables.channel;
    this.store = store;
    this.checkpoint = checkpoint;
    this.snapshot = JointCheckpointStore.snapshotOf(checkpoint, job.name);
    this.archives = archives;
  }

  int servers() {
    return tables.servers;
  }

  CheckpointInfo checkpoint() {
    return checkpoint;
  }

  SnapshotId snapshot() {
    return snapshot;
  }

  /**
   * Fetches the dense part of the next older checkpoint that has rows in an archive, and prepares
   * their restore.
   *
   * @return empty if there is none; fails if the nodes have, or may have, the rows of this one
   */
  CompletableFuture<Optional<ArchivedRowRestore>> previous() {
    return scope.call(() ->
        fetchPrevious(0)
            .thenComposeAsync(
                found ->
                    found.isEmpty()
                        ? CompletableFuture.completedFuture(Optional.empty())
                        : requireLost().thenCompose(_ -> restoreOf(found.get())),
                scope));
  }

  private CompletableFuture<Optional<String>> fetchPrevious(int index) {
    return index == archives.size()
        ? CompletableFuture.completedFuture(Optional.empty())
        : archives
            .get(index)
            .fetchPrevious(checkpoint.id().toString(), job.name)
            .thenCompose(found ->
                found.isPresent()
                    ? CompletableFuture.completedFuture(found)
                    : fetchPrevious(index + 1));
  }

  private CompletableFuture<Optional<ArchivedRowRestore>> restoreOf(String id) {
    return store
        .fetch(CheckpointId.parse(id))
        .thenApply(older -> Optional.of(new ArchivedRowRestore(tables, store, older, archives)));
  }

  private CompletableFuture<Void> requireLost() {
    return tables
        .holders
        .get()
        .thenCompose(nodes -> FutureCombinators.values(nodes.stream().map(this::slotsOn).toList()))
        .thenAccept(answers -> {
          if (answers.stream().flatMapToInt(BitSet::stream).distinct().count() == job.slots) {
            throw new RefusedException("the rows are on nodes that have not joined the job");
          }
        });
  }

  /** A node that keeps no rows refuses the question. Closed tables may have rows on their disk. */
  private CompletableFuture<BitSet> slotsOn(NodeId node) {
    return channel
        .slotsOn(node, snapshot, SnapshotChannel.TIMEOUT)
        .exceptionally(failure -> {
          Throwable cause = FailureInspector.cause(failure);
          if (cause instanceof NoServiceException && tables.openers.get().contains(node)) {
            throw new RefusedException(
                node + " may have the rows: open the tables there, or remove that node");
          }
          if (cause instanceof PeerRefusedException) {
            return new BitSet();
          }
          throw new RefusedException(
              node + " does not answer, and may have the rows: start it, or remove it");
        });
  }

  /**
   * Gives each node its {@code slots}.
   *
   * @param isWanted ends the restore with a failure once it returns false
   * @return false if the archive has no rows of the checkpoint; fails with {@link
   *     TrainingException} if the job cannot use them, and see {@link #isDamage}
   */
  CompletableFuture<Boolean> run(Map<NodeId, BitSet> slots, BooleanSupplier isWanted) {
    List<Receiver> receivers =
        slots.entrySet().stream().map(its -> new Receiver(its.getKey(), its.getValue())).toList();
    return scope.call(() ->
        find(0)
            .thenComposeAsync(
                found ->
                    found.isEmpty()
                        ? CompletableFuture.completedFuture(false)
                        : channel
                            .inTurn(() ->
                                restore(found.get(), receivers, isWanted)
                                    .exceptionallyComposeAsync(
                                        failure -> discard(receivers, failure), scope))
                            .thenApply(_ -> true),
                scope));
  }

  private CompletableFuture<Optional<TableRowRegistry.Parts>> find(int index) {
    return index == archives.size()
        ? CompletableFuture.completedFuture(Optional.empty())
        : archives
            .get(index)
            .open(checkpoint.id().toString(), checkpoint.metadata())
            .thenCompose(found ->
                found.isPresent() ? CompletableFuture.completedFuture(found) : find(index + 1));
  }

  /** Returns whether the archived rows are damaged. The failures of nodes arrive as refusals. */
  static boolean isDamage(Throwable failure) {
    return failure instanceof StorageException storage
        && storage.problem() == StorageException.Problem.DAMAGED;
  }

  /** Empties the files of a failed restore on the nodes that answer. */
  private CompletableFuture<Void> discard(List<Receiver> receivers, Throwable failure) {
    return onAll(receivers, Receiver::truncate)
        .handle((_, unreachable) -> failure)
        .thenCompose(CompletableFuture::failedFuture);
  }

  private CompletableFuture<Void> restore(
      TableRowRegistry.Parts parts, List<Receiver> receivers, BooleanSupplier isWanted) {
    log.info(
        "restoring rows from the archive job={} step={} parts={}",
        job.name,
        snapshot.step(),
        parts.count());
    return parts
        .read(0)
        .thenApply(SnapshotContents::decode)
        .thenComposeAsync(
            contents -> {
              requireUsable(contents);
              SnapshotPartLayout layout = new SnapshotPartLayout(contents);
              return onAll(receivers, receiver -> receiver.append(contents.fileHeader()))
                  .thenCompose(_ ->
                      AsyncStepLoops.each(
                          scope,
                          IntStream.range(1, layout.count()).boxed().toList(),
                          part ->
                              isWanted.getAsBoolean()
                                  ? scatter(parts, part, layout.segmentsOf(part), receivers)
                                  : CompletableFuture.failedFuture(
                                      new RefusedException("the nodes have changed"))));
            },
            scope)
        .thenComposeAsync(_ -> onAll(receivers, Receiver::finish), scope);
  }

  private void requireUsable(SnapshotContents contents) {
    String differences = contents.layout().differences(job.layout());
    if (!differences.isEmpty()) {
      throw new TrainingException(
          "the archived rows of the newest checkpoint, " + snapshot + ", differ in " + differences);
    }
  }

  private CompletableFuture<Void> scatter(
      TableRowRegistry.Parts parts, int part, List<Segment> segments, List<Receiver> receivers) {
    List<Receiver> needing =
        receivers.stream().filter(its -> segments.stream().anyMatch(its::wants)).toList();
    return needing.isEmpty()
        ? CompletableFuture.allOf()
        : parts
            .read(part)
            .thenComposeAsync(bytes -> onAll(needing, its -> its.take(segments, bytes)), scope);
  }

  private static CompletableFuture<Void> onAll(
      List<Receiver> receivers, Function<Receiver, CompletableFuture<Void>> step) {
    return FutureCombinators.all(receivers.stream().map(step).toList());
  }

  /** The file of one node. */
  private final class Receiver {
    private final NodeId node;
    private final BitSet slots;
    private final CRC32C crc = new CRC32C();
    private long sentBytes;

    Receiver(NodeId node, BitSet slots) {
      this.node = node;
      this.slots = slots;
    }

    boolean wants(Segment segment) {
      return slots.get(segment.slot());
    }

    CompletableFuture<Void> take(List<Segment> segments, byte[] part) {
      List<Segment> wanted = segments.stream().filter(this::wants).toList();
      ByteWriter own = new ByteWriter(wanted.stream().mapToInt(Segment::bytes).sum());
      wanted.forEach(segment -> own.bytes(part, segment.offsetInPart(), segment.bytes()));
      return append(own.finish());
    }

    CompletableFuture<Void> append(byte[] bytes) {
      long start = sentBytes;
      sentBytes += bytes.length;
      crc.update(bytes);
      return channel.write(
          node,
          snapshot,
          List.of(new RangeCopy.Range(start, sentBytes)),
          piece -> {
            int from = (int) (piece.offset() - start);
            return CompletableFuture.completedFuture(
                Arrays.copyOfRange(bytes, from, from + piece.bytes()));
          });
    }

    CompletableFuture<Void> truncate() {
      sentBytes = 0;
      return append(new byte[0]);
    }

    CompletableFuture<Void> finish() {
      return append(new byte[] {0})
          .thenCompose(_ -> append(new ByteWriter().int32((int) crc.getValue()).toByteArray()))
          .thenCompose(_ -> channel.merge(node, snapshot, 1, slots));
    }
  }
}
