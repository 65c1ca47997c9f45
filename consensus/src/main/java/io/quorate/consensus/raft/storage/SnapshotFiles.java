package io.quorate.consensus.raft.storage;

import io.quorate.consensus.raft.Frozen;
import io.quorate.consensus.raft.core.SnapshotId;
import io.quorate.consensus.raft.core.SnapshotMark;
import io.quorate.consensus.replica.FileBackedFrozenState;
import io.quorate.core.codec.ByteReader;
import io.quorate.core.codec.ByteWriter;
import io.quorate.core.codec.MalformedException;
import io.quorate.core.lsm.RunFile;
import io.quorate.core.storage.CorruptionException;
import io.quorate.core.storage.Storage;
import io.quorate.core.storage.StorageException;
import io.quorate.core.storage.StorageFile;
import io.quorate.core.storage.io.StorageInput;
import io.quorate.core.storage.io.StorageOutput;
import java.io.IOException;
import java.io.InputStream;
import java.io.UncheckedIOException;
import java.nio.ByteBuffer;
import java.util.List;
import java.util.Locale;
import java.util.Optional;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import java.util.zip.CRC32C;

/**
 * The snapshots of one group on disk. Every method blocks; used by one thread at a time.
 *
 * <p>A file is valid once it has its final name, which it gets after its contents are durable. So a
 * crash at any moment leaves the former snapshot or the new one, never a partial one. The log is
 * truncated only after the rename.
 *
 * <pre>
 * bytes  field
 * 4      magic "QRSN"
 * 1      version, 1 to 3; 3 is 2 with batch files in its list
 * 4      length of the header
 * n      length and name of the group, then the mark
 * 4      length of the sessions
 * n      sessions
 * rest   state, as the state machine wrote it
 * n      from version 2: the files to which the state refers, see {@link SnapshotParts}
 * 4      from version 2: length of the list of files
 * 4      CRC32C of all before
 * </pre>
 */
public final class SnapshotFiles {
  static final int CHUNK_BYTES = 256 << 10;

  /** Received files are synced as often as written ones, see {@link StorageOutput}. */
  private static final int SYNC_BYTES = 1 << 20;

  private static final int MAGIC = 0x5152534e;
  private static final int VERSION = 1;
  private static final int VERSION_WITH_PARTS = 2;
  private static final int VERSION_WITH_BATCHES = 3;
  private static final int FRONT_BYTES = 9;
  private static final int MAX_HEADER_BYTES = 1 << 20;

  /** The beginning of the names of files that are being received. */
  static final String UNFINISHED = "incoming";

  private static final String INCOMING = UNFINISHED + ".tmp";
  private static final String WRITING = "writing.tmp";
  private static final String IMPORT = "import-";
  private static final String PREFIX = "snapshot-";
  private static final Pattern PUBLIC_NAME =
      Pattern.compile("(" + PREFIX + "[0-9]{19}-[0-9]{19})-([0-9a-f]{8})");

  /** The beginning of the name of the file that records the kind of the group's state machine. */
  public static final String KIND_PREFIX = "machine-";

  public static final String DAMAGED = "damaged-";

  /**
   * A snapshot on disk.
   *
   * @param sessionsFrom the offset of the length of the sessions
   * @param stateEnd the end of the state
   * @param parts the files to which the state refers
   */
  public record Stored(
      SnapshotId id,
      SnapshotMark mark,
      String path,
      long sessionsFrom,
      long stateEnd,
      List<RunFile> parts) {
    private Stored at(String newPath) {
      return new Stored(id, mark, newPath, sessionsFrom, stateEnd, parts);
    }
  }

  private final Storage storage;
  private final String directory;
  private final String group;

  /** The name of the file that is being received. */
  private final String incoming;

  public SnapshotFiles(Storage storage, String group) {
    this(storage, group, INCOMING);
  }

  /** The same files, for a repair that may receive a snapshot while the leader sends another. */
  public static SnapshotFiles forRepair(Storage storage, String group) {
    return new SnapshotFiles(storage, group, UNFINISHED + "-repair.tmp");
  }

  private SnapshotFiles(Storage storage, String group, String incoming) {
    this.incoming = incoming;
    this.storage = storage;
    this.group = group;
    this.directory = directory(group);
  }

  /** The directory of all files of {@code group} but its log. */
  public static String directory(String group) {
    return Home.ROOT + "/" + group;
  }

