package io.quorate.onnx;

import io.quorate.resilience.RealTime;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.ByteBuffer;
import java.nio.channels.FileChannel;
import java.nio.channels.OverlappingFileLockException;
import java.nio.file.DirectoryIteratorException;
import java.nio.file.DirectoryStream;
import java.nio.file.FileStore;
import java.nio.file.Files;
import java.nio.file.LinkOption;
import java.nio.file.NoSuchFileException;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;
import java.nio.file.attribute.UserPrincipal;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.Collection;
import java.util.Comparator;
import java.util.List;
import java.util.Objects;
import java.util.stream.Stream;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * A temporary copy of a model with external weights. The runtime maps such weights into memory, so
 * a write to the original would change the answers. Close the copy once the model is loaded: the
 * system keeps a deleted file for as long as it is mapped, and frees it even after a crash.
 *
 * <p>A copy holds a file lock, so that other processes can tell it from that of a killed process.
 * Process ids and host names cannot: containers that share a folder may have the same ones.
 *
 * <p>A later load deletes the copy of a killed process, and after a day that of another machine.
 */
final class PrivateModelCopy implements AutoCloseable {
  private static final Logger log = LoggerFactory.getLogger(OnnxModel.class);

  /** Followed by {@link #KERNEL} and {@link #PROCESS}. {@link OnnxFolder} ignores it. */
  private static final String PREFIX = ".quorate-weights-";

  /** A network file system may not show a lock to other machines. */
  private static final String KERNEL = Integer.toHexString(kernelId().hashCode());

  /** A process must not open its own lock again: closing that file would release the lock. */
  private static final String PROCESS = Long.toHexString(RealTime.seed());

  private static final String OWN_PREFIX = PREFIX + KERNEL + "-" + PROCESS + "-";

  /** Empty until it is locked. It sorts before {@link #FILES}, and so is deleted after them. */
  private static final String LOCK = "lock";

  private static final String FILES = "model";

  /** After this time, a copy without a usable lock counts as abandoned. */
  private static final Duration LONGEST_LOAD = Duration.ofDays(1);

  private final Path folder;
  private final Path model;

  /** Null until the lock's file exists. */
  private FileChannel lock;

  private PrivateModelCopy(Path folder, Path original) {
    this.folder = folder;
    this.model = folder.resolve(FILES).resolve(original.getFileName());
  }

  /**
   * Copies a model and its weights.
   *
   * @param temporary the preferred place of the copy
   */
  static PrivateModelCopy of(Path model, Collection<String> weightFiles, Path temporary)
      throws IOException {
    Path source = model.toAbsolutePath().getParent();
    Path parent = placeFor(ModelOutline.totalBytes(model), temporary, source);
    PrivateModelCopy copy =
        new PrivateModelCopy(Files.createTempDirectory(parent, OWN_PREFIX), model);
    try {
      copy.lock();
      Path folder = Files.createDirectory(copy.model.getParent());
      Files.copy(model, copy.model);
      for (String name : weightFiles) {
        Path target = folder.resolve(name).normalize();
        Path real = source.resolve(name).toRealPath();
        // The runtime's own rule: a link may lead only to the folder of the model's real file.
        if (!target.startsWith(folder)
            || !(real.startsWith(source.toRealPath())
                || real.startsWith(model.toRealPath().getParent()))) {
          throw new IOException("its weights " + name + " must be within its folder");
        }
        if (!Files.exists(target)) {
          Files.createDirectories(target.getParent());
          Files.copy(real, target);
        }
      }
      return copy;
    } catch (IOException | RuntimeException e) {
      copy.close();
      throw e;
    }
  }

  /**
   * Chooses the place of a copy, after deleting the leftovers that may take its room. A copy in a
   * file system in memory would stay there beside the weights that the runtime packs.
   */
  static Path placeFor(long bytes, Path temporary, Path source) throws IOException {
    deleteLeftovers(temporary);
    deleteLeftovers(source);
    boolean fitsTemporary = fits(bytes, temporary);
    if (fitsTemporary && !isInMemory(temporary)) {
      return temporary;
    } else if (fits(bytes, source)) {
      return source;
    } else if (fitsTemporary) {
      log.warn(
          "copy of weights takes memory: set -Djava.io.tmpdir to a disk folder={} bytes={}",
          temporary,
          bytes);
      return temporary;
    }
    throw new IOException(
        "a private copy of its weights needs "
            + bytes
            + " bytes in "
            + temporary
            + " or beside the model: set -Djava.io.tmpdir to a disk with room, or call"
            + " OnnxModel.openInPlace for files that never change");
  }

