package io.quorate.replication.data;

import io.quorate.replication.data.listing.TableFiles;
import java.io.IOException;
import java.io.InputStream;
import java.nio.channels.Channels;
import java.nio.channels.SeekableByteChannel;
import java.nio.file.FileSystemException;
import java.nio.file.FileSystems;
import java.nio.file.FileVisitOption;
import java.nio.file.FileVisitResult;
import java.nio.file.Files;
import java.nio.file.NoSuchFileException;
import java.nio.file.Path;
import java.nio.file.PathMatcher;
import java.nio.file.SimpleFileVisitor;
import java.nio.file.attribute.BasicFileAttributes;
import java.util.ArrayList;
import java.util.List;
import java.util.Set;
import java.util.SortedMap;
import java.util.TreeMap;
import java.util.function.Predicate;
import java.util.stream.Stream;

/** Files of the user in the file system. Never writes there. */
record PathFolder(Path root) implements DataFolder {
  @Override
  public List<String> files() throws IOException {
    if (!Files.isDirectory(root)) {
      return List.of(root.getFileName().toString());
    }
    TableFiles.requireNoLogAbove(withSlashes(root.toRealPath()) + "/", PathFolder::namesIn);
    List<String> files = new ArrayList<>();
    Files.walkFileTree(
        root,
        Set.of(FileVisitOption.FOLLOW_LINKS),
        Integer.MAX_VALUE,
        new SimpleFileVisitor<>() {
          @Override
          public FileVisitResult preVisitDirectory(Path path, BasicFileAttributes attributes) {
            if (isData(path)) {
              return FileVisitResult.CONTINUE;
            }
            files.add(withSlashes(root.relativize(path)) + "/");
            return FileVisitResult.SKIP_SUBTREE;
          }

          @Override
          public FileVisitResult visitFile(Path path, BasicFileAttributes attributes)
              throws IOException {
            if (isData(path)) {
              files.add(nameOf(path, attributes));
            }
            return FileVisitResult.CONTINUE;
          }

          @Override
          public FileVisitResult visitFileFailed(Path path, IOException problem)
              throws IOException {
            if (isData(path)) {
              throw problem;
            }
            return FileVisitResult.CONTINUE;
          }
        });
    return TableFiles.select(files);
  }

  @Override
  public SortedMap<String, Long> list(String directory) throws IOException {
    Path start = root.resolve(directory);
    SortedMap<String, Long> lengths = new TreeMap<>();
    Files.walkFileTree(
        start,
        Set.of(FileVisitOption.FOLLOW_LINKS),
        Integer.MAX_VALUE,
        new SimpleFileVisitor<>() {
          @Override
          public FileVisitResult visitFile(Path path, BasicFileAttributes attributes) {
            lengths.put(withSlashes(start.relativize(path)), attributes.size());
            return FileVisitResult.CONTINUE;
          }

          @Override
          public FileVisitResult visitFileFailed(Path path, IOException problem)
              throws IOException {
            // A writer may rename its temporary files meanwhile.
            if (problem instanceof NoSuchFileException) {
              return FileVisitResult.CONTINUE;
            }
            throw problem;
          }
        });
    return lengths;
  }

  private static List<String> namesIn(String directory) throws IOException {
    Path path = Path.of(directory);
    if (!Files.isDirectory(path) || !Files.isReadable(path)) {
      return List.of();
    }
    try (Stream<Path> entries = Files.list(path)) {
      return entries.map(entry -> entry.getFileName().toString()).toList();
    }
  }

  private static String withSlashes(Path path) {
    return path.toString().replace(path.getFileSystem().getSeparator(), "/");
  }

  private String nameOf(Path path, BasicFileAttributes attributes) throws FileSystemException {
    if (!attributes.isRegularFile()) {
      // Follows links; a link without a target has its own attributes.
      String problem =
          attributes.isSymbolicLink() ? "a link to a file that does not exist" : "not a file";
      throw new FileSystemException(path.toString(), null, problem);
    }
    return withSlashes(root.relativize(path));
  }

  /** Returns whether a name matches {@code pattern}, as in a shell. */
  static Predicate<String> matcher(String pattern) {
    PathMatcher matcher = FileSystems.getDefault().getPathMatcher("glob:" + pattern);
    return name -> matcher.matches(Path.of(name));
  }

  private boolean isData(Path path) {
    return path.equals(root) || TableFiles.isData(String.valueOf(path.getFileName()));
  }

  @Override
  public long bytes(String file) throws IOException {
    return Files.size(path(file));
  }

  @Override
  public String revision(String file) throws IOException {
    return Files.getLastModifiedTime(path(file)).toString();
  }

  @Override
  public InputStream open(String file, long from) throws IOException {
    SeekableByteChannel channel = Files.newByteChannel(path(file));
    try {
      // A pipe has no position.
      return Channels.newInputStream(from == 0 ? channel : channel.position(from));
    } catch (IOException | RuntimeException e) {
      channel.close();
      throw e;
    }
  }

  private Path path(String file) {
    return Files.isDirectory(root) ? root.resolve(file) : root;
  }

  @Override
  public String toString() {
    return root.toString();
  }
}
