package io.quorate.models;

import io.quorate.core.storage.Storage;
import io.quorate.core.storage.StorageException;
import io.quorate.core.storage.StorageFile;
import java.io.BufferedInputStream;
import java.io.InputStream;
import java.io.OutputStream;
import java.nio.ByteBuffer;

/** Streams and whole folders on a node's storage. All methods block. */
final class StorageStreams {
  private static final int BUFFER_BYTES = 1 << 18;

  private StorageStreams() {}

  static InputStream read(Storage storage, String path) {
    StorageFile file = storage.openToRead(path);
    InputStream in =
        new InputStream() {
          private long position;

          @Override
          public int read() {
            byte[] one = new byte[1];
            return read(one, 0, 1) < 0 ? -1 : one[0] & 0xFF;
          }

          @Override
          public int read(byte[] target, int from, int length) {
            int count = file.read(position, ByteBuffer.wrap(target, from, length));
            position += count;
            return count == 0 && length > 0 ? -1 : count;
          }

          @Override
          public void close() {
            file.close();
          }
        };
    return new BufferedInputStream(in, (int) Math.min(BUFFER_BYTES, file.size() + 1));
  }

  /** Creates the file and its folders. The content is not forced, and writes are not buffered. */
  static OutputStream write(Storage storage, String path) {
    storage.createDirectories(path.substring(0, path.lastIndexOf('/')));
    StorageFile file = storage.create(path);
    return new OutputStream() {
      private long position;

      @Override
      public void write(int value) {
        write(new byte[] {(byte) value}, 0, 1);
      }

      @Override
      public void write(byte[] source, int from, int length) {
        file.write(position, ByteBuffer.wrap(source, from, length));
        position += length;
      }

      @Override
      public void close() {
        file.close();
      }
    };
  }

  /** Makes a file and the folders above it survive a power failure. */
  static void force(Storage storage, String path) {
    try (StorageFile file = storage.open(path)) {
      file.force(true);
    }
    for (String folder = path; !folder.isEmpty(); ) {
      folder = folder.substring(0, Math.max(0, folder.lastIndexOf('/')));
      storage.syncDirectory(folder);
    }
  }

  /** Deletes a file, or a folder with its content. */
  static void deleteAll(Storage storage, String path) {
    try {
      storage.delete(path);
    } catch (StorageException notEmpty) {
      storage.list(path).forEach(name -> deleteAll(storage, path + "/" + name));
      storage.delete(path);
    }
  }
}
