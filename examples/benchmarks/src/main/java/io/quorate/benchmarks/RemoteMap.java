package io.quorate.benchmarks;

import com.hazelcast.client.HazelcastClient;
import com.hazelcast.client.config.ClientConfig;
import com.hazelcast.core.HazelcastInstance;
import com.hazelcast.map.IMap;
import io.quorate.core.Environment;
import io.quorate.core.EnvironmentOptions;
import io.quorate.core.NodeId;
import io.quorate.core.codec.Codec;
import io.quorate.core.transport.Address;
import io.quorate.replication.local.LocalOptions;
import io.quorate.replication.peers.HazelcastMap;
import io.quorate.replication.quorum.Consistency;
import io.quorate.replication.quorum.Placement;
import io.quorate.replication.quorum.QuorumOptions;
import io.quorate.replication.quorum.QuorumStore;
import io.quorate.replication.quorum.ReadOptions;
import io.quorate.replication.quorum.WriteOptions;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.concurrent.Callable;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.TimeUnit;
import java.util.function.BiFunction;
import java.util.function.Function;

/** A client of a map whose three members are child processes on loopback. */
record RemoteMap(
    Function<String, CompletionStage<?>> get, BiFunction<String, byte[], CompletionStage<?>> put) {
  private static final String HOST = "127.0.0.1";
  private static final List<NodeId> IDS =
      List.of(NodeId.of("n0"), NodeId.of("n1"), NodeId.of("n2"));
  private static final int QUORUM_PORT = 25_720;
  private static final Duration TIMEOUT = Duration.ofSeconds(20);
  private static final Duration START = Duration.ofMinutes(2);

  /** Runs one member until it is killed: {@code RemoteMap PRODUCT DIRECTORY NUMBER}. */
  public static void main(String[] arguments) throws Exception {
    Path directory = Path.of(arguments[1]);
    int number = Integer.parseInt(arguments[2]);
    switch (arguments[0]) {
      case "quorum" -> openQuorum(directory, number);
      default -> HazelcastMap.member();
    }
    Thread.currentThread().join();
  }

  static RemoteMap start(String product, Path directory) throws Exception {
    for (int i = 0; i < IDS.size(); i++) {
      new ProcessBuilder(ProductProcess.java(RemoteMap.class, product, "" + directory, "" + i))
          .redirectErrorStream(true)
          .redirectOutput(directory.resolve(i + ".log").toFile())
          .start();
      if (i == 0 && product.equals("hazelcast")) {
        // Members that start together may form separate clusters, which merge only minutes later.
        hazelcastClient().shutdown();
      }
    }
    RemoteMap map = product.equals("quorum") ? quorum(directory) : hazelcast();
    patiently(() -> map.put.apply("first", new byte[1]).toCompletableFuture().get());
    return map;
  }

  /** Repeats a call while the members start. */
  private static <T> T patiently(Callable<T> call) throws Exception {
    long end = System.nanoTime() + START.toNanos();
    while (true) {
      try {
        return call.call();
      } catch (ExecutionException | IllegalStateException e) {
        if (System.nanoTime() - end > 0) {
          throw e;
        }
        Thread.sleep(200);
      }
    }
  }

  /** The number after those of the members is the client's. */
  private static Environment environment(Path directory, int number) {
    NodeId self = NodeId.of("n" + number);
    Environment environment =
        Environment.real(
            EnvironmentOptions.of(self, "ycsb")
                .withDataDirectory(directory.resolve(self.value()))
                .withListen(new Address(HOST, QUORUM_PORT + number)));
    for (int i = 0; i <= IDS.size(); i++) {
      if (i != number) {
        environment.transport().setPeer(NodeId.of("n" + i), new Address(HOST, QUORUM_PORT + i));
      }
    }
    return environment;
  }

  private static QuorumStore<String, byte[]> openQuorum(Path directory, int number)
      throws Exception {
    LocalOptions synced =
        LocalOptions.in("quorum/cells").withDurability(LocalOptions.Durability.FORCED);
    return QuorumStore.open(
            environment(directory, number),
            Placement.everywhere(1, IDS),
            Codec.STRING,
            Codec.BYTES,
            QuorumOptions.in("quorum").withLocal(synced))
        .get(START.toSeconds(), TimeUnit.SECONDS);
  }

  /** The client is a node outside the placement, which holds no keys. */
  private static RemoteMap quorum(Path directory) throws Exception {
    QuorumStore<String, byte[]> store = openQuorum(directory, IDS.size());
    ReadOptions reads = ReadOptions.at(Consistency.LINEARIZABLE).withTimeout(TIMEOUT);
    WriteOptions writes = WriteOptions.at(Consistency.LINEARIZABLE).withTimeout(TIMEOUT);
    return new RemoteMap(
        key -> store.get(key, reads), (key, value) -> store.put(key, value, writes));
  }

  /** Waits for the first member. */
  private static HazelcastInstance hazelcastClient() {
    ClientConfig config = new ClientConfig().setClusterName("peers");
    config.getNetworkConfig().getAutoDetectionConfig().setEnabled(false);
    config.getNetworkConfig().addAddress(HOST + ":" + HazelcastMap.FIRST_PORT);
    config
        .getConnectionStrategyConfig()
        .getConnectionRetryConfig()
        .setClusterConnectTimeoutMillis(START.toMillis());
    return HazelcastClient.newHazelcastClient(config);
  }

  private static RemoteMap hazelcast() throws Exception {
    HazelcastInstance client = hazelcastClient();
    IMap<String, byte[]> map = client.getMap("map");
    return patiently(() -> {
      if (client.getCluster().getMembers().size() < IDS.size()) {
        throw new IllegalStateException("a member of Hazelcast has not joined");
      }
      return new RemoteMap(map::getAsync, map::setAsync);
    });
  }
}