  /** The beginning of the paths of a restore's temporary files, which each start deletes. */
  public static String importPrefix(String group) {
    return directory(group) + "/" + IMPORT;
  }

  /**
   * Checks and returns the newest snapshot. Removes unfinished files that a crash has left.
   *
   * @throws CorruptionException if the newest one is damaged: older entries may be gone by now, so
   *     no other snapshot can replace it
   * @throws StorageException if a newer release wrote it
   */
  public Optional<Stored> newest() {
    storage.createDirectories(directory);
    List<String> all = storage.list(directory);
    all.stream()
        .filter(
            name -> name.startsWith(UNFINISHED) || name.startsWith(IMPORT) || name.equals(WRITING))
        .forEach(name -> storage.delete(directory + "/" + name));
    List<String> names = all.stream().filter(name -> name.startsWith(PREFIX)).toList();
    if (names.isEmpty()) {
      return Optional.empty();
    }
    return Optional.of(check(directory + "/" + names.get(names.size() - 1)));
  }

  /**
   * Reads {@code stored} again, without the files to which it refers.
   *
   * @throws CorruptionException if it is damaged
   */
  public void verify(Stored stored) {
    check(stored.path);
  }

  /** Renames the snapshot at {@code path}, so that it is kept but ignored. */
  void setAside(String path) {
    String name = path.substring(directory.length() + 1);
    storage.rename(path, directory + "/" + DAMAGED + name);
    storage.syncDirectory(directory);
  }

  /** Writes a snapshot and makes it durable. */
  public Stored write(SnapshotMark mark, byte[] sessions, Frozen frozen) {
    String path = directory + "/" + WRITING;
    storage.delete(path);
    Optional<FileBackedFrozenState> referring =
        frozen instanceof FileBackedFrozenState own && own.refersToFiles()
            ? Optional.of(own)
            : Optional.empty();
    int version =
        referring
            .map(own -> own.refersToBatchFiles() ? VERSION_WITH_BATCHES : VERSION_WITH_PARTS)
            .orElse(VERSION);
    byte[] header = header(mark, version);
    try (StorageFile file = storage.create(path)) {
      StorageOutput out = new StorageOutput(file);
      out.write(header);
      out.write(new ByteWriter(4).int32(sessions.length).toByteArray());
      out.write(sessions);
      frozen.writeTo(out);
      long stateEnd = out.bytes();
      List<RunFile> parts = referring.map(FileBackedFrozenState::files).orElse(List.of());
      if (referring.isPresent()) {
        byte[] list = RunFile.LIST.encode(parts);
        out.write(list);
        out.write(new ByteWriter(4).int32(list.length).toByteArray());
      }
      int crc = out.crc();
      out.write(new ByteWriter(4).int32(crc).toByteArray());
      out.force();
      SnapshotId id = new SnapshotId(mark.index(), mark.term(), out.bytes(), crc);
      return publish(new Stored(id, mark, path, header.length, stateEnd, parts));
    } catch (IOException e) {
      storage.delete(path);
      throw new UncheckedIOException("cannot write a snapshot of group " + group, e);
    } catch (RuntimeException | Error e) {
      // A partial snapshot would only take up space, which may be scarce.
      storage.delete(path);
      throw e;
    }
  }

  /** At most {@code maxBytes} of the snapshot from {@code offset} on; empty if it is gone. */
  public Optional<byte[]> chunk(SnapshotId id, long offset, int maxBytes) {
    return chunk(publicName(id), offset, maxBytes);
  }

  /** As above, for the snapshot with this {@link #publicName}. */
  public Optional<byte[]> chunk(String publicName, long offset, int maxBytes) {
    Matcher name = PUBLIC_NAME.matcher(publicName);
    if (!name.matches() || !storage.exists(directory + "/" + name.group(1))) {
      return Optional.empty();
    }
    try (StorageFile file = storage.open(directory + "/" + name.group(1))) {
      long size = file.size();
      ByteBuffer crc = ByteBuffer.allocate(4);
      file.read(Math.max(0, size - 4), crc);
      if (offset > size || crc.getInt(0) != Integer.parseUnsignedInt(name.group(2), 16)) {
        return Optional.empty();
      }
      ByteBuffer chunk = ByteBuffer.allocate((int) Math.min(maxBytes, size - offset));
      file.read(offset, chunk);
      return Optional.of(chunk.array());
    }
  }

  /** The name for other nodes. It has the CRC32C, since a snapshot may replace one of its index. */
  public static String publicName(SnapshotId id) {
    return String.format(Locale.ROOT, "%s-%08x", name(id), id.crc());
  }

