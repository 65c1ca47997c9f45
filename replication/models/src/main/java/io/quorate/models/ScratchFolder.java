package io.quorate.models;

import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.channels.FileChannel;
import java.nio.channels.OverlappingFileLockException;
import java.nio.file.DirectoryStream;
import java.nio.file.Files;
import java.nio.file.LinkOption;
import java.nio.file.NoSuchFileException;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;
import java.util.Comparator;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.stream.Stream;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * The temporary folder of a replica. Its process holds a lock in it, so the next replica on the
 * same machine can recognise and delete the folder of a killed process.
 */
final class ScratchFolder implements AutoCloseable {
  private static final Logger log = LoggerFactory.getLogger(ScratchFolder.class);
  private static final String PREFIX = "quorate-replica-";
  private static final String LOCK = "owner.lock";

  /** This process's folders. Closing a second channel to a file would release its lock. */
  private static final Set<Path> OWN = ConcurrentHashMap.newKeySet();

  private final Path folder;
  private final FileChannel lock;

  private ScratchFolder(Path folder, FileChannel lock) {
    this.folder = folder;
    this.lock = lock;
  }

  static ScratchFolder create(Path parent) throws IOException {
    Path folder = Files.createTempDirectory(Files.createDirectories(parent), PREFIX);
    OWN.add(folder.getFileName());
    try (DirectoryStream<Path> others = Files.newDirectoryStream(parent, PREFIX + "*")) {
      others.forEach(other -> deleteIfAbandoned(other, folder));
    }
    // The file gets its name once it is locked, so that no other process finds it unlocked.
    Path fresh = Files.createFile(folder.resolve(LOCK + ".new"));
    FileChannel lock = FileChannel.open(fresh, StandardOpenOption.WRITE);
    try {
      lock.lock();
      Files.move(fresh, folder.resolve(LOCK));
      return new ScratchFolder(folder, lock);
    } catch (IOException e) {
      lock.close();
      throw e;
    }
  }

  private static void deleteIfAbandoned(Path other, Path own) {
    try {
      if (!OWN.contains(other.getFileName())
          && Files.isDirectory(other, LinkOption.NOFOLLOW_LINKS)
          && Files.getOwner(other, LinkOption.NOFOLLOW_LINKS).equals(Files.getOwner(own))) {
        try (FileChannel file = FileChannel.open(other.resolve(LOCK), StandardOpenOption.WRITE)) {
          if (file.tryLock() != null) {
            delete(other);
          }
        }
      }
    } catch (NoSuchFileException | OverlappingFileLockException e) {
      log.debug("folder is in use, or is no replica's folder={}", other, e);
    } catch (IOException | UncheckedIOException e) {
      log.warn("folder of a former replica not deleted folder={}", other, e);
    }
  }

  private static void delete(Path folder) throws IOException {
    try (Stream<Path> files = Files.walk(folder)) {
      for (Path file : files.sorted(Comparator.reverseOrder()).toList()) {
        Files.deleteIfExists(file);
      }
    }
  }

  /** The place for the replica's files. */
  Path path() {
    return folder.resolve("replica");
  }

  @Override
  public void close() {
    try (lock) {
      delete(folder);
    } catch (IOException | UncheckedIOException e) {
      log.warn("scratch folder not deleted folder={}", folder, e);
    }
    OWN.remove(folder.getFileName());
  }
}
