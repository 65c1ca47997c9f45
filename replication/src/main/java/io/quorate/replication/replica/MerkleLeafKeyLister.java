package io.quorate.replication.replica;

import io.quorate.core.NodeId;
import io.quorate.core.callback.FutureCombinators;
import io.quorate.replication.local.Key;
import io.quorate.replication.local.LocalStore;
import io.quorate.replication.local.Stored;
import io.quorate.replication.merkle.MerkleTree;
import java.util.ArrayList;
import java.util.BitSet;
import java.util.Collection;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.function.Consumer;
import java.util.function.Supplier;

/**
 * Lists the keys of a replica by the leaves of its Merkle trees, as they are at the moment of the
 * call. Belongs to the event loop of the store, on which all futures complete.
 */
final class MerkleLeafKeyLister {
  private final LocalStore store;
  private final NodeId self;
  private final Supplier<Topology> topology;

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
        .thenApply(
            all ->
                all.stream().filter(its -> now.setOf(its.key().bytes()).contains(self)).toList());
  }

  /** The keys of {@code leaves} that are shared by {@code set}. */
  CompletableFuture<List<Stored>> sharedBy(List<NodeId> set, Collection<Integer> leaves) {
    List<Stored> found = new ArrayList<>();
    BitSet wanted = new BitSet(MerkleTree.LEAVES);
    leaves.forEach(wanted::set);
    return collect(wanted, 0, topology.get(), set, found);
  }

  private CompletableFuture<List<Stored>> collect(
      BitSet leaves, int from, Topology now, List<NodeId> set, List<Stored> found) {
    int begin = leaves.nextSetBit(from);
    if (begin < 0) {
      return CompletableFuture.completedFuture(found);
    }
    int end = leaves.nextClearBit(begin);
    return all(begin, end)
        .thenCompose(
            all -> {
              all.stream()
                  .filter(its -> now.setOf(its.key().bytes()).equals(set))
                  .forEach(found::add);
              return collect(leaves, end, now, set, found);
            });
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
