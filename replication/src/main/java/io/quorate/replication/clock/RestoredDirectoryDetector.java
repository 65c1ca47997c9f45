package io.quorate.replication.clock;

import io.quorate.core.checksum.ChecksummedFile;
import io.quorate.core.codec.ByteReader;
import io.quorate.core.codec.ByteWriter;
import io.quorate.core.codec.MalformedException;
import io.quorate.core.storage.CorruptionException;
import io.quorate.core.storage.Storage;
import java.util.ArrayList;
import java.util.List;
import java.util.random.RandomGenerator;

/**
 * Detects that a directory is an old copy that was restored. Each start creates a few empty files
 * beside the data, and records their file numbers and times. In a copy, the actual numbers and
 * times differ from the record.
 *
 * <pre>
 * witness   1 byte version, 1; count (1 byte), then of each mark: name (text), file number (8), time
 *           of its last change in wall milliseconds (8), each -1 where the system has none; 4 bytes
 *           CRC32C of all before
 * mark-*    empty
 * </pre>
 *
 * <p>An image of the whole device has the same numbers and times, so it is not detected. All
 * methods block. Owned by one thread.
 */
final class RestoredDirectoryDetector {
  private static final int VERSION = 1;
  private static final String FILE = "witness";
  private static final String MARK = "mark-";
  private static final int MARKS = 2;
  private static final int MAX_SPARES = 16;
  private static final int MAX_BYTES = 1 << 12;

  private final Storage storage;
  private final String directory;

  RestoredDirectoryDetector(Storage storage, String directory) {
    this.storage = storage;
    this.directory = directory;
  }

  /**
   * Returns whether the directory is a copy. One without a witness comes from an older release and
   * is not a copy.
   */
  boolean seesCopy() {
    String path = directory + "/" + FILE;
    if (!storage.exists(path)) {
      return false;
    }
    try {
      ByteReader in = ChecksummedFile.read(storage, path, MAX_BYTES);
      if (in.uint8() != VERSION) {
        return false;
      }
      for (int i = in.uint8(); i > 0; i--) {
        String mark = in.text(64, "mark");
        if (!isThere(directory + "/" + mark, in.int64(), in.int64())) {
          return true;
        }
      }
      return false;
    } catch (CorruptionException | MalformedException e) {
      // The record was not written here, so the directory is treated as a copy.
      return true;
    }
  }

  private boolean isThere(String mark, long number, long changedMillis) {
    return storage.exists(mark)
        && storage.fileNumber(mark).orElse(-1) == number
        && storage.modifiedMillis(mark).orElse(-1) == changedMillis;
  }

  /** Removes the marks, so that the next start sees a copy. */
  void invalidate() {
    for (String name : storage.list(directory)) {
      if (name.startsWith(MARK)) {
        storage.delete(directory + "/" + name);
      }
    }
    storage.syncDirectory(directory);
  }

  /** Creates new marks, so that no earlier copy can be taken for the present data. */
  void renew(long epoch, RandomGenerator random) {
    List<String> old = new ArrayList<>(storage.list(directory));
    old.removeIf(name -> !name.startsWith(MARK));
    ByteWriter out = new ByteWriter().int8(VERSION).int8(MARKS);
    for (int i = 0; i < MARKS; i++) {
      String name = MARK + epoch + "-" + i;
      String path = directory + "/" + name;
      makeMark(path, random.nextInt(MAX_SPARES));
      out.text(name).int64(storage.fileNumber(path).orElse(-1));
      out.int64(storage.modifiedMillis(path).orElse(-1));
    }
    // The marks first: the record that names them must not exist without them.
    storage.syncDirectory(directory);
    ChecksummedFile.write(storage, directory + "/" + FILE, out);
    old.forEach(name -> storage.delete(directory + "/" + name));
  }

  /**
   * Creates a mark. Some systems give a new file the lowest free number, which would be the same at
   * every other start. So a random number of file numbers is taken meanwhile.
   */
  private void makeMark(String path, int spares) {
    for (int i = 0; i < spares; i++) {
      create(path + ".spare" + i);
    }
    create(path);
    for (int i = 0; i < spares; i++) {
      storage.delete(path + ".spare" + i);
    }
  }

  private void create(String path) {
    storage.delete(path);
    storage.create(path).close();
  }
}
