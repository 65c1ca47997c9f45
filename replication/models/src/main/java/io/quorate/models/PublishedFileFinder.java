package io.quorate.models;

import io.quorate.core.onnx.OnnxWeightFiles;
import io.quorate.replication.checkpoint.ShardSource;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.file.FileVisitOption;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Map;
import java.util.TreeMap;
import java.util.stream.Stream;

/** Finds the files that a user publishes, which lie outside the node's storage. */
final class PublishedFileFinder {
  private PublishedFileFinder() {}

  /** A file, or all files below a folder except hidden ones, with ONNX weights. Blocks. */
  static Map<String, ShardSource> at(Path path) {
    Map<String, ShardSource> files = new TreeMap<>();
    if (Files.isRegularFile(path)) {
      // The name of a download may have blanks or brackets, and no other file refers to it.
      String name = path.getFileName().toString().replaceAll("^\\.|[^\\w.-]", "_");
      add(files, name, path);
      return files;
    } else if (!Files.isDirectory(path)) {
      throw new IllegalArgumentException("path must be a file or a folder, was " + path);
    }
    try (Stream<Path> all = Files.walk(path, FileVisitOption.FOLLOW_LINKS)) {
      for (Path file : all.filter(Files::isRegularFile).toList()) {
        String name =
            path.relativize(file).toString().replace(path.getFileSystem().getSeparator(), "/");
        if (!("/" + name).contains("/.")) {
          add(files, name, file);
        }
      }
    } catch (IOException | UncheckedIOException e) {
      throw new IllegalArgumentException("path must be readable, was " + path + ": " + e, e);
    }
    if (files.isEmpty()) {
      throw new IllegalArgumentException("path must contain a file, was " + path);
    }
    return files;
  }

  private static void add(Map<String, ShardSource> files, String name, Path file) {
    files.put(name, out -> Files.copy(file, out));
    OnnxWeightFiles.of(name, file)
        .forEach((location, weights) -> files.put(location, out -> Files.copy(weights, out)));
  }
}
