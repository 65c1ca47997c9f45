package io.quorate.cassandra;

import com.datastax.oss.driver.api.core.ConsistencyLevel;
import com.datastax.oss.driver.api.core.CqlSession;
import com.datastax.oss.driver.api.core.DefaultConsistencyLevel;
import com.datastax.oss.driver.api.core.cql.AsyncResultSet;
import com.datastax.oss.driver.api.core.cql.BoundStatement;
import com.datastax.oss.driver.api.core.cql.BoundStatementBuilder;
import com.datastax.oss.driver.api.core.cql.ColumnDefinitions;
import com.datastax.oss.driver.api.core.cql.PreparedStatement;
import com.datastax.oss.driver.api.core.cql.Row;
import com.datastax.oss.driver.api.core.cql.SimpleStatement;
import com.datastax.oss.driver.api.core.type.DataTypes;
import io.quorate.core.NodeId;
import io.quorate.core.RefusedException;
import io.quorate.core.codec.ByteReader;
import io.quorate.core.codec.ByteWriter;
import io.quorate.core.codec.Codec;
import io.quorate.core.codec.evolution.EvolvingCodec;
import io.quorate.replication.Tag;
import io.quorate.replication.Versioned;
import io.quorate.replication.quorum.Consistency;
import io.quorate.replication.quorum.KeyValue;
import io.quorate.replication.quorum.ReadOptions;
import io.quorate.replication.quorum.WriteOptions;
import java.nio.ByteBuffer;
import java.time.Duration;
import java.util.Collection;
import java.util.HexFormat;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.function.BiConsumer;

/**
 * A table in Cassandra: {@code CREATE TABLE shop.profiles (key blob PRIMARY KEY, cell blob)}. A
 * cell contains the version and the value in one column, so that no read returns one without the
 * other.
 *
 * <p>Differences from this library's own stores:
 *
 * <ul>
 *   <li><b>Clocks decide.</b> Of two writes, the one with the later timestamp wins, even at {@code
 *       QUORUM}. After a process has read a key, its writes have newer versions, whatever its clock
 *       shows. Without a read, a write has no effect if the clock is behind.
 *   <li><b>No {@code LINEARIZABLE}</b>, which needs lightweight transactions, and no reads at
 *       {@code EACH_QUORUM}: both are rejected at the call.
 *   <li><b>Deletions</b> have a version, and are removed after {@code gc_grace_seconds}: a replica
 *       that was down for longer restores the key. A deletion does not report whether the key
 *       existed, and a deleted key reads as one that was never written.
 *   <li><b>Durability</b> depends on the server's {@code commitlog_sync}: by default a write is
 *       acknowledged some seconds before it is on disk, and is lost if all replicas crash.
 *   <li><b>Time to live</b> is in whole seconds, rounded up; the default is that of the table.
 * </ul>
 *
 * <p>The caller builds the session, with its nodes, credentials and pools, and closes it. Futures
 * complete on the driver's threads, so dependent actions must not block. Writes are marked as
 * idempotent, so that the driver's retry policy may repeat them. Thread-safe.
 *
 * <p>{@code forEach} and {@code count} wait for up to two minutes for a server that restarts.
 * Cancelling their future ends the scan. Waiting for another call on a thread of the driver throws
 * an {@code IllegalStateException}. {@code LOCAL_QUORUM} covers the session's data centre, and the
 * other levels all data centres.
 *
 * <p>All tables of a session together use at most half of {@code
 * advanced.connection.max-requests-per-connection}, or of {@code
 * advanced.throttler.max-concurrent-requests} if that is less.
 */
public final class CassandraKeyValue<K, V> implements KeyValue<K, V> {
  /** A name in CQL; quotes preserve its case. */
  private static final String NAME = "(\\w+|\"\\w+\")";

  private static final Duration SECOND = Duration.ofSeconds(1);
  private static final Duration MAX_TIME_TO_LIVE = Duration.ofSeconds(630_720_000);

  /** Null selects the session's time-out in the driver's statements. */
  private static final Duration SESSIONS_TIMEOUT = null;

  private static final Duration PAGE_TIMEOUT = Duration.ofSeconds(10);

