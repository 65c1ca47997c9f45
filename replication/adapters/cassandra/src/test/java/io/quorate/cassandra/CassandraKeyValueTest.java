package io.quorate.cassandra;

import static io.quorate.core.Blocking.await;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import com.datastax.oss.driver.api.core.CqlSession;
import com.datastax.oss.driver.api.core.config.DefaultDriverOption;
import com.datastax.oss.driver.api.core.config.DriverConfigLoader;
import io.netty.util.concurrent.FastThreadLocalThread;
import io.quorate.core.Environment;
import io.quorate.core.EnvironmentOptions;
import io.quorate.core.IndeterminateException;
import io.quorate.core.NodeId;
import io.quorate.core.OperationException;
import io.quorate.core.RefusedException;
import io.quorate.core.codec.Codec;
import io.quorate.replication.Tag;
import io.quorate.replication.quorum.Consistency;
import io.quorate.replication.quorum.KeyValue;
import io.quorate.replication.quorum.KeyValueConformance;
import io.quorate.replication.quorum.Placement;
import io.quorate.replication.quorum.QuorumOptions;
import io.quorate.replication.quorum.QuorumStore;
import io.quorate.replication.quorum.ReadOptions;
import io.quorate.replication.quorum.WriteOptions;
import io.quorate.servers.TestServer;
import java.nio.ByteBuffer;
import java.nio.file.Path;
import java.time.Duration;
import java.util.Arrays;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import java.util.concurrent.CancellationException;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicLong;
import java.util.function.Supplier;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Nested;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;

/** Runs against a real server, which is paused, slowed, filled and killed. */
@Timeout(600)
class CassandraKeyValueTest {
  private static final ByteBuffer KEY = ByteBuffer.allocate(1);

  private static final Duration SHORT = Duration.ofSeconds(1);
  private static final Duration LONG = Duration.ofSeconds(30);

  @TempDir static Path directory;
  private static CassandraServer server;
  private static CqlSession session;

  @BeforeAll
  static void startServer() throws Exception {
    server = CassandraServer.start(directory);
    session = server.session();
  }

  @AfterAll
  static void stopServer() throws Exception {
    server.close();
  }

  private static KeyValue<String, String> store() {
    return store(CassandraServer.TABLE);
  }

  private static KeyValue<String, String> store(String table) {
    return store(session, table);
  }

  private static KeyValue<String, String> store(CqlSession session, String table) {
    return new CassandraKeyValue<>(session, table, Codec.STRING, Codec.STRING, NodeId.of("test"));
  }

  @Nested
  class Conformance extends KeyValueConformance {
    @Override
    protected KeyValue<String, String> open() {
      return store();
    }

    @Override
    protected boolean knowsAbsence() {
      return false;
    }
  }

  @Test
  void all_keys_are_told_of_page_by_page() throws Exception {
    KeyValue<String, String> store = store();
    Map<String, String> entries = new TreeMap<>();
    for (int i = 0; i < 2_500; i++) {
      entries.put("all-" + i, "v" + i);
    }
    store.putAll(entries).get(60, TimeUnit.SECONDS);
    Map<String, String> found = new ConcurrentHashMap<>();

    long count =
        store
            .forEach((key, its) -> found.put(key, its.value().orElseThrow()))
            .get(60, TimeUnit.SECONDS);

    found.keySet().removeIf(key -> !key.startsWith("all-"));
    assertThat(new TreeMap<>(found)).isEqualTo(entries);
    assertThat(count).isGreaterThanOrEqualTo(2_500);
  }

  /** A difference from this library's own stores, whose strong writes first query a quorum. */
  @Test
  void a_writer_whose_clock_is_behind_loses_until_it_has_read_what_is_newer() {
    AtomicLong micros = new AtomicLong(1_000_000_000L);
    VersionClock behind = new VersionClock(NodeId.of("behind"), micros::get);
    VersionClock ahead = new VersionClock(NodeId.of("ahead"), () -> micros.get() + 5_000_000);

    Tag newer = ahead.next(KEY);
    assertThat(behind.next(KEY)).isLessThan(newer);
    behind.saw(KEY, newer);
    assertThat(behind.next(KEY)).isGreaterThan(newer);
  }

