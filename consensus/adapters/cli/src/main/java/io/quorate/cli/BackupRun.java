package io.quorate.cli;

import io.quorate.core.OperationException;
import io.quorate.core.RefusedException;
import io.quorate.core.admin.Report;
import io.quorate.core.argument.Text;
import io.quorate.core.future.FailureInspector;
import io.quorate.core.status.ClusterSurvey;
import io.quorate.core.status.ComponentKinds;
import io.quorate.core.status.NodeStatus;
import io.quorate.core.status.ReportedComponent;
import java.io.BufferedOutputStream;
import java.io.IOException;
import java.io.OutputStream;
import java.time.Duration;
import java.util.ArrayList;
import java.util.BitSet;
import java.util.Comparator;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.SortedMap;
import java.util.TreeMap;
import java.util.concurrent.CompletableFuture;

/**
 * One backup of a cluster. The order of its steps makes the archive a state from which the
 * application can continue: positions are older than all stores, and everything that a store may
 * name is newer than that store.
 *
 * <ol>
 *   <li>Hold the checkpoints. Note the positions of consumer groups, and hold their messages.
 *   <li>Capture the stores in Raft groups.
 *   <li>Read the stores that have no snapshots.
 *   <li>Hold the checkpoints that were added meanwhile, and the tables that they name.
 *   <li>Read the messages, and then all other secured data.
 * </ol>
 *
 * <p>Overwritten values and deleted messages stay on the nodes until the backup has read them. The
 * application may open or close a store meanwhile, unless that store needs its code.
 */
final class BackupRun implements AutoCloseable {
  private static final Duration PROGRESS = Duration.ofSeconds(10);
  private static final int MAX_REASON_LENGTH = 500;
  private static final int MAX_REOPENINGS = 5;

  private final ClusterSession session;
  private final CommandOutput out;
  private final ClusterSurvey survey;
  private final ClusterInventory inventory;
  private final boolean partial;
  private final ArchiveTally tally;
  private final ArchiveFormat.Trailer trailer = ArchiveFormat.Trailer.empty();
  private final List<BackupTransfer> transfers = new ArrayList<>();

  private ArchiveFormat.Writer archive;

  private interface Step {
    void take(ReportedComponent best, List<ReportedComponent> parts) throws IOException;
  }

  /** Prepares a backup, which continues after the failure of a component if {@code partial}. */
  BackupRun(ClusterSession session, CommandOutput out, boolean partial) {
    this.session = session;
    this.out = out;
    this.partial = partial;
    this.survey = firstSurvey(session);
    this.inventory = new ClusterInventory(survey);
    this.tally = new ArchiveTally(out, session, "saving");
  }

  /** A store that is still closing is neither open nor awaited for maintenance. */
  private static ClusterSurvey firstSurvey(ClusterSession session) {
    ClusterSurvey first = session.settledSurvey();
    return first.unopened().stream().allMatch(first::isRetired) ? first : laterSurvey(session);
  }

  private static ClusterSurvey laterSurvey(ClusterSession session) {
    session.pause(Duration.ofSeconds(2));
    return session.settledSurvey();
  }

  void write(OutputStream target) throws IOException {
    inventory.withoutBackup().forEach(title -> trailer.unsaved().put(title, ""));
    for (String title : inventory.unopened()) {
      failed(title, new RefusedException("no reachable node has it open; open it, or drop it"));
    }
    OutputStream bytes = new BufferedOutputStream(target);
    archive =
        new ArchiveFormat.Writer(
            bytes,
            new ArchiveFormat.Header(
                session.cluster(),
                session.nowMillis(),
                ArchiveFormat.identityOf(survey),
                omissions()));
    saveDefinitions();
    forEach(ArchiveLayer.CHECKPOINTS, (part, parts) -> secureIfAble(part));
    forEach(ArchiveLayer.TOPICS, (part, parts) -> secure(part, Report.EMPTY));
    forEach(ArchiveLayer.CAPTURED, (part, parts) -> capture(part));
    forEach(ArchiveLayer.SCANNED, (part, parts) -> secureIfAble(part));
    forEach(ArchiveLayer.SCANNED, (part, parts) -> saveSecuredOrPresent(part));
    forEach(ArchiveLayer.CHECKPOINTS, (part, parts) -> secureLaterCheckpoints(part));
    forEach(ArchiveLayer.TABLES, (part, parts) -> secureTables(parts));
    forEach(ArchiveLayer.TOPICS, (part, parts) -> saveSecured(part));
    for (ArchiveLayer layer :
        List.of(ArchiveLayer.CAPTURED, ArchiveLayer.CHECKPOINTS, ArchiveLayer.TABLES)) {
      forEach(layer, (part, parts) -> saveSecured(part));
    }
    if (tally.titles().isEmpty() && !isComplete()) {
      throw new RefusedException(
          "no component was saved. " + String.join(" ", trailer.sentences()));
    }
    archive.end(trailer);
    bytes.flush();
  }

