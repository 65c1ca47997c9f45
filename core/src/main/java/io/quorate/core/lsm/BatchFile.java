package io.quorate.core.lsm;

import io.quorate.core.storage.Storage;
import io.quorate.core.storage.StorageFile;
import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.List;
import java.util.zip.CRC32C;

/**
 * One file of {@link BatchFiles}: batches one after the other, without any framing. Written bytes
 * never change. Thread-safe.
 */
public final class BatchFile {
  private final Storage storage;
  private final String directory;
  private final String name;
  private final CRC32C running = new CRC32C();

  /** The length and the checksum of the durable batches. */
  private volatile long bytes;

  private int crc;
  private boolean isComplete;

  /** True during an append, and for ever after one has failed: other bytes may follow. */
  private boolean hasTail;

  BatchFile(RunFolder folder, String name) {
    this.storage = folder.storage;
    this.directory = folder.directory;
    this.name = name;
  }

  /** The name without a directory. */
  public String name() {
    return name;
  }

  /** The length of the durable batches. */
  public long bytes() {
    return bytes;
  }

  private String path() {
    return directory + "/" + name;
  }

  /** Appends and syncs {@code batches}; returns no extents if the file takes no more. Blocks. */
  synchronized List<FileExtent> append(List<BatchFiles.Batch> batches) {
    if (isComplete || hasTail) {
      return List.of();
    }
    hasTail = true;
    List<FileExtent> extents = new ArrayList<>(batches.size());
    long end = bytes;
    try (StorageFile file = bytes == 0 ? storage.create(path()) : storage.open(path())) {
      for (BatchFiles.Batch batch : batches) {
        extents.add(write(file, end, batch));
        end += batch.length();
      }
      file.force(true);
    }
    if (bytes == 0) {
      storage.syncDirectory(directory);
    }
    crc = (int) running.getValue();
    bytes = end;
    hasTail = false;
    return extents;
  }

  private FileExtent write(StorageFile file, long position, BatchFiles.Batch batch) {
    CRC32C own = new CRC32C();
    long at = position;
    for (ByteBuffer piece : batch.pieces()) {
      file.write(at, piece.duplicate());
      own.update(piece.duplicate());
      running.update(piece.duplicate());
      at += piece.remaining();
    }
    return new FileExtent(path(), position, batch.length(), (int) own.getValue());
  }

  /**
   * Ends the file, so that a snapshot can refer to its durable batches. The rest of a failed append
   * may follow them, since a file whose sync has failed cannot be truncated. Waits for an append.
   */
  public synchronized RunFile complete() {
    isComplete = true;
    return new RunFile(name, bytes, crc);
  }
}
