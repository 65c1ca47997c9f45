package io.quorate.onnx;

import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.file.FileStore;
import java.nio.file.Files;
import java.nio.file.LinkOption;
import java.nio.file.Path;
import java.time.Duration;
import java.time.Instant;
import java.util.Collection;
import java.util.Comparator;
import java.util.Objects;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import java.util.stream.Stream;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * A temporary copy of a model with external weights. The runtime maps such weights into memory, so
 * a write to the original would change the answers. Close the copy once the model is loaded: the
 * system keeps a deleted file for as long as it is mapped, and frees it even after a crash.
 */
final class PrivateModelCopy implements AutoCloseable {
  private static final Logger log = LoggerFactory.getLogger(OnnxModel.class);

  /** Followed by the id, start time and host of the process. {@link OnnxFolder} ignores it. */
  private static final String PREFIX = ".quorate-weights-";

  private static final Pattern NAME =
      Pattern.compile(Pattern.quote(PREFIX) + "([0-9]{1,18})-[0-9]+-([0-9a-f]+)-.*");

  /** Containers and machines may share a folder, but cannot see each other's processes. */
  private static final String HOST = Integer.toHexString(hostName().hashCode());

  /** After this time, the copy of another host counts as abandoned. */
  private static final Duration LONGEST_LOAD = Duration.ofDays(1);

  private final Path folder;
  private final Path model;

  private PrivateModelCopy(Path folder, Path original) {
    this.folder = folder;
    this.model = folder.resolve(original.getFileName());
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
    Path folder = Files.createTempDirectory(parent, prefixOf(ProcessHandle.current()));
    PrivateModelCopy copy = new PrivateModelCopy(folder, model);
    try {
      copy.deleteLeftovers();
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
   * A copy in a file system in memory would stay there beside the weights that the runtime packs.
   */
  static Path placeFor(long bytes, Path temporary, Path source) throws IOException {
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

  private static String prefixOf(ProcessHandle process) {
    long startMillis = process.info().startInstant().map(Instant::toEpochMilli).orElse(0L);
    return PREFIX + process.pid() + "-" + startMillis + "-" + HOST + "-";
  }

  /** Avoids {@code InetAddress}, which may wait for a name server. */
  private static String hostName() {
    try {
      return Files.readString(Path.of("/proc/sys/kernel/hostname"));
    } catch (IOException notLinux) {
      return Objects.toString(System.getenv("COMPUTERNAME"), "");
    }
  }

  /** Deletes the copies of this user's processes that were killed while they loaded. */
  private void deleteLeftovers() {
    try (Stream<Path> entries = Files.list(folder.getParent())) {
      for (Path entry : entries.filter(PrivateModelCopy::isLeftover).toList()) {
        if (Files.getOwner(entry, LinkOption.NOFOLLOW_LINKS).equals(Files.getOwner(folder))) {
          delete(entry);
        }
      }
    } catch (IOException | UncheckedIOException e) {
      log.debug("old copies of weights not deleted folder={}", folder.getParent(), e);
    }
  }

  private static boolean isLeftover(Path entry) {
    String name = entry.getFileName().toString();
    Matcher parts = NAME.matcher(name);
    if (!parts.matches()) {
      return false;
    } else if (!parts.group(2).equals(HOST)) {
      return isAbandoned(entry);
    }
    return ProcessHandle.of(Long.parseLong(parts.group(1)))
        .filter(process -> name.startsWith(prefixOf(process)))
        .isEmpty();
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
      delete(folder);
    } catch (IOException | UncheckedIOException e) {
      log.warn("copy of weights stays until a later process loads a model folder={}", folder, e);
    }
  }
}