  /**
   * Adds a chunk to the snapshot that is being received; offset 0 restarts the file.
   *
   * @return false if the file was discarded and has not been restarted
   */
  public boolean receive(long offset, byte[] bytes) {
    String path = directory + "/" + incoming;
    if (offset == 0) {
      storage.delete(path);
    } else if (!storage.exists(path)) {
      return false;
    }
    try (StorageFile file = offset == 0 ? storage.create(path) : storage.open(path)) {
      file.write(offset, ByteBuffer.wrap(bytes));
      if ((offset + bytes.length) / SYNC_BYTES > offset / SYNC_BYTES) {
        file.force(false);
      }
    }
    return true;
  }

  /** Deletes a partly received snapshot that is no longer needed, to free space. */
  public void discardIncoming() {
    storage.delete(directory + "/" + incoming);
  }

  /**
   * Returns the snapshot that has been received, which is ignored until it is {@linkplain #publish
   * published}; empty if the file is not as {@code id} states.
   */
  public Optional<Stored> received(SnapshotId id) {
    String path = directory + "/" + incoming;
    try (StorageFile file = storage.open(path)) {
      file.force(true);
    }
    try {
      Stored stored = check(path);
      return stored.id.equals(id) ? Optional.of(stored) : Optional.empty();
    } catch (CorruptionException e) {
      // The file was damaged in transit, so the sender is asked to start again.
      return Optional.empty();
    }
  }

  /** Passes the sessions and the state of a snapshot to {@code restore}. */
  public void restore(Stored stored, Restore restore) throws IOException {
    try (StorageFile file = storage.open(stored.path)) {
      ByteBuffer length = ByteBuffer.allocate(4);
      file.read(stored.sessionsFrom, length);
      byte[] sessions = new byte[length.getInt(0)];
      file.read(stored.sessionsFrom + 4, ByteBuffer.wrap(sessions));
      long stateFrom = stored.sessionsFrom + 4 + sessions.length;
      restore.restore(sessions, new StorageInput(file, stateFrom, stored.stateEnd));
    }
  }

  /** Restores the sessions and the state of a snapshot. */
  public interface Restore {
    void restore(byte[] sessions, InputStream state) throws IOException;
  }

  /** Removes all snapshots before {@code id}. */
  public void deleteBefore(SnapshotId id) {
    deleteBefore(id, List.of());
  }

  /** Removes all snapshots before {@code id}, except for {@code kept}. */
  public void deleteBefore(SnapshotId id, List<SnapshotId> kept) {
    List<String> keptNames = kept.stream().map(SnapshotFiles::name).toList();
    for (String name : storage.list(directory)) {
      if (name.startsWith(PREFIX) && name.compareTo(name(id)) < 0 && !keptNames.contains(name)) {
        storage.delete(directory + "/" + name);
      }
    }
  }

  /** Deletes partial copies of files to which no snapshot refers any more. */
  public void deleteHalfCopies() {
    for (String name : storage.list(directory)) {
      if (name.startsWith(UNFINISHED) && !name.equals(INCOMING)) {
        storage.delete(directory + "/" + name);
      }
    }
  }

  /** Deletes all files of the group, the newest snapshot last. */
  public void deleteAll() {
    storage.createDirectories(directory);
    if (sharesDirectory()) {
      ownFiles().forEach(name -> storage.delete(directory + "/" + name));
      storage.delete(directory + "/" + Home.FETCHES);
      storage.syncDirectory(directory);
      return;
    }
    storage.list(directory).stream()
        .sorted()
        .forEach(name -> storage.delete(directory + "/" + name));
    storage.delete(directory);
    storage.syncDirectory(Home.ROOT);
  }

  /**
   * Frees the space of a group that is being deleted. The empty files remain, so that a start after
   * a crash finds damage, and not a member without data.
   */
  public void truncateAll() {
    for (String name : ownFiles()) {
      try (StorageFile file = storage.open(directory + "/" + name)) {
        file.truncate(0);
        file.force(true);
      }
    }
  }

  /** Returns whether the node's log is in the same directory; some file systems ignore case. */
  private boolean sharesDirectory() {
    return group.equalsIgnoreCase(Home.FIRST_LOG);
  }

