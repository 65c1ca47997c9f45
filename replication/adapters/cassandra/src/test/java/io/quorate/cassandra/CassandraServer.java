package io.quorate.cassandra;

import com.datastax.oss.driver.api.core.CqlSession;
import com.datastax.oss.driver.api.core.config.DefaultDriverOption;
import com.datastax.oss.driver.api.core.config.DriverConfigLoader;
import com.datastax.oss.driver.api.core.config.ProgrammaticDriverConfigLoaderBuilder;
import io.quorate.servers.TestServer;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.nio.file.Path;
import java.time.Duration;

/** A real server with an empty table {@code shop.texts}, and a session with it. */
record CassandraServer(TestServer process, CqlSession session) implements AutoCloseable {
  static final String TABLE = "shop.texts";

  static CassandraServer start(Path directory) throws Exception {
    TestServer process = process(directory);
    CqlSession session = connect(process.port());
    session.execute(
        "CREATE KEYSPACE IF NOT EXISTS shop WITH replication ="
            + " {'class': 'NetworkTopologyStrategy', 'datacenter1': 1}");
    session.execute("CREATE TABLE IF NOT EXISTS " + TABLE + " (key blob PRIMARY KEY, cell blob)");
    return new CassandraServer(process, session);
  }

  /** Starts another server, which joins the cluster of this one in its own data centre. */
  TestServer startIn(String datacenter, Path directory) throws Exception {
    return process(directory, datacenter, "" + process.port());
  }

  private static TestServer process(Path directory, String... settings) throws Exception {
    return TestServer.start(
        "cassandra",
        directory,
        port -> {
          try (CqlSession session = connect(port)) {
            session.execute("SELECT release_version FROM system.local");
          }
        },
        settings);
  }

  private static CqlSession connect(int port) {
    return connect(port, DriverConfigLoader.programmaticBuilder());
  }

  /** Opens another session, which the caller closes. */
  CqlSession connect(ProgrammaticDriverConfigLoaderBuilder settings) {
    return connect(process.port(), settings);
  }

  private static CqlSession connect(int port, ProgrammaticDriverConfigLoaderBuilder settings) {
    Duration timeout = Duration.ofSeconds(20);
    return CqlSession.builder()
        .addContactPoint(new InetSocketAddress(InetAddress.getLoopbackAddress(), port))
        .withConfigLoader(
            settings
                // Uses the data centre of the contact server.
                .withString(
                    DefaultDriverOption.LOAD_BALANCING_POLICY_CLASS,
                    "DcInferringLoadBalancingPolicy")
                .withDuration(DefaultDriverOption.REQUEST_TIMEOUT, timeout)
                .withDuration(DefaultDriverOption.CONNECTION_INIT_QUERY_TIMEOUT, timeout)
                .withDuration(DefaultDriverOption.CONTROL_CONNECTION_TIMEOUT, timeout)
                .withDuration(DefaultDriverOption.RECONNECTION_BASE_DELAY, Duration.ofMillis(200))
                .withDuration(DefaultDriverOption.RECONNECTION_MAX_DELAY, Duration.ofSeconds(1))
                .build())
        .build();
  }

  @Override
  public void close() {
    session.close();
    process.close();
  }
}
