package io.quorate.examples.node;

import static io.quorate.core.Blocking.await;

import io.quorate.consensus.cluster.Cluster;
import io.quorate.consensus.cluster.ClusterOptions;
import io.quorate.consensus.raft.Raft;
import io.quorate.consensus.store.ConsistentStore;
import io.quorate.core.Environment;
import io.quorate.core.NodeId;
import io.quorate.core.codec.Codec;
import io.quorate.core.storage.StorageException;
import io.quorate.replication.eventual.EventualOptions;
import io.quorate.replication.eventual.EventualStore;
import io.quorate.replication.quorum.QuorumStore;
import java.time.Duration;
import java.util.Map;
import java.util.Optional;
import java.util.SortedSet;
import java.util.TreeSet;
import java.util.concurrent.CompletableFuture;

/** A member of a {@link Cluster} with a strong, a quorum and an eventual store. */
final class Node implements AutoCloseable {
  private final Cluster cluster;
  private final Stores stores;

  /** The stores of a node. */
  record Stores(
      ConsistentStore<String, byte[]> strong,
      QuorumStore<String, byte[]> quorum,
      EventualStore<String, byte[]> eventual) {}

  private Node(Cluster cluster, Stores stores) {
    this.cluster = cluster;
    this.stores = stores;
  }

  /**
   * Starts a node. Waits for its disk, but not for other nodes.
   *
   * @throws StorageException if its files are damaged, or belong to another node or cluster
   */
  static Node start(NodeOptions options) {
    ClusterOptions settings = options.clusterOptions();
    Environment environment = Environment.real(settings.environment());
    try {
      options.pinnedPeers().forEach(environment.transport()::pinPeer);
      DirectoryOwner owner = new DirectoryOwner(environment.storage(), settings);
      owner.check();
      LegacyLayout.requireOwner(environment.storage(), options.id());
      Raft raft = Raft.open(environment, settings.raft());
      await(raft.ready());
      Optional<LegacyLayout> legacy =
          options.legacyLayout() ? Optional.of(new LegacyLayout(raft)) : Optional.empty();
      if (!owner.isRecorded()) {
        legacy.ifPresent(layout -> layout.requireMembers(settings.initialMembers()));
        owner.record();
      }
      Cluster cluster = Cluster.open(environment, settings);
      // On the environment, the store also answers before the cluster has formed. The cluster
      // adopts it, and changes its members.
      SortedSet<NodeId> members = new TreeSet<>(settings.initialMembers());
      members.add(options.id());
      EventualStore<String, byte[]> eventual =
          await(
              EventualStore.open(
                  environment, members, Codec.STRING, Codec.BYTES, EventualOptions.in("eventual")));
      return new Node(
          cluster,
          legacy
              .map(layout -> layout.open(cluster, eventual))
              .orElseGet(() -> open(cluster, eventual)));
    } catch (RuntimeException e) {
      environment.close();
      throw e;
    }
  }

  private static Stores open(Cluster cluster, EventualStore<String, byte[]> eventual) {
    return new Stores(
        cluster.store("strong", Codec.STRING, Codec.BYTES),
        QuorumStore.open(cluster, "quorum", Codec.STRING, Codec.BYTES),
        eventual);
  }

  /** The HTTP interface of this node. */
  HttpApi api(NodeOptions options) {
    Duration timeout = options.timeout();
    return new HttpApi(
        timeout,
        Map.of(
            "strong", new StrongStore(stores.strong()),
            "quorum", ReplicatedKeys.quorum(stores.quorum(), timeout),
            "eventual", ReplicatedKeys.eventual(stores.eventual(), timeout)),
        new NodePages(cluster, stores.strong().node(), options.cluster().keySet()).byPath());
  }

  /** Completes when the node has closed, and fails if an error has stopped it. */
  CompletableFuture<?> ended() {
    return CompletableFuture.anyOf(cluster.ended(), stores.eventual().ended());
  }

  @Override
  public void close() {
    cluster.close();
  }
}
