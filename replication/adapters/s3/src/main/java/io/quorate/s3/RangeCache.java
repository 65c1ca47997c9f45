package io.quorate.s3;

import java.io.IOException;
import java.io.RandomAccessFile;
import java.nio.file.FileStore;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Arrays;
import java.util.BitSet;
import java.util.Collections;
import java.util.HashMap;
import java.util.LinkedHashSet;
import java.util.Map;
import java.util.NavigableMap;
import java.util.Objects;
import java.util.Optional;
import java.util.Set;
import java.util.TreeMap;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Keeps ranges of objects in a temporary file of bounded size. Thread-safe.
 *
 * <p>Readers lease the ranges that they use. Only ranges without a lease are evicted, the least
 * recently used first. If leases fill the file, further ranges are refused and their readers go to
 * the bucket, so readers never evict each other's large downloads.
 */
final class RangeCache {
  private static final Logger log = LoggerFactory.getLogger(RangeCache.class);
  private static final int BLOCK_BYTES = 64 << 10;

  /** The limit for a directory whose files occupy memory. */
  private static final long MAX_TMPFS_BYTES = 256 << 20;

  /** One version of an object. Equal sources have equal bytes. */
  interface Source {
    byte[] fetch(long from, long to) throws IOException;
  }

  private final Path directory;
  private final long maxBytes;

  /** The ranges of each source by their first byte. They do not overlap. */
  private final Map<Source, NavigableMap<Long, Range>> ranges = new HashMap<>();

  /** The ranges without a lease, the least recently used first. */
  private final Set<Range> idle = new LinkedHashSet<>();

  private final BitSet usedBlocks = new BitSet();
  private int freeBlocks;
  private volatile boolean disabled;

  /** Null before the first lease. Unlike a channel, it survives the interrupt of a reader. */
  private RandomAccessFile file;

  RangeCache(Path directory, long maxBytes) {
    this.directory = directory;
    this.maxBytes = maxBytes;
    this.disabled = maxBytes < BLOCK_BYTES;
  }

  /** Leases the range that contains the byte {@code at}, if there is one. */
  synchronized Optional<Range> find(Source source, long at) {
    Map.Entry<Long, Range> before = rangesOf(source).floorEntry(at);
    if (disabled || before == null || before.getValue().to <= at) {
      return Optional.empty();
    }
    Range range = before.getValue();
    range.leases++;
    idle.remove(range);
    return Optional.of(range);
  }

  /**
   * As {@link #find}, or else adds a range that ends at {@code to} or at the next range. Its first
   * reader fetches it.
   *
   * @return empty if there is no room
   */
  synchronized Optional<Range> lease(Source source, long from, long to) {
    Optional<Range> known = find(source, from);
    if (known.isPresent() || !openFile()) {
      return known;
    }
    long end = Math.min(to, Objects.requireNonNullElse(rangesOf(source).higherKey(from), to));
    int[] blocks = new int[Math.toIntExact((end - from + BLOCK_BYTES - 1) / BLOCK_BYTES)];
    while (freeBlocks < blocks.length && !idle.isEmpty()) {
      evict(idle.iterator().next());
    }
    if (freeBlocks < blocks.length) {
      return Optional.empty();
    }
    for (int i = 0; i < blocks.length; i++) {
      blocks[i] = usedBlocks.nextClearBit(i == 0 ? 0 : blocks[i - 1]);
      usedBlocks.set(blocks[i]);
    }
    freeBlocks -= blocks.length;
    Range range = new Range(source, from, end, blocks);
    ranges.computeIfAbsent(source, first -> new TreeMap<>()).put(from, range);
    return Optional.of(range);
  }

  private NavigableMap<Long, Range> rangesOf(Source source) {
    return ranges.getOrDefault(source, Collections.emptyNavigableMap());
  }

  private void evict(Range range) {
    idle.remove(range);
    rangesOf(range.source).remove(range.from);
    if (rangesOf(range.source).isEmpty()) {
      ranges.remove(range.source);
    }
    Arrays.stream(range.blocks).forEach(usedBlocks::clear);
    freeBlocks += range.blocks.length;
  }

  private boolean openFile() {
    if (file == null && !disabled) {
      try {
        FileStore disk = Files.getFileStore(directory);
        long limit = disk.type().equals("tmpfs") ? Math.min(maxBytes, MAX_TMPFS_BYTES) : maxBytes;
        freeBlocks =
            (int)
                Math.min(
                    Integer.MAX_VALUE, Math.min(limit, disk.getUsableSpace() / 4) / BLOCK_BYTES);
        Path path = Files.createTempFile(directory, "quorate-s3-", ".cache");
        file = new RandomAccessFile(path.toFile(), "rw");
        // An unlinked file disappears even if the process is killed. Windows refuses to unlink it.
        if (!path.toFile().delete()) {
          path.toFile().deleteOnExit();
        }
      } catch (IOException e) {
        disable(e);
      }
    }
    return !disabled;
  }

  private void disable(IOException cause) {
    disabled = true;
    log.warn(
        "cache unusable, training data is read in small requests directory={} reason={}",
        directory,
        cause.toString());
  }

  private synchronized void store(int[] blocks, byte[] bytes) {
    try {
      for (int i = 0; i < blocks.length && !disabled; i++) {
        file.seek((long) blocks[i] * BLOCK_BYTES);
        file.write(bytes, i * BLOCK_BYTES, Math.min(BLOCK_BYTES, bytes.length - i * BLOCK_BYTES));
      }
    } catch (IOException e) {
      disable(e);
    }
  }

  private synchronized Optional<byte[]> load(long position, int length) {
    if (disabled) {
      return Optional.empty();
    }
    try {
      byte[] bytes = new byte[length];
      file.seek(position);
      file.readFully(bytes);
      return Optional.of(bytes);
    } catch (IOException e) {
      disable(e);
      return Optional.empty();
    }
  }

  /** Consecutive bytes of one source. */
  final class Range {
    private final Source source;
    private final long from;
    private final long to;
    private final int[] blocks;

    /** Guarded by the cache. */
    private int leases = 1;

    /** Guarded by this range, so that its readers share one download. */
    private boolean fetched;

    private Range(Source source, long from, long to, int[] blocks) {
      this.source = source;
      this.from = from;
      this.to = to;
      this.blocks = blocks;
    }

    long to() {
      return to;
    }

    /** Reads 1 to {@code wanted} bytes from {@code at} on; empty if the disk has failed. */
    synchronized Optional<byte[]> read(long at, int wanted) throws IOException {
      if (!fetched && !disabled) {
        store(blocks, source.fetch(from, to));
        fetched = true;
      }
      int block = blocks[(int) ((at - from) / BLOCK_BYTES)];
      int offset = (int) ((at - from) % BLOCK_BYTES);
      int length = (int) Math.min(to - at, Math.min(wanted, BLOCK_BYTES - offset));
      return load((long) block * BLOCK_BYTES + offset, length);
    }

    /** Ends one lease. */
    void release() {
      synchronized (RangeCache.this) {
        if (--leases == 0) {
          idle.add(this);
        }
      }
    }
  }
}