  /** The names of the files that the group has written, with the snapshots last. */
  public List<String> ownFiles() {
    List<String> prefixes =
        List.of(
            PREFIX,
            DAMAGED,
            UNFINISHED,
            WRITING,
            IMPORT,
            RunFile.PREFIX,
            RunFile.BATCH_PREFIX,
            KIND_PREFIX);
    return storage.list(directory).stream()
        .filter(name -> prefixes.stream().anyMatch(name::startsWith))
        .sorted()
        .toList();
  }

  /** Gives a whole and durable snapshot its final name. */
  public Stored publish(Stored checked) {
    String name = directory + "/" + name(checked.id);
    storage.rename(checked.path, name);
    storage.syncDirectory(directory);
    return checked.at(name);
  }

  private byte[] header(SnapshotMark mark, int version) {
    ByteWriter header = new ByteWriter().text(group);
    SnapshotMark.CODEC.write(header, mark);
    return new ByteWriter()
        .int32(MAGIC)
        .int8(version)
        .int32(header.size())
        .bytes(header.toByteArray())
        .toByteArray();
  }

  /** Reads the whole file, and reports the location of any damage. */
  private Stored check(String path) {
    try (StorageFile file = storage.open(path)) {
      ByteBuffer front = ByteBuffer.allocate(FRONT_BYTES);
      file.read(0, front);
      if (front.hasRemaining() || front.getInt(0) != MAGIC) {
        throw new CorruptionException(path, 0, "not a snapshot");
      }
      long size = file.size();
      int crc = crc(file, size - 4);
      ByteBuffer stored = ByteBuffer.allocate(4);
      file.read(size - 4, stored);
      if (stored.getInt(0) != crc) {
        throw new CorruptionException(
            path, size - 4, "CRC32C " + stored.getInt(0) + ", the contents have " + crc);
      }
      int version = front.get(4);
      if (version < VERSION || version > VERSION_WITH_BATCHES) {
        throw new StorageException(
            path + " has version " + version + " at offset 4; this release knows 1 to 3");
      }
      int headerBytes = front.getInt(5);
      if (headerBytes < 0 || headerBytes > Math.min(MAX_HEADER_BYTES, size - FRONT_BYTES - 8)) {
        throw new CorruptionException(path, 5, "a header of " + headerBytes + " bytes");
      }
      ByteBuffer header = ByteBuffer.allocate(headerBytes);
      file.read(FRONT_BYTES, header);
      SnapshotMark mark = mark(path, header.array());
      SnapshotId id = new SnapshotId(mark.index(), mark.term(), size, crc);
      long end = size - 4;
      if (version == VERSION) {
        return new Stored(id, mark, path, FRONT_BYTES + headerBytes, end, List.of());
      }
      ByteBuffer length = ByteBuffer.allocate(4);
      file.read(end - 4, length);
      ByteBuffer list = ByteBuffer.allocate(length.getInt(0));
      long stateEnd = end - 4 - list.capacity();
      file.read(stateEnd, list);
      List<RunFile> parts = parts(path, stateEnd, list.array());
      return new Stored(id, mark, path, FRONT_BYTES + headerBytes, stateEnd, parts);
    }
  }

  private static List<RunFile> parts(String path, long offset, byte[] list) {
    try {
      return RunFile.LIST.decode(list);
    } catch (MalformedException e) {
      throw new CorruptionException(path, offset, e.getMessage());
    }
  }

  private SnapshotMark mark(String path, byte[] header) {
    try {
      ByteReader in = new ByteReader(header);
      String owner = in.text(64, "group");
      if (!owner.equals(group)) {
        throw new CorruptionException(path, FRONT_BYTES, "a snapshot of group " + owner);
      }
      SnapshotMark mark = SnapshotMark.CODEC.read(in);
      in.expectEnd();
      return mark;
    } catch (MalformedException e) {
      throw new CorruptionException(path, FRONT_BYTES, e.getMessage());
    }
  }

  private static int crc(StorageFile file, long end) {
    CRC32C crc = new CRC32C();
    ByteBuffer buffer = ByteBuffer.allocate(CHUNK_BYTES);
    for (long at = 0; at < end; at += buffer.limit()) {
      buffer.clear().limit((int) Math.min(CHUNK_BYTES, end - at));
      file.read(at, buffer);
      crc.update(buffer.flip());
    }
    return (int) crc.getValue();
  }

  /** Names sort by index, then term. */
  private static String name(SnapshotId id) {
    return String.format(Locale.ROOT, "%s%019d-%019d", PREFIX, id.index(), id.term());
  }
}
