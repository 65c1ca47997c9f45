package io.quorate.cli;

import io.quorate.core.RefusedException;
import io.quorate.core.admin.Report;
import io.quorate.core.status.Detail;
import io.quorate.core.status.Group;
import io.quorate.core.status.Part;
import io.quorate.core.status.Survey;
import java.io.BufferedOutputStream;
import java.io.IOException;
import java.io.OutputStream;
import java.nio.channels.Channels;
import java.nio.channels.FileChannel;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;
import java.time.Duration;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import java.util.concurrent.CompletableFuture;
import picocli.CommandLine.Command;
import picocli.CommandLine.Parameters;

/** Writes all components of a running cluster to one archive. */
@Command(name = "backup", description = "Save all stores and topics in one archive, under load.")
final class Backup extends Operation {
  /** The kinds of components that have no data of their own, or are named as groups. */
  private static final List<String> WITHOUT_DATA =
      List.of("node", "cluster", "list", "view", "group");

  @Parameters(paramLabel = "FILE", description = "The new archive, or - for the standard output.")
  private Path file;

  private final List<Transfer> open = new ArrayList<>();
  private Tally tally;
  private List<String> omissions;

  Backup(Context context) {
    super(context);
  }

  @Override
  public Integer call() throws IOException {
    Path folder = file.toAbsolutePath().getParent();
    if (Archive.isStream(file)) {
      out.leaveOutput();
      write(host().out());
    } else if (Files.exists(file) || !Files.isDirectory(folder)) {
      throw new IllegalArgumentException("FILE must be new, in an existing folder, was " + file);
    } else {
      writeFile(folder);
    }
    tally.print(tally.titles());
    omissions.forEach(out::say);
    out.say(
        Archive.isStream(file)
            ? "Saved."
            : "Saved " + Units.bytes(Files.size(file)) + " in " + file + ".");
    return Main.DONE;
  }

  private void writeFile(Path folder) throws IOException {
    // Only its owner can read a temporary file, and only a complete archive gets the name.
    Path partial = Files.createTempFile(folder, file.getFileName() + ".", ".partial");
    partial.toFile().deleteOnExit();
    try {
      try (FileChannel channel = FileChannel.open(partial, StandardOpenOption.WRITE)) {
        write(Channels.newOutputStream(channel));
        channel.force(true);
      }
      Files.move(partial, file);
      try (FileChannel directory = FileChannel.open(folder)) {
        directory.force(true);
      }
    } finally {
      Files.deleteIfExists(partial);
    }
  }

  /**
   * Notes the positions of the topics' groups first, then saves the stores, and last the
   * checkpoints and messages to which the stores may refer. So a restore repeats work, but loses
   * none.
   */
  private void write(OutputStream target) throws IOException {
    Survey survey = session().survey();
    tally = new Tally(out, session(), "saving");
    omissions = omissions(survey);
    OutputStream bytes = new BufferedOutputStream(target);
    Archive.Writer archive =
        new Archive.Writer(
            bytes,
            new Archive.Header(
                session().cluster(), session().nowMillis(), Archive.identityOf(survey), omissions));
    Map<Part, Report> topics = new LinkedHashMap<>();
    try {
      for (List<Part> parts : survey.ofKind("topics")) {
        Part part = survey.best(parts);
        if (part.status().selects()) {
          topics.put(part, session().act(part, "positions", Report.EMPTY));
        } else {
          // 4aa5a810 saves the positions with the messages.
          save(survey, parts, archive);
        }
      }
      for (Layer layer : List.of(Layer.STORES, Layer.CHECKPOINTS)) {
        for (List<Part> parts : survey.components(layer::includes)) {
          save(survey, parts, archive);
        }
      }
      for (Map.Entry<Part, Report> each : topics.entrySet()) {
        save(each.getKey(), each.getValue(), archive);
      }
    } finally {
      open.forEach(Transfer::close);
    }
    archive.end();
    bytes.flush();
  }

  private void save(Survey survey, List<Part> parts, Archive.Writer archive) throws IOException {
    Part part = survey.best(parts);
    if (parts.stream().allMatch(each -> each.status().unreported().isPresent())) {
      throw new RefusedException(part.title() + ": " + part.status().unreported().orElseThrow());
    } else if (survey.isPending(part.title())) {
      out.say(part.title() + " has not begun, and has no data.");
    } else if (part.kind().equals("sharded")) {
      saveShards(survey, parts, archive);
    } else if (isSaved(parts)) {
      save(part, Report.EMPTY, archive);
    }
  }

  private static boolean isSaved(List<Part> parts) {
    return parts.stream().anyMatch(each -> each.status().backup());
  }

  private void save(Part part, Report arguments, Archive.Writer archive) throws IOException {
    Transfer transfer = opened(part, session().act(part, "backup", arguments));
    save(transfer, awaitChunk(transfer, transfer.read()), archive);
  }