  private final CqlSession session;
  private final Codec<K> keys;
  private final Codec<V> values;
  private final VersionClock clock;
  private final SessionRequestLimiter limiter;
  private final PreparedStatement select;
  private final PreparedStatement insert;
  private final PreparedStatement insertForATime;
  private final PreparedStatement delete;
  private final PreparedStatement selectAll;
  private final PreparedStatement selectKeys;
  private volatile boolean closed;

  /**
   * Opens an existing table.
   *
   * @param table the keyspace, a dot and the name of the table; as in CQL, a name with capital
   *     letters needs double quotes
   * @param writer identifies this process in the versions that it writes
   */
  public CassandraKeyValue(
      CqlSession session, String table, Codec<K> keys, Codec<V> values, NodeId writer) {
    if (!table.matches(NAME + "(\\." + NAME + ")?")) {
      throw new IllegalArgumentException(
          "table must be KEYSPACE.TABLE of letters, digits and underscores, was \"" + table + "\"");
    }
    this.session = Objects.requireNonNull(session, "session");
    this.limiter = SessionRequestLimiter.of(session);
    this.keys = Objects.requireNonNull(keys, "keys");
    this.values = EvolvingCodec.forValues(Objects.requireNonNull(values, "values"));
    Objects.requireNonNull(writer, "writer");
    // First, because the server's answer then names a wrong primary key.
    String inserting = "INSERT INTO " + table + " (key, cell) VALUES (?, ?) USING TIMESTAMP ?";
    this.insert = prepare(session, inserting);
    requireBlobs(table, insert.getVariableDefinitions());
    this.clock = VersionClock.of(session, insert.getVariableDefinitions().get(0), writer);
    this.select =
        prepare(
            session, "SELECT cell, TTL(cell), WRITETIME(cell) FROM " + table + " WHERE key = ?");
    String range = " FROM " + table + " WHERE token(key) > ? AND token(key) <= ?";
    this.selectAll = prepare(session, "SELECT cell, TTL(cell), WRITETIME(cell), key" + range);
    this.selectKeys = prepare(session, "SELECT key, WRITETIME(cell)" + range);
    this.insertForATime = prepare(session, inserting + " AND TTL ?");
    this.delete = prepare(session, "DELETE FROM " + table + " USING TIMESTAMP ? WHERE key = ?");
  }

  private static void requireBlobs(String table, ColumnDefinitions columns) {
    for (int i = 0; i < 2; i++) {
      if (!columns.get(i).getType().equals(DataTypes.BLOB)) {
        throw new IllegalArgumentException(
            "column "
                + columns.get(i).getName()
                + " of table "
                + table
                + " must be a blob, was "
                + columns.get(i).getType());
      }
    }
  }

  private static ConsistencyLevel levelOf(Consistency consistency, boolean isRead) {
    return switch (consistency) {
      case ONE -> DefaultConsistencyLevel.ONE;
      case QUORUM -> DefaultConsistencyLevel.QUORUM;
      case LOCAL_QUORUM -> DefaultConsistencyLevel.LOCAL_QUORUM;
      case ALL -> DefaultConsistencyLevel.ALL;
      case EACH_QUORUM -> {
        if (isRead) {
          throw new IllegalArgumentException(
              "consistency EACH_QUORUM is for writes only in Cassandra");
        }
        yield DefaultConsistencyLevel.EACH_QUORUM;
      }
      case LINEARIZABLE ->
          throw new IllegalArgumentException(
              "consistency LINEARIZABLE is not what this table offers: QUORUM is the next");
    };
  }

  private ByteBuffer columnOf(K key) {
    byte[] bytes = keys.encode(Objects.requireNonNull(key, "key"));
    if (bytes.length == 0) {
      throw new IllegalArgumentException("key must have at least one byte, was " + key);
    }
    return ByteBuffer.wrap(bytes);
  }

  private static PreparedStatement prepare(CqlSession session, String query) {
    // Every statement has its own timestamp, so a repetition has no further effect.
    return session.prepare(SimpleStatement.newInstance(query).setIdempotent(true));
  }