  @Test
  void a_version_from_a_wrong_clock_concerns_only_its_key() {
    AtomicLong micros = new AtomicLong(1_000_000_000L);
    VersionClock clock = new VersionClock(NodeId.of("n"), micros::get);
    Tag wrong = new VersionClock(NodeId.of("m"), () -> micros.get() + 1_000_000).next(KEY);

    clock.saw(KEY, wrong);

    Tag next = clock.next(KEY);
    assertThat(next).isGreaterThan(wrong);
    assertThat(clock.next(KEY)).isGreaterThan(next);
    assertThat(VersionClock.microsOf(clock.next(ByteBuffer.allocate(2))))
        .isLessThan(micros.get() + 1_000);
  }

  @Test
  void versions_and_timestamps_have_the_same_order() {
    AtomicLong micros = new AtomicLong(1_234_567_890_123L);
    VersionClock clock = new VersionClock(NodeId.of("n"), micros::get);
    Tag before = clock.next(KEY);
    for (int i = 0; i < 5_000; i++) {
      micros.addAndGet(i % 3);
      Tag next = clock.next(KEY);
      assertThat(next).isGreaterThan(before);
      assertThat(VersionClock.microsOf(next)).isGreaterThan(VersionClock.microsOf(before));
      before = next;
    }
  }

  /** The example in the manual. */
  @Test
  void a_quorum_store_moves_to_cassandra(@TempDir Path disk) throws Exception {
    byte[] bytes = {1, 2, 3};
    session.execute("CREATE TABLE shop.profiles (key blob PRIMARY KEY, cell blob)"); // once
    KeyValue<String, byte[]> profiles =
        new CassandraKeyValue<>(
            session, "shop.profiles", Codec.STRING, Codec.BYTES, NodeId.of("web-1"));
    await(profiles.put("user-1", bytes));

    try (Environment environment =
        Environment.real(
            EnvironmentOptions.of(NodeId.of("web-1"), "shop").withDataDirectory(disk))) {
      KeyValue<String, byte[]> embedded =
          QuorumStore.open(
                  environment,
                  Placement.everywhere(1, List.of(environment.self())),
                  Codec.STRING,
                  Codec.BYTES,
                  QuorumOptions.in("profiles"))
              .join();
      embedded.ready().join();
      embedded.put("user-2", bytes).join();
      embedded
          .put(
              "session",
              bytes,
              WriteOptions.at(Consistency.QUORUM).withTimeToLive(Duration.ofHours(1)))
          .join();

      await(
          embedded.forEach((user, found) -> {
            var sameExpiry =
                new WriteOptions(Consistency.QUORUM, Duration.ofSeconds(2), found.timeToLive());
            await(profiles.put(user, found.value().orElseThrow(), sameExpiry));
          }));
    }

    assertThat(profiles.get("user-1").join().value()).hasValue(bytes);
    assertThat(profiles.get("user-2").join().value()).hasValue(bytes);
    assertThat(profiles.get("user-2").join().timeToLive()).isEmpty();
    assertThat(profiles.get("session").join().timeToLive()).isPresent();
  }

  @Test
  void rows_that_cannot_be_read_are_left_out_of_a_visit_and_named() throws Exception {
    session.execute("CREATE TABLE shop.odd (key blob PRIMARY KEY, cell blob)");
    store("shop.odd").put("well", "v").get(60, TimeUnit.SECONDS);
    session.execute("INSERT INTO shop.odd (key, cell) VALUES (textAsBlob('odd'), 0x01)");
    Map<String, String> found = new ConcurrentHashMap<>();

    assertThatThrownBy(() ->
            store("shop.odd")
                .forEach((key, its) -> found.put(key, its.value().orElseThrow()))
                .get(60, TimeUnit.SECONDS))
        .hasCauseInstanceOf(RefusedException.class)
        .hasMessageContaining("1 could not be read")
        .hasMessageContaining("odd");
    assertThat(found).isEqualTo(Map.of("well", "v"));
  }

  @Test
  void what_a_visitor_throws_ends_the_visit() throws Exception {
    store().put("visited", "v").get(60, TimeUnit.SECONDS);

    assertThatThrownBy(() ->
            store()
                .forEach((key, its) -> {
                  throw new IllegalStateException("enough");
                })
                .get(60, TimeUnit.SECONDS))
        .hasRootCauseMessage("enough");
  }

