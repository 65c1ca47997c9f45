package io.quorate.core.storage;

import io.quorate.core.storage.StorageException.Problem;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.channels.ClosedChannelException;
import java.nio.channels.FileChannel;
import java.nio.channels.NonWritableChannelException;
import java.nio.file.Path;
import java.util.Optional;
import java.util.Set;

/** One real file. */
final class DirectoryFile implements StorageFile {
  /**
   * The most that one call moves. The platform copies through a buffer outside the heap as large as
   * the call, and keeps it per thread.
   */
  private static final int MAX_TRANSFER_BYTES = 1 << 20;

  private final String path;
  private final Path file;
  private final FileChannel channel;
  private final Set<FileChannel> open;

  /** Empty if the file is only read. */
  private final Optional<OpenFileMonitor.Name> name;

  /** Takes itself out of {@code open} when it is closed. */
  DirectoryFile(String path, Path file, FileChannel channel, Set<FileChannel> open) {
    this(path, file, channel, open, Optional.empty());
  }

  DirectoryFile(
      String path,
      Path file,
      FileChannel channel,
      Set<FileChannel> open,
      Optional<OpenFileMonitor.Name> name) {
    this.name = name;
    this.path = path;
    this.file = file;
    this.channel = channel;
    this.open = open;
  }

  @Override
  public String path() {
    return path;
  }

  @Override
  public long size() {
    try {
      return channel.size();
    } catch (IOException e) {
      throw StorageFailureMapper.reading("ask for the size of", file, e);
    }
  }

  @Override
  public int read(long position, ByteBuffer target) {
    int limit = target.limit();
    int before = target.position();
    // The platform closes the channel of an interrupted reader, although other readers share it.
    boolean interrupted = Thread.interrupted();
    try {
      while (target.position() < limit) {
        target.limit(Math.min(limit, target.position() + MAX_TRANSFER_BYTES));
        if (channel.read(target, position + target.position() - before) < 0) {
          break;
        }
      }
      return target.position() - before;
    } catch (IOException e) {
      throw StorageFailureMapper.reading(
          at("read", position + target.position() - before), file, e);
    } finally {
      target.limit(limit);
      if (interrupted) {
        Thread.currentThread().interrupt();
      }
    }
  }

  @Override
  public void write(long position, ByteBuffer source) {
    requireTrusted("write");
    int limit = source.limit();
    int before = source.position();
    try {
      while (source.position() < limit) {
        source.limit(Math.min(limit, source.position() + MAX_TRANSFER_BYTES));
        channel.write(source, position + source.position() - before);
      }
    } catch (NonWritableChannelException e) {
      throw toBeReadOnly("write");
    } catch (IOException e) {
      throw StorageFailureMapper.changing(
          at("write", position + source.position() - before), file, e);
    } finally {
      source.limit(limit);
    }
  }

  @Override
  public void truncate(long size) {
    requireTrusted("truncate");
    try {
      channel.truncate(size);
    } catch (NonWritableChannelException e) {
      throw toBeReadOnly("truncate");
    } catch (IOException e) {
      throw StorageFailureMapper.changing(at("truncate", size), file, e);
    }
  }

  @Override
  public void force(boolean metadata) {
    requireTrusted("force");
    try {
      channel.force(metadata);
    } catch (ClosedChannelException e) {
      throw StorageFailureMapper.changing("force", file, e);
    } catch (IOException e) {
      name.ifPresent(its -> its.syncFailed(e));
      throw StorageFailureMapper.changing("force", file, e);
    }
    name.ifPresent(OpenFileMonitor.Name::check);
  }

  @Override
  public void close() {
    open.remove(channel);
    name.ifPresent(OpenFileMonitor.Name::close);
    try {
      channel.close();
    } catch (IOException e) {
      throw StorageFailureMapper.changing("close", file, e);
    }
  }

  private void requireTrusted(String operation) {
    IOException failure = name.isPresent() ? name.get().failedSync() : null;
    if (failure != null) {
      throw new StorageException(
          "cannot "
              + operation
              + " "
              + file
              + ": an earlier sync has failed, so its last writes may be lost; check the device and"
              + " restart the node",
          failure);
    }
  }

  private StorageException toBeReadOnly(String operation) {
    return new StorageException(
        Problem.READ_ONLY, "cannot " + operation + " " + file + ": it was opened to be read");
  }

  private static String at(String operation, long offset) {
    return operation + " at offset " + offset + " of";
  }
}