  /** Lets a new cluster create the stores that its application has not opened. */
  private void saveDefinitions() throws IOException {
    Map<ReportedComponent, CompletableFuture<Report>> answers =
        new TreeMap<>(Comparator.comparing(ReportedComponent::title));
    for (List<ReportedComponent> parts : inventory.saved()) {
      ReportedComponent store = survey.best(parts);
      NodeStatus node = survey.node(store.node());
      if (node.closed().kinds().contains(store.kind())) {
        answers.put(
            store,
            session.begin(
                node.part(ComponentKinds.CLUSTER).orElseThrow(),
                "define",
                Report.of("entry", store.title()),
                ClusterSession.TIMEOUT));
      }
    }
    for (var each : answers.entrySet()) {
      saveDefinition(each.getKey(), each.getValue());
    }
  }

  /** Continues after a failure, since the data is useful even without the definition. */
  private void saveDefinition(ReportedComponent store, CompletableFuture<Report> asked)
      throws IOException {
    Report answer;
    try {
      answer = session.await(asked);
    } catch (OperationException e) {
      trailer
          .omissions()
          .add(
              store.node()
                  + " did not report the options of "
                  + store.title()
                  + ": "
                  + Text.excerpt(FailureInspector.reason(e), MAX_REASON_LENGTH)
                  + ". Let the application open this store before a restore.");
      return;
    }
    archive.beginSection(store.title() + ArchiveFormat.DEFINITION);
    if (answer.has("definition")) {
      archive.chunk(answer.bytes("definition"));
    }
    archive.endSection(0);
  }

  /** Prints the contents of the archive, and all that it lacks. */
  void print() {
    inventory.saved().stream()
        .map(parts -> parts.get(0))
        .filter(inventory::isPending)
        .map(ReportedComponent::title)
        .forEach(title -> out.say(title + " has not begun, and has no data."));
    tally.print(tally.titles());
    omissions().forEach(out::say);
    trailer.sentences().forEach(out::say);
    if (partial) {
      out.field("unsaved", trailer.failed());
    }
  }

  boolean isComplete() {
    return trailer.failed().isEmpty();
  }

  private void forEach(ArchiveLayer layer, Step step) throws IOException {
    for (List<ReportedComponent> parts : inventory.saved()) {
      String title = parts.get(0).title();
      if (layer.includes(parts.get(0))
          && !trailer.unsaved().containsKey(title)
          && !inventory.isPending(parts.get(0))) {
        try {
          if (parts.stream().allMatch(part -> part.status().unreported().isPresent())) {
            throw new RefusedException(parts.get(0).status().unreported().orElseThrow());
          }
          step.take(inventory.best(parts), parts);
        } catch (OperationException e) {
          failed(title, e);
        }
      }
    }
  }

  private void failed(String title, OperationException cause) {
    if (!partial) {
      throw new RefusedException(
          title + ": " + cause.getMessage() + ". To save the other components, add --partial",
          cause);
    }
    trailer.unsaved().put(title, Text.excerpt(FailureInspector.reason(cause), MAX_REASON_LENGTH));
    tally.remove(title);
    transfersOf(title).forEach(BackupTransfer::close);
  }

