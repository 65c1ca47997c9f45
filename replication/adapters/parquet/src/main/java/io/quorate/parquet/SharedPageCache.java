package io.quorate.parquet;

import java.io.IOException;
import java.lang.ref.WeakReference;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.ConcurrentHashMap;

/**
 * The dictionaries and pages of one file, by their offsets. Readers at several places of a row
 * group share them. They are held weakly, so they need no memory limit. Thread-safe.
 */
final class SharedPageCache {
  private static final int MIN_SWEEP_SIZE = 1_024;

  /** Decodes a page. The result must be thread-safe. */
  interface Decoder<T> {
    T decode() throws IOException;
  }

  private record Key(long offset, Class<?> type) {}

  private final Map<Key, WeakReference<Object>> pages = new ConcurrentHashMap<>();
  private volatile int sweepSize = MIN_SWEEP_SIZE;

  <T> Optional<T> find(long offset, Class<T> type) {
    return Optional.ofNullable(pages.get(new Key(offset, type)))
        .map(WeakReference::get)
        .map(type::cast);
  }

  <T> T get(long offset, Class<T> type, Decoder<T> decoder) throws IOException {
    Optional<T> known = find(offset, type);
    if (known.isPresent()) {
      return known.get();
    }
    T decoded = decoder.decode();
    pages.put(new Key(offset, type), new WeakReference<>(decoded));
    if (pages.size() > sweepSize) {
      pages.values().removeIf(page -> page.refersTo(null));
      sweepSize = Math.max(MIN_SWEEP_SIZE, 2 * pages.size());
    }
    return decoded;
  }
}
