package io.quorate.replication.data;

import java.io.IOException;
import java.io.InputStream;
import java.nio.channels.Channels;
import java.nio.channels.SeekableByteChannel;
import java.nio.file.FileSystemException;
import java.nio.file.FileSystems;
import java.nio.file.FileVisitOption;
import java.nio.file.FileVisitResult;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.PathMatcher;
import java.nio.file.SimpleFileVisitor;
import java.nio.file.attribute.BasicFileAttributes;
import java.util.ArrayList;
import java.util.List;
import java.util.Set;
import java.util.function.Predicate;

/** Files of the user in the file system. Never writes there. */
record PathFolder(Path root) implements DataFolder {
  @Override
  public List<String> files() throws IOException {
    if (!Files.isDirectory(root)) {
      return List.of(root.getFileName().toString());
    }
    List<String> files = new ArrayList<>();
    Files.walkFileTree(
        root,
        Set.of(FileVisitOption.FOLLOW_LINKS),
        Integer.MAX_VALUE,
        new SimpleFileVisitor<>() {
          @Override
          public FileVisitResult preVisitDirectory(Path path, BasicFileAttributes attributes) {
            return isData(path) ? FileVisitResult.CONTINUE : FileVisitResult.SKIP_SUBTREE;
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
    return files;
  }

  private String nameOf(Path path, BasicFileAttributes attributes) throws FileSystemException {
    if (!attributes.isRegularFile()) {
      // Follows links; a link without a target has its own attributes.
      String problem =
          attributes.isSymbolicLink() ? "a link to a file that does not exist" : "not a file";
      throw new FileSystemException(path.toString(), null, problem);
    }
    return root.relativize(path).toString().replace(path.getFileSystem().getSeparator(), "/");
  }

  /** Returns whether a name matches {@code pattern}, as in a shell. */
  static Predicate<String> matcher(String pattern) {
    PathMatcher matcher = FileSystems.getDefault().getPathMatcher("glob:" + pattern);
    return name -> matcher.matches(Path.of(name));
  }

  /**
   * Excludes files that other programs leave behind, such as {@code _SUCCESS}, and the copy {@code
   * a.csv~} that an editor keeps of {@code a.csv}.
   */
  private boolean isData(Path path) {
    String name = String.valueOf(path.getFileName());
    // As in Spark, the folder of a partition column such as _day=1 is data.
    boolean hidden = name.startsWith(".") || (name.startsWith("_") && !name.contains("="));
    return path.equals(root) || (!hidden && !name.endsWith("~"));
  }

  @Override
  public long bytes(String file) throws IOException {
    return Files.size(path(file));
  }

  @Override
  public InputStream open(String file, long from) throws IOException {
    SeekableByteChannel channel = Files.newByteChannel(path(file));
    try {
      return Channels.newInputStream(channel.position(from));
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
