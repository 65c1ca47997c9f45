package io.quorate.cli;

import io.quorate.core.admin.Report;
import java.io.BufferedInputStream;
import java.io.IOException;
import java.io.InputStream;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.TreeMap;
import java.util.function.BiFunction;

/**
 * An archive that has been read to its end, and is intact.
 *
 * @param contents the components that were saved whole
 * @param trailer empty for the archives of releases up to 0f55ed9e
 * @param definitions by title; an empty one marks a store that only the application can create
 */
record VerifiedArchive(
    Path path,
    ArchiveFormat.Header header,
    ArchiveTally contents,
    Optional<ArchiveFormat.Trailer> trailer,
    Map<String, Optional<byte[]>> definitions) {
  /** Reads the whole archive. Needs no cluster. */
  static VerifiedArchive check(Path path, CommandOutput out) throws IOException {
    try (InputStream in = Files.newInputStream(path)) {
      return check(path, in, out);
    }
  }

  /** As {@link #check(Path, CommandOutput)}, with the bytes from {@code source}. */
  static VerifiedArchive check(Path path, InputStream source, CommandOutput out)
      throws IOException {
    // Without a session there is no clock, so progress counts 100 MB as a second.
    long[] bytes = {0};
    Map<String, Optional<byte[]>> definitions = new TreeMap<>();
    ArchiveTally contents = new ArchiveTally(out, () -> 10 * bytes[0], "checking");
    try (InputStream in = new BufferedInputStream(source)) {
      ArchiveFormat.Reader archive = new ArchiveFormat.Reader(in);
      for (var title = archive.nextSection(); title.isPresent(); title = archive.nextSection()) {
        if (title.get().endsWith(ArchiveFormat.DEFINITION)) {
          byte[] definition = new ChunkStream(archive::nextChunk).readAllBytes();
          definitions.put(
              title.get().replace(ArchiveFormat.DEFINITION, ""),
              Optional.of(definition).filter(its -> its.length > 0));
          continue;
        }
        for (var chunk = archive.nextChunk(); chunk.isPresent(); chunk = archive.nextChunk()) {
          bytes[0] += chunk.get().length;
          contents.add(title.get(), 0, chunk.get().length);
        }
        contents.add(title.get(), archive.items(), 0);
      }
      archive.trailer().ifPresent(end -> end.unsaved().keySet().forEach(contents::remove));
      return new VerifiedArchive(path, archive.header(), contents, archive.trailer(), definitions);
    }
  }

  /** The trailer, which is empty for an older archive. */
  ArchiveFormat.Trailer end() {
    return trailer.orElseGet(ArchiveFormat.Trailer::empty);
  }

  /**
   * Sends sections to nodes, and returns their answers by title.
   *
   * @param receivers opens the transfer for a title and the number of earlier sections with that
   *     title; empty to skip the section
   */
  Map<String, List<Report>> send(
      BiFunction<String, Integer, Optional<BackupTransfer>> receivers, ArchiveTally progress)
      throws IOException {
    Map<String, List<Report>> answers = new TreeMap<>();
    try (InputStream in = new BufferedInputStream(Files.newInputStream(path))) {
      ArchiveFormat.Reader archive = new ArchiveFormat.Reader(in);
      for (var title = archive.nextSection(); title.isPresent(); title = archive.nextSection()) {
        List<Report> earlier = answers.computeIfAbsent(title.get(), first -> new ArrayList<>());
        Optional<BackupTransfer> receiver = receivers.apply(title.get(), earlier.size());
        try {
          for (var chunk = archive.nextChunk(); chunk.isPresent(); chunk = archive.nextChunk()) {
            if (receiver.isPresent()) {
              progress.add(title.get(), 0, chunk.get().length);
              receiver.get().write(chunk.get(), 0, chunk.get().length);
            }
          }
          receiver.map(BackupTransfer::finish).ifPresent(earlier::add);
        } finally {
          receiver.ifPresent(BackupTransfer::close);
        }
      }
    }
    return answers;
  }
}
