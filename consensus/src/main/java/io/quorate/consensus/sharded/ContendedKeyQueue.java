package io.quorate.consensus.sharded;

import io.quorate.consensus.store.Kept;
import io.quorate.core.EventLoop;
import io.quorate.core.RefusedException;
import io.quorate.core.Registration;
import java.time.Duration;
import java.util.Optional;
import java.util.SortedMap;
import java.util.TreeMap;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.atomic.AtomicBoolean;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Serves the transactions that contend for a key in the order of their arrival. They wait in a
 * queue at the leader of the key's shard. A turn only reduces conflicts: safety never depends on
 * it. Thread-safe.
 */
final class ContendedKeyQueue {
  /** The longest wait for a turn. */
  static final Duration TIMEOUT = Duration.ofMinutes(2);

  private static final Logger log = LoggerFactory.getLogger(ContendedKeyQueue.class);

  /** The time after which the turn of a dead caller ends. */
  private static final Duration TTL = Duration.ofSeconds(3);

  /**
   * The time after which a turn ends even if its transaction has not, since functions may block.
   */
  private static final Duration MAX_TURN = Duration.ofSeconds(15);

  private final ShardContext shards;

  /** The number of this node's transactions that have or await the turn at each key. */
  private final SortedMap<byte[], Integer> contended = new TreeMap<>(TransactionCommitter.ORDER);

  ContendedKeyQueue(ShardContext shards) {
    this.shards = shards;
  }

  /** Returns a key of {@code footprint} for which transactions of this node are queued. */
  synchronized Optional<byte[]> contendedKey(TransactionFootprint footprint) {
    return contended.isEmpty()
        ? Optional.empty()
        : footprint.keys().keySet().stream().filter(contended::containsKey).findFirst();
  }

  /**
   * Waits for the turn at {@code key}. Completes without one if the shard cannot grant it, for
   * example because its disk is full.
   *
   * @return ends the turn; fails with a {@link RefusedException} if the line is too long
   */
  CompletableFuture<Registration> await(byte[] key) {
    count(key, 1);
    // The first request does not wait, so that it reports a shard that accepts no writes.
    return CompletableFuture.completedFuture(Duration.ZERO)
        .thenCompose(atOnce -> take(key, atOnce))
        .thenCompose(
            free -> free.isPresent() ? CompletableFuture.completedFuture(free) : take(key, TIMEOUT))
        .handle((taken, failure) -> {
          if (failure == null && taken.isPresent()) {
            return hold(key, taken.get());
          }
          count(key, -1);
          if (failure == null) {
            throw new RefusedException(
                "transaction not committed: it has waited for "
                    + TIMEOUT
                    + " behind other transactions on one of its keys");
          }
          log.debug("transaction continues without a turn", failure);
          return () -> {};
        });
  }

  private CompletableFuture<Optional<Kept>> take(byte[] key, Duration timeout) {
    return shards.of(key).keepIfAbsent(ShardKeyFormat.turn(key), new byte[0], TTL, timeout);
  }

  private Registration hold(byte[] key, Kept turn) {
    AtomicBoolean ended = new AtomicBoolean();
    Runnable end =
        () -> {
          if (ended.compareAndSet(false, true)) {
            turn.close();
            count(key, -1);
          }
        };
    EventLoop.Timer limit = shards.scope().schedule(MAX_TURN.toNanos(), end);
    return () -> {
      limit.cancel();
      end.run();
    };
  }

  private synchronized void count(byte[] key, int change) {
    contended.merge(key, change, (before, more) -> before + more == 0 ? null : before + more);
  }
}
