package io.quorate.replication.data;

import io.quorate.core.Environment;
import io.quorate.core.argument.ArgumentBounds;
import io.quorate.core.storage.Storage;
import io.quorate.core.storage.StorageFile;
import io.quorate.partitioning.KeyHash;
import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.io.InputStream;
import java.nio.ByteBuffer;
import java.nio.charset.StandardCharsets;
import java.util.ArrayList;
import java.util.List;
import java.util.Locale;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.function.Function;

/**
 * Sorts examples into files by key, once, so that all examples with the same key are in one file:
 * all visits of a user, all parts of a document. {@link FileBatchOptions#withWholeFiles} then
 * assigns each key to one shard. For formats in which an example ends with a line.
 */
public final class KeyedFiles {
  /** Buffer size for each output file. */
  private static final int BUFFER_BYTES = 1 << 16;

  private static final class Output {
    final StorageFile file;
    final ByteArrayOutputStream waiting = new ByteArrayOutputStream();
    private long written;

    Output(StorageFile file) {
      this.file = file;
    }

    void add(byte[] bytes) {
      waiting.writeBytes(bytes);
      if (bytes.length > 0 && bytes[bytes.length - 1] != '\n') {
        // The last line of its file may have no line end.
        waiting.write('\n');
      }
      if (waiting.size() >= BUFFER_BYTES) {
        flush();
      }
    }

    void flush() {
      file.write(written, ByteBuffer.wrap(waiting.toByteArray()));
      written += waiting.size();
      waiting.reset();
    }
  }

  private KeyedFiles() {}

  /**
   * Copies all examples of {@code folder}, with their text unchanged, into {@code count} files
   * called {@code part-00000} and so on. Each output file begins with the text before the first
   * example of an input file, such as column names.
   *
   * @param key returns the key of an example; equal strings are equal keys
   * @param directory in {@code environment.storage()}, to be read with {@link DataFolder#in}; must
   *     not contain such files yet
   * @param count at least 1; several for each shard allow an even division
   * @return fails with {@link IOException} if a file cannot be read or a line is not a valid
   *     example; names file and line
   */
  public static <E> CompletableFuture<Void> write(
      Environment environment,
      DataFolder folder,
      ExampleFormat<E> format,
      Function<? super E, String> key,
      String directory,
      int count) {
    ArgumentBounds.requireAtLeast("count", count, 1);
    if (format instanceof IndexedFormat) {
      throw new IllegalArgumentException("format must consist of lines, was " + format);
    }
    return FileBatches.inBackground(
        environment,
        () -> {
          write(environment.storage(), folder, format, key, directory, count);
          return null;
        });
  }

  private static <E> void write(
      Storage storage,
      DataFolder folder,
      ExampleFormat<E> format,
      Function<? super E, String> key,
      String directory,
      int count)
      throws IOException {
    storage.createDirectories(directory);
    List<Output> outputs = new ArrayList<>();
    try {
      for (int i = 0; i < count; i++) {
        String name = String.format(Locale.ROOT, "%s/part-%05d", directory, i);
        outputs.add(new Output(storage.create(name)));
      }
      ExampleFileOpener<E> files = new ExampleFileOpener<>(folder, format);
      Optional<String> header = Optional.empty();
      for (String file : files.names()) {
        String own = copy(files, file, key, outputs, header.isEmpty());
        if (format instanceof CsvNamedColumnFormat && !header.orElse(own).equals(own)) {
          throw new IOException(
              file + " has the columns " + own + ", the files before " + header.orElseThrow());
        }
        header = Optional.of(header.orElse(own));
      }
      for (Output output : outputs) {
        output.flush();
        output.file.force(true);
      }
      storage.syncDirectory(directory);
    } finally {
      outputs.forEach(output -> output.file.close());
    }
  }

  /** Returns the text before the first example. */
  private static <E> String copy(
      ExampleFileOpener<E> files,
      String file,
      Function<? super E, String> key,
      List<Output> outputs,
      boolean first)
      throws IOException {
    ExampleFileOpener.Open<E> open = files.open(file, FilePosition.BEGIN);
    try (InputStream bytes = files.unpacked(file, 0)) {
      long from = open.reader().position().offset();
      byte[] head = bytes.readNBytes((int) from);
      if (first && head.length > 0) {
        outputs.forEach(output -> output.add(head));
      }
      while (true) {
        Optional<E> example;
        try {
          example = open.reader().next();
        } catch (BrokenExampleException e) {
          throw new IOException(file + " line " + e.line() + ": " + e.getMessage(), e);
        }
        if (example.isEmpty()) {
          return new String(head, StandardCharsets.UTF_8).replace("\ufeff", "").strip();
        }
        long to = open.reader().position().offset();
        long hash = KeyHash.unseeded().hash(key.apply(example.get()));
        outputs
            .get((int) Long.remainderUnsigned(hash, outputs.size()))
            .add(bytes.readNBytes((int) (to - from)));
        from = to;
      }
    } finally {
      open.close();
    }
  }
}
