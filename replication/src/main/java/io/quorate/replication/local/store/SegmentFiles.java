package io.quorate.replication.local.store;

import io.quorate.core.codec.ByteReader;
import io.quorate.core.codec.MalformedException;
import io.quorate.core.storage.CorruptionException;
import io.quorate.core.storage.NoSpaceException;
import io.quorate.core.storage.Storage;
import io.quorate.core.storage.StorageException;
import io.quorate.core.storage.StorageFile;
import io.quorate.replication.local.LocalOptions;
import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.Locale;
import java.util.LongSummaryStatistics;
import java.util.Map;
import java.util.concurrent.ConcurrentSkipListMap;

/**
 * The log files. Written by one executor, read by others; all methods block.
 *
 * <p>A segment grows by pieces of zeros, forced with their length, so that the force behind each
 * group need not write the length too. While groups are large, they extend the file themselves:
 * the zeros would double the work of the disk, and delay the syncs of other files.
 */
final class SegmentFiles implements AutoCloseable {
  private static final int MAX_PIECE_BYTES = 1 << 20;

  /** Writing so many zeros costs about as much as forcing a new length. */
  private static final int LARGE_GROUP_BYTES = 32 << 10;

  /** A small disk holds at least so many segments, so that a few of them can be its reserve. */
  private static final int SEGMENTS_PER_DISK = 16;

  private static final String PREFIX = "segment-";
  /** An empty file by which later releases keep earlier ones out; of no other meaning. */
  private static final String FENCE = "2147483647";

  /** There was no room for a group. It may be written again at the same place. */
  static final class NoRoomException extends StorageException {
    private NoRoomException(StorageException cause) {
      super(cause.getMessage(), cause);
    }
  }

  private final Storage storage;
  private final String directory;
  private final boolean forced;
  private final int pieceBytes;
  private final int maxSegmentBytes;

  /** The length at which a segment ends, by the last measurement of the disk. */
  private volatile int segmentBytes;

  /** Open segments. The one map that several threads share. */
  private final ConcurrentSkipListMap<Integer, StorageFile> files = new ConcurrentSkipListMap<>();
  private long allocated;
  /** The smoothed length of the last groups. */
  private int recentGroupBytes;
  /** The length of all segments but the last. */
  private long sealedBytes;
  /** Written by the executor that writes the log, read by the loop. */
  private volatile long totalBytes;
  private volatile int oldest;
  private volatile long oldestBytes;
  private volatile long longestBytes;

  SegmentFiles(Storage storage, LocalOptions options) {
    this.storage = storage;
    this.directory = options.directory();
    this.forced = options.durability() == LocalOptions.Durability.FORCED;
    this.maxSegmentBytes = options.segmentBytes();
    this.segmentBytes = maxSegmentBytes;
    this.pieceBytes = Math.min(MAX_PIECE_BYTES, options.segmentBytes());
    storage.createDirectories(directory);
    List<String> names = storage.list(directory);
    for (String name : names) {
      if (name.matches(PREFIX + "[0-9]{10}") && !name.equals(PREFIX + FENCE)) {
        if (names.contains(FailedSyncRepair.markerOf(name))) {
          FailedSyncRepair.repair(storage, directory + "/" + name);
        }
        files.put(
            Integer.parseInt(name.substring(PREFIX.length())),
            storage.open(directory + "/" + name));
      }
    }
    if (!files.isEmpty()) {
      allocated = files.lastEntry().getValue().size();
    }
    count();
  }

  private void count() {
    LongSummaryStatistics sizes =
        files.values().stream().mapToLong(StorageFile::size).summaryStatistics();
    totalBytes = sizes.getSum();
    sealedBytes = files.isEmpty() ? 0 : totalBytes - files.lastEntry().getValue().size();
    longestBytes = Math.max(0, sizes.getMax());
    oldest = files.isEmpty() ? 0 : files.firstKey();
    oldestBytes = files.isEmpty() ? 0 : files.firstEntry().getValue().size();
  }

  /** Room that groups may take, besides what the next pieces may need; negative if even that lacks. */
  long roomBytes() {
    long usableBytes = storage.usableBytes();
    long shareBytes = usableBytes / SEGMENTS_PER_DISK + totalBytes / SEGMENTS_PER_DISK;
    segmentBytes = (int) Math.max(pieceBytes, Math.min(maxSegmentBytes, shareBytes));
    return usableBytes - 2L * pieceBytes;
  }