  /**
   * {@code LOCAL_QUORUM} and {@code ONE} use the session's data centre; the other levels need both.
   */
  @Test
  void without_the_other_data_centre_local_levels_go_on_and_the_others_do_not(
      @TempDir Path elsewhere) throws Exception {
    String table = "world.profiles";
    TestServer other = server.startIn("elsewhere", elsewhere);
    try {
      session.execute(
          "CREATE KEYSPACE world WITH replication ="
              + " {'class': 'NetworkTopologyStrategy', 'datacenter1': 1, 'elsewhere': 1}");
      session.execute("CREATE TABLE " + table + " (key blob PRIMARY KEY, cell blob)");
      // The driver waits only ten seconds for the other server to learn of the table.
      for (int tries = 0; tries < 6 && !session.checkSchemaAgreement(); tries++) {
        TimeUnit.SECONDS.sleep(1);
      }
      for (Consistency each : List.of(Consistency.QUORUM, Consistency.EACH_QUORUM)) {
        put(table, each).get(60, TimeUnit.SECONDS);
      }
    } finally {
      other.kill();
    }

    for (Consistency each : List.of(Consistency.LOCAL_QUORUM, Consistency.ONE)) {
      Tag tag = put(table, each).get(60, TimeUnit.SECONDS);
      ReadOptions read = ReadOptions.at(each).withTimeout(LONG);
      assertThat(store(table).get("k", read).get(60, TimeUnit.SECONDS).tag()).isEqualTo(tag);
    }
    for (Consistency each : List.of(Consistency.QUORUM, Consistency.EACH_QUORUM, Consistency.ALL)) {
      assertThatThrownBy(() -> put(table, each).get(60, TimeUnit.SECONDS))
          .as("%s", each)
          .hasCauseInstanceOf(OperationException.class);
    }
  }

  @Test
  void a_closed_session_refuses_writes() throws Exception {
    CqlSession own = server.connect(DriverConfigLoader.programmaticBuilder());
    KeyValue<String, String> store = store(own, CassandraServer.TABLE);
    store.put("k", "v").get(60, TimeUnit.SECONDS);
    own.close();

    assertThatThrownBy(() -> store.put("k", "late").get(60, TimeUnit.SECONDS))
        .hasCauseInstanceOf(RefusedException.class)
        .hasMessageContaining("session of this store is closed");
  }

  @Test
  void a_plain_loop_of_writes_keeps_to_the_throttler_of_its_session() throws Exception {
    try (CqlSession narrow =
        server.connect(
            DriverConfigLoader.programmaticBuilder()
                .withString(
                    DefaultDriverOption.REQUEST_THROTTLER_CLASS,
                    "ConcurrencyLimitingRequestThrottler")
                .withInt(DefaultDriverOption.REQUEST_THROTTLER_MAX_CONCURRENT_REQUESTS, 20)
                .withInt(DefaultDriverOption.REQUEST_THROTTLER_MAX_QUEUE_SIZE, 20))) {
      KeyValue<String, String> store = store(narrow, CassandraServer.TABLE);
      CompletableFuture<?>[] writes = new CompletableFuture<?>[1_000];
      for (int i = 0; i < writes.length; i++) {
        writes[i] = store.put("narrow-" + i, "v");
      }
      CompletableFuture.allOf(writes).get(60, TimeUnit.SECONDS);
    }
  }

  @Test
  void a_table_with_other_columns_is_refused() {
    session.execute("CREATE TABLE IF NOT EXISTS shop.text_keys (key text PRIMARY KEY, cell blob)");

    assertThatThrownBy(() -> store("shop.text_keys"))
        .isInstanceOf(IllegalArgumentException.class)
        .hasMessage("column key of table shop.text_keys must be a blob, was TEXT");
  }

  @Test
  void rows_without_a_cell_are_absent_in_reads_visits_and_counts() throws Exception {
    session.execute(
        "CREATE TABLE IF NOT EXISTS shop.notes (key blob PRIMARY KEY, cell blob, note text)");
    session.execute("INSERT INTO shop.notes (key, note) VALUES (textAsBlob('other'), 'x')");
    KeyValue<String, String> store = store("shop.notes");
    store.put("k", "v").get(60, TimeUnit.SECONDS);
    Map<String, String> found = new ConcurrentHashMap<>();

    store
        .forEach((key, its) -> found.put(key, its.value().orElseThrow()))
        .get(60, TimeUnit.SECONDS);

    assertThat(found).isEqualTo(Map.of("k", "v"));
    assertThat(store.count().get(60, TimeUnit.SECONDS)).isEqualTo(1);
    assertThat(store.get("other").get(60, TimeUnit.SECONDS).value()).isEmpty();
  }

