package io.quorate.replication.replica;

import io.quorate.replication.local.store.Cell;
import io.quorate.replication.local.store.Key;
import java.util.Iterator;
import java.util.LinkedHashMap;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.function.Function;

/**
 * Begins the reads of a transfer's next cells early, so that each cell does not wait for its own
 * round trip to the disk's thread. A cell may therefore be older than the call that returns it.
 * Owned by the event loop.
 */
public final class CellReadAhead {
  private static final int MAX_CELLS = 32;
  private static final int MAX_BYTES = 512 << 10;

  private final Function<Key, CompletableFuture<Optional<Cell>>> reader;
  private final Map<Key, CompletableFuture<Optional<Cell>>> begun = new LinkedHashMap<>();

  /** Follows larger values at once, and smaller ones gradually. */
  private int cellBytes = MAX_BYTES;

  /** The futures of {@code reader} complete on the loop. */
  public CellReadAhead(Function<Key, CompletableFuture<Optional<Cell>>> reader) {
    this.reader = reader;
  }

  /** Creates a reader for other keys, which begins with this one's estimate of their size. */
  CellReadAhead successor() {
    CellReadAhead next = new CellReadAhead(reader);
    next.cellBytes = cellBytes;
    return next;
  }

  /** Reads {@code key}; the caller will probably ask for {@code following} next. */
  public CompletableFuture<Optional<Cell>> read(Key key, Iterable<Key> following) {
    CompletableFuture<Optional<Cell>> early = begun.remove(key);
    if (early == null) {
      begun.clear();
    }
    CompletableFuture<Optional<Cell>> cell = early == null ? reader.apply(key) : early;
    int cells = Math.min(MAX_CELLS, MAX_BYTES / cellBytes);
    if (begun.size() <= cells / 2) {
      Iterator<Key> next = following.iterator();
      for (int i = 0; i < cells && next.hasNext() && begun.size() < MAX_CELLS; i++) {
        begun.computeIfAbsent(next.next(), reader);
      }
    }
    return cell.thenApply(this::measured);
  }

  private Optional<Cell> measured(Optional<Cell> cell) {
    cell.ifPresent(its -> cellBytes = Math.max(1 + its.value().length, cellBytes / 4));
    return cell;
  }

  /** Discards the cells that have been read early. */
  public void clear() {
    begun.clear();
  }
}
