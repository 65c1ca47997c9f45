package io.quorate.benchmarks;

import com.hazelcast.config.Config;
import com.hazelcast.config.JoinConfig;

/**
 * Confines Hazelcast to loopback. By default it listens on all interfaces, searches the network for
 * members and reports its use to its vendor.
 */
public final class LocalHazelcast {
  private static final String HOST = "127.0.0.1";

  private LocalHazelcast() {}

  /** Configures one of {@code members}, which takes the first free port from {@code firstPort}. */
  public static Config config(String cluster, int firstPort, int members) {
    Config config = new Config().setClusterName(cluster);
    config.setProperty("hazelcast.phone.home.enabled", "false");
    config.setProperty("hazelcast.socket.bind.any", "false");
    config.getNetworkConfig().setPort(firstPort).setPortAutoIncrement(true);
    config.getNetworkConfig().getInterfaces().setEnabled(true).addInterface(HOST);
    JoinConfig join = config.getNetworkConfig().getJoin();
    join.getAutoDetectionConfig().setEnabled(false);
    join.getMulticastConfig().setEnabled(false);
    join.getTcpIpConfig().setEnabled(members > 1);
    for (int i = 0; i < members; i++) {
      join.getTcpIpConfig().addMember(HOST + ":" + (firstPort + i));
    }
    return config;
  }
}
