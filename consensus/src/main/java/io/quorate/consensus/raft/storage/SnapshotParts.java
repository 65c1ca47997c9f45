package io.quorate.consensus.raft.storage;

import io.quorate.core.lsm.RunFile;
import io.quorate.core.storage.CorruptionException;
import io.quorate.core.storage.Storage;
import io.quorate.core.storage.StorageFile;
import io.quorate.core.storage.io.StorageInput;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.util.List;
import java.util.Optional;
import java.util.zip.CRC32C;

/**
 * The files to which the snapshots of one group refer. A file that is being copied from another
 * node has a temporary name until it is complete. Every method blocks; used by one thread at a
 * time.
 */
public final class SnapshotParts {
  private static final int SYNC_BYTES = 16 << 20;

  private final Storage storage;
  private final String directory;

  public SnapshotParts(Storage storage, String group) {
    this.storage = storage;
    this.directory = SnapshotFiles.directory(group);
  }

  private String path(RunFile file) {
    return directory + "/" + file.name();
  }

  private String incoming(RunFile file) {
    return directory + "/" + SnapshotFiles.UNFINISHED + "-" + file.name();
  }

  /** Returns those of {@code files} that are not here yet. */
  public List<RunFile> missing(List<RunFile> files) {
    return files.stream().filter(file -> !isHere(file)).toList();
  }

  /** A directory that was restored from a copy may have only the beginning of a batch file. */
  private boolean isHere(RunFile file) {
    if (!storage.exists(path(file))) {
      return false;
    }
    try (StorageFile open = storage.openToRead(path(file))) {
      return hasLength(open, file);
    }
  }

  /** A batch file may end with the rest of a failed append, to which nothing refers. */
  private static boolean hasLength(StorageFile open, RunFile file) {
    return file.name().startsWith(RunFile.BATCH_PREFIX)
        ? open.size() >= file.bytes()
        : open.size() == file.bytes();
  }

  /**
   * Reads all {@code files}.
   *
   * @throws CorruptionException if one is missing or damaged
   */
  public void check(List<RunFile> files) {
    for (RunFile file : files) {
      if (!storage.exists(path(file))) {
        throw new CorruptionException(path(file), 0, "it is missing");
      }
      try (StorageFile open = storage.openToRead(path(file))) {
        if (!hasLength(open, file) || crc(open, file.bytes()) != file.crc()) {
          throw new CorruptionException(path(file), 0, "another length or CRC32C than recorded");
        }
      }
    }
  }

  /** Renames {@code files}, so that they are kept but ignored. */
  void setAside(List<RunFile> files) {
    for (RunFile file : files) {
      if (storage.exists(path(file))) {
        storage.rename(path(file), directory + "/" + SnapshotFiles.DAMAGED + file.name());
      }
    }
  }

  /** Sets aside the batch files of a former log, except for {@code kept}. */
  void setAsideBatchFiles(List<RunFile> kept) {
    List<String> keptNames = kept.stream().map(RunFile::name).toList();
    for (String name : storage.list(directory)) {
      if (name.startsWith(RunFile.BATCH_PREFIX) && !keptNames.contains(name)) {
        storage.rename(directory + "/" + name, directory + "/" + SnapshotFiles.DAMAGED + name);
      }
    }
  }

  /** The number of bytes of {@code file} that have been copied. */
  public long copied(RunFile file) {
    if (!storage.exists(incoming(file))) {
      return 0;
    }
    try (StorageFile copy = storage.open(incoming(file))) {
      // A copy that is whole has not been checked and renamed, so it begins again.
      return copy.size() < file.bytes() ? copy.size() : 0;
    }
  }

  /**
   * Adds {@code bytes} to the copy of {@code file}, and completes the copy if they are the last.
   *
   * @param offset the number of bytes copied before
   */
  public void append(RunFile file, long offset, byte[] bytes) throws IOException {
    String incoming = incoming(file);
    boolean complete = offset + bytes.length >= file.bytes();
    try (StorageFile copy = offset == 0 ? create(incoming) : storage.open(incoming)) {
      copy.write(offset, ByteBuffer.wrap(bytes));
      if (complete || (offset + bytes.length) / SYNC_BYTES > offset / SYNC_BYTES) {
        copy.force(true);
      }
      if (complete && crc(copy, copy.size()) != file.crc()) {
        storage.delete(incoming);
        throw new IOException("the copy of " + file.name() + " has another CRC32C");
      }
    }
    if (complete) {
      storage.rename(incoming, path(file));
      storage.syncDirectory(directory);
    }
  }

  private StorageFile create(String path) {
    storage.delete(path);
    return storage.create(path);
  }

  private static int crc(StorageFile file, long bytes) {
    StorageInput in = new StorageInput(file, 0);
    byte[] buffer = new byte[SnapshotFiles.CHUNK_BYTES];
    CRC32C crc = new CRC32C();
    long left = bytes;
    int read;
    while (left > 0 && (read = in.read(buffer, 0, (int) Math.min(left, buffer.length))) > 0) {
      crc.update(buffer, 0, read);
      left -= read;
    }
    return (int) crc.getValue();
  }

  /** At most {@code maxBytes} of the file called {@code name}; empty if the file is gone. */
  public Optional<byte[]> chunk(String name, long offset, int maxBytes) {
    String path = directory + "/" + name;
    if (!RunFile.isName(name) || !storage.exists(path)) {
      return Optional.empty();
    }
    try (StorageFile file = storage.openToRead(path)) {
      ByteBuffer chunk = ByteBuffer.allocate((int) Math.min(maxBytes, file.size() - offset));
      file.read(offset, chunk);
      return Optional.of(chunk.array());
    }
  }
}
