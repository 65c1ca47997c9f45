package io.quorate.replication.quorum;

import static io.quorate.replication.calls.KeyValueConverter.required;

import io.quorate.core.Environment;
import io.quorate.core.Lifecycle;
import io.quorate.core.NodeId;
import io.quorate.core.argument.Text;
import io.quorate.core.cluster.ClusterNode;
import io.quorate.core.codec.Codec;
import io.quorate.replication.Tag;
import io.quorate.replication.Versioned;
import io.quorate.replication.quorum.node.TypedQuorumStore;
import java.util.Collection;
import java.util.Optional;
import java.util.SortedSet;
import java.util.TreeSet;
import java.util.concurrent.CompletableFuture;
import java.util.function.Consumer;

/**
 * Registers that are replicated to several nodes and read and written through quorums of them.
 *
 * <p>Any node coordinates any key. Keys are independent: there is no operation over two of them,
 * and no compare-and-set, which registers cannot give; both are the strongly consistent store's
 * part.
 *
 * <p>Every failure says what may have become of the operation: {@link
 * io.quorate.core.RefusedException} means no effect, now or later, as every failed read is; {@link
 * io.quorate.core.IndeterminateException} that a write may have taken effect, or may at any later
 * time, at most once.
 *
 * <p>Safe for use by many threads. The future of an operation completes exactly once, and its
 * callbacks run outside the event loops. Cancelling it does not undo the operation.
 *
 * <p><b>A call may block its thread</b> once 64 or more operations are in flight, for up to its
 * time-out and at most ten seconds. A plain loop may therefore start any number of operations.
 * Applications that call from event loops set {@link
 * io.quorate.core.EnvironmentOptions#withNonBlockingCalls}. In either case, operations beyond
 * {@link QuorumOptions.Limits#maxOperations} are refused.
 *
 * <p>An overloaded store refuses calls that cannot wait, at the latest at {@code maxOperations} or
 * when the values in flight take a quarter of the heap.
 *
 * <p>A call on an event loop of Netty never blocks, unless that Netty is shaded. If a codec or
 * visitor throws or blocks, only its own operation fails.
 *
 * <p>A node with an empty disk or an old copy serves no quorum requests until it has synced. A dead
 * node delays a change of the placement by a minute at most. A node that returns later hands off
 * its writes, except those that are older than a deletion whose tombstone is gone.
 *
 * <p>A full disk refuses puts. A node with more than 512 MiB of values keeps about 260 MiB free,
 * and with keys on disk 128 bytes for each key, so that deletions continue. Repeat a refused
 * deletion after a pause.
 *
 * <p>For hundreds of nodes, choose the placement yourself: bootstrap a {@code PlacementRegister}
 * with {@code form(Placement.of(SlotTable.of(members, options)))}, and pass it to {@code open}. To
 * move a store to a {@code Cluster}, open it with the same options and register, and with its
 * former name.
 */
public interface QuorumStore<K, V> extends KeyValue<K, V>, Lifecycle {
  /**
   * Opens the store called {@code name} on this node of a cluster, in the directory {@code name}.
   * Returns at once; calls wait within their time-out until the store is formed.
   *
   * <p>Each key has three replicas, in distinct zones as far as possible, and the keys move with
   * the membership. A new store serves once all listed nodes have opened it, apart from
   * unreachable nodes if each key has enough replicas without them. If the directory cannot be
   * used, {@link #ended} fails.
   *
   * @param name 1 to 40 of the characters {@code a-z A-Z 0-9 . _ -}; the same on all nodes
   * @param keys must give every key at least one byte
   */
  static <K, V> QuorumStore<K, V> open(
      ClusterNode cluster, String name, Codec<K> keys, Codec<V> values) {
    return open(cluster, name, keys, values, QuorumOptions.in(Text.requireName("name", name)));
  }

