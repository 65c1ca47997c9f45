package io.quorate.core.pubsub.host;

import io.quorate.core.codec.ByteReader;
import io.quorate.core.codec.ByteWriter;
import io.quorate.core.lsm.RunFile;
import io.quorate.core.lsm.RunFolder;
import io.quorate.core.pubsub.broker.protocol.BrokerHistory;
import io.quorate.core.storage.CorruptionException;
import io.quorate.core.storage.Storage;
import io.quorate.core.storage.StorageException;
import io.quorate.core.storage.StorageFile;
import java.nio.ByteBuffer;
import java.util.Comparator;
import java.util.LinkedHashMap;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.zip.CRC32C;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Stores blocks of messages in files, one after the other. Snapshots can refer to {@linkplain #seal
 * sealed} files; a starting broker deletes all others, since it gets their messages from the log.
 *
 * <p>A file ends with its last block, and is deleted once no snapshot refers to it. Retention
 * usually empties the oldest file by itself. Only if the files take more than twice the size of
 * their blocks do the last blocks of nearly empty files move to the newest file.
 */
public final class FileBrokerHistory implements BrokerHistory {
  private static final Logger log = LoggerFactory.getLogger(FileBrokerHistory.class);
  private static final long MIN_FILE_BYTES = 16L << 20;

  /** Files grow beyond the minimum so that there are not many more. */
  private static final int MAX_FILES = 512;

  /** Disk space reserved for the logs and snapshots of this node, which are essential. */
  private static final long RESERVED_BYTES = 256L << 20;

  /** While the disk has ample room, its free space is checked once for this many bytes. */
  private static final long MAX_UNCHECKED_BYTES = 1L << 20;

  /** Less space than this is not worth a snapshot. */
  private static final long MIN_WASTED_BYTES = 1L << 20;

  /** A snapshot that refers to the files is worth this fraction of their size. */
  private static final int WASTED_PART = 8;

  private static final int SPARSE = 4;
  private static final int MAX_NAME_BYTES = 64;

  private final RunFolder folder;
  private final Storage storage;

  /** True if snapshots refer to the files. */
  private boolean referring;

  private final Map<String, Segment> segments = new LinkedHashMap<>();

  /** The file for the next blocks; null if the next block begins one. */
  private Segment newest;

  /** The size of all blocks. */
  private long usedBytes;

  /** The size of all files in {@link #segments}. */
  private long fileBytes;

  /** The size of all files that were dropped so far. */
  private long droppedBytes;

  /** The part of {@link #droppedBytes} that a durable snapshot has freed. */
  private volatile long freedBytes;

  /** The free space beyond the reserve at the last check, and the bytes written since. */
  private long spareBytes;

  private long uncheckedBytes;
  private boolean failing;

  /** True from the warning about a failed write until the disk has ample room again. */
  private boolean reported;

  /** The failed sync of a file; null if there was none. */
  private volatile StorageException failedSync;

  /**
   * Creates a history.
   *
   * @param restored the files to which the restored snapshot refers
   * @param referring whether snapshots refer to the files, so that {@link #seal} is called for each
   */
  public FileBrokerHistory(RunFolder folder, List<RunFile> restored, boolean referring) {
    this.folder = folder;
    this.storage = folder.storage();
    this.referring = referring;
    for (RunFile file : restored) {
      segments.put(
          file.name(), new Segment(file.name(), storage.openToRead(path(file.name())), file));
      fileBytes += file.bytes();
    }
  }

  /** Lets the snapshots that begin from now on refer to the files. */
  public void beginReferring() {
    referring = true;
  }

  private String path(String name) {
    return folder.directory() + "/" + name;
  }

  /** One file. */
  private static final class Segment {
    final String name;
    final StorageFile file;
    final CRC32C crc = new CRC32C();
    final Set<Stored> blocks = new LinkedHashSet<>();
    long size;
    long usedBytes;

    /** Set when the file is complete. */
    volatile RunFile sealed;

    /** Used by the thread that writes snapshots. */
    boolean durable;

    /** Counts this object and the pinned blocks. */
    final AtomicInteger users = new AtomicInteger(1);

    Segment(String name, StorageFile file) {
      this.name = name;
      this.file = file;
    }

    Segment(String name, StorageFile file, RunFile restored) {
      this(name, file);
      this.size = restored.bytes();
      this.sealed = restored;
      this.durable = true;
    }

    boolean isSparse() {
      return usedBytes < size / SPARSE;
    }