  private static CompletableFuture<Tag> put(String table, Consistency consistency) {
    return store(table).put("k", "v", WriteOptions.at(consistency).withTimeout(LONG));
  }

  @Test
  void a_server_that_hangs_or_is_gone_fails_operations_in_time_and_is_used_again_when_back()
      throws Exception {
    KeyValue<String, String> store = store();
    store.put("fault", "before").get(60, TimeUnit.SECONDS);
    WriteOptions write = WriteOptions.at(Consistency.QUORUM).withTimeout(SHORT);
    ReadOptions read = ReadOptions.at(Consistency.QUORUM).withTimeout(SHORT);

    server.process().pause();
    // The control: an operation with a longer time-out succeeds once the server continues.
    CompletableFuture<Tag> patient =
        store.put(
            "patient", "v", WriteOptions.at(Consistency.QUORUM).withTimeout(Duration.ofHours(1)));
    try {
      assertThatThrownBy(() -> store.put("fault", "hangs", write).get(60, TimeUnit.SECONDS))
          .hasCauseInstanceOf(IndeterminateException.class);
      assertThatThrownBy(() -> store.get("fault", read).get(60, TimeUnit.SECONDS))
          .hasCauseInstanceOf(RefusedException.class);
      assertThat(patient).isNotDone();
    } finally {
      server.process().resume();
    }
    patient.get(60, TimeUnit.SECONDS);

    server.process().kill();
    try {
      assertThatThrownBy(() -> store.put("fault", "gone", write).get(60, TimeUnit.SECONDS))
          .hasCauseInstanceOf(OperationException.class);
    } finally {
      server.process().restart();
    }
    Tag tag = untilServed(() -> store.put("fault", "after", write));
    assertThat(store.get("fault").get(60, TimeUnit.SECONDS).tag()).isEqualTo(tag);
  }

  @Test
  void a_slow_server_loses_nothing_that_it_has_acknowledged() throws Exception {
    KeyValue<String, String> store = store();
    Map<String, CompletableFuture<Tag>> writes = new TreeMap<>();

    server.process().slow();
    try {
      for (int i = 0; i < 200; i++) {
        String key = "slow-" + i;
        writes.put(
            key, store.put(key, "v", WriteOptions.at(Consistency.QUORUM).withTimeout(SHORT)));
      }
      for (CompletableFuture<Tag> write : writes.values()) {
        // Each write completes within its time-out, successfully or not.
        write.handle((tag, failure) -> failure).get(60, TimeUnit.SECONDS);
      }
    } finally {
      server.process().atFullSpeed();
    }

    assertAcknowledged(store, writes);
  }

  @Test
  void a_full_disk_fails_writes_and_what_was_acknowledged_is_there_after_a_restart()
      throws Exception {
    KeyValue<String, String> store = store();
    String large = "x".repeat(1 << 20);
    Map<String, CompletableFuture<Tag>> writes = new TreeMap<>();

    server.process().fill();
    CompletableFuture<Tag> last;
    do {
      String key = "full-" + writes.size();
      last = store.put(key, large, WriteOptions.at(Consistency.QUORUM).withTimeout(LONG));
      writes.put(key, last);
      last.handle((tag, failure) -> failure).get(60, TimeUnit.SECONDS);
    } while (!last.isCompletedExceptionally());
    assertThatThrownBy(last::get).hasCauseInstanceOf(OperationException.class);
    server.process().kill();
    server.process().restart();

    untilServed(() -> store.put("room", "again"));
    assertThat(writes).hasSizeGreaterThan(1);
    assertAcknowledged(store, writes);
  }

  private static void assertAcknowledged(
      KeyValue<String, String> store, Map<String, CompletableFuture<Tag>> writes) throws Exception {
    for (Map.Entry<String, CompletableFuture<Tag>> write : writes.entrySet()) {
      if (!write.getValue().isCompletedExceptionally()) {
        assertThat(store.get(write.getKey()).get(60, TimeUnit.SECONDS).tag())
            .isEqualTo(write.getValue().join());
      }
    }
  }

