package io.quorate.replication.local.store;

import io.quorate.core.EventLoop;
import io.quorate.core.lsm.RunFile;
import io.quorate.core.storage.Storage;
import java.util.ArrayList;
import java.util.Iterator;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Executor;
import java.util.function.Predicate;

/** Saves a {@link HeapIndex} as an {@link IndexSnapshot}. */
record HeapIndexPersistence(
    HeapIndex index, Storage storage, String directory, EventLoop loop, Executor writer)
    implements LogIndexPersistence {
  private static final int ENTRIES_PER_TURN = 5_000;

  @Override
  public Optional<Position> load(Predicate<Position> isReachable) {
    deleteDiskIndex();
    return IndexSnapshot.load(storage, directory, isReachable, index::put, index::clear);
  }

  /** Deletes the files that the store had while its index was on disk. */
  private void deleteDiskIndex() {
    storage.delete(directory + "/" + SavedIndex.FILE);
    storage.list(directory).stream()
        .filter(RunFile::isName)
        .forEach(name -> storage.delete(directory + "/" + name));
  }

  @Override
  public boolean isDue() {
    return false;
  }

  @Override
  public CompletableFuture<Runnable> capture(Position position) {
    CompletableFuture<Runnable> captured = new CompletableFuture<>();
    gather(position, index.iterator(), new ArrayList<>((int) index.totals().keys()), captured);
    return captured;
  }

  /** Gathers all entries, some in each turn of the loop. */
  private void gather(
      Position position,
      Iterator<Entry> rest,
      List<Entry> entries,
      CompletableFuture<Runnable> captured) {
    for (int i = 0; i < ENTRIES_PER_TURN && rest.hasNext(); i++) {
      entries.add(rest.next());
    }
    if (rest.hasNext()) {
      loop.execute(() -> gather(position, rest, entries, captured));
    } else {
      captured.complete(() -> IndexSnapshot.write(storage, directory, position, entries));
    }
  }

  @Override
  public void discard() {}

  @Override
  public void close() {}
}
