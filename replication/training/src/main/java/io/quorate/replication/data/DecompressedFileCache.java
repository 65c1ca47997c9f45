package io.quorate.replication.data;

import java.io.ByteArrayInputStream;
import java.io.IOException;
import java.io.InputStream;
import java.util.Map;
import java.util.Optional;
import java.util.TreeMap;

/**
 * Keeps small files in gzip or UTF-16 decoded, so that a seek need not start at their first byte.
 * Thread-safe.
 */
final class DecompressedFileCache {
  private static final int MAX_BYTES = 64 << 20;

  private final Map<String, byte[]> contents = new TreeMap<>();

  /** The room that is left; 0 once a file has not fitted. */
  private int freeBytes;

  DecompressedFileCache(long maxBytes) {
    this.freeBytes = (int) Math.min(MAX_BYTES, maxBytes);
  }

  /** Reads {@code file} from {@code offset} on; empty if there is no room for the file. */
  synchronized Optional<InputStream> open(String file, long offset, ExampleFormat.Beginning whole)
      throws IOException {
    if (!contents.containsKey(file) && freeBytes > 0) {
      try (InputStream in = whole.open()) {
        byte[] content = in.readNBytes(freeBytes);
        freeBytes -= content.length;
        if (freeBytes > 0) {
          contents.put(file, content);
        }
      }
    }
    return Optional.ofNullable(contents.get(file))
        .filter(content -> offset <= content.length)
        .map(content -> new ByteArrayInputStream(content, (int) offset, content.length));
  }
}
