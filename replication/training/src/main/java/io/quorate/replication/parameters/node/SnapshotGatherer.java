package io.quorate.replication.parameters.node;

import io.quorate.core.NodeId;
import io.quorate.core.RefusedException;
import io.quorate.core.future.FailureInspector;
import io.quorate.core.future.FutureCombinators;
import io.quorate.core.lifecycle.Scope;
import io.quorate.replication.cluster.TableRowRegistry;
import io.quorate.replication.parameters.core.RowLayout;
import io.quorate.replication.parameters.core.SnapshotId;
import io.quorate.replication.parameters.node.SnapshotPartLayout.Segment;
import io.quorate.replication.parameters.rows.SnapshotContents;
import java.util.ArrayList;
import java.util.Collection;
import java.util.List;
import java.util.Map;
import java.util.SortedMap;
import java.util.TreeMap;
import java.util.concurrent.CompletableFuture;
import java.util.function.Supplier;
import java.util.zip.CRC32C;

/**
 * Gathers the rows of a snapshot for an archive, with one copy of each slot. Thread-safe; the work
 * runs on the tables' loop.
 *
 * <p>The rows come from the files of the snapshot, which have the optimizer's state and stay for as
 * long as their checkpoint does. The rows in memory serve only the two newest checkpoints, and an
 * older one may be pinned. Each slot is verified against the checksum that its node computed from
 * intact files, so a file that is deleted or replaced meanwhile only fails the attempt.
 */
final class SnapshotGatherer implements TableRowRegistry.Source {
  private static final long POLL_NANOS = 50_000_000;

  private record Copy(NodeId node, SnapshotContents.Slot slot) {}

  private final Scope scope;
  private final SnapshotChannel channel;
  private final Supplier<CompletableFuture<Collection<NodeId>>> holders;

  /**
   * Creates a gatherer.
   *
   * @param holders finds the nodes that may have snapshots; called on the loop
   */
  SnapshotGatherer(
      Scope scope,
      SnapshotChannel channel,
      Supplier<CompletableFuture<Collection<NodeId>>> holders) {
    this.scope = scope;
    this.channel = channel;
    this.holders = holders;
  }

  @Override
  public CompletableFuture<TableRowRegistry.Parts> open(String snapshot, Runnable onProgress) {
    SnapshotId id = SnapshotId.parse(snapshot);
    return scope.call(() -> holders.get().thenCompose(nodes -> survey(id, nodes, onProgress)));
  }

  private CompletableFuture<TableRowRegistry.Parts> survey(
      SnapshotId snapshot, Collection<NodeId> nodes, Runnable onProgress) {
    SortedMap<NodeId, SnapshotContents> found = new TreeMap<>();
    SortedMap<NodeId, String> problems = new TreeMap<>();
    List<CompletableFuture<?>> answers = new ArrayList<>();
    for (NodeId node : nodes) {
      CompletableFuture<SnapshotContents> answer = new CompletableFuture<>();
      poll(node, snapshot, onProgress, answer);
      answers.add(
          answer.handle((contents, failure) ->
              failure == null
                  ? found.put(node, contents)
                  : problems.put(node, FailureInspector.reason(failure))));
    }
    return FutureCombinators.all(answers).thenApply(_ -> choose(snapshot, found, problems));
  }

  private void poll(
      NodeId node,
      SnapshotId snapshot,
      Runnable onProgress,
      CompletableFuture<SnapshotContents> answer) {
    FutureCombinators.onSuccess(
        FutureCombinators.begun(() -> channel.contentsOn(node, snapshot)),
        answer,
        contents -> {
          onProgress.run();
          contents.ifPresentOrElse(
              answer::complete,
              () -> scope.later(POLL_NANOS, () -> poll(node, snapshot, onProgress, answer)));
        });
  }

  /** The same answers give the same parts, so that a repeated upload can resume. */
  private TableRowRegistry.Parts choose(
      SnapshotId snapshot,
      SortedMap<NodeId, SnapshotContents> found,
      Map<NodeId, String> problems) {
    List<RowLayout> layouts =
        found.values().stream().map(SnapshotContents::layout).distinct().toList();
    if (layouts.size() > 1) {
      throw new RefusedException(
          "the tables of snapshot " + snapshot + " differ between the nodes");
    }
    SortedMap<Integer, List<Copy>> copies = new TreeMap<>();
    found.forEach((node, contents) -> {
      for (SnapshotContents.Slot slot : contents.slots()) {
        copies.computeIfAbsent(slot.number(), _ -> new ArrayList<>()).add(new Copy(node, slot));
      }
    });
    if (layouts.isEmpty() || copies.size() < layouts.getFirst().slots()) {
      throw new RefusedException(
          "the running nodes do not have all rows of snapshot "
              + snapshot
              + "; start or upgrade the nodes that hold them"
              + (problems.isEmpty() ? "" : ": " + problems));
    }
    List<Copy> chosen = new ArrayList<>();
    copies.forEach((slot, all) -> chosen.add(all.get(slot % all.size())));
    return new GatheredParts(snapshot, layouts.getFirst(), chosen);
  }

  private final class GatheredParts implements TableRowRegistry.Parts {
    private final SnapshotId snapshot;
    private final List<Copy> sources;
    private final SnapshotContents contents;
    private final SnapshotPartLayout parts;

    /** The checksum of the bytes of the current slot so far. */
    private final CRC32C crc = new CRC32C();

    GatheredParts(SnapshotId snapshot, RowLayout layout, List<Copy> sources) {
      this.snapshot = snapshot;
      this.sources = sources;
      this.contents = new SnapshotContents(layout, sources.stream().map(Copy::slot).toList());
      this.parts = new SnapshotPartLayout(contents);
    }

    @Override
    public int count() {
      return parts.count();
    }

    @Override
    public CompletableFuture<byte[]> read(int part) {
      return part == 0
          ? CompletableFuture.completedFuture(contents.encode())
          : scope.call(() -> gather(parts.segmentsOf(part)));
    }

    private CompletableFuture<byte[]> gather(List<Segment> segments) {
      byte[] part = new byte[segments.getLast().offsetInPart() + segments.getLast().bytes()];
      SortedMap<NodeId, List<Segment>> byNode = new TreeMap<>();
      for (Segment segment : segments) {
        byNode
            .computeIfAbsent(sources.get(segment.slot()).node, _ -> new ArrayList<>())
            .add(segment);
      }
      List<CompletableFuture<Void>> reads = new ArrayList<>();
      byNode.forEach((node, its) -> reads.add(channel.read(node, snapshot, its, part)));
      return FutureCombinators.all(reads)
          .thenApply(_ -> {
            segments.forEach(segment -> verify(segment, part));
            return part;
          });
    }

    private void verify(Segment segment, byte[] part) {
      Copy source = sources.get(segment.slot());
      crc.update(part, segment.offsetInPart(), segment.bytes());
      if (segment.offsetInSlot() + segment.bytes() < source.slot.bytes()) {
        return;
      }
      if ((int) crc.getValue() != source.slot.crc32c()) {
        throw new RefusedException(
            "the files of snapshot " + snapshot + " on " + source.node + " have changed");
      }
      crc.reset();
    }
  }
}
