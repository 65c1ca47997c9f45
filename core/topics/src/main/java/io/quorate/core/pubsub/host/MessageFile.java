package io.quorate.core.pubsub.host;

import io.quorate.core.lsm.BatchFile;
import io.quorate.core.lsm.FileExtent;
import io.quorate.core.lsm.RunFile;
import io.quorate.core.lsm.RunFolder;
import io.quorate.core.storage.StorageException;
import io.quorate.core.storage.StorageFile;
import java.nio.ByteBuffer;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.function.Consumer;
import java.util.zip.CRC32C;

/**
 * One open file of a {@link FileBrokerHistory}: written by that history, restored with a snapshot,
 * or adopted from the log. Owned by the thread of the broker, unless a method states otherwise.
 */
final class MessageFile {
  private static final int SPARSE = 4;

  final String name;
  final StorageFile file;
  long size;

  /** The bytes that blocks use. */
  long usedBytes;

  private final RunFolder folder;
  private final CRC32C crc = new CRC32C();

  /** The file of the log, which this object holds; null unless it was adopted. */
  private BatchFile batches;

  /** Set when the file is complete. */
  private volatile RunFile sealed;

  /** Used by the thread that writes snapshots. */
  private boolean durable;

  /** Counts the history and the pinned blocks. */
  private final AtomicInteger users = new AtomicInteger(1);

  private MessageFile(RunFolder folder, String name, boolean isNew) {
    this.folder = folder;
    this.name = name;
    this.file = isNew ? folder.storage().create(path()) : folder.storage().openToRead(path());
  }

  static MessageFile create(RunFolder folder) {
    if (!folder.storage().exists(folder.directory())) {
      // Syncs directories, for which the commands of all topics would wait at each new file.
      folder.storage().createDirectories(folder.directory());
    }
    return new MessageFile(folder, folder.newFile(), true);
  }

  static MessageFile restore(RunFolder folder, RunFile restored) {
    MessageFile opened = new MessageFile(folder, restored.name(), false);
    opened.size = restored.bytes();
    opened.sealed = restored;
    opened.durable = true;
    return opened;
  }

  /** Opens and holds a file of the log, which the caller holds meanwhile. */
  static MessageFile adopt(RunFolder folder, BatchFile batches) {
    MessageFile opened = new MessageFile(folder, batches.name(), false);
    opened.batches = batches;
    folder.hold(batches.name());
    return opened;
  }

  private String path() {
    return folder.directory() + "/" + name;
  }

  /** Updates {@link #size} to the batches that the log has appended; returns the growth. */
  long measure() {
    long growth = batches == null ? 0 : batches.bytes() - size;
    size += growth;
    return growth;
  }

  boolean isSparse() {
    return usedBytes < size / SPARSE;
  }

  /** The bytes that no block will use. */
  long wastedBytes() {
    return isComplete() ? size - usedBytes : 0;
  }

  /** Returns whether no further blocks are expected in this file. */
  boolean isComplete() {
    return sealed != null;
  }

  /** Appends the first {@code length} bytes. */
  FileExtent append(byte[] bytes, int length) {
    FileExtent extent = new FileExtent(name, size, length, FileExtent.crcOf(bytes, length));
    file.write(size, ByteBuffer.wrap(bytes, 0, length));
    crc.update(bytes, 0, length);
    size += length;
    return extent;
  }

  /** Ends the appends. */
  void complete() {
    sealed = new RunFile(name, size, (int) crc.getValue());
  }

  /**
   * Describes a complete file; an adopted one is complete once it was {@linkplain #force forced}.
   */
  RunFile describe() {
    return sealed;
  }

  /**
   * Makes the file durable. Blocks; called by the thread that writes snapshots.
   *
   * @param syncFailed learns of a failure after which the file can never be durable
   */
  void force(Consumer<StorageException> syncFailed) {
    if (durable) {
      return;
    }
    if (batches != null) {
      sealed = batches.complete();
    } else {
      try (StorageFile writable = folder.storage().open(path())) {
        // A failed write may have left something.
        writable.truncate(sealed.bytes());
        sync(writable, syncFailed);
      }
    }
    durable = true;
  }

  private static void sync(StorageFile file, Consumer<StorageException> failed) {
    try {
      file.force(true);
    } catch (StorageException e) {
      failed.accept(e);
      throw e;
    }
  }

  /** Keeps the file open until the next {@link #leave}. */
  void enter() {
    users.incrementAndGet();
  }

  /** Any thread: the last user closes the file, which is then unused. */
  void leave() {
    if (users.decrementAndGet() == 0) {
      file.close();
      if (batches == null) {
        folder.unused(sealed);
      } else {
        folder.release(name);
      }
    }
  }
}
