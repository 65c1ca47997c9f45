package io.quorate.replication.data;

import java.io.BufferedInputStream;
import java.io.IOException;
import java.io.InputStream;
import java.nio.file.NoSuchFileException;
import java.nio.file.Path;
import java.util.Optional;
import java.util.function.ObjLongConsumer;

/** Reads one file of examples from its beginning to its end. */
final class WholeFileReader {
  private WholeFileReader() {}

  /**
   * Passes each example to {@code target}, with the number of its last line.
   *
   * @throws IOException with a message that begins with the file, and names a broken line
   */
  static <E> void read(Path file, ExampleFormat<E> format, ObjLongConsumer<E> target)
      throws IOException {
    DataFolder folder = DataFolder.of(file);
    try {
      if (format instanceof IndexedFormat<E> indexed) {
        String name = String.valueOf(file.getFileName());
        try (IndexedFormat.Reader<E> reader = indexed.read(folder, name, 0)) {
          transfer(reader, target);
        }
      } else {
        // The empty name is the path itself, even if that is a directory.
        try (InputStream raw = new BufferedInputStream(folder.open("", 0));
            InputStream content = ExampleFileOpener.decoded(raw, format)) {
          transfer(format.open(content, FilePosition.BEGIN), target);
        }
      }
    } catch (BrokenExampleException e) {
      throw new IOException(file + ": line " + e.line() + ": " + e.getMessage(), e);
    } catch (NoSuchFileException e) {
      throw new IOException(file + ": no such file", e);
    } catch (IOException e) {
      throw new IOException(file + ": " + ExampleFileOpener.describe(e), e);
    }
  }

  private static <E> void transfer(ExampleReader<E> reader, ObjLongConsumer<E> target)
      throws IOException {
    for (Optional<E> next = reader.next(); next.isPresent(); next = reader.next()) {
      target.accept(next.get(), reader.position().line() - 1);
    }
  }
}
