package io.quorate.core.storage;

import io.quorate.core.storage.StorageException.Problem;
import java.io.IOException;
import java.nio.channels.ClosedChannelException;
import java.nio.file.AccessDeniedException;
import java.nio.file.DirectoryNotEmptyException;
import java.nio.file.FileAlreadyExistsException;
import java.nio.file.Files;
import java.nio.file.NoSuchFileException;
import java.nio.file.NotDirectoryException;
import java.nio.file.Path;

/**
 * Converts an I/O failure of a real file to a {@link StorageException} with operation and cause.
 */
final class StorageFailureMapper {
  private StorageFailureMapper() {}

  /** Failure of a read. */
  static StorageException reading(String operation, Path file, IOException cause) {
    return of(operation, file, cause, false);
  }

  /** Failure of a write, or of a request for permission to write. */
  static StorageException changing(String operation, Path file, IOException cause) {
    return of(operation, file, cause, true);
  }

  private static StorageException of(
      String operation, Path file, IOException cause, boolean changing) {
    String reason = reason(cause);
    Problem problem = problem(file, reason, cause, changing);
    String message = "cannot " + operation + " " + file + ": " + reason;
    return problem == Problem.FULL
        ? new NoSpaceException(message, cause)
        : new StorageException(problem, message, cause);
  }

  private static String reason(IOException cause) {
    if (cause instanceof DirectoryNotEmptyException) {
      return "it contains other files";
    }
    return cause instanceof NoSuchFileException
        ? "it does not exist"
        : cause instanceof FileAlreadyExistsException
            ? "it exists"
            : cause instanceof NotDirectoryException
                ? "it is not a directory"
                : cause instanceof ClosedChannelException
                    ? "it is closed"
                    : cause instanceof AccessDeniedException
                        ? "this process has no permission to"
                        : String.valueOf(cause.getMessage());
  }

  private static Problem problem(Path file, String reason, IOException cause, boolean changing) {
    if (cause instanceof NoSuchFileException) {
      return Problem.MISSING;
    }
    if (cause instanceof AccessDeniedException) {
      return changing && isReadable(file) ? Problem.READ_ONLY : Problem.UNREADABLE;
    }
    boolean told =
        cause instanceof FileAlreadyExistsException
            || cause instanceof NotDirectoryException
            || cause instanceof ClosedChannelException;
    if (told || !changing) {
      return Problem.OTHER;
    }
    if (isOnReadOnlyDevice(file)) {
      return Problem.READ_ONLY;
    }
    return DiskFullDetector.isMeant(reason, () -> usableBytes(file)) ? Problem.FULL : Problem.OTHER;
  }

  /** Checks the file, or the directory in which it was to be created. */
  private static boolean isReadable(Path file) {
    return Files.isReadable(Files.exists(file) ? file : file.toAbsolutePath().getParent());
  }

  private static boolean isOnReadOnlyDevice(Path file) {
    try {
      return Files.getFileStore(file.toAbsolutePath().getParent()).isReadOnly();
    } catch (IOException e) {
      // Unknown: only the message of the first failure is available.
      return false;
    }
  }

  /** Bytes that may still be written where {@code file} is; {@code Long.MAX_VALUE} if unknown. */
  static long usableBytes(Path file) {
    Path directory = Files.isDirectory(file) ? file : file.toAbsolutePath().getParent();
    // Files.getFileStore reads the table of mounts for each call, and fails in a chroot.
    java.io.File old = directory.toFile();
    long bytes = old.getUsableSpace();
    return bytes == 0 && old.getTotalSpace() == 0 ? Long.MAX_VALUE : bytes;
  }
}
