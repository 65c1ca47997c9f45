package io.quorate.cli;

import io.quorate.core.admin.Report;
import io.quorate.core.onnx.OnnxWeightFiles;
import io.quorate.core.status.ReportedComponent;
import java.io.IOException;
import java.io.OutputStream;
import java.nio.file.FileVisitOption;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Map;
import java.util.SortedMap;
import java.util.TreeMap;
import java.util.stream.Stream;
import java.util.zip.ZipEntry;
import java.util.zip.ZipOutputStream;
import picocli.CommandLine.Command;
import picocli.CommandLine.Parameters;

/** Sends the files of a model to one node as a ZIP stream, which that node publishes. */
@Command(name = "publish", description = "Store a version of a model; it gets no users yet.")
final class PublishCommand extends CliCommand.Planned {
  private static final long PROGRESS_MILLIS = 2_000;

  @Parameters(index = "0", paramLabel = "MODEL", description = "The name of the model.")
  private String name;

  @Parameters(index = "1", paramLabel = "VERSION", description = "A name for this content.")
  private String version;

  @Parameters(index = "2", paramLabel = "PATH", description = "A file, or a folder of files.")
  private Path path;

  PublishCommand(CommandContext context) {
    super(context);
  }

  @Override
  public Integer call() throws IOException {
    SortedMap<String, Path> files = files();
    long bytes = 0;
    for (Path file : files.values()) {
      bytes += Files.size(file);
    }
    ReportedComponent registry = ModelCommands.registry(session().survey());
    if (confirm(
        "Publish "
            + UnitFormat.count(files.size(), "file")
            + " of "
            + UnitFormat.bytes(bytes)
            + " as version "
            + version
            + " of "
            + name
            + ".")) {
      Report id =
          session().act(registry, "restore", Report.of("model", name).with("version", version));
      try (BackupTransfer transfer = new BackupTransfer(session(), registry, id)) {
        ZipOutputStream zip = new ZipOutputStream(new Upload(transfer, bytes));
        // Weights hardly compress.
        zip.setLevel(0);
        for (Map.Entry<String, Path> file : files.entrySet()) {
          zip.putNextEntry(new ZipEntry(file.getKey()));
          Files.copy(file.getValue(), zip);
        }
        zip.close();
        out.progress("copying the files to other nodes");
        transfer.finish();
      }
      out.say("Done. To give it users: quorate release " + name + " " + version + " --execute");
    }
    return Main.DONE;
  }

  /** The same files and names as {@code ModelRegistry.publish} takes. */
  private SortedMap<String, Path> files() throws IOException {
    SortedMap<String, Path> files = new TreeMap<>();
    if (Files.isRegularFile(path)) {
      files.put(path.getFileName().toString().replaceAll("^\\.|[^\\w.-]", "_"), path);
    } else if (Files.isDirectory(path)) {
      try (Stream<Path> all = Files.walk(path, FileVisitOption.FOLLOW_LINKS)) {
        String separator = path.getFileSystem().getSeparator();
        all.filter(Files::isRegularFile)
            .forEach(
                file -> files.put(path.relativize(file).toString().replace(separator, "/"), file));
      }
      files.keySet().removeIf(file -> ("/" + file).contains("/."));
    }
    if (files.isEmpty()) {
      throw new IllegalArgumentException("PATH must be a file or a folder with files, was " + path);
    }
    new TreeMap<>(files).forEach((file, source) -> files.putAll(OnnxWeightFiles.of(file, source)));
    return files;
  }

  private final class Upload extends OutputStream {
    private final BackupTransfer transfer;
    private final long totalBytes;
    private long sentBytes;
    private long shownMillis = session().nowMillis();

    Upload(BackupTransfer transfer, long totalBytes) {
      this.transfer = transfer;
      this.totalBytes = totalBytes;
    }

    @Override
    public void write(int value) {
      write(new byte[] {(byte) value}, 0, 1);
    }

    @Override
    public void write(byte[] bytes, int from, int length) {
      transfer.write(bytes, from, length);
      sentBytes = Math.min(totalBytes, sentBytes + length);
      if (session().nowMillis() - shownMillis >= PROGRESS_MILLIS) {
        shownMillis = session().nowMillis();
        out.progress("sent " + UnitFormat.bytes(sentBytes) + " of " + UnitFormat.bytes(totalBytes));
      }
    }
  }
}
