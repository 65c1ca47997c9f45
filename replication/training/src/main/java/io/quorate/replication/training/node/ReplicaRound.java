package io.quorate.replication.training.node;

import io.quorate.core.NodeId;
import io.quorate.core.RefusedException;
import io.quorate.core.future.FutureCombinators;
import io.quorate.replication.training.ReplicaVector;
import io.quorate.replication.training.ReplicaVector.Precision;
import io.quorate.replication.training.codec.BucketKernels;
import io.quorate.replication.training.core.PeerMessage;
import io.quorate.replication.training.core.ReplicaMessage;
import io.quorate.replication.training.core.ReplicaStamp;
import io.quorate.replication.training.core.ShardSumTree;
import io.quorate.replication.training.core.ShardSumTree.Subtree;
import java.lang.foreign.MemorySegment;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.TreeMap;
import java.util.concurrent.CompletableFuture;
import java.util.function.UnaryOperator;
import java.util.stream.Stream;

/**
 * One replica's sums in a round, and its part in their exchange. Each member with a gradient owns
 * one slice of the vector. It pulls that slice of all other sums, and adds them in the order of the
 * {@link ShardSumTree}. All members pull the total of each slice from its owner.
 *
 * <p>The total overwrites this member's first sum. That is safe, since the total of a range exists
 * only after its owner has pulled that range. Owned by the event loop.
 */
final class ReplicaRound implements RoundSums.Arithmetic<ReplicaAccess.Vector> {
  private final PeerMessage.Round id;
  private final NodeId self;
  private final ReplicaAccess access;
  private final BucketTransfer transfer;
  private final ShardSumTree tree;
  private final Precision precision;

  /** Runs whenever more values can be {@linkplain #find found}. */
  private final Runnable progress;

  private final RoundSums<ReplicaAccess.Vector> sums;

  /** Present once the exchange has begun. */
  private Optional<ReplicaAccess.Vector> total = Optional.empty();

  /** The range of this member's slice that has its total, and the finished pieces behind it. */
  private long sliceFrom;

  private long summedTo;
  private final Map<Long, Integer> summedAhead = new TreeMap<>();

  /** Present once this member has the whole total. */
  private Optional<ReplicaStamp> next = Optional.empty();

  private boolean hasRoster;
  private boolean closed;

  ReplicaRound(
      PeerMessage.Round id,
      NodeId self,
      ReplicaAccess access,
      BucketTransfer transfer,
      ShardSumTree tree,
      Runnable progress) {
    this.progress = progress;
    this.id = id;
    this.self = self;
    this.access = access;
    this.transfer = transfer;
    this.tree = tree;
    this.sums = new RoundSums<>(tree, this);
    this.precision = tree.rounded() ? Precision.BFLOAT16 : Precision.FLOAT32;
  }

  PeerMessage.Round id() {
    return id;
  }

  Precision precision() {
    return precision;
  }

  RoundSums<ReplicaAccess.Vector> sums() {
    return sums;
  }

  @Override
  public Optional<CompletableFuture<?>> round(ReplicaAccess.Vector gradient) {
    return tree.rounded()
        ? Optional.of(access.change(replica -> gradient.use(this::roundAll)))
        : Optional.empty();
  }

  private void roundAll(ReplicaVector values) {
    values.round(0, access.size());
  }

  @Override
  public CompletableFuture<?> add(ReplicaAccess.Vector sum, ReplicaAccess.Vector sibling) {
    return access.change(replica -> {
      sum.use(values -> sibling.use(values::add));
      sibling.close();
      if (tree.rounded()) {
        sum.use(this::roundAll);
      }
    });
  }

  @Override
  public void free(ReplicaAccess.Vector vector) {
    vector.close();
  }

  /**
   * Completes once this member has the total.
   *
   * @param inTime limits the wait for this member's own additions
   */
  CompletableFuture<Void> exchange(
      ReplicaMessage.HolderRoster roster, UnaryOperator<CompletableFuture<Void>> inTime) {
    if (hasRoster || roster.holders().size() != tree.shards()) {
      return CompletableFuture.failedFuture(new RefusedException("the roster does not fit"));
    }
    hasRoster = true;
    Map<Subtree, NodeId> parts = tree.parts(roster.holderIds());
    // A member that is alone need not wait for its additions, since the update follows them.
    return sums.judged()
        .thenCompose(all ->
            roster.members().size() == 1 ? CompletableFuture.allOf() : inTime.apply(sums.added()))
        .thenCompose(all -> room(parts))
        .thenCompose(room -> exchange(parts, room))
        .thenRun(() -> next = Optional.of(roster.next()));
  }

  private Stream<Subtree> own(Map<Subtree, NodeId> parts) {
    return parts.keySet().stream().filter(node -> parts.get(node).equals(self));
  }

  /** The vector for the total. */
  private CompletableFuture<ReplicaAccess.Vector> room(Map<Subtree, NodeId> parts) {
    if (closed || !own(parts).allMatch(sums.parts()::containsKey)) {
      throw new RefusedException("a gradient that counts is missing");
    }
    return own(parts)
        .findFirst()
        .map(first -> CompletableFuture.completedFuture(sums.parts().get(first)))
        .orElseGet(access::newVector);
  }