    byte[] read(long position, int length, int crc) {
      byte[] bytes = new byte[length];
      int read = file.read(position, ByteBuffer.wrap(bytes));
      int found = crcOf(bytes, length);
      if (read != length || found != crc) {
        throw new CorruptionException(
            file.path(),
            position,
            String.format(
                Locale.ROOT,
                "%d bytes with checksum %08x expected, %d with %08x found",
                length,
                crc,
                read,
                found));
      }
      return bytes;
    }
  }

  /**
   * {@code text file | varint position | varint length | int32 crc} is the reference to a block.
   */
  private final class Stored implements Block {
    private final int length;
    private final int crc;
    private Segment segment;
    private long position;

    Stored(int length, int crc) {
      this.length = length;
      this.crc = crc;
    }

    @Override
    public byte[] read() {
      return segment.read(position, length, crc);
    }

    @Override
    public byte[] read(int offset, int partLength) {
      byte[] part = new byte[partLength];
      segment.file.read(position + offset, ByteBuffer.wrap(part));
      return part;
    }

    @Override
    public Pinned pin() {
      Segment pinned = segment;
      long at = position;
      boolean refers = referring;
      AtomicBoolean closed = new AtomicBoolean();
      pinned.users.incrementAndGet();
      return new Pinned() {
        @Override
        public byte[] read() {
          return pinned.read(at, length, crc);
        }

        @Override
        public boolean refer(ByteWriter out) {
          if (refers) {
            out.text(pinned.name).varint(at).varint(length).int32(crc);
          }
          return refers;
        }

        @Override
        public void close() {
          if (closed.compareAndSet(false, true)) {
            leave(pinned);
          }
        }
      };
    }

    @Override
    public void release() {
      Segment former = segment;
      former.blocks.remove(this);
      former.usedBytes -= length;
      usedBytes -= length;
      if (former == newest) {
        return;
      }
      if (former.blocks.isEmpty()) {
        drop(former);
      }
      if (former.isSparse() && fileBytes > 2 * usedBytes) {
        // One file at a time, since the commands of all topics wait for the move.
        segments.values().stream()
            .filter(each -> each != newest && each.isSparse())
            .min(Comparator.comparingLong(each -> each.usedBytes))
            .filter(each -> each.usedBytes < storage.usableBytes() - RESERVED_BYTES)
            .ifPresent(FileBrokerHistory.this::moveAll);
      }
    }
  }

  @Override
  public Block open(ByteReader reference) {
    String name = reference.text(MAX_NAME_BYTES, "file");
    Segment segment = segments.get(name);
    long position = reference.varint();
    long length = reference.varint();
    if (segment == null || position + length > segment.size) {
      throw reference.malformed(
          "messages at " + position + " to " + (position + length) + " of " + name);
    }
    Stored block = new Stored((int) length, reference.int32());
    put(block, segment, position);
    return block;
  }

  private void put(Stored block, Segment segment, long position) {
    block.segment = segment;
    block.position = position;
    segment.usedBytes += block.length;
    usedBytes += block.length;
    segment.blocks.add(block);
  }

  private static int crcOf(byte[] bytes, int length) {
    CRC32C crc = new CRC32C();
    crc.update(bytes, 0, length);
    return (int) crc.getValue();
  }

  @Override
  public Optional<Block> write(byte[] bytes, int length) {
    Stored block = new Stored(length, crcOf(bytes, length));
    try {
      uncheckedBytes += length;
      if (uncheckedBytes > MAX_UNCHECKED_BYTES || spareBytes < RESERVED_BYTES) {
        spareBytes = storage.usableBytes() - RESERVED_BYTES - length;
        uncheckedBytes = 0;
      }
      if (spareBytes < 0) {
        return noRoom("less than " + RESERVED_BYTES + " bytes are left for the log", null);
      }
      append(block, bytes);
      // Free space changes with each snapshot, so a disk near the reserve is reported only once.
      reported &= spareBytes < RESERVED_BYTES / 2;
    } catch (StorageException e) {
      return noRoom(e.getMessage(), e);
    }
    failing = false;
    return Optional.of(block);
  }

  private Optional<Block> noRoom(String why, StorageException cause) {
    failing = true;
    spareBytes = 0;
    if (!reported) {
      reported = true;
      log.warn(
          "messages not written to disk, they stay in the heap directory={} problem={}",
          folder.directory(),
          why,
          cause);
    }
    return Optional.empty();
  }

