package io.quorate.replication.scan;

import io.quorate.core.Clock;
import io.quorate.core.IndeterminateException;
import io.quorate.core.OperationException;
import io.quorate.core.RefusedException;
import io.quorate.core.future.FutureCombinators;
import io.quorate.replication.calls.StoreCallRunner;
import io.quorate.replication.local.store.Key;
import java.io.IOException;
import java.io.InputStream;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;

/**
 * Writes the contents of a {@link KeyValueBackupFormat} into a running store, some keys at a time:
 * the next ones are read after the previous ones have been acknowledged. Can be started by any
 * thread.
 */
public final class KeyValueRestore {
  private static final int ITEMS_AT_ONCE = 512;
  private static final int BYTES_AT_ONCE = 1 << 20;

  private final StoreCallRunner calls;
  private final Clock clock;
  private final Target target;

  public KeyValueRestore(StoreCallRunner calls, Clock clock, Target target) {
    this.calls = calls;
    this.clock = clock;
    this.target = target;
  }

  /** Writes one key like any other write of the store. Called on the store's event loop. */
  @FunctionalInterface
  public interface Target {
    CompletableFuture<?> write(Key key, byte[] value, Optional<Duration> timeToLive);
  }

  /** Reads {@code in} to the end of the backup; completes with the number of keys written. */
  public CompletableFuture<Long> from(InputStream in) {
    KeyValueBackupFormat.Reader reader = new KeyValueBackupFormat.Reader(in);
    return calls.begin(StoreCallRunner.NO_LIMIT, result -> next(reader, 0, result));
  }

  private record Batch(List<KeyValueBackupFormat.Item> items, boolean isLast) {}

  private void next(
      KeyValueBackupFormat.Reader reader, long count, CompletableFuture<Long> result) {
    if (result.isDone()) {
      return;
    }
    CompletableFuture<Batch> restored =
        calls
            .aside(StoreCallRunner.NO_LIMIT, "the stream", () -> read(reader))
            .thenCompose(batch -> {
              calls.takesEffect(result);
              return write(batch).thenApply(written -> batch);
            });
    FutureCombinators.onOutcome(
        restored,
        result,
        (batch, failure) -> {
          if (failure != null) {
            result.completeExceptionally(failureAfter(count, failure));
          } else if (batch.isLast) {
            result.complete(count + batch.items.size());
          } else {
            next(reader, count + batch.items.size(), result);
          }
        });
  }

  /** Damage that is found before the first write has no effect. */
  private static OperationException failureAfter(long count, Throwable cause) {
    return count == 0 && cause instanceof IOException
        ? new RefusedException(cause.getMessage(), cause)
        : new IndeterminateException(
            "restored " + count + " or more keys before this failure: " + cause.getMessage(),
            cause);
  }

  private Batch read(KeyValueBackupFormat.Reader reader) throws Exception {
    List<KeyValueBackupFormat.Item> items = new ArrayList<>();
    int bytes = 0;
    while (items.size() < ITEMS_AT_ONCE && bytes < BYTES_AT_ONCE) {
      KeyValueBackupFormat.Item item = reader.next();
      if (item == null) {
        return new Batch(items, true);
      }
      if (item.expiryMillis() == 0 || item.expiryMillis() > clock.wallMillis()) {
        items.add(item);
        bytes += item.value().length;
      }
    }
    return new Batch(items, false);
  }

  private CompletableFuture<Void> write(Batch batch) {
    List<CompletableFuture<?>> writes = new ArrayList<>();
    for (KeyValueBackupFormat.Item item : batch.items) {
      long leftMillis = Math.max(1, item.expiryMillis() - clock.wallMillis());
      writes.add(
          target.write(
              item.key(),
              item.value(),
              item.expiryMillis() == 0
                  ? Optional.empty()
                  : Optional.of(Duration.ofMillis(leftMillis))));
    }
    return FutureCombinators.all(writes);
  }
}
