package io.quorate.consensus.sharded;

import io.quorate.core.EventLoop;
import io.quorate.core.Registration;
import java.nio.ByteBuffer;
import java.time.Duration;
import java.util.concurrent.CompletableFuture;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Shows that the caller of a slow transaction is alive, by a key with a short time to live in the
 * home shard. A {@link LockSweeper} aborts no transaction that has this key. Most transactions end
 * before their first heartbeat. Thread-safe.
 */
final class TransactionHeartbeat implements Registration {
  private static final Logger log = LoggerFactory.getLogger(TransactionHeartbeat.class);
  private static final long FIRST_NANOS = 1_000_000_000;
  private static final long PERIOD_NANOS = 500_000_000;
  private static final Duration TTL = Duration.ofSeconds(2);

  /** Limits the heartbeats to about a minute, since a function may block for ever. */
  private static final int MAX_BEATS = 120;

  /** Serves 0.4.0 alone, which waits a minute for a transaction whose id begins otherwise. */
  private static final int MARK = 0x62656174;

  private final ShardContext shards;
  private final int home;
  private final byte[] id;
  private volatile EventLoop.Timer next;
  private volatile boolean closed;

  private TransactionHeartbeat(ShardContext shards, int home, byte[] id) {
    this.shards = shards;
    this.home = home;
    this.id = id;
  }

  /** Turns random bytes into the id of a transaction with heartbeats. */
  static void mark(byte[] id) {
    ByteBuffer.wrap(id).putInt(MARK);
  }

  /** Begins the heartbeats of the transaction {@code id}. */
  static Registration begin(ShardContext shards, int home, byte[] id) {
    TransactionHeartbeat heartbeat = new TransactionHeartbeat(shards, home, id);
    heartbeat.next = shards.scope().later(FIRST_NANOS, () -> heartbeat.beat(1));
    return heartbeat;
  }

  private void beat(int number) {
    if (closed || number > MAX_BEATS) {
      return;
    }
    next = shards.scope().later(PERIOD_NANOS, () -> beat(number + 1));
    CompletableFuture.completedFuture(ShardKeyFormat.heartbeat(id))
        .thenCompose(
            key -> shards.get(home).transaction().evenIfFull().put(key, new byte[0], TTL).commit())
        .exceptionally(failure -> {
          log.debug("heartbeat of a transaction not written shard={}", home, failure);
          return null;
        });
  }

  @Override
  public void close() {
    closed = true;
    next.cancel();
  }
}
