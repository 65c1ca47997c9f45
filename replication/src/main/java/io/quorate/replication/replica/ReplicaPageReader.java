package io.quorate.replication.replica;

import io.quorate.core.EventLoop;
import io.quorate.core.RefusedException;
import io.quorate.core.future.FailureInspector;
import io.quorate.replication.local.store.Cell;
import io.quorate.replication.local.store.Key;
import io.quorate.replication.local.store.Stored;
import io.quorate.replication.scan.KeyPageSource;
import io.quorate.replication.scan.KeyScanPage;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.TreeMap;
import java.util.concurrent.CompletableFuture;

/** Reads the keys of one replica in pages. Owned by the table's event loop. */
public final class ReplicaPageReader implements KeyPageSource {
  private static final int KEYS = 500;

  /** Values can be large, and a page is in memory as a whole. */
  private static final int KEYS_WITH_VALUES = 100;

  private static final long FULL_DISK_NANOS = 10_000_000_000L;

  private static final byte[] NO_VALUE = new byte[0];

  private final CellTable table;
  private final EventLoop loop;

  public ReplicaPageReader(CellTable table, EventLoop loop) {
    this.table = table;
    this.loop = loop;
  }

  @Override
  public CompletableFuture<KeyScanPage> page(int from, boolean withValues) {
    return page(from, table.rangeEnd(from, withValues ? KEYS_WITH_VALUES : KEYS), withValues);
  }

  /** Reads a page without values that ends at leaf {@code to} at the latest. */
  public CompletableFuture<KeyScanPage> keys(int from, int to) {
    return page(from, Math.min(to, table.rangeEnd(from, KEYS)), false);
  }

  private CompletableFuture<KeyScanPage> page(int from, int end, boolean withValues) {
    KeyScanPage page = new KeyScanPage(new ArrayList<>(), new TreeMap<>(), end);
    return table
        .keys()
        .shared(from, end)
        .thenCompose(listed -> {
          CompletableFuture<KeyScanPage> result = new CompletableFuture<>();
          if (withValues) {
            read(listed.stream().map(Stored::key).toList(), 0, page, result);
          } else {
            listed.forEach(
                held -> page.found().add(new KeyScanPage.Found(held.key(), withoutValue(held))));
            // Completes in a separate turn of the loop, so that other tasks can run.
            loop.execute(() -> result.complete(page));
          }
          return result;
        });
  }

  /** The metadata of a cell, without its value. */
  public static Cell withoutValue(Stored held) {
    return held.isTombstone()
        ? Cell.tombstone(held.tag())
        : Cell.value(held.tag(), held.expiryMillis(), NO_VALUE);
  }

  /** Reads keys one after the other: those in memory at once, others from the disk. */
  private void read(
      List<Key> keys, int from, KeyScanPage page, CompletableFuture<KeyScanPage> result) {
    for (int i = from; i < keys.size(); i++) {
      Key key = keys.get(i);
      CompletableFuture<Optional<Cell>> cell = table.read(key);
      if (!cell.isDone() || cell.isCompletedExceptionally()) {
        int after = i + 1;
        limitWait(cell, result);
        cell.whenComplete((its, failure) -> {
          if (failure == null) {
            its.ifPresent(held -> page.found().add(new KeyScanPage.Found(key, held)));
          } else {
            page.unreadable().put(key, FailureInspector.cause(failure).getMessage());
          }
          read(keys, after, page, result);
        });
        return;
      }
      cell.join().ifPresent(held -> page.found().add(new KeyScanPage.Found(key, held)));
    }
    loop.execute(() -> result.complete(page));
  }

  /** Reads one key. Fails instead of waiting for room on a full disk. */
  public CompletableFuture<Optional<Cell>> value(Key key) {
    CompletableFuture<Optional<Cell>> cell = table.read(key);
    if (cell.isDone()) {
      return cell;
    }
    CompletableFuture<Optional<Cell>> result = cell.copy();
    limitWait(cell, result);
    return result;
  }

  /** A read waits until its value is durable, which a full disk may postpone without limit. */
  private void limitWait(CompletableFuture<?> cell, CompletableFuture<?> result) {
    String reason = "a write waits for room on this node's disk; free some space, and try again";
    EventLoop.Timer limit =
        loop.schedule(
            FULL_DISK_NANOS,
            () -> {
              if (table.store().isWritable()) {
                limitWait(cell, result);
              } else {
                result.completeExceptionally(new RefusedException(reason));
              }
            });
    cell.whenComplete((its, failure) -> limit.cancel());
  }
}
