package io.quorate.replication.local.store;

import io.quorate.core.EventLoop;
import io.quorate.core.storage.StorageException;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.Deque;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.Executor;
import java.util.function.Consumer;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Looks up index entries on disk in batches, before they are needed, so that the event loop does
 * not wait. Tasks for one key run in the order in which they came. Belongs to the loop.
 */
final class IndexLookupQueue {
  private static final Logger log = LoggerFactory.getLogger(IndexLookupQueue.class);
  private static final int KEYS_AT_ONCE = 256;

  private final DiskIndex index;
  private final ValueCache cache;
  private final Executor reads;
  private final EventLoop loop;
  private final Consumer<StorageException> onFailure;

  /** The tasks of each key that is being looked up, or will be. */
  private final Map<Key, Deque<Runnable>> waiting = new HashMap<>();

  /** Keys whose lookup has not begun. */
  private final Deque<Key> next = new ArrayDeque<>();

  private boolean isReading;

  /**
   * Creates the lookups of one index.
   *
   * @param onFailure receives failures to read the index, before the tasks for the same keys run
   */
  IndexLookupQueue(
      DiskIndex index,
      ValueCache cache,
      Executor reads,
      EventLoop loop,
      Consumer<StorageException> onFailure) {
    this.index = index;
    this.cache = cache;
    this.reads = reads;
    this.loop = loop;
    this.onFailure = onFailure;
  }

  /** As {@link LocalStore#whenFound}. */
  void whenFound(Key key, Runnable then) {
    Deque<Runnable> tasks = waiting.get(key);
    if (tasks != null) {
      tasks.add(then);
    } else if (cache.find(key) != null || index.findAtOnce(key)) {
      then.run();
    } else {
      waiting.put(key, new ArrayDeque<>(List.of(then)));
      next.add(key);
      read();
    }
  }

  private void read() {
    if (isReading || next.isEmpty()) {
      return;
    }
    isReading = true;
    List<Key> keys = new ArrayList<>();
    while (keys.size() < KEYS_AT_ONCE && !next.isEmpty()) {
      keys.add(next.poll());
    }
    DiskIndex.Lookup lookup = index.lookup();
    reads.execute(() -> {
      List<DiskIndex.Found> found = new ArrayList<>();
      try (lookup) {
        keys.forEach(key -> found.add(lookup.find(key)));
      } catch (StorageException e) {
        loop.execute(() -> onFailure.accept(e));
      }
      loop.execute(() -> found(keys, found));
    });
  }

  private void found(List<Key> keys, List<DiskIndex.Found> found) {
    isReading = false;
    for (int i = 0; i < keys.size(); i++) {
      Key key = keys.get(i);
      if (i < found.size() && !index.remember(found.get(i))) {
        next.add(key);
        continue;
      }
      Deque<Runnable> tasks = waiting.get(key);
      while (!tasks.isEmpty()) {
        run(tasks.poll());
      }
      waiting.remove(key);
    }
    read();
  }

  private void run(Runnable task) {
    try {
      task.run();
    } catch (RuntimeException e) {
      log.warn("operation failed after its key was found", e);
    }
  }
}
