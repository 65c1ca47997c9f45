package io.quorate.cli;

import io.quorate.core.IndeterminateException;
import io.quorate.core.OperationException;
import io.quorate.core.RefusedException;
import io.quorate.core.admin.Report;
import java.io.BufferedInputStream;
import java.io.IOException;
import java.io.InputStream;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Instant;
import java.time.temporal.ChronoUnit;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.TreeMap;
import picocli.CommandLine.Command;
import picocli.CommandLine.Option;
import picocli.CommandLine.Parameters;

/** Checks an archive and its target, then writes its contents to a running cluster. */
@Command(name = "restore", description = "Check an archive, and write it to a running cluster.")
final class Restore extends Operation.Planned {
  @Parameters(paramLabel = "FILE", description = "The archive.")
  private Path file;

  @Option(
      names = "--only",
      split = ",",
      paramLabel = "KIND/NAME",
      description = "Restore only these components.")
  private List<String> only = new ArrayList<>();

  @Option(
      names = "--from-cluster",
      paramLabel = "NAME",
      description = "Accept the archive of a cluster with this other name.")
  private String origin = "";

  Restore(Context context) {
    super(context);
  }

  @Override
  public Integer call() throws IOException {
    if (!Files.isRegularFile(file)) {
      throw new IllegalArgumentException("FILE must be a file, was " + file);
    }
    Tally contents = new Tally(out, "checking");
    Instant taken = check(contents);
    if (!contents.titles().containsAll(only)) {
      throw new IllegalArgumentException(
          "--only must name some of " + contents.titles() + ", was " + only);
    }
    Survey survey = session().survey();
    List<String> titles =
        contents.titles().stream()
            .filter(this::isChosen)
            .filter(title -> !contents.isEmpty(title) || has(survey, title))
            .toList();
    Map<String, Part> targets = targets(survey, titles);
    contents.print(titles);
    if (confirm(
        "Restore the backup of "
            + taken.truncatedTo(ChronoUnit.SECONDS)
            + ". Its keys overwrite present ones, and other keys stay. Its messages are appended"
            + " to their topics.")) {
      restore(targets);
      out.say("Done.");
    }
    return Main.DONE;
  }

  private static boolean has(Survey survey, String title) {
    return !survey.components(part -> part.title().equals(title)).isEmpty();
  }

  private boolean isChosen(String title) {
    return only.isEmpty() || only.contains(title);
  }

  /** Reads the whole archive; returns the time of the backup. */
  private Instant check(Tally contents) {
    try (InputStream in = new BufferedInputStream(Files.newInputStream(file))) {
      Archive.Reader archive = new Archive.Reader(in);
      if (!archive.cluster().equals(origin.isEmpty() ? session().cluster() : origin)) {
        throw new RefusedException(
            file + " is from cluster " + archive.cluster() + "; see --from-cluster");
      }
      for (var title = archive.nextSection(); title.isPresent(); title = archive.nextSection()) {
        for (var chunk = archive.nextChunk(); chunk.isPresent(); chunk = archive.nextChunk()) {
          contents.add(title.get(), 0, chunk.get().length);
        }
        contents.add(title.get(), archive.items(), 0);
      }
      return Instant.ofEpochMilli(archive.millis());
    } catch (IOException e) {
      throw new RefusedException(file + ": " + Main.reason(e) + "; nothing was restored", e);
    }
  }

  private static Map<String, Part> targets(Survey survey, List<String> titles) {
    Map<String, Part> targets = new TreeMap<>();
    survey
        .components(part -> titles.contains(part.title()))
        .forEach(parts -> targets.put(parts.get(0).title(), survey.best(parts)));
    List<String> missing = titles.stream().filter(title -> !targets.containsKey(title)).toList();
    if (!missing.isEmpty()) {
      throw new RefusedException(
          "the application has not opened " + Units.names(missing) + "; see --only");
    } else if (!survey.nodesThatAre("older").isEmpty()) {
      throw new RefusedException("a restore needs this release on " + survey.nodesThatAre("older"));
    } else if (survey.groups().stream().anyMatch(group -> group.leaderName().isEmpty())) {
      throw new RefusedException("a group has no leader; see quorate doctor");
    }
    return targets;
  }

  private void restore(Map<String, Part> targets) throws IOException {
    Tally progress = new Tally(out, "restoring");
    boolean begun = false;
    try (InputStream in = new BufferedInputStream(Files.newInputStream(file))) {
      Archive.Reader archive = new Archive.Reader(in);
      for (var title = archive.nextSection(); title.isPresent(); title = archive.nextSection()) {
        Part part = targets.get(title.get());
        if (part == null) {
          skip(archive, title.get(), progress);
          continue;
        }
        try (Transfer transfer =
            new Transfer(session(), part, session().act(part, "restore", Report.EMPTY))) {
          begun = true;
          send(archive, transfer, progress);
        }
      }
    } catch (OperationException | IOException e) {
      if (!begun) {
        throw e;
      }
      List<String> reached = progress.titles();
      throw new IndeterminateException(
          "the restore has stopped"
              + (reached.isEmpty() ? "" : " in " + reached.get(reached.size() - 1))
              + ": "
              + e.getMessage()
              + ". Stores may be restored again; topics would get their messages twice",
          e);
    }
  }

  private static void skip(Archive.Reader archive, String title, Tally progress)
      throws IOException {
    while (archive.nextChunk().isPresent()) {
      progress.add(title, 0, 0);
    }
  }

  private static void send(Archive.Reader archive, Transfer transfer, Tally progress)
      throws IOException {
    for (Optional<byte[]> chunk = archive.nextChunk();
        chunk.isPresent();
        chunk = archive.nextChunk()) {
      progress.add(transfer.part().title(), 0, chunk.get().length);
      transfer.write(chunk.get());
    }
    transfer.finish();
  }
}
