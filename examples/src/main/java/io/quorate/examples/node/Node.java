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
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** A member of a {@link Cluster} with a strong, a quorum and an eventual store. */
final class Node implements AutoCloseable {
  private static final Logger log = LoggerFactory.getLogger(Node.class);

  private final Cluster cluster;
  private final Stores stores;
  private final Optional<LegacyLayout> legacy;

  /** The stores of a node. */
  record Stores(
      ConsistentStore<String, byte[]> strong,
      QuorumStore<String, byte[]> quorum,
      EventualStore<String, byte[]> eventual) {}

  private Node(
      Cluster cluster, EventualStore<String, byte[]> eventual, Optional<LegacyLayout> legacy) {
    this.cluster = cluster;
    this.legacy = legacy;
    this.stores =
        legacy.map(layout -> layout.open(cluster, eventual)).orElseGet(() -> open(cluster, eventual));
  }

  /**
   * Starts a node. Waits for its disk, but not for other nodes.
   *
   * @throws StorageException if its files are damaged, or belong to another node or cluster
   */
  static Node start(NodeOptions options) {
    ClusterOptions settings = options.clusterOptions();
    Environment environment = Environment.real(options.withFurtherPeers(settings.environment()));
    try {
      options.pinnedPeers().forEach(environment.transport()::pinPeer);
      DirectoryOwner owner = new DirectoryOwner(environment.storage(), settings);
      boolean hasJoined = owner.check();
      LegacyLayout.requireOwner(environment.storage(), options.id());
      Raft raft = Raft.open(environment, settings.raft());
      await(raft.ready());
      Optional<LegacyLayout> legacy =
          options.legacyLayout() ? Optional.of(new LegacyLayout(raft)) : Optional.empty();
      if (!hasJoined) {
        legacy.ifPresent(layout -> layout.requireMembers(settings.initialMembers()));
        owner.recordNode();
      }
      Cluster cluster = Cluster.open(environment, settings);
      if (!hasJoined) {
        // Until then, wrong arguments can be corrected.
        cluster
            .listedNodes()
            .thenRun(() -> {
              legacy.ifPresent(LegacyLayout::record);
              owner.recordCluster();
            })
            .exceptionally(failure -> {
              log.debug("cluster not recorded, the next start tries again", failure);
              return null;
            });
      }
      // On the environment, the store also answers before the cluster has formed. The cluster
      // adopts it, and changes its members.
      SortedSet<NodeId> members = new TreeSet<>(settings.initialMembers());
      members.add(options.id());
      EventualStore<String, byte[]> eventual =
          await(
              EventualStore.open(
                  environment, members, Codec.STRING, Codec.BYTES, EventualOptions.in("eventual")));
      return new Node(cluster, eventual, legacy);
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
    Map<String, HttpApi.Page> pages =
        new NodePages(cluster, stores.strong().node(), options.cluster().keySet()).byPath();
    legacy.ifPresent(layout -> layout.coverUpgrade(cluster, pages));
    return new HttpApi(
        timeout,
        Map.of(
            "strong", new StrongStore(stores.strong()),
            "quorum", ReplicatedKeys.quorum(stores.quorum(), timeout),
            "eventual", ReplicatedKeys.eventual(stores.eventual(), timeout)),
        pages);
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
