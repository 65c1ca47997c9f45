package io.quorate.cli;

import io.quorate.core.RefusedException;
import io.quorate.core.status.ClusterSurvey;
import io.quorate.core.status.ReportedComponent;
import java.io.IOException;
import java.io.OutputStream;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Instant;
import java.time.temporal.ChronoUnit;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.stream.Stream;
import picocli.CommandLine.Command;
import picocli.CommandLine.Option;
import picocli.CommandLine.Parameters;

/**
 * Checks an archive and its target, then writes its contents to a running cluster.
 *
 * <p>Versions are log indexes, so a new cluster first commits empty entries up to the archive's
 * index, unless the operator resets the versions.
 */
@Command(name = "restore", description = "Check an archive, and write it to a running cluster.")
final class RestoreCommand extends CliCommand.Planned {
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

  @Option(
      names = "--replace",
      description = "Leave exactly the archive's state: delete all newer data.")
  private boolean replace;

  @Option(
      names = "--merge",
      description =
          "Overwrite the archive's keys and keep all others, even if that mixes two states.")
  private boolean merge;

  @Option(
      names = "--partial",
      description = "Accept an archive that lacks components, and leave these unchanged.")
  private boolean partial;

  @Option(
      names = "--reset-versions",
      description = "Save time: let the versions of keys begin again in a new cluster.")
  private boolean resetVersions;

  RestoreCommand(CommandContext context) {
    super(context);
  }

  @Override
  public Integer call() throws IOException {
    if (replace && merge) {
      throw new IllegalArgumentException("only one of --replace and --merge may be given");
    }
    if (!ArchiveFormat.isStream(file)) {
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
    VerifiedArchive archive = check(source);
    ArchiveFormat.Header header = archive.header();
    if (!archive.end().failed().isEmpty() && only.isEmpty() && !partial) {
      throw new RefusedException(
          "the archive lacks "
              + UnitFormat.names(archive.end().failed())
              + ". To restore the other components, add --partial");
    }
    ClusterSurvey survey = session().settledSurvey();
    RestoreTargets targets = new RestoreTargets(survey, archive.contents(), only);
    MissingStoreCreator missing = new MissingStoreCreator(session(), archive, targets);
    RestoreChecks checks = new RestoreChecks(session(), out, archive, targets);
    requireOrigin(header, survey, checks);
    checks.requireTablesUsable(replace);
    List<ReportedComponent> emptied = replace ? checks.requireReplaceable() : List.of();
    if (!replace && !merge) {
      checks.requireOneState();
    }
    archive
        .contents()
        .print(Stream.concat(targets.titles().stream(), targets.missing().stream()).toList());
    missing.plan().forEach(out::say);
    out.field("cluster", header.cluster());
    out.field("identity", header.identity());
    out.field("millis", header.millis());
    header.omissions().forEach(out::say);
    archive.end().sentences().forEach(out::say);
    if (confirm(
        "Restore "
            + (only.isEmpty() ? "" : UnitFormat.names(only) + " from ")
            + "the backup of "
            + header.origin()
            + " of "
            + Instant.ofEpochMilli(header.millis()).truncatedTo(ChronoUnit.SECONDS)
            + ". "
            + effects(targets, emptied))) {
      RestoreTargets all = new RestoreTargets(missing.create(out), archive.contents(), only);
      all.requireOpen();
      RestoreRun run = new RestoreRun(session(), out, archive, all);
      if (!resetVersions) {
        run.continueVersions();
      }
      run.write(replace, emptied);
      out.say("Done.");
    }
    return Main.DONE;
  }

  private String effects(RestoreTargets targets, List<ReportedComponent> emptied) {
    if (replace) {
      return "All newer keys, topics, messages and checkpoints of these components are deleted."
          + (emptied.isEmpty()
              ? ""
              : " So is all data of "
                  + UnitFormat.names(emptied.stream().map(ReportedComponent::title).toList())
                  + ".");
    }
    return "Its keys overwrite present ones, and other keys stay."
        + (targets.in(ArchiveLayer.TOPICS).isEmpty()
            ? ""
            : " Topics get the messages that they lack, and groups repeat the work since then.");
  }

  private VerifiedArchive check(Path source) {
    try {
      return VerifiedArchive.check(source, out);
    } catch (IOException e) {
      throw new RefusedException(file + ": " + Main.reason(e) + "; nothing was restored", e);
    }
  }

  /** Archives and clusters of 4aa5a810 have no identity, and are compared by name. */
  private void requireOrigin(
      ArchiveFormat.Header header, ClusterSurvey survey, RestoreChecks checks) {
    String identity = ArchiveFormat.identityOf(survey);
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
      Optional<String> used = checks.firstWithData();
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
}