  private CompletableFuture<Void> exchange(Map<Subtree, NodeId> parts, ReplicaAccess.Vector room) {
    if (closed) {
      room.close();
      throw new RefusedException("the round is over");
    }
    total = Optional.of(room);
    List<NodeId> owners = parts.values().stream().distinct().toList();
    List<CompletableFuture<Void>> slices = new ArrayList<>();
    for (int i = 0; i < owners.size(); i++) {
      long from = access.size() * i / owners.size();
      long to = access.size() * (i + 1) / owners.size();
      if (owners.get(i).equals(self)) {
        slices.add(sumSlice(parts, from, to));
      } else {
        BucketTransfer.Remote owner = remote(owners.get(i), new ReplicaMessage.Total(id));
        slices.add(transfer.copy(owner, from, to, owners.size() - 1, room));
      }
    }
    progress.run();
    CompletableFuture<Void> all = FutureCombinators.all(slices);
    // The other slices may wait for this member for ever.
    slices.forEach(slice ->
        slice.whenComplete(
            (done, failure) -> Optional.ofNullable(failure).ifPresent(all::completeExceptionally)));
    return all;
  }

  private BucketTransfer.Remote remote(NodeId peer, ReplicaMessage.Source source) {
    return new BucketTransfer.Remote(peer, source, precision, () -> !closed);
  }

  private CompletableFuture<Void> sumSlice(Map<Subtree, NodeId> parts, long from, long to) {
    sliceFrom = from;
    summedTo = parts.size() == 1 ? to : from;
    Subtree first = own(parts).findFirst().orElseThrow();
    List<Subtree> others = parts.keySet().stream().filter(node -> !node.equals(first)).toList();
    return transfer.inPieces(
        summedTo,
        to,
        parts.size() - 1,
        (at, count) ->
            sumPiece(new Piece(parts, first, at, count, new LinkedHashMap<>()), others)
                .thenRun(() -> summed(at, count)));
  }

  /** A range of this member's slice, with a bucket for each sum but the {@code first}. */
  private record Piece(
      Map<Subtree, NodeId> parts,
      Subtree first,
      long from,
      int count,
      Map<Subtree, MemorySegment> buckets) {}

  /** Borrows a bucket for each of the {@code missing} sums, fills all buckets, and adds them. */
  private CompletableFuture<Void> sumPiece(Piece piece, List<Subtree> missing) {
    if (!missing.isEmpty()) {
      return transfer.withBucket(
          piece.count,
          precision,
          bucket -> {
            piece.buckets.put(missing.getFirst(), bucket);
            return sumPiece(piece, missing.subList(1, missing.size()));
          });
    }
    ReplicaAccess.Vector sum = total.orElseThrow();
    // Unlike a future that fails early, this one keeps the buckets until no pull writes to them.
    return CompletableFuture.allOf(
            piece.buckets.keySet().stream()
                .map(node -> fill(piece, node))
                .toArray(CompletableFuture<?>[]::new))
        .thenCompose(filled -> access.beside(() -> sum.use(values -> addSiblings(piece, values))));
  }

  private CompletableFuture<Void> fill(Piece piece, Subtree node) {
    MemorySegment bucket = piece.buckets.get(node);
    NodeId holder = piece.parts.get(node);
    if (!holder.equals(self)) {
      return transfer.pull(remote(holder, new ReplicaMessage.Sum(id, node)), piece.from, bucket);
    }
    ReplicaAccess.Vector own = sums.parts().get(node);
    return access.beside(() -> own.use(values -> values.read(piece.from, precision, bucket)));
  }

  /** Climbs from the first sum to the root. Runs on a bucket's thread. */
  private void addSiblings(Piece piece, ReplicaVector values) {
    for (Subtree node = piece.first; !node.equals(tree.root()); ) {
      Subtree parent = tree.parent(node).orElseThrow();
      values.add(piece.from, precision, sumOf(parent.without(node), piece.buckets));
      if (tree.rounded()) {
        values.round(piece.from, piece.count);
      }
      node = parent;
    }
  }

  private MemorySegment sumOf(Subtree node, Map<Subtree, MemorySegment> buckets) {
    if (buckets.containsKey(node)) {
      return buckets.get(node);
    }
    MemorySegment sum = sumOf(tree.left(node), buckets);
    BucketKernels.add(sumOf(node.without(tree.left(node)), buckets), precision, sum);
    return sum;
  }

  private void summed(long from, int count) {
    summedAhead.put(from, count);
    while (summedAhead.containsKey(summedTo)) {
      summedTo += summedAhead.remove(summedTo);
    }
    progress.run();
  }

  /** The vector that has the values for {@code pull}; empty if they do not exist yet. */
  Optional<ReplicaAccess.Vector> find(ReplicaMessage.Pull pull) {
    return switch (pull.source()) {
      case ReplicaMessage.Sum(PeerMessage.Round round, Subtree shards) ->
          total.filter(any -> round.equals(id)).map(any -> sums.parts().get(shards));
      case ReplicaMessage.Total(PeerMessage.Round round) ->
          total.filter(any ->
              round.equals(id)
                  && pull.from() >= sliceFrom
                  && pull.from() + pull.count() <= summedTo);
      case ReplicaMessage.State _ -> Optional.empty();
    };
  }

  /** The stamp that a commit gives to the state; empty unless this member has the total. */
  Optional<ReplicaStamp> next() {
    return next;
  }

  /** Hands the total over to the caller, which closes it. */
  ReplicaAccess.Vector takeTotal() {
    ReplicaAccess.Vector taken = total.orElseThrow();
    sums.parts().values().remove(taken);
    total = Optional.empty();
    return taken;
  }

  void close() {
    closed = true;
    sums.close();
    total.ifPresent(sums::discard);
  }
}
