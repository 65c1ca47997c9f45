package io.quorate.replication.data;

import java.io.ByteArrayInputStream;
import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.io.InputStream;
import java.io.UncheckedIOException;
import java.nio.charset.StandardCharsets;
import java.util.List;
import java.util.TreeMap;
import java.util.zip.GZIPOutputStream;

/** A folder of files in memory that counts reads. */
final class MemoryFolder implements DataFolder {
  final TreeMap<String, byte[]> files = new TreeMap<>();
  int opened;
  int open;
  int mostOpen;

  MemoryFolder with(String name, String text) {
    files.put(name, text.getBytes(StandardCharsets.UTF_8));
    return this;
  }

  MemoryFolder withGzip(String name, String text) {
    ByteArrayOutputStream bytes = new ByteArrayOutputStream();
    try (GZIPOutputStream out = new GZIPOutputStream(bytes)) {
      out.write(text.getBytes(StandardCharsets.UTF_8));
    } catch (IOException e) {
      throw new UncheckedIOException(e);
    }
    files.put(name, bytes.toByteArray());
    return this;
  }

  @Override
  public List<String> files() {
    return List.copyOf(files.descendingKeySet());
  }

  @Override
  public long bytes(String file) {
    return files.get(file).length;
  }

  @Override
  public InputStream open(String file, long from) {
    byte[] all = files.get(file);
    opened++;
    open++;
    mostOpen = Math.max(mostOpen, open);
    return new ByteArrayInputStream(all, (int) from, all.length - (int) from) {
      private boolean closed;

      @Override
      public void close() {
        open -= closed ? 0 : 1;
        closed = true;
      }
    };
  }
}
