package io.quorate.examples.systems;

import com.datastax.oss.driver.api.core.CqlSession;
import com.datastax.oss.driver.api.core.config.DefaultDriverOption;
import com.datastax.oss.driver.api.core.config.DriverConfigLoader;
import io.quorate.cassandra.CassandraKeyValue;
import io.quorate.core.NodeId;
import io.quorate.core.codec.Codec;
import io.quorate.replication.quorum.KeyValue;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.nio.file.Path;
import java.time.Duration;

/** A Cassandra server for the users' profiles. */
final class CassandraProfileStore implements AutoCloseable {
  private static final String TABLE = "shop.profiles";

  final ExternalServerProcess server;
  private final CqlSession session;
  private final KeyValue<String, String> profiles;

  CassandraProfileStore(Path directory) throws Exception {
    server = new ExternalServerProcess("Cassandra", directory, CassandraProfileStore::ask);
    session = connect(server.port());
    session.execute(
        "CREATE KEYSPACE IF NOT EXISTS shop WITH replication ="
            + " {'class': 'NetworkTopologyStrategy', 'datacenter1': 1}");
    session.execute("CREATE TABLE IF NOT EXISTS " + TABLE + " (key blob PRIMARY KEY, cell blob)");
    profiles =
        new CassandraKeyValue<>(session, TABLE, Codec.STRING, Codec.STRING, NodeId.of("shop"));
  }

  private static void ask(int port) {
    try (CqlSession session = connect(port)) {
      session.execute("SELECT release_version FROM system.local");
    }
  }

  private static CqlSession connect(int port) {
    Duration timeout = Duration.ofSeconds(20);
    return CqlSession.builder()
        .addContactPoint(new InetSocketAddress(InetAddress.getLoopbackAddress(), port))
        .withLocalDatacenter("datacenter1")
        .withConfigLoader(
            DriverConfigLoader.programmaticBuilder()
                .withDuration(DefaultDriverOption.REQUEST_TIMEOUT, timeout)
                .withDuration(DefaultDriverOption.CONNECTION_INIT_QUERY_TIMEOUT, timeout)
                .withDuration(DefaultDriverOption.CONTROL_CONNECTION_TIMEOUT, timeout)
                .withDuration(DefaultDriverOption.RECONNECTION_BASE_DELAY, Duration.ofMillis(200))
                .withDuration(DefaultDriverOption.RECONNECTION_MAX_DELAY, Duration.ofSeconds(1))
                .build())
        .build();
  }

  KeyValue<String, String> profiles() {
    return profiles;
  }

  @Override
  public void close() {
    profiles.close();
    session.close();
    server.close();
  }
}
