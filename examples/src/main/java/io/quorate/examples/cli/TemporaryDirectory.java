package io.quorate.examples.cli;

import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.file.DirectoryNotEmptyException;
import java.nio.file.Files;
import java.nio.file.NoSuchFileException;
import java.nio.file.Path;
import java.util.Comparator;
import java.util.List;
import java.util.stream.Stream;

/**
 * A directory that is deleted with its contents when it is closed or when the program is
 * terminated.
 */
public final class TemporaryDirectory implements AutoCloseable {
  /** Programs that are being terminated may still write while their files are deleted. */
  private static final int ATTEMPTS = 50;

  private final Path path;
  private final Thread hook = new Thread(this::deleteAtExit, "delete-temporary-directory");

  private TemporaryDirectory(Path path) {
    this.path = path;
    Runtime.getRuntime().addShutdownHook(hook);
  }

  /** Creates a directory whose name begins with {@code prefix}. */
  public static TemporaryDirectory create(String prefix) throws IOException {
    return new TemporaryDirectory(Files.createTempDirectory(prefix));
  }

  public Path path() {
    return path;
  }

  @Override
  public void close() throws IOException {
    delete(path);
    try {
      Runtime.getRuntime().removeShutdownHook(hook);
    } catch (IllegalStateException e) {
      // The program is ending already, and the hook will find nothing to delete.
      return;
    }
  }

  private void deleteAtExit() {
    try {
      delete(path);
    } catch (IOException | UncheckedIOException e) {
      System.err.println("could not delete " + path + " (" + e.getMessage() + ")");
    }
  }

  /** Deletes {@code root} and everything below it, even while other programs add files. */
  public static void delete(Path root) throws IOException {
    for (int attempt = 1; Files.exists(root); attempt++) {
      try {
        deleteOnce(root);
      } catch (DirectoryNotEmptyException | NoSuchFileException | UncheckedIOException e) {
        if (attempt == ATTEMPTS) {
          throw e;
        }
      }
    }
  }

  private static void deleteOnce(Path root) throws IOException {
    List<Path> all;
    try (Stream<Path> paths = Files.walk(root)) {
      all = paths.sorted(Comparator.reverseOrder()).toList();
    }
    for (Path one : all) {
      Files.deleteIfExists(one);
    }
  }
}