  private CompletionStage<AsyncResultSet> execute(
      BoundStatementBuilder statement, ConsistencyLevel level, Duration timeout) {
    if (closed) {
      return CompletableFuture.failedFuture(new RefusedException("the store is closed"));
    }
    if (session.isClosed()) {
      return CompletableFuture.failedFuture(
          new RefusedException("the Cassandra session of this store is closed"));
    }
    BoundStatement whole = statement.setConsistencyLevel(level).setTimeout(timeout).build();
    return limiter.take(timeout, () -> session.executeAsync(whole));
  }

  /** Reads at {@code QUORUM}, within the session's time-out. */
  @Override
  public CompletableFuture<Versioned<V>> get(K key) {
    return get(key, DefaultConsistencyLevel.QUORUM, SESSIONS_TIMEOUT);
  }

  @Override
  public CompletableFuture<Versioned<V>> get(K key, ReadOptions options) {
    Objects.requireNonNull(options, "options");
    return get(key, levelOf(options.consistency(), true), options.timeout());
  }

  private CompletableFuture<Versioned<V>> get(K key, ConsistencyLevel level, Duration timeout) {
    return typed(
        execute(select.boundStatementBuilder(columnOf(key)), level, timeout)
            .thenApply(rows -> {
              Row row = rows.one();
              return row == null ? Versioned.absent() : versioned(key, row);
            }),
        false);
  }

  private Versioned<V> versioned(K key, Row row) {
    ByteBuffer cell = row.getByteBuffer(0);
    if (cell == null) {
      return Versioned.absent();
    }
    // Cassandra orders writes by this timestamp. It differs from the version after a bulk load.
    ByteBuffer column = columnOf(key);
    clock.saw(column, row.getLong(2));
    try {
      ByteReader in = new ByteReader(bytesOf(cell));
      Tag tag = Tag.CODEC.read(in);
      clock.saw(column, tag);
      V value = Objects.requireNonNull(values.decode(in.bytes(in.remaining())), "value");
      return new Versioned<>(
          Optional.of(value),
          tag,
          row.isNull(1) ? Optional.empty() : Optional.of(Duration.ofSeconds(row.getInt(1))));
    } catch (RuntimeException e) {
      throw new RefusedException("the value of key " + key + " cannot be read: " + e, e);
    }
  }

  /** Writes at {@code QUORUM}, within the session's time-out. */
  @Override
  public CompletableFuture<Tag> put(K key, V value) {
    return put(key, value, DefaultConsistencyLevel.QUORUM, 0, SESSIONS_TIMEOUT);
  }

  @Override
  public CompletableFuture<Tag> put(K key, V value, WriteOptions options) {
    Objects.requireNonNull(options, "options");
    int seconds = options.timeToLive().map(CassandraKeyValue::secondsOf).orElse(0);
    return put(key, value, levelOf(options.consistency(), false), seconds, options.timeout());
  }

  private static int secondsOf(Duration timeToLive) {
    if (timeToLive.compareTo(MAX_TIME_TO_LIVE) > 0) {
      throw new IllegalArgumentException(
          "timeToLive must be at most 20 years in Cassandra, was " + timeToLive);
    }
    return (int) timeToLive.plus(SECOND).minusNanos(1).toSeconds();
  }

  private CompletableFuture<Tag> put(
      K key, V value, ConsistencyLevel level, int seconds, Duration timeout) {
    ByteBuffer its = columnOf(key);
    byte[] bytes = values.encode(Objects.requireNonNull(value, "value"));
    Tag tag;
    try {
      tag = clock.next(its);
    } catch (RefusedException e) {
      return CompletableFuture.failedFuture(e);
    }
    ByteWriter cell = new ByteWriter(bytes.length + 96);
    Tag.CODEC.write(cell, tag);
    ByteBuffer whole = ByteBuffer.wrap(cell.bytes(bytes).toByteArray());
    long micros = VersionClock.microsOf(tag);
    BoundStatementBuilder statement =
        seconds == 0
            ? insert.boundStatementBuilder(its, whole, micros)
            : insertForATime.boundStatementBuilder(its, whole, micros, seconds);
    return typed(execute(statement, level, timeout).thenApply(rows -> tag), true);
  }

