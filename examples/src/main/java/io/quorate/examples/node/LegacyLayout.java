package io.quorate.examples.node;

import static io.quorate.core.Blocking.await;

import io.quorate.consensus.cluster.Cluster;
import io.quorate.consensus.coordination.NodeList;
import io.quorate.consensus.raft.Raft;
import io.quorate.consensus.store.ConsistentStore;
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
import java.util.Set;

/**
 * The stores of a cluster that this program began up to 0.4.0. The strong store is a Raft group of
 * its own, and a second group has the placement of the quorum store. These stores serve before the
 * {@link Cluster} has formed, so such a cluster upgrades node by node.
 */
final class LegacyLayout {
  static final String CLUSTER_NAME = "quorate-example";

  /** Each directory of those releases has this file. It begins with the byte 1 and the node. */
  private static final String MARKER = "node";

  private final ConsistentStore<String, byte[]> strong;
  private final ConsistentStore<String, byte[]> placements;

  LegacyLayout(Raft raft) {
    this.strong = ConsistentStore.open(raft, "strong", List.of(), Codec.STRING, Codec.BYTES);
    this.placements = ConsistentStore.open(raft, "cluster", List.of(), Codec.STRING, Codec.BYTES);
  }

  static boolean isIn(Path directory) {
    return Files.exists(directory.resolve(MARKER));
  }

  /** Refuses the directory of another node. */
  static void requireOwner(Storage storage, NodeId self) {
    if (storage.exists(MARKER)) {
      byte[] expected = new ByteWriter().int8(1).text(self.value()).toByteArray();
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
          "file %s at offset 0 belongs to a cluster of %s, which --cluster must list; was %s"
              .formatted(MARKER, present, initialMembers));
    }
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