  /**
   * As {@link #open(ClusterNode, String, Codec, Codec)}, with {@code options}.
   *
   * @param name replaces the name in the options; empty for a store that had none so far
   */
  static <K, V> QuorumStore<K, V> open(
      ClusterNode cluster, String name, Codec<K> keys, Codec<V> values, QuorumOptions options) {
    QuorumOptions named = required("options", options).withName(name);
    return TypedQuorumStore.open(cluster, keys, values, named, Optional.empty());
  }

  /**
   * As {@link #open(ClusterNode, String, Codec, Codec, QuorumOptions)}, with the placement in
   * {@code register}: for a store that has used this register so far, or that begins with a
   * placement of your own.
   */
  static <K, V> QuorumStore<K, V> open(
      ClusterNode cluster,
      String name,
      Codec<K> keys,
      Codec<V> values,
      QuorumOptions options,
      PlacementRegister register) {
    QuorumOptions named = required("options", options).withName(name);
    return TypedQuorumStore.open(
        cluster, keys, values, named, Optional.of(required("register", register)));
  }

  /**
   * Opens this node's replica and begins to serve. The future completes once its disk has been
   * read, on the store's event loop; it does not wait for other nodes. Fails with {@link
   * io.quorate.core.storage.CorruptionException} or {@link
   * io.quorate.core.storage.StorageException} if the directory is damaged, in use or another
   * node's.
   *
   * <p>All nodes must open with the same placement and options. In a cluster, prefer {@link
   * #open(ClusterNode, String, Codec, Codec)}, which maintains the placement.
   *
   * @param keys must give every key at least one byte
   * @throws IllegalArgumentException if the configured quorums need not meet
   */
  static <K, V> CompletableFuture<QuorumStore<K, V>> open(
      Environment environment,
      Placement placement,
      Codec<K> keys,
      Codec<V> values,
      QuorumOptions options) {
    return TypedQuorumStore.open(environment, placement, keys, values, options);
  }

  /**
   * Opens this node's replica under the placement that is agreed on in {@code register}, and
   * follows it as it changes. The node need not be in the placement: it coordinates then, and holds
   * keys once it has been added. On a disk that has never followed a register this waits for the
   * register to have a placement, a minute at most; later starts go by what was kept until the
   * register is read. Fails as the other {@code open}.
   *
   * <p>The application tells the transport the addresses of nodes before they are added. In a
   * cluster, prefer {@link #open(ClusterNode, String, Codec, Codec)}, which needs no register.
   *
   * @param keys must give every key at least one byte
   */
  static <K, V> CompletableFuture<QuorumStore<K, V>> open(
      Environment environment,
      PlacementRegister register,
      Codec<K> keys,
      Codec<V> values,
      QuorumOptions options) {
    return TypedQuorumStore.open(environment, register, keys, values, options);
  }

  /** Reads; an absent key has an empty value, and a tag if it was deleted. */
  @Override
  CompletableFuture<Versioned<V>> get(K key, ReadOptions options);

  /** Reads at {@code QUORUM}. */
  @Override
  default CompletableFuture<Versioned<V>> get(K key) {
    return get(key, ReadOptions.at(Consistency.QUORUM));
  }

  /**
   * Writes; completes with the version, which a read of this write has too.
   *
   * @throws IllegalArgumentException if the key has no bytes or the value too many
   */
  @Override
  CompletableFuture<Tag> put(K key, V value, WriteOptions options);

  /** Writes at {@code QUORUM}. */
  @Override
  default CompletableFuture<Tag> put(K key, V value) {
    return put(key, value, WriteOptions.at(Consistency.QUORUM));
  }

  /**
   * Deletes, also what the replicas asked do not know yet; completes with the version of the
   * deletion, or empty if the key was absent.
   */
  @Override
  CompletableFuture<Optional<Tag>> delete(K key, WriteOptions options);

  /** Deletes at {@code QUORUM}. */
  @Override
  default CompletableFuture<Optional<Tag>> delete(K key) {
    return delete(key, WriteOptions.at(Consistency.QUORUM));
  }

  /**
   * A view for one user: sees its own writes, and never an older version than it has seen, also at
   * {@code ONE} and through changing replicas. Remembers the last {@code maxKeys} keys.
   */
  Session<K, V> session(int maxKeys);