  @Override
  public CompletableFuture<Void> putAll(Map<? extends K, ? extends V> entries) {
    return DriverThreadFuture.of(session.getName(), KeyValue.super.putAll(entries));
  }

  @Override
  public CompletableFuture<Void> putAll(
      Map<? extends K, ? extends V> entries, WriteOptions options) {
    return DriverThreadFuture.of(session.getName(), KeyValue.super.putAll(entries, options));
  }

  @Override
  public CompletableFuture<Map<K, Versioned<V>>> getAll(Collection<? extends K> wanted) {
    return DriverThreadFuture.of(session.getName(), KeyValue.super.getAll(wanted));
  }

  /** Deletes at {@code QUORUM}, within the session's time-out. */
  @Override
  public CompletableFuture<Optional<Tag>> delete(K key) {
    return delete(key, DefaultConsistencyLevel.QUORUM, SESSIONS_TIMEOUT);
  }

  /** Completes with the version of the deletion, whether or not the key existed. */
  @Override
  public CompletableFuture<Optional<Tag>> delete(K key, WriteOptions options) {
    Objects.requireNonNull(options, "options");
    return delete(key, levelOf(options.consistency(), false), options.timeout());
  }

  private CompletableFuture<Optional<Tag>> delete(K key, ConsistencyLevel level, Duration timeout) {
    ByteBuffer its = columnOf(key);
    Tag tag;
    try {
      tag = clock.next(its);
    } catch (RefusedException e) {
      return CompletableFuture.failedFuture(e);
    }
    return typed(
        execute(delete.boundStatementBuilder(VersionClock.microsOf(tag), its), level, timeout)
            .thenApply(rows -> Optional.of(tag)),
        true);
  }

  /** Visits the table page by page, at {@code QUORUM}; the visitor runs on the common pool. */
  @Override
  public CompletableFuture<Long> forEach(BiConsumer<? super K, ? super Versioned<V>> visitor) {
    Objects.requireNonNull(visitor, "visitor");
    return scan(
        pages(selectAll),
        Optional.empty(),
        row -> {
          K key = keyOf(bytesOf(row.getByteBuffer(3)));
          Versioned<V> found = versioned(key, row);
          return found.value().map(value -> () -> visitor.accept(key, found));
        });
  }

  private K keyOf(byte[] bytes) {
    try {
      return keys.decode(bytes);
    } catch (RuntimeException e) {
      String hex = HexFormat.of().formatHex(bytes);
      throw new RefusedException("key 0x" + hex + " cannot be read: " + e, e);
    }
  }

  /** Reads all keys of the table, page by page. */
  @Override
  public CompletableFuture<Long> count() {
    // The server reads whole rows even for this query, so large values need small pages.
    return scan(pages(selectKeys), Optional.of(pages(selectAll)), CassandraKeyValue::counted);
  }

  /** Rows without a cell have only columns of other applications. */
  private static Optional<Runnable> counted(Row row) {
    return row.isNull(1) ? Optional.empty() : Optional.of(() -> {});
  }

  private CompletableFuture<Long> scan(
      TableScan.Pages pages, Optional<TableScan.Pages> samples, TableScan.RowReader reader) {
    return new TableScan(pages, samples, reader).run(session);
  }

  private TableScan.Pages pages(PreparedStatement select) {
    return (from, to, rows, state) ->
        execute(
            select
                .boundStatementBuilder()
                .setToken(0, from)
                .setToken(1, to)
                .setPageSize(rows)
                .setPagingState(state),
            DefaultConsistencyLevel.QUORUM,
            PAGE_TIMEOUT);
  }

  private static byte[] bytesOf(ByteBuffer column) {
    byte[] bytes = new byte[column.remaining()];
    column.get(bytes);
    return bytes;
  }

  private <T> CompletableFuture<T> typed(CompletionStage<T> outcome, boolean isWrite) {
    CompletableFuture<T> result = new DriverThreadFuture<>(session.getName());
    outcome.whenComplete((value, failure) -> {
      if (failure == null) {
        result.complete(value);
      } else {
        result.completeExceptionally(DriverFailureTranslator.of(failure, isWrite));
      }
    });
    return result;
  }

  /** Rejects further operations; the session stays open. */
  @Override
  public void close() {
    closed = true;
  }
}
