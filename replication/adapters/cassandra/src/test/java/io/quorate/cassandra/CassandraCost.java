package io.quorate.cassandra;

import com.datastax.oss.driver.api.core.DefaultConsistencyLevel;
import com.datastax.oss.driver.api.core.cql.PreparedStatement;
import com.datastax.oss.driver.api.core.cql.SimpleStatement;
import io.quorate.core.NodeId;
import io.quorate.core.codec.Codec;
import io.quorate.servers.Comparison;
import java.nio.ByteBuffer;
import java.nio.charset.StandardCharsets;
import java.nio.file.Path;
import java.util.List;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.Semaphore;
import java.util.function.IntFunction;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/**
 * Compares the adapter with the bare driver, in turns in one run: {@code mvn -Padapters -pl
 * replication/adapters/cassandra -am test -Dtest=CassandraCost
 * -Dsurefire.failIfNoSpecifiedTests=false}.
 */
class CassandraCost {
  private static final int OPERATIONS = 5_000;
  private static final int IN_FLIGHT = 128;

  @Test
  void writes_and_reads_a_second(@TempDir Path directory) throws Exception {
    try (CassandraServer server = CassandraServer.start(directory)) {
      PreparedStatement insert =
          prepare(server, "INSERT INTO " + CassandraServer.TABLE + " (key, cell) VALUES (?, ?)");
      CassandraKeyValue<String, byte[]> store =
          new CassandraKeyValue<>(
              server.session(),
              CassandraServer.TABLE,
              Codec.STRING,
              Codec.BYTES,
              NodeId.of("cost"));
      byte[] value = new byte[100];

      Comparison comparison = new Comparison(server.process(), OPERATIONS);
      comparison.print(
          "puts",
          turn(i ->
              server.session().executeAsync(insert.bind(key("bare", i), ByteBuffer.wrap(value)))),
          turn(i -> store.put("adapter-" + i, value)));
      // A read reports the time to live, and needs the timestamp to order the next write.
      for (String columns : List.of("cell, TTL(cell), WRITETIME(cell)", "cell")) {
        PreparedStatement select =
            prepare(
                server, "SELECT " + columns + " FROM " + CassandraServer.TABLE + " WHERE key = ?");
        // Both sides read the same rows.
        comparison.print(
            "gets, bare selects " + columns,
            turn(i ->
                server
                    .session()
                    .executeAsync(select.bind(key("adapter", i)))
                    .thenApply(rows -> rows.one().getByteBuffer(0))),
            turn(i -> store.get("adapter-" + i)));
      }
    }
  }

  /** Uses the same consistency level as the adapter. */
  private static PreparedStatement prepare(CassandraServer server, String query) {
    return server
        .session()
        .prepare(
            SimpleStatement.newInstance(query).setConsistencyLevel(DefaultConsistencyLevel.QUORUM));
  }

  private static ByteBuffer key(String kind, int i) {
    return ByteBuffer.wrap((kind + "-" + i).getBytes(StandardCharsets.UTF_8));
  }

  private static Comparison.Turn turn(IntFunction<CompletionStage<?>> operation) {
    return () -> {
      Semaphore room = new Semaphore(IN_FLIGHT);
      for (int i = 0; i < OPERATIONS; i++) {
        room.acquire();
        operation.apply(i).whenComplete((done, failure) -> room.release());
      }
      room.acquire(IN_FLIGHT);
    };
  }
}