  private List<BackupTransfer> transfersOf(String title) {
    return transfers.stream().filter(each -> each.part().title().equals(title)).toList();
  }

  private CompletableFuture<Report> begin(ReportedComponent part, Report arguments) {
    return session.begin(
        part, part.status().recoverable() ? "secure" : "backup", arguments, BackupTransfer.TIMEOUT);
  }

  private BackupTransfer open(ReportedComponent part, CompletableFuture<Report> begun) {
    BackupTransfer transfer = new BackupTransfer(session, part, await(part, begun));
    transfers.add(transfer);
    if (ArchiveLayer.CAPTURED.includes(part)) {
      trailer.indexes().merge(part.title(), transfer.description().number("index"), Math::max);
    }
    return transfer;
  }

  private boolean secureIfAble(ReportedComponent part) {
    if (part.status().recoverable()) {
      secure(part, Report.EMPTY);
    }
    return part.status().recoverable();
  }

  private void secure(ReportedComponent part, Report arguments) {
    ClusterSurvey known = survey;
    for (int attempt = 0; ; attempt++) {
      try {
        open(part, begin(part, arguments));
        return;
      } catch (OperationException e) {
        known = afterReopening(part, known, attempt).orElseThrow(() -> e);
      }
    }
  }

  /** A settled survey, if some node has opened or closed the component since {@code known}. */
  private Optional<ClusterSurvey> afterReopening(
      ReportedComponent part, ClusterSurvey known, int attempt) {
    ClusterSurvey now = session.survey();
    boolean reopens =
        !now.users(part.id()).equals(known.users(part.id()))
            || now.up().stream().anyMatch(node -> node.closed().awaited().contains(part.id()));
    return reopens && attempt < MAX_REOPENINGS
        ? Optional.of(laterSurvey(session))
        : Optional.empty();
  }

  private void capture(ReportedComponent part) throws IOException {
    if (part.kind().equals("sharded")) {
      captureShards(part);
    } else if (!secureIfAble(part)) {
      savePresent(part);
    }
  }

  private void captureShards(ReportedComponent store) {
    ClusterSurvey known = survey;
    for (int attempt = 0; ; attempt++) {
      try {
        captureShards(store, new ClusterInventory(known));
        return;
      } catch (OperationException e) {
        transfersOf(store.title()).forEach(BackupTransfer::close);
        transfers.removeAll(transfersOf(store.title()));
        known = afterReopening(store, known, attempt).orElseThrow(() -> e);
      }
    }
  }

  /** Pauses the commits across shards until each leader has captured its shards. */
  private void captureShards(ReportedComponent store, ClusterInventory now) {
    SortedMap<String, List<String>> shards = shardsByLeader(store, now);
    if (shards.isEmpty()) {
      out.say(store.title() + " is not formed, and has no data.");
      return;
    }
    List<ReportedComponent> leaders =
        shards.keySet().stream()
            .map(node -> now.survey().node(node).part(store.id()).orElse(store.on(node)))
            .toList();
    Report paused = session.act(store, "pause", Report.EMPTY);
    try {
      List<CompletableFuture<Report>> begun =
          leaders.stream()
              .map(part -> begin(part, Report.of("groups", shards.get(part.node()))))
              .toList();
      for (int i = 0; i < leaders.size(); i++) {
        open(leaders.get(i), begun.get(i));
      }
    } finally {
      session.act(store, "resume", paused);
    }
  }

  private SortedMap<String, List<String>> shardsByLeader(
      ReportedComponent store, ClusterInventory now) {
    SortedMap<String, List<String>> shards = new TreeMap<>();
    for (String group : now.groupsOf(store)) {
      shards.computeIfAbsent(now.leaderOf(group).node(), first -> new ArrayList<>()).add(group);
    }
    if (shards.isEmpty()
        && (!survey.ofKind("cluster").isEmpty() || survey.group(store.name() + ".0").isPresent())) {
      // Nodes that have just started look like those of a store without data.
      throw new RefusedException("no node knows the shards of " + store.name() + " yet; try again");
    }
    return shards;
  }