  private static boolean fits(long bytes, Path folder) {
    return Files.isWritable(folder) && folder.toFile().getUsableSpace() > bytes;
  }

  private static boolean isInMemory(Path folder) {
    try {
      FileStore store = Files.getFileStore(folder);
      return store.type().equals("tmpfs");
    } catch (IOException e) {
      log.debug("file system not identified folder={}", folder, e);
      return false;
    }
  }

  /** The same in all containers of one Linux machine, until it restarts. */
  private static String kernelId() {
    try {
      return Files.readString(Path.of("/proc/sys/kernel/random/boot_id"));
    } catch (IOException notLinux) {
      return Objects.toString(System.getenv("COMPUTERNAME"), "");
    }
  }

  private void lock() throws IOException {
    lock =
        FileChannel.open(
            folder.resolve(LOCK), StandardOpenOption.CREATE_NEW, StandardOpenOption.WRITE);
    try {
      if (lock.tryLock() != null) {
        lock.write(ByteBuffer.allocate(1));
      }
    } catch (IOException e) {
      log.debug("copy of weights not locked folder={}", folder, e);
    }
  }

  /** Deletes the copies of this user's processes that were killed while they loaded. */
  private static void deleteLeftovers(Path parent) {
    try (DirectoryStream<Path> copies = Files.newDirectoryStream(parent, PREFIX + "*")) {
      List<Path> found = new ArrayList<>();
      copies.forEach(found::add);
      if (!found.isEmpty()) {
        UserPrincipal user = ownerOfNewFiles(parent);
        found.forEach(copy -> deleteIfLeftover(copy, user));
      }
    } catch (IOException | DirectoryIteratorException e) {
      log.debug("old copies of weights not examined folder={}", parent, e);
    }
  }

  /** The user of a container may have no name to look up. An empty file fits on a full disk. */
  private static UserPrincipal ownerOfNewFiles(Path parent) throws IOException {
    Path probe = Files.createTempFile(parent, OWN_PREFIX, "");
    try {
      return Files.getOwner(probe);
    } finally {
      Files.delete(probe);
    }
  }

  private static void deleteIfLeftover(Path copy, UserPrincipal user) {
    try {
      if (Files.getOwner(copy, LinkOption.NOFOLLOW_LINKS).equals(user) && isLeftover(copy)) {
        delete(copy);
      }
    } catch (IOException | UncheckedIOException e) {
      log.debug("old copy of weights not deleted folder={}", copy, e);
    }
  }

  private static boolean isLeftover(Path copy) throws IOException {
    String name = copy.getFileName().toString();
    Path file = copy.resolve(LOCK);
    if (name.startsWith(OWN_PREFIX)) {
      return false;
    } else if (!name.startsWith(PREFIX + KERNEL + "-") || file.toFile().length() == 0) {
      return isAbandoned(copy);
    }
    try (FileChannel other = FileChannel.open(file, StandardOpenOption.WRITE)) {
      return other.tryLock() != null;
    } catch (OverlappingFileLockException heldByAnotherThread) {
      return false;
    }
  }

  /** NFS keeps a deleted file that is still mapped under a name that begins with ".nfs". */
  private static boolean isAbandoned(Path copy) {
    try (Stream<Path> files = Files.walk(copy)) {
      return Files.getLastModifiedTime(copy).toInstant().plus(LONGEST_LOAD).isBefore(Instant.now())
          && files.noneMatch(file -> file.getFileName().toString().startsWith(".nfs"));
    } catch (IOException | UncheckedIOException e) {
      log.debug("copy of weights not examined folder={}", copy, e);
      return false;
    }
  }

  private static void delete(Path folder) throws IOException {
    try (Stream<Path> files = Files.walk(folder)) {
      for (Path file : files.sorted(Comparator.reverseOrder()).toList()) {
        Files.deleteIfExists(file);
      }
    }
  }

  /** The copy of the model's own file. */
  Path model() {
    return model;
  }

  @Override
  public void close() {
    try {
      if (lock != null) {
        lock.close();
      }
      delete(folder);
    } catch (NoSuchFileException e) {
      log.debug("copy of weights is being deleted by another process folder={}", folder, e);
    } catch (IOException | UncheckedIOException e) {
      log.warn("copy of weights stays until a later process loads a model folder={}", folder, e);
    }
  }
}