  /** The driver reconnects to a restarted server within about a second. */
  private static <T> T untilServed(Supplier<CompletableFuture<T>> operation) throws Exception {
    while (true) {
      try {
        return operation.get().get(60, TimeUnit.SECONDS);
      } catch (ExecutionException e) {
        assertThat(e).hasCauseInstanceOf(OperationException.class);
        TimeUnit.MILLISECONDS.sleep(100);
      }
    }
  }

  @Test
  void a_table_with_capital_letters_is_named_in_quotes() {
    session.execute("CREATE TABLE shop.\"Users\" (key blob PRIMARY KEY, cell blob)");
    KeyValue<String, String> store = store("shop.\"Users\"");

    store.put("a", "1").join();

    assertThat(store.count().join()).isEqualTo(1);
  }

  @Test
  void a_write_after_a_read_replaces_a_row_that_was_loaded_with_a_later_timestamp() {
    KeyValue<String, String> store = store();
    long micros = VersionClock.microsOf(store.put("loaded", "old").join());
    ByteBuffer key = ByteBuffer.wrap(Codec.STRING.encode("loaded"));
    ByteBuffer cell =
        session.execute("SELECT cell FROM shop.texts WHERE key = ?", key).one().getByteBuffer(0);
    session.execute(
        "INSERT INTO shop.texts (key, cell) VALUES (?, ?) USING TIMESTAMP ?",
        key,
        cell,
        micros + 3_600_000_000L);

    store.get("loaded").join();
    // Another store of this process knows the version, too.
    store().put("loaded", "new").join();

    assertThat(store.get("loaded").join().value()).contains("new");
  }

  @Test
  void waiting_on_a_thread_of_the_driver_fails_with_the_remedy() throws Exception {
    KeyValue<String, String> store = store();
    CompletableFuture<Tag> nested;
    CompletableFuture<Void> bulk;
    server.process().pause();
    try {
      nested = store.get("nested").thenApply(found -> store.put("nested", "1").join());
      bulk = store.get("nested").thenApply(found -> store.putAll(Map.of("nested", "2")).join());
    } finally {
      server.process().resume();
    }

    assertThatThrownBy(bulk::join).hasCauseInstanceOf(IllegalStateException.class);
    assertThatThrownBy(nested::join)
        .hasCauseInstanceOf(IllegalStateException.class)
        .hasMessageContaining("thenCompose");
  }

  @Test
  void a_cancelled_scan_visits_no_more_keys() throws Exception {
    KeyValue<String, String> store = store();
    for (int i = 0; i < 50; i++) {
      store.put("cancelled-" + i, "v").join();
    }
    CompletableFuture<CompletableFuture<Long>> scan = new CompletableFuture<>();
    AtomicLong visits = new AtomicLong();

    scan.complete(
        store.forEach((key, found) -> {
          visits.incrementAndGet();
          scan.join().cancel(false);
        }));

    assertThatThrownBy(() -> scan.join().join()).isInstanceOf(CancellationException.class);
    store.count().join();
    assertThat(visits).hasValue(1);
  }

  @Test
  void a_write_is_refused_if_no_version_is_newer_than_the_row() {
    VersionClock clock = new VersionClock(NodeId.of("n"), () -> 1_700_000_000_000_000L);

    clock.saw(KEY, 1_700_000_000_000_000_000L);

    assertThatThrownBy(() -> clock.next(KEY))
        .isInstanceOf(RefusedException.class)
        .hasMessageContaining("microseconds");
  }

  @Test
  void writes_from_an_event_loop_are_retried_while_the_connections_are_full() throws Exception {
    try (CqlSession narrow =
        server.connect(
            DriverConfigLoader.programmaticBuilder()
                .withInt(DefaultDriverOption.CONNECTION_MAX_REQUESTS, 16))) {
      KeyValue<String, String> store = store(narrow, CassandraServer.TABLE);
      CompletableFuture<?>[] writes = new CompletableFuture<?>[100];
      Thread loop =
          new FastThreadLocalThread(() -> Arrays.setAll(writes, i -> store.put("burst-" + i, "v")));

      loop.start();
      loop.join();

      CompletableFuture.allOf(writes).get(60, TimeUnit.SECONDS);
    }
  }
}
