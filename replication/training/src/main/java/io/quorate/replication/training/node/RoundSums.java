package io.quorate.replication.training.node;

import io.quorate.replication.training.core.ShardSumTree;
import io.quorate.replication.training.core.ShardSumTree.Subtree;
import java.util.IdentityHashMap;
import java.util.LinkedHashMap;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;

/**
 * A worker's gradients of one round, added into the largest subtrees of the {@link ShardSumTree}.
 * Owned by the event loop.
 *
 * @param <V> a vector: an array, or one of a replica
 */
final class RoundSums<V> {
  /** Works on vectors off the event loop, in the order of the calls. All fail after a failure. */
  interface Arithmetic<V> {
    /** Adds {@code sibling} to {@code sum}, and frees it. */
    CompletableFuture<?> add(V sum, V sibling);

    /** Rounds a gradient to the tree's precision; empty if it needs no pass of its own. */
    default Optional<CompletableFuture<?>> round(V gradient) {
      return Optional.empty();
    }

    void free(V vector);
  }

  private final ShardSumTree tree;
  private final Arithmetic<V> arithmetic;
  private final Map<Subtree, V> parts = new LinkedHashMap<>();
  private CompletableFuture<?> judged = CompletableFuture.allOf();
  private CompletableFuture<?> added = CompletableFuture.allOf();

  /**
   * The last work on each sum. An added sibling is removed, so that its memory can be collected.
   */
  private final Map<V, CompletableFuture<?>> changes = new IdentityHashMap<>();

  private boolean closed;

  RoundSums(ShardSumTree tree, Arithmetic<V> arithmetic) {
    this.tree = tree;
    this.arithmetic = arithmetic;
  }

  /** Takes over the gradient of {@code shard}, and adds it if it {@code counts}. */
  CompletableFuture<Void> offer(int shard, V gradient, CompletableFuture<Boolean> counts) {
    CompletableFuture<Void> taken =
        counts.thenAccept(isWanted -> {
          if (isWanted && !closed) {
            arithmetic.round(gradient).ifPresent(work -> began(gradient, work));
            add(new Subtree(shard, shard + 1), gradient);
          } else {
            arithmetic.free(gradient);
          }
        });
    judged = CompletableFuture.allOf(judged, taken);
    return taken;
  }

  private void add(Subtree node, V vector) {
    Optional<Subtree> parent = tree.parent(node);
    Optional<V> sibling = parent.map(both -> parts.remove(both.without(node)));
    if (sibling.isEmpty()) {
      Optional.ofNullable(parts.put(node, vector)).ifPresent(this::discard);
    } else {
      changes.remove(sibling.get());
      began(vector, arithmetic.add(vector, sibling.get()));
      add(parent.get(), vector);
    }
  }

  private void began(V vector, CompletableFuture<?> work) {
    changes.put(vector, work);
    added = work;
  }

  /** Completes when the work on {@code vector} that has begun so far has ended. */
  CompletableFuture<Void> settled(V vector) {
    return changes.getOrDefault(vector, CompletableFuture.allOf()).thenRun(() -> {});
  }

  /** Completes when the master has judged all gradients that were offered so far. */
  CompletableFuture<?> judged() {
    return judged;
  }

  /** Completes when the additions that have begun so far have ended. */
  CompletableFuture<Void> added() {
    return added.thenRun(() -> {});
  }

  /** The sums, whose values are valid once they are {@link #added}. A removed one is not freed. */
  Map<Subtree, V> parts() {
    return parts;
  }

  /** Frees a vector after the work on it. */
  void discard(V vector) {
    settled(vector).whenComplete((done, failure) -> arithmetic.free(vector));
  }

  void close() {
    closed = true;
    parts.values().forEach(this::discard);
  }
}
