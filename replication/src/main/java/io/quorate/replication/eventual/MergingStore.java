package io.quorate.replication.eventual;

import static io.quorate.replication.calls.KeyValueConverter.required;

import io.quorate.core.Environment;
import io.quorate.core.Lifecycle;
import io.quorate.core.NodeId;
import io.quorate.core.argument.Text;
import io.quorate.core.cluster.ClusterNode;
import io.quorate.core.codec.Codec;
import io.quorate.replication.crdt.Actor;
import io.quorate.replication.crdt.Merge;
import io.quorate.replication.quorum.WriteOptions;
import java.io.InputStream;
import java.io.OutputStream;
import java.util.Collection;
import java.util.concurrent.CompletableFuture;
import java.util.function.BiConsumer;

/**
 * A map of mergeable values that every member holds whole and changes alone; where two changes meet
 * they are joined, and neither is lost. For siblings that the application resolves, keep {@link
 * io.quorate.replication.crdt.MvRegister}s.
 *
 * <p>A value that this node cannot read or join stays as it is here, is named in the log and counted
 * ({@code repair_left_out_total}); all other keys go on.
 *
 * <p>Threads, futures and failures as with {@link EventualStore}. A change whose outcome is not known
 * must not be repeated unless repeating it does no harm: a counter would count twice.
 *
 * <p>If the codec or the merge function throws or blocks, only its own operation fails.
 */
public interface MergingStore<K, V> extends Lifecycle {
  /**
   * Opens the store called {@code name} on this node of a cluster, as {@link
   * EventualStore#open(ClusterNode, String, Codec, Codec)} does.
   *
   * @param empty the value of a key that was never changed
   * @param merge joins two values; must be commutative, associative and idempotent, in bytes too
   */
  static <K, V> MergingStore<K, V> open(
      ClusterNode cluster, String name, Codec<K> keys, Codec<V> values, V empty, Merge<V> merge) {
    EventualOptions options = EventualOptions.in(Text.requireName("name", name));
    return open(cluster, name, keys, values, empty, merge, options);
  }

  /**
   * As {@link #open(ClusterNode, String, Codec, Codec, Object, Merge)}, with {@code options}.
   *
   * @param name replaces the name in the options; empty for a store that had none so far
   */
  static <K, V> MergingStore<K, V> open(
      ClusterNode cluster,
      String name,
      Codec<K> keys,
      Codec<V> values,
      V empty,
      Merge<V> merge,
      EventualOptions options) {
    EventualOptions named = required("options", options).withName(name);
    return JoiningStore.open(cluster, keys, values, empty, merge, named);
  }

  /**
   * Opens this node's copy, as an {@link EventualStore} with members does.
   *
   * @param empty what a key holds that was never changed
   * @param merge joins two values; must be commutative, associative and idempotent, in bytes too
   */
  static <K, V> CompletableFuture<MergingStore<K, V>> open(
      Environment environment,
      Collection<NodeId> members,
      Codec<K> keys,
      Codec<V> values,
      V empty,
      Merge<V> merge,
      EventualOptions options) {
    return JoiningStore.open(environment, members, keys, values, empty, merge, options);
  }

  /** Changes a value on behalf of {@code actor}, which is this node with its present disk. */
  @FunctionalInterface
  interface Change<V> {
    V apply(V value, Actor actor);
  }

  /** Reads the value that this node holds durably. */
  CompletableFuture<V> get(K key);

  /**
   * Changes the value on this node; completes once that is durable, with the new value. Changes of
   * one key are applied one after the other.
   *
   * @param change called away from the event loops; if it throws nothing has changed
   */
  CompletableFuture<V> update(K key, Change<V> change);

  /**
   * As {@link #update(Object, Change)}, with a time-out and a time to live: the key is absent once that
   * has passed. Later changes keep it, and may extend it; of two that meet the later expiry stays.
   *
   * @throws IllegalArgumentException unless the consistency is {@link
   *     io.quorate.replication.quorum.Consistency#ONE}: every member answers alone
   */
  CompletableFuture<V> update(K key, Change<V> change, WriteOptions options);

  /**
   * Deletes a key on this node, with all changes of other nodes that are older; completes once that is
   * durable, with whether this node held a value. A change that is made later begins with the empty
   * value. Where a deletion meets a later change of a node that did not know of it, that value stays.
   */
  CompletableFuture<Boolean> delete(K key);

  /**
   * Goes over to other members: writes go to them at once, and comparing goes on among those that
   * know of the same members, while operations are answered as before. Completes once this node
   * compares itself with the new members; may be called meanwhile. A node that was no member for a
   * while must come back without its old directory, or keys that were deleted meanwhile may too.
   *
   * @param members all nodes of the store, this one included; to be told to each of them
   */
  CompletableFuture<Void> changeMembers(Collection<NodeId> members);

  /**
   * Goes over to other members on all nodes: adds, replaces and removes them by one call, on any
   * node. Completes once this node compares itself with the new members and all nodes that answer
   * know of them; the others hear of it when they are back. Of two changes at once one wins, on all
   * nodes alike.
   *
   * <p>A reachable node that is taken out hands its writes over before the future completes, and
   * refuses writes from then on. Each node stores the change, so it may be opened with the same
   * members as before.
   *
   * <p>Fails with {@link io.quorate.core.RefusedException}, and nothing has changed, if a member is
   * up and has not opened the store.
   *
   * @param members all nodes of the store, without those that are to go
   */
  CompletableFuture<Void> changeMembersEverywhere(Collection<NodeId> members);

  /**
   * Completes once this node holds what the other members held when it started: at once on a node
   * alone, and after a few seconds without members that do not answer. On a new disk, scans and
   * reads of absent keys wait for this, within their time limit.
   *
   * <p>Fails with {@link io.quorate.core.RefusedException} if a member answers and cannot be compared
   * with, as when it does not know this node as a member.
   */
  @Override
  CompletableFuture<Void> ready();

  /** Compares this copy with every other member now; completes with the cells exchanged. */
  CompletableFuture<Integer> repair();

  /** The possible age of this node's answers. */
  CompletableFuture<Staleness> staleness();

  /**
   * Tells {@code visitor} of every key that was changed, with what this node holds; otherwise as
   * {@link io.quorate.replication.quorum.KeyValue#forEach}.
   */
  CompletableFuture<Long> forEach(BiConsumer<? super K, ? super V> visitor);

  /** The number of keys on this node. */
  CompletableFuture<Long> count();

  /** Writes all that this node holds to {@code out}, while the store is in use. */
  CompletableFuture<Long> backup(OutputStream out);

  /** Joins what {@link #backup} has made, also that of other nodes, with what is here. */
  CompletableFuture<Long> restore(InputStream in);

  /**
   * Stops accepting, lets what is under way end for a second at most, then lets go of the disk; tells
   * when it has.
   */
  @Override
  CompletableFuture<Void> shutdown();

  /** Begins {@link #shutdown} and returns at once. */
  @Override
  void close();
}
