package io.quorate.redis;

import io.lettuce.core.ScriptOutputType;
import io.lettuce.core.SetArgs;
import io.lettuce.core.api.StatefulConnection;
import io.lettuce.core.api.StatefulRedisConnection;
import io.lettuce.core.cluster.api.StatefulRedisClusterConnection;
import io.lettuce.core.cluster.api.async.RedisClusterAsyncCommands;
import io.lettuce.core.codec.RedisCodec;
import io.quorate.resilience.SecondLevel;
import java.nio.charset.StandardCharsets;
import java.time.Duration;
import java.util.List;
import java.util.Objects;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.function.Function;

/**
 * Redis as the second level of a {@code StaleCache}, shared by all processes that use the same
 * prefix. The caller owns and closes the connection, which may serve many caches.
 *
 * <p>Configure the client to reject commands while it is disconnected ({@code
 * DisconnectedBehavior}); otherwise old commands reach Redis after it reconnects. A value that
 * cannot be decoded counts as absent.
 *
 * <p>A write is one {@code SET}, and a read is one script. Failed changes are repeated as removals.
 * If more than 100,000 keys wait for that, the cache logs a warning, and ignores Redis until all
 * values of that time have expired.
 *
 * <p>Use a key codec with UTF-8: keys that the codec cannot represent are cached in memory only.
 * Give a cache with a slow decoder a connection of its own. In a Redis Cluster, a miss on a failed
 * node waits for the whole time limit of the second level.
 *
 * @param <V> the type of values, never null
 */
public final class RedisLevel<V> implements SecondLevel<String, V> {
  /**
   * Reads the value and its remaining time atomically: between two commands another process could
   * write, and the old value would seem as young as the new one. A key of another type, such as a
   * hash, counts as absent. Each read sends and hashes the script, so it is short and encoded once.
   */
  private static final byte[] GET =
      ("local v=redis.pcall('GET',KEYS[1]) "
              + "if type(v)=='table' then "
              + "if not v.err:find('WRONGTYPE') then return v end "
              + "v=false end "
              + "return {v,redis.call('PTTL',KEYS[1])}")
          .getBytes(StandardCharsets.US_ASCII);

  private static final long NANOS_PER_MILLI = 1_000_000;
  private static final char MAX_ASCII = 127;

  private final StatefulConnection<String, byte[]> connection;
  private final RedisClusterAsyncCommands<String, byte[]> redis;
  private final String prefix;
  private final Function<? super V, byte[]> encode;
  private final Function<byte[], ? extends V> decode;

  /**
   * Creates a level that stores values under {@code prefix} and their keys.
   *
   * @param prefix such as {@code users:}; different for each cache
   * @param decode may throw if it does not know the bytes. Runs on the client's thread, so it must
   *     not block
   */
  public RedisLevel(
      StatefulRedisConnection<String, byte[]> connection,
      String prefix,
      Function<? super V, byte[]> encode,
      Function<byte[], ? extends V> decode) {
    this(connection, connection.async(), prefix, encode, decode);
  }

  /**
   * Creates a level that stores values in a Redis Cluster. Keep the client's default {@code
   * DisconnectedBehavior}: otherwise it rejects the first commands to each node.
   */
  public RedisLevel(
      StatefulRedisClusterConnection<String, byte[]> connection,
      String prefix,
      Function<? super V, byte[]> encode,
      Function<byte[], ? extends V> decode) {
    this(connection, connection.async(), prefix, encode, decode);
  }

  private RedisLevel(
      StatefulConnection<String, byte[]> connection,
      RedisClusterAsyncCommands<String, byte[]> redis,
      String prefix,
      Function<? super V, byte[]> encode,
      Function<byte[], ? extends V> decode) {
    this.connection = connection;
    this.redis = redis;
    this.prefix = Objects.requireNonNull(prefix, "prefix");
    this.encode = Objects.requireNonNull(encode, "encode");
    this.decode = Objects.requireNonNull(decode, "decode");
  }

  /** Creates a level for strings, in UTF-8. */
  public static RedisLevel<String> ofText(
      StatefulRedisConnection<String, byte[]> connection, String prefix) {
    return new RedisLevel<>(
        connection,
        prefix,
        text -> text.getBytes(StandardCharsets.UTF_8),
        bytes -> new String(bytes, StandardCharsets.UTF_8));
  }

  @Override
  public CompletionStage<Optional<Held<V>>> get(String key) {
    if (!isEncodable(key)) {
      return CompletableFuture.completedFuture(Optional.empty());
    }
    return redis
        .<List<Object>>eval(GET, ScriptOutputType.MULTI, prefix + key)
        .thenApply(found -> held((byte[]) found.get(0), (Long) found.get(1)));
  }

  @Override
  public CompletionStage<?> put(String key, V value, Duration timeToLive) {
    if (!isEncodable(key)) {
      return CompletableFuture.completedFuture(null);
    }
    long millis = (timeToLive.toNanos() + NANOS_PER_MILLI - 1) / NANOS_PER_MILLI;
    // The client would store null as an empty value.
    byte[] bytes = Objects.requireNonNull(encode.apply(value), "encode returned null");
    return redis.set(prefix + key, bytes, SetArgs.Builder.px(millis));
  }

  @Override
  public CompletionStage<?> invalidate(String key) {
    return isEncodable(key) ? redis.unlink(prefix + key) : CompletableFuture.completedFuture(null);
  }

  /**
   * The client's codec writes "?" for a character that its charset lacks, and for half of a
   * surrogate pair. Such a key would get the value of another one, so it is not shared.
   */
  private boolean isEncodable(String key) {
    for (int i = 0; i < key.length(); i++) {
      if (key.charAt(i) > MAX_ASCII) {
        RedisCodec<String, byte[]> codec = connection.getCodec();
        return key.equals(codec.decodeKey(codec.encodeKey(key)));
      }
    }
    return true;
  }

  /** A key without an expiry was not written here, so its age is unknown. */
  private Optional<Held<V>> held(byte[] value, long remainingMillis) {
    if (value == null || remainingMillis < 0) {
      return Optional.empty();
    }
    try {
      return Optional.of(new Held<>(decode.apply(value), Duration.ofMillis(remainingMillis)));
    } catch (RuntimeException e) {
      // Another version of the application may have written the value; this one reloads it.
      return Optional.empty();
    }
  }
}
