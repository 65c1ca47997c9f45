package io.quorate.replication.replica;

import io.quorate.core.NodeId;
import io.quorate.core.future.FutureCombinators;
import io.quorate.replication.local.store.Key;
import io.quorate.replication.local.store.LocalStore;
import io.quorate.replication.local.store.Stored;
import io.quorate.replication.merkle.MerkleTree;
import java.util.ArrayList;
import java.util.BitSet;
import java.util.Collection;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.function.Consumer;
import java.util.function.Predicate;
import java.util.function.Supplier;

/**
 * Lists the keys of a replica by the leaves of its Merkle trees, as they are at the moment of the
 * call. Belongs to the event loop of the store, on which all futures complete.
 */
final class MerkleLeafKeyLister {
  /** Listing this many unwanted keys costs less than another read of the disk. */
  private static final int GAP_KEYS = 32;

  private final LocalStore store;
  private final NodeId self;
  private final Supplier<Topology> topology;

  /** True if the last listing of chosen leaves had to wait, as it does for an index on disk. */
  private boolean readsDisk;

  MerkleLeafKeyLister(LocalStore store, NodeId self, Supplier<Topology> topology) {
    this.store = store;
    this.self = self;
    this.topology = topology;
  }

  /** The keys of the leaves from {@code from} to {@code to}, exclusive. */
  CompletableFuture<List<Stored>> all(int from, int to) {
    return store
        .list(from, to)
        .thenApply(all -> all.stream().filter(its -> !its.key().equals(CellTable.FLOOR)).toList());
  }

  /** As {@link #all}, only of keys of which this node is a replica. */
  CompletableFuture<List<Stored>> shared(int from, int to) {
    Topology now = topology.get();
    return all(from, to)
        .thenApply(all ->
            all.stream().filter(its -> now.setOf(its.key().bytes()).contains(self)).toList());
  }

  /** The keys of {@code leaves} that are shared by {@code set}. */
  CompletableFuture<List<Stored>> sharedBy(List<NodeId> set, Collection<Integer> leaves) {
    BitSet wanted = new BitSet(MerkleTree.LEAVES);
    leaves.forEach(wanted::set);
    Topology now = topology.get();
    Predicate<Key> isWanted =
        key -> wanted.get(MerkleTree.leafOf(key.hash())) && now.setOf(key.bytes()).equals(set);
    return collect(wanted, 0, isWanted, new ArrayList<>());
  }

  private CompletableFuture<List<Stored>> collect(
      BitSet leaves, int from, Predicate<Key> isWanted, List<Stored> found) {
    int begin = leaves.nextSetBit(from);
    if (begin < 0) {
      return CompletableFuture.completedFuture(found);
    }
    int end = rangeEnd(leaves, begin);
    CompletableFuture<List<Stored>> listed = all(begin, end);
    readsDisk = !listed.isDone();
    return listed.thenCompose(all -> {
      all.stream().filter(its -> isWanted.test(its.key())).forEach(found::add);
      return collect(leaves, end, isWanted, found);
    });
  }

  /** The end of the leaves that one listing covers. On disk, a listing spans small gaps. */
  private int rangeEnd(BitSet leaves, int begin) {
    int maxGap = readsDisk ? GAP_KEYS * MerkleTree.LEAVES / Math.max(1, store.size()) : 0;
    int end = begin;
    for (int next = begin; next >= 0 && next - end <= maxGap; next = leaves.nextSetBit(end)) {
      end = leaves.nextClearBit(next);
    }
    return end;
  }

  /**
   * Runs {@code task} for each key, in a turn of the loop in which its entry is in memory. The
   * future completes after all, and fails if a task does.
   */
  CompletableFuture<Void> forEachFound(Collection<Key> keys, Consumer<Key> task) {
    CompletableFuture<Void> done = new CompletableFuture<>();
    int[] left = {1 + keys.size()};
    Runnable end =
        () -> {
          if (--left[0] == 0) {
            done.complete(null);
          }
        };
    for (Key key : keys) {
      store.whenFound(
          key,
          () -> {
            FutureCombinators.orFail(done, () -> task.accept(key));
            end.run();
          });
    }
    end.run();
    return done;
  }
}