  /** The length at which a segment ends: that of the options, or less on a small disk. */
  int segmentBytes() {
    return segmentBytes;
  }

  long oldestBytes() {
    return oldestBytes;
  }

  long longestBytes() {
    return longestBytes;
  }

  /** The room that the records of one segment take while they are written, with a piece ahead. */
  long stepBytes() {
    return (long) segmentBytes + pieceBytes;
  }

  List<Integer> numbers() {
    return List.copyOf(files.keySet());
  }

  String path(int segment) {
    return directory + "/" + PREFIX + String.format(Locale.ROOT, "%010d", segment);
  }

  long size(int segment) {
    return file(segment).size();
  }

  private StorageFile file(int segment) {
    StorageFile file = files.get(segment);
    if (file == null) {
      throw new StorageException("read " + path(segment) + ": the segment was merged or closed");
    }
    return file;
  }

  boolean contains(int segment) {
    return files.containsKey(segment);
  }

  void create(int segment, long firstSequence) {
    StorageFile last = files.isEmpty() ? null : files.lastEntry().getValue();
    if (last != null) {
      // Groups that were not forced one by one are forced when their segment ends, so no data is
      // missing before an existing segment.
      FailedSyncRepair.force(storage, last, true);
    }
    StorageFile file;
    try {
      // An earlier attempt that ran out of disk space may have left this file.
      storage.delete(path(segment));
      file = storage.create(path(segment));
      allocated = 0;
      extend(file, pieceBytes);
      file.write(
          0, ByteBuffer.wrap(RecordFormat.segmentHeader(segment, firstSequence, forced)));
    } catch (StorageException e) {
      throw new NoRoomException(e);
    }
    FailedSyncRepair.force(storage, file, true);
    files.put(segment, file);
    storage.syncDirectory(directory);
    count();
  }

  /**
   * Writes a group where it belongs and, if groups are forced, makes it durable.
   *
   * @return false if the disk had no room for the next piece; nothing has failed yet
   */
  boolean writeGroup(int segment, int offset, byte[] bytes, int length) {
    StorageFile file = files.get(segment);
    // Room for the next header too: a zero length must follow the last group.
    int end = offset + length + RecordFormat.GROUP_HEADER_BYTES + RecordFormat.ALIGNMENT;
    recentGroupBytes += (length - recentGroupBytes) / 8;
    boolean large = recentGroupBytes >= LARGE_GROUP_BYTES;
    if (large && end > allocated) {
      append(file, offset, ByteBuffer.wrap(bytes, 0, length), end);
      return true;
    }
    if (end > allocated) {
      try {
        extend(file, lengthAhead(end));
      } catch (StorageException e) {
        throw new NoRoomException(e);
      }
      lengthened(file);
    }
    file.write(offset, ByteBuffer.wrap(bytes, 0, length));
    if (forced) {
      FailedSyncRepair.force(storage, file, false);
    }
    return large || end >= segmentBytes || hasRoomAhead(file, end);
  }

  /** Writes a group across the end of the file, and zeros behind it up to {@code end}. */
  private void append(StorageFile file, int offset, ByteBuffer group, int end) {
    try {
      file.write(offset, group);
      allocated = (long) offset + group.limit();
      extend(file, end);
    } catch (NoSpaceException e) {
      throw new NoRoomException(e);
    }
    lengthened(file);
  }

  /** One more piece, but not beyond the segment: merging must not make the log longer. */
  private long lengthAhead(int end) {
    return Math.max(end, Math.min((long) end + pieceBytes, segmentBytes));
  }

  /** Returns whether the last segment has its full length. */
  boolean hasAllPieces() {
    return allocated >= segmentBytes;
  }

  /** Makes room before it is needed, so that a full disk is known before a group must be written. */
  private boolean hasRoomAhead(StorageFile file, int end) {
    if (allocated - end >= pieceBytes / 2 || hasAllPieces()) {
      return true;
    }
    try {
      extend(file, lengthAhead(end));
    } catch (StorageException e) {
      // Nothing that anybody waits for: without room ahead, writes are refused in time.
      return false;
    }
    lengthened(file);
    return true;
  }

  /** Forces and counts the new length of the last segment. */
  private void lengthened(StorageFile file) {
    if (forced) {
      FailedSyncRepair.force(storage, file, true);
    }
    totalBytes = sealedBytes + allocated;
    longestBytes = Math.max(longestBytes, allocated);
  }

