package io.quorate.consensus.bench;

import com.hazelcast.config.Config;
import com.hazelcast.core.Hazelcast;
import com.hazelcast.core.HazelcastInstance;
import com.hazelcast.map.IMap;
import io.quorate.benchmarks.LocalHazelcast;
import io.quorate.consensus.cluster.Cluster;
import io.quorate.consensus.cluster.ClusterOptions;
import io.quorate.consensus.store.ConsistentStore;
import io.quorate.core.codec.Codec;
import java.io.BufferedReader;
import java.io.InputStreamReader;
import java.nio.charset.StandardCharsets;
import java.nio.file.Path;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.TimeoutException;
import java.util.logging.Level;
import java.util.logging.Logger;
import org.jgroups.protocols.FD_ALL3;
import org.jgroups.raft.Options;
import org.jgroups.raft.RaftHandle;

/**
 * One of three processes that hold a replicated map: {@code IdleMember PRODUCT DIRECTORY FIRST_PORT
 * NUMBER}. It answers once when it has started, and then once for each line of input: {@link
 * #WRITE} or {@link #HEAP}. Each product has a class of its own, since only its jars are present.
 */
public final class IdleMember {
  /** Precedes the number with which the process answers. */
  public static final String ANSWER = "answer ";

  /** Asks for a write in a cluster of three members. */
  public static final String WRITE = "write";

  /** Asks for the bytes of the heap after a full collection. */
  public static final String HEAP = "heap";

  private static final int MEMBERS = 3;
  private static final int KEY_BYTES = 16;
  private static final long TIMEOUT_NANOS = TimeUnit.MINUTES.toNanos(1);

  private interface MapWriter {
    CompletableFuture<?> write() throws Exception;
  }

  private IdleMember() {}

  public static void main(String[] arguments) {
    Logger.getLogger("").setLevel(Level.OFF);
    try {
      serve(
          start(
              arguments[0],
              Path.of(arguments[1]),
              Integer.parseInt(arguments[2]),
              Integer.parseInt(arguments[3])));
    } catch (Exception | LinkageError e) {
      e.printStackTrace();
      System.exit(1);
    }
    System.exit(0);
  }

  private static MapWriter start(String product, Path directory, int port, int number)
      throws Exception {
    return switch (product) {
      case "JVM" -> () -> CompletableFuture.completedFuture(null);
      case "QUORATE" -> new QuorateWriter(directory, port, number, false);
      case "QUORATE_TLS" -> new QuorateWriter(directory, port, number, true);
      case "JGROUPS" -> new JGroupsWriter(directory, port, number, false);
      case "JGROUPS_EQUAL" -> new JGroupsWriter(directory, port, number, true);
      case "HAZELCAST" -> new HazelcastWriter(port, number);
      default -> throw new IllegalArgumentException("unknown product " + product);
    };
  }

  private static void serve(MapWriter map) throws Exception {
    BufferedReader in =
        new BufferedReader(new InputStreamReader(System.in, StandardCharsets.UTF_8));
    System.out.println(ANSWER + 0);
    for (String line = in.readLine(); line != null; line = in.readLine()) {
      if (line.equals(WRITE)) {
        writePatiently(map);
        System.out.println(ANSWER + 0);
      } else {
        System.gc();
        Runtime runtime = Runtime.getRuntime();
        long usedBytes = runtime.totalMemory() - runtime.freeMemory();
        System.out.println(ANSWER + usedBytes);
      }
    }
  }

  private static void writePatiently(MapWriter map) throws InterruptedException {
    long begin = System.nanoTime();
    while (true) {
      try {
        map.write().get(1, TimeUnit.SECONDS);
        return;
      } catch (InterruptedException e) {
        throw e;
      } catch (Exception e) {
        // The products have different exceptions for a cluster without a leader.
        if (System.nanoTime() - begin > TIMEOUT_NANOS) {
          throw new IllegalStateException("no write has succeeded within a minute", e);
        }
        Thread.sleep(20);
      }
    }
  }

  private static void requireAll(int members) {
    if (members != MEMBERS) {
      throw new IllegalStateException("the cluster has " + members + " members");
    }
  }

  private static final class QuorateWriter implements MapWriter {
    private final Cluster node;
    private final ConsistentStore<byte[], byte[]> store;

    QuorateWriter(Path directory, int port, int number, boolean tls) {
      List<Integer> ports = List.of(port, port + 1, port + 2);
      ClusterOptions plain = TlsCluster.withoutTls(directory, ports, number);
      node = tls ? TlsCluster.open(directory, ports, number) : Cluster.open(plain);
      store = node.store("map", Codec.BYTES, Codec.BYTES);
    }

    @Override
    public CompletableFuture<?> write()
        throws InterruptedException, ExecutionException, TimeoutException {
      node.ready().get(1, TimeUnit.MINUTES);
      return store.put(new byte[KEY_BYTES], new byte[1]);
    }
  }

  private static final class JGroupsWriter implements MapWriter {
    /** Quorate's default election timeout, and the interval of its heartbeats. */
    private static final long TIMEOUT_MILLIS = 300;

    private static final long INTERVAL_MILLIS = 50;

    private final RaftHandle handle;

    JGroupsWriter(Path directory, int port, int number, boolean equalTimeout) throws Exception {
      handle = JGroupsRaftPeer.member(directory, port, number);
      if (equalTimeout) {
        // It has no election timeout: an election follows when JGroups excludes the leader.
        FD_ALL3 heartbeats = handle.channel().getProtocolStack().findProtocol(FD_ALL3.class);
        heartbeats.setInterval(INTERVAL_MILLIS);
        heartbeats.setTimeout(TIMEOUT_MILLIS);
      }
      handle.channel().connect("idle-" + port);
    }

    @Override
    public CompletableFuture<?> write() throws Exception {
      requireAll(handle.channel().getView().size());
      return handle.setAsync(new byte[KEY_BYTES + 1], 0, KEY_BYTES + 1, Options.create(false));
    }
  }

  private static final class HazelcastWriter implements MapWriter {
    private final HazelcastInstance member;

    HazelcastWriter(int port, int number) {
      Config config = LocalHazelcast.config("idle-" + port, port, MEMBERS);
      config.getNetworkConfig().setPort(port + number).setPortAutoIncrement(false);
      config.getMapConfig("map").setBackupCount(MEMBERS - 1);
      member = Hazelcast.newHazelcastInstance(config);
    }

    @Override
    public CompletableFuture<?> write() {
      requireAll(member.getCluster().getMembers().size());
      IMap<byte[], byte[]> map = member.getMap("map");
      return map.setAsync(new byte[KEY_BYTES], new byte[1]).toCompletableFuture();
    }
  }
}