  private void append(Stored block, byte[] bytes) {
    if (newest == null || newest.size >= Math.max(MIN_FILE_BYTES, usedBytes / MAX_FILES)) {
      if (!storage.exists(folder.directory())) {
        // Syncs directories, for which the commands of all topics would wait at each new file.
        storage.createDirectories(folder.directory());
      }
      String name = folder.newFile();
      Segment next = new Segment(name, storage.create(path(name)));
      complete();
      newest = next;
      segments.put(name, next);
    }
    newest.file.write(newest.size, ByteBuffer.wrap(bytes, 0, block.length));
    newest.crc.update(bytes, 0, block.length);
    put(block, newest, newest.size);
    newest.size += block.length;
    fileBytes += block.length;
  }

  /** Writes no more to the newest file. */
  private void complete() {
    Segment last = newest;
    newest = null;
    if (last != null) {
      last.sealed = new RunFile(last.name, last.size, (int) last.crc.getValue());
      if (last.blocks.isEmpty()) {
        drop(last);
      }
    }
  }

  /** The files of one moment, which are kept until a later snapshot is durable. */
  public final class Sealed {
    private final List<Segment> segmentsThen = List.copyOf(segments.values());
    private final long snapshot =
        folder.beginSnapshot(segmentsThen.stream().map(segment -> segment.name).toList());

    private final long droppedThen = droppedBytes;

    private Sealed() {}

    public List<RunFile> files() {
      return segmentsThen.stream().map(segment -> segment.sealed).toList();
    }

    /** Makes the files durable. Blocks; called by the thread that writes snapshots. */
    public void force() {
      for (Segment each : segmentsThen) {
        if (!each.durable) {
          try (StorageFile file = storage.open(path(each.name))) {
            // A failed write may have left something.
            file.truncate(each.sealed.bytes());
            force(file);
          }
          each.durable = true;
        }
      }
      storage.syncDirectory(folder.directory());
    }

    private void force(StorageFile file) {
      try {
        file.force(true);
      } catch (StorageException e) {
        failedSync = e;
        throw e;
      }
    }

    /** Called once the snapshot is durable, so that files of earlier ones can be deleted. */
    public void durable() {
      folder.durable(snapshot);
      freedBytes = droppedThen;
    }
  }

  /** Completes all files for a snapshot of the present state. */
  public Sealed seal() {
    complete();
    // A restored file has no blocks if the snapshot contained copies of them.
    empty().forEach(this::drop);
    return new Sealed();
  }

  private List<Segment> empty() {
    return segments.values().stream().filter(segment -> segment.blocks.isEmpty()).toList();
  }

  /** Returns whether a snapshot would free enough space to be worth its cost. */
  public boolean wantsSnapshot() {
    long wasted = droppedBytes - freedBytes + empty().stream().mapToLong(each -> each.size).sum();
    return wasted >= Math.max(MIN_WASTED_BYTES, referring ? usedBytes / WASTED_PART : usedBytes);
  }

  /** Returns whether there is a file with blocks, or for the next ones. */
  public boolean hasFiles() {
    return !segments.isEmpty();
  }

  /**
   * Throws if the sync of a file has failed. No later snapshot can include that file, so its owner
   * must stop; the next start writes the messages again from the log.
   */
  public void requireIntact() {
    StorageException failure = failedSync;
    if (failure != null) {
      throw new StorageException(
          "messages could not be synced; check the device and restart the node, which restores"
              + " them from its log: "
              + failure.getMessage(),
          failure);
    }
  }

  /** Returns whether the last block could not be written. */
  public boolean isFailing() {
    return failing;
  }

  /** Moves the few remaining blocks in {@code sparse} to the newest file. */
  private void moveAll(Segment sparse) {
    for (Stored each : List.copyOf(sparse.blocks)) {
      try {
        append(each, each.read());
      } catch (StorageException e) {
        // The block stays in its file; the next release tries again.
        log.debug("message block not moved file={}", sparse.name, e);
        return;
      }
      sparse.blocks.remove(each);
      sparse.usedBytes -= each.length;
      usedBytes -= each.length;
    }
    drop(sparse);
  }

  private void drop(Segment segment) {
    segments.remove(segment.name);
    fileBytes -= segment.size;
    droppedBytes += segment.size;
    leave(segment);
  }

  /** Any thread: the last user closes the file, which is then unused. */
  private void leave(Segment segment) {
    if (segment.users.decrementAndGet() == 0) {
      segment.file.close();
      folder.unused(segment.sealed);
    }
  }

  @Override
  public void close() {
    complete();
    List.copyOf(segments.values()).forEach(this::drop);
  }
}