  private void secureLaterCheckpoints(ReportedComponent part) throws IOException {
    if (part.status().recoverable()) {
      secure(part, transfersOf(part.title()).get(0).description());
    } else {
      savePresent(part);
    }
  }

  /** Secures the cuts on all nodes, which must have every row of the job's newest checkpoint. */
  private void secureTables(List<ReportedComponent> parts) {
    parts.forEach(this::secureIfAble);
    Map<String, String> newestCuts = new TreeMap<>();
    for (BackupTransfer each : transfers) {
      Report rows = each.description().report("rows");
      if (ArchiveLayer.CHECKPOINTS.includes(each.part()) && rows.has(parts.get(0).name())) {
        newestCuts.put(each.part().title(), rows.text(parts.get(0).name()));
      }
    }
    List<Report> nodes =
        transfersOf(parts.get(0).title()).stream().map(BackupTransfer::description).toList();
    for (String cut : newestCuts.values()) {
      BitSet slots = new BitSet();
      nodes.forEach(node -> slots.or(BitSet.valueOf(node.report("cuts").bytes(cut))));
      if (nodes.isEmpty() || slots.cardinality() < nodes.get(0).number("slots")) {
        throw new RefusedException(
            "the reachable nodes lack rows of the newest checkpoint, cut " + cut);
      }
    }
  }

  private void saveSecuredOrPresent(ReportedComponent part) throws IOException {
    if (part.status().recoverable()) {
      saveSecured(part);
    } else {
      savePresent(part);
    }
  }

  /** Reads a component of the application that cannot secure its data. */
  private void savePresent(ReportedComponent part) throws IOException {
    save(open(part, begin(part, Report.EMPTY)));
  }

  private void saveSecured(ReportedComponent part) throws IOException {
    for (BackupTransfer transfer : transfersOf(part.title())) {
      save(transfer);
    }
  }

  private void save(BackupTransfer transfer) throws IOException {
    ReportedComponent part = transfer.part();
    archive.beginSection(part.title());
    Report next;
    try {
      for (next = await(part, transfer.read());
          next.has("chunk");
          next = await(part, transfer.read())) {
        transfer.prefetch();
        byte[] chunk = next.bytes("chunk");
        archive.chunk(chunk);
        tally.add(part.title(), 0, chunk.length);
      }
    } catch (OperationException e) {
      // The trailer of a partial archive marks this section as incomplete.
      archive.endSection(0);
      throw e;
    }
    transfer.markEnded();
    transfers.remove(transfer);
    archive.endSection(next.number("items"));
    tally.add(part.title(), next.number("items"), 0);
    noteUnread(part, next.texts("unread"));
  }

  /** A node may be reachable from this command, but not from the node that saves {@code part}. */
  private void noteUnread(ReportedComponent part, List<String> nodes) {
    List<String> unnamed =
        nodes.stream().filter(node -> !survey.unreachable().contains(node)).toList();
    if (!unnamed.isEmpty()) {
      trailer
          .omissions()
          .add(
              part.title()
                  + " was saved without "
                  + UnitFormat.names(unnamed)
                  + ". The archive lacks its writes at weak levels that no other node has.");
    }
  }

  private Report await(ReportedComponent part, CompletableFuture<Report> answer) {
    while (!session.awaitFor(answer, PROGRESS)) {
      out.progress("waiting for " + part.title() + " on " + part.node());
    }
    return session.await(answer);
  }

  private List<String> omissions() {
    List<String> unheard = survey.unreachable();
    List<String> sentences = new ArrayList<>();
    if (!unheard.isEmpty()) {
      sentences.add(
          "No report from "
              + UnitFormat.names(unheard)
              + ". The archive lacks stores, and writes at weak levels, that no other node has.");
    }
    if (!inventory.withoutBackup().isEmpty()) {
      sentences.add(
          "Not saved, for lack of a backup function: "
              + String.join(", ", inventory.withoutBackup())
              + ".");
    }
    return sentences;
  }

  @Override
  public void close() {
    transfers.forEach(BackupTransfer::close);
  }
}
