package io.quorate.consensus.store;

import io.quorate.consensus.raft.Read;
import java.util.HashMap;
import java.util.Map;
import java.util.TreeMap;

/**
 * The content of a store as a watcher outside knows it: it scans the store when its watch is ready,
 * and after each gap.
 */
final class WatchedContent {
  private final ConsistentStore<String, String> store;

  /** The newest known version of each key; deleted keys included. */
  private final Map<String, Long> versions = new HashMap<>();

  private final Map<String, String> values = new TreeMap<>();

  /** Increased by each gap, so that a scan from before it is ignored. */
  private int gaps;

  WatchedContent(ConsistentStore<String, String> store) {
    this.store = store;
    store.watch(WatchOptions.prefix("k"), this::changed).ready().thenRun(() -> scan(gaps));
  }

  private void changed(StoreEvent<String, String> event) {
    if (event instanceof StoreEvent.Put<String, String> put) {
      learn(put.key(), put.version(), put.value());
    } else if (event instanceof StoreEvent.Deleted<String, String> deleted) {
      learn(deleted.key(), deleted.version(), null);
    } else {
      gaps++;
      versions.clear();
      values.clear();
      scan(gaps);
    }
  }

  private void scan(int gap) {
    store
        .scan("k", "l", 1_000, Read.LINEARIZABLE)
        .whenComplete((scan, error) -> {
          if (gap != gaps) {
            return;
          }
          if (error != null) {
            scan(gap);
            return;
          }
          scan.items().forEach(item -> learn(item.key(), item.version(), item.value()));
        });
  }

  private void learn(String key, long version, String value) {
    if (version >= versions.getOrDefault(key, 0L)) {
      versions.put(key, version);
      if (value == null) {
        values.remove(key);
      } else {
        values.put(key, value);
      }
    }
  }

  Map<String, String> values() {
    return values;
  }
}
