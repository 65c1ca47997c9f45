package io.quorate.examples.node;

import static io.quorate.core.Blocking.await;

import io.quorate.consensus.cluster.Cluster;
import io.quorate.consensus.coordination.NodeList;
import io.quorate.consensus.raft.Raft;
import io.quorate.consensus.raft.RaftNode;
import io.quorate.consensus.store.ConsistentStore;
import io.quorate.core.Environment;
import io.quorate.core.NodeId;
import io.quorate.core.codec.ByteWriter;
import io.quorate.core.codec.Codec;
import io.quorate.core.storage.Storage;
import io.quorate.core.storage.StorageException;
import io.quorate.replication.eventual.EventualStore;
import io.quorate.replication.quorum.PlacementRegister;
import io.quorate.replication.quorum.QuorumOptions;
import io.quorate.replication.quorum.QuorumStore;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Arrays;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.CompletableFuture;

/**
 * The stores of a cluster that this program began up to 0.4.0. The strong store is a Raft group of
 * its own, and a second group has the placement of the quorum store. These stores serve before the
 * {@link Cluster} has formed, so such a cluster upgrades node by node.
 */
final class LegacyLayout {
  static final String CLUSTER_NAME = "quorate-example";

  /** Each directory of those releases has this file. It begins with the byte 1 and the node. */
  private static final String MARKER = "node";

  private final Environment environment;
  private final ConsistentStore<String, byte[]> strong;
  private final ConsistentStore<String, byte[]> placements;

  LegacyLayout(Raft raft) {
    this.environment = raft.environment();
    Storage storage = environment.storage();
    if (!storage.exists(MARKER)
        && storage.exists("cluster-id")
        && !await(raft.stored()).contains("strong")) {
      throw new IllegalArgumentException("--legacy-layout must be omitted for this directory");
    }
    this.strong = ConsistentStore.open(raft, "strong", List.of(), Codec.STRING, Codec.BYTES);
    this.placements = ConsistentStore.open(raft, "cluster", List.of(), Codec.STRING, Codec.BYTES);
  }

  static boolean isIn(Path directory) {
    return Files.exists(directory.resolve(MARKER));
  }

  private static byte[] markerOf(NodeId node) {
    return new ByteWriter().int8(1).text(node.value()).toByteArray();
  }

  /** Lets later starts recognize a directory that was empty. */
  void record() {
    if (!environment.storage().exists(MARKER)) {
      environment.storage().replace(MARKER, markerOf(environment.self()));
    }
  }

  /** Refuses the directory of another node. */
  static void requireOwner(Storage storage, NodeId self) {
    if (storage.exists(MARKER)) {
      byte[] expected = markerOf(self);
      int offset = Arrays.mismatch(DirectoryOwner.read(storage, MARKER, expected.length), expected);
      if (offset >= 0) {
        throw new StorageException(
            "file %s at offset %d belongs to another node than %s".formatted(MARKER, offset, self));
      }
    }
  }

  /**
   * Refuses initial members other than the present members. The cluster would never form with a
   * removed node, and would take the keys away from an omitted one.
   */
  void requireMembers(Set<NodeId> initialMembers) {
    await(strong.node().ready());
    Set<NodeId> present = strong.node().status().configuration().members();
    if (!present.isEmpty() && !present.equals(initialMembers)) {
      throw new StorageException(
          ("file %s at offset 0 belongs to a cluster of %s, which --cluster must list; was %s. If"
                  + " the members changed while this node was down, let it catch up with 0.4.0")
              .formatted(MARKER, present, initialMembers));
    }
  }

  /** Replaces the pages that need the {@link Cluster}, for as long as an upgrade delays it. */
  void coverUpgrade(Cluster cluster, Map<String, HttpApi.Page> pages) {
    RaftNode<?, ?, ?> coordination = cluster.coordination().node();
    await(coordination.ready());
    if (coordination.status().lastIndex() > 0 || !environment.storage().exists(MARKER)) {
      return;
    }
    CompletableFuture<Void> formed = cluster.ready();
    HttpApi.Page ready = pages.get("/ready");
    HttpApi.Page survey = pages.get("/cluster");
    pages.put(
        "/ready",
        target ->
            formed.isDone() || strong.node().status().leader().isEmpty()
                ? ready.get(target)
                : HttpReply.text(200, "ready"));
    // A node of 0.4.0 that has joined reads another format there, or else its own file.
    pages.put(
        "/cluster",
        target ->
            formed.isDone()
                ? survey.get(target)
                : HttpReply.text(404, "the upgrade is not finished"));
  }

  Node.Stores open(Cluster cluster, EventualStore<String, byte[]> eventual) {
    // Registered before the quorum store, so that a leaving node reads the placement to the end.
    cluster.nodes().follow("cluster", NodeList.ALL, placements.node());
    cluster.follow(strong.node());
    cluster.follow(placements.node());
    PlacementRegister placement = PlacementRegister.on(placements.item("placement"));
    return new Node.Stores(
        strong,
        QuorumStore.open(
            cluster, "", Codec.STRING, Codec.BYTES, QuorumOptions.in("quorum"), placement),
        eventual);
  }
}
