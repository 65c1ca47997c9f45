package io.quorate.cassandra;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import com.datastax.oss.driver.api.core.CqlSession;
import com.datastax.oss.driver.api.core.config.DefaultDriverOption;
import com.datastax.oss.driver.api.core.config.DriverConfigLoader;
import com.datastax.oss.driver.api.core.servererrors.ReadFailureException;
import io.quorate.core.NodeId;
import io.quorate.core.codec.Codec;
import io.quorate.replication.quorum.Consistency;
import io.quorate.replication.quorum.KeyValue;
import io.quorate.replication.quorum.WriteOptions;
import java.nio.file.Path;
import java.time.Duration;
import java.util.Set;
import java.util.TreeMap;
import java.util.TreeSet;
import java.util.concurrent.ConcurrentSkipListSet;
import java.util.concurrent.TimeUnit;
import javax.management.Attribute;
import javax.management.ObjectName;
import javax.management.remote.JMXConnector;
import javax.management.remote.JMXConnectorFactory;
import javax.management.remote.JMXServiceURL;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;

/** Reads whole tables while their server restarts, or is full of expired values. */
@Timeout(600)
class TableScanTest {
  private static final int KEYS = 2_000;

  @TempDir static Path directory;
  private static CassandraServer server;

  @BeforeAll
  static void startServer() throws Exception {
    server = CassandraServer.start(directory);
  }

  @AfterAll
  static void stopServer() {
    server.close();
  }

  private static KeyValue<String, String> filled(String table) throws Exception {
    server.session().execute("CREATE TABLE " + table + " (key blob PRIMARY KEY, cell blob)");
    KeyValue<String, String> store =
        new CassandraKeyValue<>(
            server.session(), table, Codec.STRING, Codec.STRING, NodeId.of("test"));
    TreeMap<String, String> entries = new TreeMap<>();
    for (int i = 0; i < KEYS; i++) {
      entries.put("key-" + i, "v");
    }
    store.putAll(entries).get(1, TimeUnit.MINUTES);
    return store;
  }

  @Test
  void a_scan_continues_after_a_restart_of_the_server() throws Exception {
    KeyValue<String, String> store = filled("shop.restarted");
    Set<String> found = new ConcurrentSkipListSet<>();

    long count =
        store
            .forEach((key, value) -> {
              if (found.isEmpty()) {
                restart();
              }
              assertThat(found.add(key)).isTrue();
            })
            .get(5, TimeUnit.MINUTES);

    assertThat(count).isEqualTo(KEYS);
    assertThat(found).hasSize(KEYS);
  }

  private static void restart() {
    server.process().kill();
    try {
      server.process().restart();
    } catch (Exception e) {
      throw new AssertionError(e);
    }
  }

  @Test
  void expired_values_between_the_rows_do_not_end_a_scan() throws Exception {
    KeyValue<String, String> store = filled("shop.expired");
    WriteOptions second = WriteOptions.at(Consistency.QUORUM).withTimeToLive(Duration.ofSeconds(1));
    Set<String> kept = new TreeSet<>();
    for (int i = 0; i < KEYS; i++) {
      if (i % 20 == 0) {
        kept.add("key-" + i);
      } else {
        store.put("key-" + i, "v", second).get(1, TimeUnit.MINUTES);
      }
    }
    long endNanos = System.nanoTime() + Duration.ofMinutes(1).toNanos();
    while (store.get("key-" + (KEYS - 1)).get(1, TimeUnit.MINUTES).value().isPresent()) {
      assertThat(endNanos - System.nanoTime()).as("time left to wait").isPositive();
      Thread.onSpinWait();
    }
    stopQueriesAfterExpired(500);
    // The control: the server does not answer a query for the whole table.
    assertThatThrownBy(() -> server.session().execute("SELECT cell FROM shop.expired").all())
        .isInstanceOf(ReadFailureException.class);

    Set<String> found = new ConcurrentSkipListSet<>();
    store.forEach((key, value) -> found.add(key)).get(1, TimeUnit.MINUTES);

    assertThat(found).isEqualTo(kept);
    assertThat(store.count().get(1, TimeUnit.MINUTES)).isEqualTo(kept.size());
  }

  private static void stopQueriesAfterExpired(int most) throws Exception {
    String address = "127.0.0.1:" + (server.process().port() + 2);
    JMXServiceURL url = new JMXServiceURL("service:jmx:rmi:///jndi/rmi://" + address + "/jmxrmi");
    try (JMXConnector connector = JMXConnectorFactory.connect(url)) {
      connector
          .getMBeanServerConnection()
          .setAttribute(
              new ObjectName("org.apache.cassandra.db:type=StorageService"),
              new Attribute("TombstoneFailureThreshold", most));
    }
  }

  @Test
  void a_page_that_exceeds_the_frame_limit_of_the_session_is_read_in_smaller_ones()
      throws Exception {
    KeyValue<String, String> writer = filled("shop.mixed");
    for (int i = 0; i < 20; i++) {
      writer.put("large-" + i, "v".repeat(100_000)).get(1, TimeUnit.MINUTES);
    }
    try (CqlSession limited =
        server.connect(
            DriverConfigLoader.programmaticBuilder()
                .withString(DefaultDriverOption.PROTOCOL_VERSION, "V4")
                .withBytes(DefaultDriverOption.PROTOCOL_MAX_FRAME_LENGTH, 400_000))) {
      KeyValue<String, String> store =
          new CassandraKeyValue<>(
              limited, "shop.mixed", Codec.STRING, Codec.STRING, NodeId.of("test"));

      assertThat(store.forEach((key, value) -> {}).get(1, TimeUnit.MINUTES)).isEqualTo(KEYS + 20);
    }
  }
}
