package io.quorate.benchmarks.features;

import io.quorate.consensus.bench.LoopbackPorts;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Properties;
import java.util.concurrent.TimeUnit;
import org.apache.curator.framework.CuratorFramework;
import org.apache.curator.framework.CuratorFrameworkFactory;
import org.apache.curator.retry.RetryNTimes;
import org.apache.zookeeper.server.embedded.ExitHandler;
import org.apache.zookeeper.server.embedded.ZooKeeperServerEmbedded;

/**
 * Three ZooKeeper servers in this JVM, each with a Curator client. They sync each write, as they do
 * by default, listen only on the loopback address, and have no admin server.
 */
final class ZooKeeperEnsemble implements AutoCloseable {
  private static final int SERVERS = 3;
  private static final int PORTS_PER_SERVER = 3;

  private final List<ZooKeeperServerEmbedded> servers = new ArrayList<>();
  private final List<CuratorFramework> clients = new ArrayList<>();

  ZooKeeperEnsemble(Path directory) throws Exception {
    System.setProperty("zookeeper.admin.enableServer", "false");
    System.setProperty("zookeeper.sasl.client", "false");
    // Servers log errors for each peer that starts later, or stops earlier.
    System.setProperty("org.slf4j.simpleLogger.log.org.apache.zookeeper", "off");
    List<Integer> ports = LoopbackPorts.free(SERVERS * PORTS_PER_SERVER);
    for (int number = 0; number < SERVERS; number++) {
      servers.add(start(directory.resolve("server" + number), number, ports));
    }
    for (int number = 0; number < SERVERS; number++) {
      clients.add(connect(ports.get(number * PORTS_PER_SERVER)));
    }
  }

  private static ZooKeeperServerEmbedded start(Path directory, int number, List<Integer> ports)
      throws Exception {
    Files.writeString(Files.createDirectories(directory).resolve("myid"), "" + (number + 1));
    Properties settings = new Properties();
    settings.setProperty("dataDir", directory.toString());
    settings.setProperty("clientPortAddress", "127.0.0.1");
    settings.setProperty("clientPort", "" + ports.get(number * PORTS_PER_SERVER));
    settings.setProperty("initLimit", "10");
    settings.setProperty("syncLimit", "5");
    for (int peer = 0; peer < SERVERS; peer++) {
      int first = peer * PORTS_PER_SERVER;
      settings.setProperty(
          "server." + (peer + 1), "127.0.0.1:" + ports.get(first + 1) + ":" + ports.get(first + 2));
    }
    ZooKeeperServerEmbedded server =
        ZooKeeperServerEmbedded.builder()
            .baseDir(directory)
            .configuration(settings)
            .exitHandler(ExitHandler.LOG_ONLY)
            .build();
    server.start();
    return server;
  }

  private static CuratorFramework connect(int port) throws InterruptedException {
    CuratorFramework client =
        CuratorFrameworkFactory.builder()
            .connectString("127.0.0.1:" + port)
            .ensembleTracker(false)
            .retryPolicy(new RetryNTimes(3, 100))
            .build();
    client.start();
    if (!client.blockUntilConnected(1, TimeUnit.MINUTES)) {
      throw new IllegalStateException("ZooKeeper has not started on port " + port);
    }
    return client;
  }

  /** The client of a caller; callers are spread evenly over the servers. */
  CuratorFramework client(int caller) {
    return clients.get(caller % SERVERS);
  }

  @Override
  public void close() {
    clients.forEach(CuratorFramework::close);
    servers.forEach(ZooKeeperServerEmbedded::close);
  }
}
