package io.quorate.replication.replica;

import io.quorate.core.EventLoop;
import io.quorate.core.NodeId;
import io.quorate.core.future.FailureInspector;
import io.quorate.replication.Tag;
import io.quorate.replication.local.store.Key;
import io.quorate.replication.local.store.Stored;
import io.quorate.replication.merkle.MerkleTree;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CompletableFuture;

/**
 * Fills a forest with all keys of a table, some leaves in each turn of the loop, so that a million
 * keys do not make operations wait. Changes of keys that have been listed are applied to the forest
 * as well, even before the listed versions are, since their order has no effect. Belongs to the
 * loop.
 */
final class Planting {
  private final CellTable table;
  private final Forest after;
  private final boolean isNewTopology;
  private final EventLoop loop;
  private final CompletableFuture<Void> done = new CompletableFuture<>();

  /** Leaves below it have been listed. */
  private int nextLeaf;

  private long lastSequence;

  /**
   * Creates the filling of an empty forest.
   *
   * @param isNewTopology whether copies that the topology does not trust are deleted
   */
  Planting(CellTable table, Forest after, boolean isNewTopology, EventLoop loop) {
    this.table = table;
    this.after = after;
    this.isNewTopology = isNewTopology;
    this.loop = loop;
  }

  CompletableFuture<Void> run() {
    int from = nextLeaf;
    nextLeaf = table.rangeEnd(from, CellTable.KEYS_PER_TURN);
    table
        .keys()
        .all(from, nextLeaf)
        .whenComplete(
            (listed, failure) -> {
              if (failure == null) {
                plantAll(listed);
              } else {
                done.completeExceptionally(FailureInspector.cause(failure));
              }
            });
    return done;
  }

  private void plantAll(List<Stored> listed) {
    Topology topology = after.topology();
    NodeId self = after.self();
    List<Key> outdated = new ArrayList<>();
    for (Stored its : listed) {
      Key key = its.key();
      table.markMortal(its);
      after.put(key, Tag.NONE, its.tag());
      if (isNewTopology
          && topology.isMoving() && !topology.isSource(self, key.bytes()) && after.shares(key)) {
        outdated.add(key);
      }
    }
    table
        .keys()
        .forEachFound(outdated, key -> lastSequence = Math.max(lastSequence, table.drop(key)))
        .whenComplete((dropped, failure) -> next(failure));
  }

  private void next(Throwable failure) {
    if (failure != null) {
      done.completeExceptionally(FailureInspector.cause(failure));
    } else if (nextLeaf < MerkleTree.LEAVES) {
      loop.execute(this::run);
    } else {
      table.store().whenDurable(lastSequence, () -> done.complete(null));
    }
  }

  /** The version of a key changes. */
  void put(Key key, Tag before, Tag now) {
    if (MerkleTree.leafOf(key.hash()) < nextLeaf) {
      after.put(key, before, now);
    }
  }

  Forest planted() {
    if (!done.isDone() || done.isCompletedExceptionally()) {
      throw new IllegalStateException("the topology is not prepared: " + nextLeaf + " leaves");
    }
    return after;
  }
}
