package io.quorate.replication.quorum.core;

import io.quorate.replication.Tag;
import io.quorate.replication.clock.TagClock;
import io.quorate.replication.local.store.Key;
import java.util.LinkedHashMap;
import java.util.Map;

/**
 * Generates versions from one node's clock, newer than all known ones of the same key. Only
 * versions ahead of the clock are stored. For use by one thread.
 */
final class WriteVersionGenerator {
  private static final int MAX_AHEAD = 10_000;

  private final TagClock clock;
  private final Map<Key, Tag> ahead =
      new LinkedHashMap<>() {
        @Override
        protected boolean removeEldestEntry(Map.Entry<Key, Tag> eldest) {
          return size() > MAX_AHEAD;
        }
      };

  WriteVersionGenerator(TagClock clock) {
    this.clock = clock;
  }

  /** Records an existing version of the key. */
  void saw(Key key, Tag tag) {
    if (tag.time() > clock.reading() && tag.time() > Tag.timeOf(clock.wallMillis())) {
      ahead.merge(key, tag, (a, b) -> a.compareTo(b) > 0 ? a : b);
    }
  }

  /** Generates a new version of the key. */
  Tag next(Key key) {
    Tag seen = ahead.remove(key);
    Tag next = clock.now(seen == null ? Tag.NONE : seen);
    saw(key, next);
    return next;
  }
}
