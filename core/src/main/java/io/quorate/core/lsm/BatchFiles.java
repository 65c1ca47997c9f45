package io.quorate.core.lsm;

import io.quorate.core.storage.StorageException;
import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.Collection;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.WeakHashMap;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Files that a log shares with its state, so that large batches are written only once. The log
 * stores the {@link FileExtent} of a batch in place of its bytes. The state {@linkplain #find
 * finds} the bytes of a command in these files, and refers to them instead of copying them.
 *
 * <p>Each extent {@linkplain RunFolder#hold holds} its file until the log releases it. Thread-safe,
 * but only one thread at a time may {@link #write}.
 */
public final class BatchFiles {
  private static final Logger log = LoggerFactory.getLogger(BatchFiles.class);

  /** Disk space reserved for the logs and snapshots of this node, which are essential. */
  public static final long RESERVED_BYTES = 256L << 20;

  /** The size at which the next file begins, unless the state asks for larger ones. */
  public static final long MIN_FILE_BYTES = 16L << 20;

  /** While the disk has ample room, its free space is checked once for this many bytes. */
  public static final long MAX_UNCHECKED_BYTES = 1L << 20;

  /** A part of an array that belongs to a batch. It must not keep that array in the heap. */
  public static final class Slice {
    private final int from;
    private final int to;

    /** The slice of the same array in an earlier batch; null if there is none. */
    private final Slice earlier;

    /** Set before {@link #file}. */
    private long position;

    private volatile BatchFile file;

    private Slice(int from, int to, Slice earlier) {
      this.from = from;
      this.to = to;
      this.earlier = earlier;
    }

    /** The file in which the bytes are durable; empty if they are not, or not yet. */
    public Optional<BatchFile> file() {
      return Optional.ofNullable(file);
    }

    /** The position in the {@link #file} of the byte at {@code index} of the array. */
    public long positionOf(int index) {
      return position + index - from;
    }
  }

  /** A batch of {@code length} bytes that is about to be written, with a slice for each piece. */
  public record Batch(List<ByteBuffer> pieces, List<Slice> slices, int length) {}

  private final RunFolder folder;

  /** The latest slice of each array, by the identity of that array. Guarded by its own monitor. */
  private final Map<byte[], Slice> slices = new WeakHashMap<>();

  private volatile boolean isWanted;
  private volatile long fileBytes = MIN_FILE_BYTES;

  /** The file for the next batches; null before the first. */
  private BatchFile newest;

  /** The bytes that may be written before the free space is checked again. */
  private long allowedBytes;

  private boolean failing;

  /** From now on, {@code folder} keeps all batch files until the log is {@link #recovered}. */
  public BatchFiles(RunFolder folder) {
    this.folder = folder;
    folder.suspendDeletion();
  }

  /** Sets whether the state would refer to further batches. */
  public void want(boolean wanted) {
    isWanted = wanted;
  }

  public boolean isWanted() {
    return isWanted;
  }

  /** Lets files grow to {@code bytes}, so that a large state has not too many. */
  public void growTo(long bytes) {
    fileBytes = bytes;
  }

  /** Holds the files of all extents that the log had at its start. Does not block. */
  public void recovered(Collection<FileExtent> extents) {
    extents.forEach(extent -> folder.hold(extent.name()));
    folder.resumeDeletion();
  }

  /**
   * Releases extents to which the log will never refer again, even after a crash. Does not block.
   */
  public void release(Collection<FileExtent> extents) {
    extents.forEach(extent -> folder.release(extent.name()));
  }

  /**
   * Announces a batch, so that {@link #find} knows its bytes. Does not block.
   *
   * @param pieces wrap whole arrays, whose bytes between position and limit never change
   */
  public Batch announce(ByteBuffer[] pieces) {
    List<Slice> own = new ArrayList<>(pieces.length);
    int length = 0;
    synchronized (slices) {
      for (ByteBuffer piece : pieces) {
        Slice slice = new Slice(piece.position(), piece.limit(), slices.get(piece.array()));
        slices.put(piece.array(), slice);
        own.add(slice);
        length += piece.remaining();
      }
    }
    return new Batch(List.of(pieces), own, length);
  }

  /** The slice of an announced batch that has {@code length} bytes of this very array. */
  public Optional<Slice> find(byte[] array, int from, int length) {
    Slice slice;
    synchronized (slices) {
      slice = slices.get(array);
    }
    while (slice != null && (from < slice.from || from + length > slice.to)) {
      slice = slice.earlier;
    }
    return Optional.ofNullable(slice);
  }

  /**
   * Makes {@code batches} durable with one sync. Blocks.
   *
   * @return the extent of each batch; none if the disk is nearly full or has failed, so that the
   *     log must store the bytes itself
   */
  public List<FileExtent> write(List<Batch> batches) {
    try {
      if (!hasRoom(batches.stream().mapToLong(Batch::length).sum())) {
        return List.of();
      }
      boolean mayGrow =
          newest != null && newest.bytes() < fileBytes && folder.holdIfHeld(newest.name());
      List<FileExtent> extents = mayGrow ? appendAndRelease(batches) : List.of();
      if (extents.isEmpty()) {
        newest = new BatchFile(folder, folder.newBatchFile());
        extents = appendAndRelease(batches);
      }
      failing = false;
      return extents;
    } catch (StorageException e) {
      if (!failing) {
        log.warn("batch file not written, the log takes its batches directory={}", directory(), e);
      }
      failing = true;
      allowedBytes = 0;
      return List.of();
    }
  }

  private String directory() {
    return folder.directory;
  }

  private boolean hasRoom(long bytes) {
    if (bytes > allowedBytes) {
      long spareBytes = folder.storage.usableBytes() - RESERVED_BYTES;
      allowedBytes = Math.min(spareBytes, bytes + MAX_UNCHECKED_BYTES);
    }
    allowedBytes -= bytes;
    return allowedBytes >= 0;
  }

  /** Appends to the newest file, and releases the caller's hold of it. */
  private List<FileExtent> appendAndRelease(List<Batch> batches) {
    try {
      List<FileExtent> extents = newest.append(batches);
      for (int i = 0; i < extents.size(); i++) {
        folder.hold(newest.name());
        long position = extents.get(i).position();
        for (Slice slice : batches.get(i).slices()) {
          slice.position = position;
          slice.file = newest;
          position += slice.to - slice.from;
        }
      }
      return extents;
    } finally {
      folder.release(newest.name());
    }
  }
}
