package io.quorate.replication.eventual;

import static io.quorate.replication.calls.KeyValueConverter.required;

import io.quorate.core.Environment;
import io.quorate.core.Lifecycle;
import io.quorate.core.NodeId;
import io.quorate.core.argument.Text;
import io.quorate.core.cluster.ClusterNode;
import io.quorate.core.codec.Codec;
import io.quorate.replication.Tag;
import io.quorate.replication.Versioned;
import io.quorate.replication.quorum.Consistency;
import io.quorate.replication.quorum.KeyValue;
import io.quorate.replication.quorum.ReadOptions;
import io.quorate.replication.quorum.WriteOptions;
import java.time.Duration;
import java.util.Collection;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;

/**
 * A map that every member holds whole and answers from alone, also when it can reach no other.
 *
 * <p>What it promises: an acknowledged write is on the disk of the node that took it. Of two writes to
 * one key the one with the larger version wins, everywhere alike; a write is newer than the version
 * that its node held, so writes to a key through one node keep their order. Once writes and faults
 * have stopped all members answer alike. What it does not: a read may be old, and of writes to one key
 * on two nodes at once one is lost without anybody being told. Where that matters, use a {@link
 * MergingStore}.
 *
 * <p>Safe for use by many threads. Each future completes exactly once, within its time-out or ten
 * seconds; what follows on it runs away from the event loops. Failures are {@link io.quorate.core.RefusedException} (no effect) and, for a write that the disk did
 * not confirm, {@link io.quorate.core.IndeterminateException}.
 */
public interface EventualStore<K, V> extends KeyValue<K, V>, Lifecycle {
  /**
   * Opens the store called {@code name} on this node of a cluster, in the directory {@code name}.
   * All listed nodes are members. Returns at once; on a new disk, calls wait within their time-out
   * until the list is known. If the directory cannot be used, {@link #ended} fails.
   *
   * @param name 1 to 40 of the characters {@code a-z A-Z 0-9 . _ -}; the same on all nodes
   * @param keys must give every key at least one byte
   */
  static <K, V> EventualStore<K, V> open(
      ClusterNode cluster, String name, Codec<K> keys, Codec<V> values) {
    return open(cluster, name, keys, values, EventualOptions.in(Text.requireName("name", name)));
  }

  /**
   * As {@link #open(ClusterNode, String, Codec, Codec)}, with {@code options}.
   *
   * @param name replaces the name in the options; empty for a store that had none so far
   */
  static <K, V> EventualStore<K, V> open(
      ClusterNode cluster, String name, Codec<K> keys, Codec<V> values, EventualOptions options) {
    return LastWriterStore.open(cluster, keys, values, required("options", options).withName(name));
  }

  /**
   * Opens this node's copy. The future completes once its disk has been read, on the store's event
   * loop; it does not wait for other nodes. Fails with {@link
   * io.quorate.core.storage.CorruptionException} or {@link io.quorate.core.storage.StorageException}
   * if the directory is damaged, in use or another node's.
   *
   * @param members all nodes of the store, this one included; the same on each
   * @param keys must give every key at least one byte
   */
  static <K, V> CompletableFuture<EventualStore<K, V>> open(
      Environment environment,
      Collection<NodeId> members,
      Codec<K> keys,
      Codec<V> values,
      EventualOptions options) {
    return LastWriterStore.open(environment, members, keys, values, options);
  }

  /** Reads the value that this node holds durably; an absent key has an empty value. */
  @Override
  CompletableFuture<Versioned<V>> get(K key);

  /**
   * As {@link #get(Object)}, with a time-out.
   *
   * @throws IllegalArgumentException unless the consistency is {@link Consistency#ONE}: every member
   *     answers alone
   */
  @Override
  CompletableFuture<Versioned<V>> get(K key, ReadOptions options);

  /**
   * Writes on this node; completes once that is durable, with the version.
   *
   * @throws IllegalArgumentException if the key has no bytes or the value too many
   */
  @Override
  CompletableFuture<Tag> put(K key, V value);

  /** As {@link #put(Object, Object)}, with a time to live. */
  @Override
  default CompletableFuture<Tag> put(K key, V value, Duration ttl) {
    return put(key, value, WriteOptions.at(Consistency.ONE).withTimeToLive(required("ttl", ttl)));
  }

  /**
   * As {@link #put(Object, Object)}, with a time-out and a time to live.
   *
   * @throws IllegalArgumentException unless the consistency is {@link Consistency#ONE}
   */
  @Override
  CompletableFuture<Tag> put(K key, V value, WriteOptions options);

  /**
   * Deletes on this node, and what other nodes have written before; completes with the deletion's
   * version, or empty if this node knew no value.
   */
  @Override
  CompletableFuture<Optional<Tag>> delete(K key);

  /**
   * As {@link #delete(Object)}, with a time-out.
   *
   * @throws IllegalArgumentException unless the consistency is {@link Consistency#ONE}
   */
  @Override
  CompletableFuture<Optional<Tag>> delete(K key, WriteOptions options);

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
   * Stops accepting, lets what is under way end for a second at most, then lets go of the disk; tells
   * when it has.
   */
  @Override
  CompletableFuture<Void> shutdown();

  /** Begins {@link #shutdown} and returns at once. */
  @Override
  void close();
}
