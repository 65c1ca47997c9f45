package io.quorate.cli;

import java.io.IOException;
import java.nio.channels.Channels;
import java.nio.channels.FileChannel;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;
import picocli.CommandLine.Command;
import picocli.CommandLine.Option;
import picocli.CommandLine.Parameters;

/** Writes all components of a running cluster to one archive. */
@Command(name = "backup", description = "Save all stores and topics in one archive, under load.")
final class BackupCommand extends CliCommand {
  @Parameters(paramLabel = "FILE", description = "The new archive, or - for the standard output.")
  private Path file;

  @Option(
      names = "--partial",
      description =
          "Save the components that work; name the others, and exit with 1 if there are any.")
  private boolean partial;

  BackupCommand(CommandContext context) {
    super(context);
  }

  @Override
  public Integer call() throws IOException {
    Path folder = file.toAbsolutePath().getParent();
    if (ArchiveFormat.isStream(file)) {
      out.leaveOutput();
    } else if (Files.exists(file) || !Files.isDirectory(folder)) {
      throw new IllegalArgumentException("FILE must be new, in an existing folder, was " + file);
    }
    try (BackupRun run = new BackupRun(session(), out, partial)) {
      if (ArchiveFormat.isStream(file)) {
        run.write(host().out());
      } else {
        writeFile(run, folder);
      }
      run.print();
      String place =
          ArchiveFormat.isStream(file)
              ? ""
              : " " + UnitFormat.bytes(Files.size(file)) + " in " + file;
      out.say("Saved" + place + (run.isComplete() ? "." : ", but the archive is partial."));
      return run.isComplete() ? Main.DONE : Main.NO;
    }
  }

  private void writeFile(BackupRun run, Path folder) throws IOException {
    // Only its owner can read a temporary file, and only a finished archive gets the name.
    Path unfinished = Files.createTempFile(folder, file.getFileName() + ".", ".partial");
    unfinished.toFile().deleteOnExit();
    try {
      try (FileChannel channel = FileChannel.open(unfinished, StandardOpenOption.WRITE)) {
        run.write(Channels.newOutputStream(channel));
        channel.force(true);
      }
      Files.move(unfinished, file);
      try (FileChannel directory = FileChannel.open(folder)) {
        directory.force(true);
      }
    } finally {
      Files.deleteIfExists(unfinished);
    }
  }
}
