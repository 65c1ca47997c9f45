package io.quorate.cli;

import io.quorate.core.IndeterminateException;
import io.quorate.core.OperationException;
import io.quorate.core.RefusedException;
import io.quorate.core.admin.Report;
import io.quorate.core.status.Part;
import io.quorate.core.status.Survey;
import java.io.BufferedInputStream;
import java.io.IOException;
import java.io.InputStream;
import java.io.OutputStream;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Instant;
import java.time.temporal.ChronoUnit;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import picocli.CommandLine.Command;
import picocli.CommandLine.Option;
import picocli.CommandLine.Parameters;

/** Checks an archive and its target, then writes its contents to a running cluster. */
@Command(name = "restore", description = "Check an archive, and write it to a running cluster.")
final class Restore extends Operation.Planned {
  @Parameters(paramLabel = "FILE", description = "The archive, or - for the standard input.")
  private Path file;

  @Option(
      names = "--only",
      split = ",",
      paramLabel = "NAME",
      description = "Restore only these stores, components (KIND/NAME) or topics (topic/NAME).")
  private List<String> only = new ArrayList<>();

  @Option(
      names = "--from-cluster",
      paramLabel = "NAME",
      description = "Accept the archive of another cluster, which has this name or identity.")
  private String origin = "";

  /** The component that was written last; empty before the first write. */
  private String reached = "";

  Restore(Context context) {
    super(context);
  }

  @Override
  public Integer call() throws IOException {
    if (!Archive.isStream(file)) {
      if (!Files.isRegularFile(file)) {
        throw new IllegalArgumentException("FILE must be a file, was " + file);
      }
      return restore(file);
    }
    // The whole archive is checked before the first write. Only its owner can read this copy.
    Path copy = Files.createTempFile("quorate-", ".backup");
    copy.toFile().deleteOnExit();
    try {
      try (OutputStream bytes = Files.newOutputStream(copy)) {
        host().in().transferTo(bytes);
      }
      return restore(copy);
    } finally {
      Files.delete(copy);
    }
  }

  private int restore(Path source) throws IOException {
    Tally contents = new Tally(out, session(), "checking");
    Archive.Header header = check(source, contents);
    Survey survey = session().survey();
    RestoreTargets targets = new RestoreTargets(survey, contents, only);
    requireOrigin(header, survey, targets);
    contents.print(targets.titles());
    out.field("cluster", header.cluster());
    out.field("identity", header.identity());
    out.field("millis", header.millis());
    header.omissions().forEach(out::say);
    if (confirm(
        "Restore "
            + (only.isEmpty() ? "" : Units.names(only) + " from ")
            + "the backup of "
            + header.origin()
            + " of "
            + Instant.ofEpochMilli(header.millis()).truncatedTo(ChronoUnit.SECONDS)
            + ". Its keys overwrite present ones, and other keys stay."
            + (targets.have(Layer.TOPICS)
                ? " Topics get the messages that they lack, and groups repeat the work since then."
                : ""))) {
      write(source, targets);
      out.say("Done.");
    }
    return Main.DONE;
  }

  /** Reads the whole archive. */
  private Archive.Header check(Path source, Tally contents) {
    try (InputStream in = new BufferedInputStream(Files.newInputStream(source))) {
      Archive.Reader archive = new Archive.Reader(in);
      for (var title = archive.nextSection(); title.isPresent(); title = archive.nextSection()) {
        for (var chunk = archive.nextChunk(); chunk.isPresent(); chunk = archive.nextChunk()) {
          contents.add(title.get(), 0, chunk.get().length);
        }
        contents.add(title.get(), archive.items(), 0);
      }
      return archive.header();
    } catch (IOException e) {
      throw new RefusedException(file + ": " + Main.reason(e) + "; nothing was restored", e);
    }
  }

  /** Archives and clusters of 4aa5a810 have no identity, and are compared by name. */
  private void requireOrigin(Archive.Header header, Survey survey, RestoreTargets targets) {
    String identity = Archive.identityOf(survey);
    boolean own =
        header.cluster().equals(session().cluster())
            && (header.identity().isEmpty()
                || identity.isEmpty()
                || header.identity().equals(identity));
    boolean named =
        !origin.isEmpty() && List.of(header.cluster(), header.identity()).contains(origin);
    if (!origin.isEmpty() && !named) {
      throw new RefusedException(
          file + " is from " + header.origin() + ", but --from-cluster names " + origin);
    } else if (!own && !named) {
      Optional<String> used = targets.firstWithData(session());
      if (used.isPresent()) {
        throw new RefusedException(
            file
                + " is from "
                + header.origin()
                + ", which is not this one, and "
                + used.get()
                + " has data. To overwrite it, add --from-cluster "
                + header.cluster());
      }
    }
  }

  private void write(Path source, RestoreTargets targets) throws IOException {
    try {
      for (Layer layer : Layer.values()) {
        if (targets.have(layer)) {
          write(source, targets, layer);
        }
      }
    } catch (OperationException | IOException | IllegalArgumentException e) {
      if (reached.isEmpty()) {
        throw e;
      }
      throw new IndeterminateException(
          "the restore has stopped in " + reached + ": " + e.getMessage() + ". It may be repeated",
          e);
    }
  }

  private void write(Path source, RestoreTargets targets, Layer layer) throws IOException {
    Tally progress = new Tally(out, session(), "restoring");
    try (InputStream in = new BufferedInputStream(Files.newInputStream(source))) {
      Archive.Reader archive = new Archive.Reader(in);
      for (var title = archive.nextSection(); title.isPresent(); title = archive.nextSection()) {
        Optional<Part> part = targets.of(title.get()).filter(layer::includes);
        if (part.isEmpty()) {
          skip(archive);
          continue;
        }
        Report id = session().act(part.get(), "restore", targets.arguments(title.get()));
        try (Transfer transfer = new Transfer(session(), part.get(), id)) {
          reached = title.get();
          send(archive, transfer, progress);
        }
      }
    }
  }

  private static void skip(Archive.Reader archive) throws IOException {
    Optional<byte[]> chunk;
    do {
      chunk = archive.nextChunk();
    } while (chunk.isPresent());
  }

  private static void send(Archive.Reader archive, Transfer transfer, Tally progress)
      throws IOException {
    for (var chunk = archive.nextChunk(); chunk.isPresent(); chunk = archive.nextChunk()) {
      progress.add(transfer.part().title(), 0, chunk.get().length);
      transfer.write(chunk.get());
    }
    transfer.finish();
  }
}