  private void extend(StorageFile file, long to) {
    byte[] zeros = new byte[(int) Math.max(0, Math.min(1 << 16, to - allocated))];
    while (allocated < to) {
      int count = (int) Math.min(zeros.length, to - allocated);
      file.write(allocated, ByteBuffer.wrap(zeros, 0, count));
      allocated += count;
    }
  }

  /** Cuts what a crash left behind the last whole group, before anything is written there. */
  void cut(int segment, int offset) {
    StorageFile file = files.get(segment);
    file.truncate(offset);
    allocated = offset;
    extend(file, (long) offset + RecordFormat.GROUP_HEADER_BYTES + RecordFormat.ALIGNMENT);
    FailedSyncRepair.force(storage, file, true);
    if (offset == RecordFormat.SEGMENT_HEADER_BYTES) {
      // Only a group shows that the process which created the segment has synced its name.
      storage.syncDirectory(directory);
    }
    count();
  }

  byte[] read(int segment, int offset, int length) {
    StorageFile file = file(segment);
    byte[] bytes = new byte[length];
    int count = file.read(offset, ByteBuffer.wrap(bytes));
    if (count < length) {
      throw new CorruptionException(path(segment), offset + count, "the segment ends early");
    }
    return bytes;
  }

  /** The cell of the record at a place, its checksum verified. */
  RecordFormat.Parsed readRecord(int segment, int offset, int length) {
    byte[] bytes = read(segment, offset, length);
    try {
      return RecordFormat.parse(bytes, 0, length);
    } catch (MalformedException e) {
      throw new CorruptionException(path(segment), offset, e.getMessage());
    }
  }

  /** One record and where it is. */
  record Located(RecordFormat.Parsed record, int offset, int length) {}

  /** Groups of a segment from some offset on, and where the next one begins. */
  record Chunk(List<Located> records, int nextOffset, boolean isLast) {}

  /** Reads about {@code maxBytes} of the whole groups of a segment. */
  Chunk readGroups(int segment, int from, int maxBytes) {
    List<Located> records = new ArrayList<>();
    // Groups may be small: one read gets all headers, and all bodies but the last.
    int headerBytes = RecordFormat.GROUP_HEADER_BYTES;
    long leftBytes = Math.max(0, size(segment) - from);
    byte[] window = read(segment, from, (int) Math.min(leftBytes, maxBytes + headerBytes));
    int offset = from;
    while (offset - from < maxBytes) {
      int at = offset - from + headerBytes;
      int length =
          at > window.length ? 0 : new ByteReader(window, at - headerBytes, headerBytes).int32();
      if (length == 0) {
        return new Chunk(records, offset, true);
      }
      byte[] body =
          length > 0 && length <= window.length - at
              ? Arrays.copyOfRange(window, at, at + length)
              : read(segment, from + at, length);
      parse(body, segment, from + at, records);
      offset = RecordFormat.aligned(from + at + length);
    }
    return new Chunk(records, offset, false);
  }

  /** Splits the records of a group. */
  void parse(byte[] body, int segment, int at, List<Located> records) {
    for (int position = 0; position < body.length; ) {
      try {
        ByteReader in = new ByteReader(body, position, body.length - position);
        in.int32();
        int length = in.int32() + RecordFormat.RECORD_HEADER_BYTES;
        if (length < RecordFormat.RECORD_HEADER_BYTES || length > body.length - position) {
          throw in.malformed("a record of " + length + " bytes");
        }
        records.add(
            new Located(
                RecordFormat.parse(body, position, length), at + position, length));
        position += length;
      } catch (MalformedException e) {
        throw new CorruptionException(path(segment), (long) at + position, e.getMessage());
      }
    }
  }

  /** The header of a group, null where the file ends. */
  ByteReader header(int segment, int offset) {
    if (offset + RecordFormat.GROUP_HEADER_BYTES > size(segment)) {
      return null;
    }
    return new ByteReader(read(segment, offset, RecordFormat.GROUP_HEADER_BYTES));
  }

  void delete(int segment) {
    StorageFile file = files.remove(segment);
    if (file != null) {
      file.close();
    }
    storage.delete(path(segment));
    storage.syncDirectory(directory);
    count();
  }

  /** Room that all segments take. */
  long totalBytes() {
    return totalBytes;
  }

  /** The oldest segment, 0 if there is none. */
  int oldest() {
    return oldest;
  }

  @Override
  public void close() {
    for (Map.Entry<Integer, StorageFile> file : files.entrySet()) {
      file.getValue().close();
    }
    files.clear();
  }
}