  private Transfer opened(Part part, Report id) {
    open.add(new Transfer(session(), part, id));
    return open.get(open.size() - 1);
  }

  /** Pauses the commits across shards until each leader has captured its shards. */
  private void saveShards(Survey survey, List<Part> parts, Archive.Writer archive)
      throws IOException {
    Part store = parts.get(0);
    if (!survey.older().isEmpty()) {
      throw new RefusedException(
          "a backup of " + store.name() + " needs this release on " + survey.older());
    }
    Map<String, List<String>> shards = shardsByLeader(survey, parts);
    if (shards.isEmpty()
        && (!survey.ofKind("cluster").isEmpty() || survey.group(store.name() + ".0").isPresent())) {
      // Nodes that have just started look like those of a store without data.
      throw new RefusedException("no node knows the shards of " + store.name() + " yet; try again");
    } else if (shards.isEmpty()) {
      out.say(store.title() + " is not formed, and has no data.");
      return;
    }
    Map<Part, CompletableFuture<Report>> begun = new LinkedHashMap<>();
    Map<Transfer, CompletableFuture<Report>> captured = new LinkedHashMap<>();
    Report paused = session().act(store, "pause", Report.EMPTY);
    try {
      shards.forEach(
          (node, groups) -> {
            Part part = store.on(node);
            Report arguments = Report.of("groups", groups);
            begun.put(part, session().begin(part, "backup", arguments, Session.TIMEOUT));
          });
      begun.forEach(
          (part, id) -> {
            Transfer transfer = opened(part, session().await(id));
            captured.put(transfer, transfer.read());
          });
      captured.values().forEach(session()::await);
    } finally {
      session().act(store, "resume", paused);
    }
    for (Map.Entry<Transfer, CompletableFuture<Report>> each : captured.entrySet()) {
      save(each.getKey(), session().await(each.getValue()), archive);
    }
  }

  private static Map<String, List<String>> shardsByLeader(Survey survey, List<Part> parts) {
    Map<String, List<String>> shards = new TreeMap<>();
    long count =
        parts.stream()
            .mapToLong(
                part -> part.detail(Detail.Shards.class).map(Detail.Shards::shards).orElse(0L))
            .max()
            .orElse(0);
    for (int shard = 0; shard < count; shard++) {
      String group = parts.get(0).name() + "." + shard;
      String leader =
          survey
              .group(group)
              .flatMap(Group::leaderName)
              .orElseThrow(() -> new RefusedException("shard " + group + " has no leader"));
      shards.computeIfAbsent(leader, first -> new ArrayList<>()).add(group);
    }
    return shards;
  }

  private void save(Transfer transfer, Report first, Archive.Writer archive) throws IOException {
    String title = transfer.part().title();
    archive.beginSection(title);
    Report next = first;
    while (next.has("chunk")) {
      CompletableFuture<Report> following = transfer.read();
      byte[] chunk = next.bytes("chunk");
      archive.chunk(chunk);
      if (tally.add(title, 0, chunk.length)) {
        open.stream().filter(other -> other != transfer).forEach(Transfer::touch);
      }
      next = awaitChunk(transfer, following);
    }
    transfer.markEnded();
    archive.endSection(next.number("items"));
    tally.add(title, next.number("items"), 0);
  }

  private Report awaitChunk(Transfer transfer, CompletableFuture<Report> chunk) {
    while (!session().awaitFor(chunk, Duration.ofSeconds(10))) {
      out.progress("waiting for " + transfer.part().title() + " on " + transfer.part().node());
      open.forEach(Transfer::touch);
    }
    return session().await(chunk);
  }

  private static List<String> omissions(Survey survey) {
    List<String> covered =
        survey.components(part -> part.status().backup()).stream()
            .map(parts -> parts.get(0).status().group())
            .toList();
    List<String> omitted = new ArrayList<>();
    survey.groups().stream()
        .filter(group -> survey.storeOf(group).isEmpty() && !covered.contains(group.name()))
        .forEach(group -> omitted.add("group/" + group.name()));
    survey.components(part -> !WITHOUT_DATA.contains(part.kind())).stream()
        .filter(parts -> !isSaved(parts))
        .forEach(parts -> omitted.add(parts.get(0).title()));
    List<String> unheard = new ArrayList<>(survey.silent());
    unheard.addAll(survey.older());
    List<String> sentences = new ArrayList<>();
    if (!unheard.isEmpty()) {
      sentences.add(
          "No report from "
              + Units.names(unheard)
              + ". The archive lacks stores, and writes at weak levels, that no other node has.");
    }
    if (!omitted.isEmpty()) {
      sentences.add(
          "Not saved, for lack of a backup function: " + String.join(", ", omitted) + ".");
    }
    return sentences;
  }
}