  /** Compares this replica with every peer now; completes with the cells that were exchanged. */
  CompletableFuture<Integer> repair();

  /**
   * Gives up what only lost disks held: this node's replica answers quorums from now on with what
   * it has, though it may lack writes that were acknowledged. For when so many disks were lost at
   * once that the replicas wait for each other for ever, and there is no other copy: call it on
   * every node that has not caught up. A surviving replica keeps its keys, and passes them on. A
   * change that waits for dead replicas ends once this was called on the nodes that receive keys.
   */
  CompletableFuture<Void> acceptLoss();

  /** The status of this node's replica. */
  CompletableFuture<ReplicaStatus> status();

  /**
   * Changes the placement, with all operations going on: adds, removes or replaces a node, or goes
   * over to another placement. Any node may be asked, and may die: the others see it through.
   *
   * <p>Keys are moved first, under quorums of both placements, and then the new placement alone
   * counts. Nodes that are dead are not waited for if the others make every quorum. One change at a
   * time. To give up one that does not come on, see {@link #cancelChange}.
   *
   * <p>Fails with {@link IllegalArgumentException} if the change makes no sense, {@link
   * io.quorate.core.RefusedException} if another is in progress or came first, if a new node does
   * not answer or has no room, or if the change was cancelled, and {@link
   * io.quorate.core.IndeterminateException} if how it ends is not known: the store was closed, or
   * nothing has moved for {@link MoveOptions#patience}. It then goes on all the same, and {@link
   * #changeInProgress} tells.
   *
   * @param listener told how far it is, on the store's event loop, every {@link
   *     MoveOptions#pollInterval}
   * @return the state that the change has led to
   * @throws IllegalStateException if the store was opened with a fixed placement
   */
  CompletableFuture<PlacementState> change(
      PlacementChange change, Consumer<MoveProgress> listener);

  /**
   * As {@link #change(PlacementChange, Consumer)}, and refused unless the placement is still of
   * {@code epoch}: for callers that based their decision on that placement.
   */
  CompletableFuture<PlacementState> change(
      long epoch, PlacementChange change, Consumer<MoveProgress> listener);

  /** As {@link #change(PlacementChange, Consumer)}, without being told of progress. */
  default CompletableFuture<PlacementState> change(PlacementChange change) {
    return change(change, progress -> {});
  }

  /**
   * Makes exactly {@code nodes} store the keys, otherwise as {@link #change(PlacementChange)}. New
   * nodes take the places of removed ones. Does nothing if the store uses these nodes already, so
   * the call can be repeated. If the placement has zones that the nodes do not state themselves,
   * add further nodes with {@link PlacementChange#add(io.quorate.partitioning.Member)} first.
   */
  default CompletableFuture<PlacementState> changeNodes(Collection<NodeId> nodes) {
    SortedSet<NodeId> wanted = new TreeSet<>(nodes);
    return placement()
        .thenCompose(
            now -> {
              Placement next = PlacementChange.toNodes(now.current(), wanted);
              return next == now.current() && !now.isMoving()
                  ? CompletableFuture.completedFuture(now)
                  : change(now.epoch(), PlacementChange.to(next), progress -> {});
            });
  }

  /**
   * Gives up the change in progress, also one that another node was asked for: all keys stay where
   * they were, and nothing is lost. Fails with {@link io.quorate.core.RefusedException} if there is
   * none, or it has just been settled.
   */
  CompletableFuture<PlacementState> cancelChange();

  /** The progress of the current change, as far as this node knows; empty if there is none. */
  CompletableFuture<Optional<MoveProgress>> changeInProgress();

  /** The state of the placement that this node goes by. */
  CompletableFuture<PlacementState> placement();

  /** Refuses new operations, gives running ones a second, and completes once files are closed. */
  @Override
  CompletableFuture<Void> shutdown();

  @Override
  CompletableFuture<Void> ready();

  /** Begins {@link #shutdown} and returns at once. */
  @Override
  void close();
}
