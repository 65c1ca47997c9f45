package io.quorate.consensus.bench;

import com.alipay.sofa.jraft.Node;
import io.quorate.consensus.cluster.Cluster;
import io.quorate.consensus.raft.Raft;
import io.quorate.consensus.raft.Role;
import io.quorate.consensus.store.ConsistentStore;
import io.quorate.core.Environment;
import io.quorate.core.EnvironmentOptions;
import io.quorate.core.NodeId;
import io.quorate.core.codec.Codec;
import io.quorate.core.transport.Address;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.TimeUnit;
import java.util.function.BiFunction;
import java.util.function.BooleanSupplier;
import org.jgroups.raft.RaftHandle;

/** One of three members of a replicated map, each of which has a process of its own. */
public record RaftMember(
    BooleanSupplier leads, BiFunction<byte[], byte[], CompletableFuture<?>> put) {
  private static final List<NodeId> IDS = List.of(NodeId.of("a"), NodeId.of("b"), NodeId.of("c"));
  private static final String HOST = "127.0.0.1";

  /** Starts the member with {@code number}; the three listen on loopback from {@code firstPort}. */
  public static RaftMember start(String product, Path directory, int firstPort, int number)
      throws Exception {
    return switch (product) {
      case "quorate" -> quorate(directory, firstPort, number);
      case "cluster" -> cluster(directory, firstPort, number);
      case "jgroups-raft" -> jgroups(directory, firstPort, number);
      case "sofa-jraft" -> sofa(directory, firstPort, number);
      default -> throw new IllegalArgumentException("unknown product " + product);
    };
  }

  private static RaftMember cluster(Path directory, int firstPort, int number) throws Exception {
    Cluster node =
        TlsCluster.open(directory, List.of(firstPort, firstPort + 1, firstPort + 2), number);
    ConsistentStore<byte[], byte[]> store = node.store("map", Codec.BYTES, Codec.BYTES);
    node.ready().get(1, TimeUnit.MINUTES);
    return new RaftMember(() -> store.node().status().role() == Role.LEADER, store::put);
  }

  private static RaftMember quorate(Path directory, int firstPort, int number) {
    Environment environment =
        Environment.real(
            EnvironmentOptions.of(IDS.get(number), "bench")
                .withDataDirectory(directory.resolve(IDS.get(number).value()))
                .withListen(new Address(HOST, firstPort + number)));
    for (int i = 0; i < IDS.size(); i++) {
      if (i != number) {
        environment.transport().setPeer(IDS.get(i), new Address(HOST, firstPort + i));
      }
    }
    ConsistentStore<byte[], byte[]> store =
        ConsistentStore.open(Raft.open(environment), "map", IDS, Codec.BYTES, Codec.BYTES);
    return new RaftMember(() -> store.node().status().role() == Role.LEADER, store::put);
  }

  private static RaftMember sofa(Path directory, int firstPort, int number) throws Exception {
    Path at = Files.createDirectories(directory.resolve("jraft-" + number));
    Node node =
        SofaJRaftPeer.member(at, new ConcurrentHashMap<>(), firstPort, number).getRaftNode();
    return new RaftMember(node::isLeader, (key, value) -> SofaJRaftPeer.put(node, key, value));
  }

  private static RaftMember jgroups(Path directory, int firstPort, int number) throws Exception {
    RaftHandle handle = JGroupsRaftPeer.member(directory, firstPort, number);
    handle.channel().connect("bench-" + firstPort);
    return new RaftMember(
        handle::isLeader, (key, value) -> JGroupsRaftPeer.put(handle, key, value));
  }
}
