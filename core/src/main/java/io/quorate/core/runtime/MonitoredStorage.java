package io.quorate.core.runtime;

import io.quorate.core.storage.Storage;
import io.quorate.core.storage.StorageFile;
import io.quorate.core.storage.io.DiskWaitMonitor;
import java.nio.ByteBuffer;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.OptionalLong;
import java.util.concurrent.atomic.AtomicLong;
import java.util.function.Consumer;

/** Shows the writes and syncs of a storage to the node's monitor. Thread-safe. */
record MonitoredStorage(Storage files, DiskWaitMonitor monitor) implements Storage {
  /** The unsynced bytes of an opened file, until its first write or sync. */
  private static final long UNKNOWN = -1;

  @Override
  public StorageFile open(String path) {
    return new MonitoredFile(files.open(path), monitor, new AtomicLong(UNKNOWN));
  }

  @Override
  public StorageFile openToRead(String path) {
    return files.openToRead(path);
  }

  @Override
  public StorageFile create(String path) {
    return new MonitoredFile(files.create(path), monitor, new AtomicLong());
  }

  @Override
  public boolean exists(String path) {
    return files.exists(path);
  }

  @Override
  public List<String> list(String directory) {
    return files.list(directory);
  }

  @Override
  public void createDirectories(String directory) {
    monitor.observe(0, () -> files.createDirectories(directory));
  }

  @Override
  public void rename(String from, String to) {
    monitor.observe(0, () -> files.rename(from, to));
  }

  @Override
  public void replace(String path, byte[] content) {
    monitor.observe(content.length, () -> files.replace(path, content));
  }

  @Override
  public void replace(String path, Consumer<StorageFile> writer) {
    // The storage may have its own way to replace a file. The writer's own time must not count.
    List<Runnable> syncEnds = new ArrayList<>();
    try {
      files.replace(
          path,
          file -> {
            AtomicLong unsyncedBytes = new AtomicLong();
            writer.accept(new MonitoredFile(file, monitor, unsyncedBytes));
            syncEnds.add(monitor.begin(unsyncedBytes.get()));
          });
    } finally {
      syncEnds.forEach(Runnable::run);
    }
  }

  @Override
  public void delete(String path) {
    files.delete(path);
  }

  @Override
  public void syncDirectory(String directory) {
    monitor.observe(0, () -> files.syncDirectory(directory));
  }

  @Override
  public Storage.Lock lock(String path) {
    return files.lock(path);
  }

  @Override
  public long usableBytes() {
    return files.usableBytes();
  }

  @Override
  public OptionalLong fileNumber(String path) {
    return files.fileNumber(path);
  }

  @Override
  public OptionalLong modifiedMillis(String path) {
    return files.modifiedMillis(path);
  }

  @Override
  public Optional<Path> locate(String path) {
    return files.locate(path);
  }

  @Override
  public void close() {
    files.close();
  }

  @Override
  public String toString() {
    return files.toString();
  }

  private record MonitoredFile(StorageFile file, DiskWaitMonitor monitor, AtomicLong unsyncedBytes)
      implements StorageFile {
    @Override
    public String path() {
      return file.path();
    }

    @Override
    public long size() {
      return file.size();
    }

    @Override
    public int read(long position, ByteBuffer target) {
      return file.read(position, target);
    }

    @Override
    public void write(long position, ByteBuffer source) {
      unsyncedBytes.compareAndSet(UNKNOWN, 0);
      unsyncedBytes.addAndGet(source.remaining());
      monitor.observe(source.remaining(), () -> file.write(position, source));
    }

    @Override
    public void truncate(long size) {
      monitor.observe(0, () -> file.truncate(size));
    }

    @Override
    public void force(boolean metadata) {
      long bytes = unsyncedBytes.getAndSet(0);
      // A file that arrives in pieces is written through other handles.
      monitor.observe(bytes == UNKNOWN ? file.size() : bytes, () -> file.force(metadata));
    }

    @Override
    public void close() {
      file.close();
    }
  }
}
