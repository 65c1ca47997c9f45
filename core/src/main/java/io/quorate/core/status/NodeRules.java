package io.quorate.core.status;

import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.SortedMap;
import java.util.TreeMap;
import java.util.function.Predicate;

/** Finds the problems of nodes, and of components other than Raft groups. */
final class NodeRules {
  private static final Duration CERTIFICATE_WARNING = Duration.ofDays(14);

  /** Far more than the time that the reports of one survey are apart. */
  private static final Duration MAX_CLOCK_OFFSET = Duration.ofSeconds(10);

  private final Survey before;
  private final Survey now;
  private final long nowMillis;
  private final List<Finding> findings = new ArrayList<>();

  NodeRules(Survey before, Survey now, long nowMillis) {
    this.before = before;
    this.now = now;
    this.nowMillis = nowMillis;
  }

  List<Finding> findings() {
    now.nodes().stream().filter(this::staysSilent).forEach(this::silent);
    now.up().forEach(this::checkCertificate);
    checkClocks();
    now.ofKind("list").forEach(parts -> checkList(now.best(parts)));
    now.ofKind("quorum").forEach(this::checkQuorum);
    now.ofKind("coordination").forEach(this::checkJobs);
    for (List<Part> parts : now.components(any -> true)) {
      parts.forEach(this::checkPart);
    }
    return findings;
  }

  private boolean staysSilent(NodeStatus node) {
    return now.isSilent(node.name())
        && !now.foreign().containsKey(node.name())
        && before.silent().contains(node.name());
  }

  private void silent(NodeStatus report) {
    String node = report.name();
    Finding finding =
        new Finding(
            node + " does not answer.",
            "It is down, frozen or cut off: " + report.reason(),
            "Start " + node + ", or repair its links.");
    Optional<String> predecessor = leavingNode();
    if (predecessor.isPresent() && listed().contains(node)) {
      findings.add(
          new Finding(
                  finding.problem(),
                  finding.cause(),
                  finding.remedy()
                      + " If it is gone for good, keep "
                      + predecessor.get()
                      + ", which is leaving, in its place:")
              .run("replace", node, predecessor.get()));
      return;
    }
    boolean removable =
        !now.ofKind("list").isEmpty() && now.groups().stream().allMatch(Group::hasQuorum);
    findings.add(
        removable
            ? new Finding(
                    finding.problem(),
                    finding.cause(),
                    finding.remedy() + " If it is gone for good, replace it, or remove it:")
                .run("remove", node)
            : finding);
  }

  /** The listed nodes while the list is changing; otherwise none. */
  private List<String> listed() {
    return now.ofKind("list").stream()
        .map(now::best)
        .filter(
            list ->
                list.detail(Detail.Membership.class)
                    .filter(Detail.Membership::changing)
                    .isPresent())
        .flatMap(list -> list.status().members().stream())
        .toList();
  }

  /** A node that runs, and is still in the list's group although it is no longer listed. */
  private Optional<String> leavingNode() {
    List<String> listed = listed();
    return now.group(Kinds.COORDINATION_GROUP.name()).stream()
        .flatMap(group -> group.members().stream())
        .filter(node -> !listed.isEmpty() && !listed.contains(node) && now.isUp(node))
        .findFirst();
  }

  private void checkCertificate(NodeStatus node) {
    Optional<Long> expiryMillis = node.host().flatMap(NodeStatus.Host::certificateExpiryMillis);
    if (expiryMillis.isPresent()
        && expiryMillis.get() - nowMillis < CERTIFICATE_WARNING.toMillis()) {
      findings.add(
          new Finding(
              "The certificate of " + node.name() + " expires soon.",
              "It is valid until " + Instant.ofEpochMilli(expiryMillis.get()) + ".",
              "Replace its files; the node reloads them within a minute."));
    }
  }

  private void checkClocks() {
    SortedMap<String, Long> clocks = new TreeMap<>();
    for (NodeStatus node : now.up()) {
      node.host()
          .flatMap(NodeStatus.Host::wallMillis)
          .ifPresent(millis -> clocks.put(node.name(), millis));
    }
    List<Long> sorted = clocks.values().stream().sorted().toList();
    for (String node : clocks.keySet()) {
      long offset = clocks.get(node) - sorted.get(sorted.size() / 2);
      if (Math.abs(offset) > MAX_CLOCK_OFFSET.toMillis()) {
        findings.add(
            new Finding(
                "The clock of " + node + " is wrong.",
                "It is "
                    + Math.round(Math.abs(offset) / 1_000.0)
                    + (offset > 0 ? " s ahead of" : " s behind")
                    + " the others, which affects daily jobs and the order of quorum writes.",
                "Synchronize it, for example with NTP."));
      }
    }
  }

  private void checkList(Part list) {
    String problem =
        list.detail(Detail.Membership.class)
            .filter(Detail.Membership::changing)
            .map(Detail.Membership::problem)
            .orElse("");
    if (!problem.isEmpty()) {
      findings.add(
          new Finding(
              "A change of the nodes is not complete.",
              problem,
              "The change continues by itself. If this persists, mend its cause, or undo it with"
                  + " the opposite command: remove for add, add for remove, or replace with the"
                  + " nodes swapped."));
    }
  }

  /** Returns whether keys wait for a quorum that silent nodes and new disks cannot form. */
  private boolean checkLoss(List<Part> parts) {
    List<String> silent = now.silentMembers(parts);
    boolean stuck =
        parts.stream().anyMatch(part -> persists(part, status -> isStuck(status, silent.size())));
    if (stuck && !silent.isEmpty()) {
      String store = parts.get(0).name();
      findings.add(
          new Finding(
                  "Keys of " + store + " cannot reach their new replicas.",
                  "Most of their replicas are silent, or have new disks. Silent: "
                      + Words.names(silent)
                      + ".",
                  "Start these nodes. If they are gone for good, give up the writes that only they"
                      + " have:")
              .run("accept-loss", store));
    }
    return stuck && !silent.isEmpty();
  }

  private static boolean isStuck(Status status, int silent) {
    return status.detail() instanceof Detail.Quorum quorum
        && (quorum.lacksSources() || quorum.moving() && silent > status.spare().orElse(0L));
  }

  private void checkQuorum(List<Part> parts) {
    if (checkLoss(parts)) {
      return;
    }
    List<String> waiting =
        parts.stream()
            .filter(part -> persists(part, status -> status.isNot(Aspect.CAUGHT_UP)))
            .map(Part::node)
            .toList();
    if (waiting.isEmpty()) {
      return;
    }
    String store = parts.get(0).name();
    Finding finding =
        new Finding(
            "Store " + store + " has not caught up on " + Words.names(waiting) + ".",
            "A replica with a new disk serves once it has synced with enough intact replicas.",
            "Start all nodes, and wait.");
    // A node that the placement does not include yet has lost nothing.
    long replicas =
        parts.stream()
            .filter(
                part ->
                    waiting.contains(part.node()) && part.status().members().contains(part.node()))
            .count();
    findings.add(
        replicas > parts.get(0).status().spare().orElse(0L)
            ? new Finding(
                    finding.problem(),
                    finding.cause(),
                    "Start all nodes. If several disks are lost for good, give up their writes:")
                .run("accept-loss", store)
            : finding);
  }

  private void checkJobs(List<Part> parts) {
    record LastRun(String node, Detail.Run run) {}
    Map<String, LastRun> latest = new TreeMap<>();
    for (Part part : parts) {
      for (Detail.Run run :
          part.detail(Detail.DailyJobs.class).map(Detail.DailyJobs::runs).orElse(List.of())) {
        latest.merge(
            run.job(),
            new LastRun(part.node(), run),
            (one, other) -> one.run.endedMillis() >= other.run.endedMillis() ? one : other);
      }
    }
    for (LastRun last : latest.values()) {
      if (last.run.failed()) {
        findings.add(
            new Finding(
                "The daily job " + last.run.job() + " has failed.",
                "Its last run threw an exception on " + last.node + ".",
                "Find \"daily job failed\" in that node's log. The run is not repeated."));
      }
    }
  }

  private void checkPart(Part part) {
    String where = part.kind() + " " + part.name() + " on " + part.node();
    if (persists(part, status -> status.unreported().isPresent())) {
      findings.add(
          new Finding(
              "There is no report of " + where + ".",
              part.status().unreported().orElseThrow(),
              "Check the disk and the CPU of " + part.node() + ", and take a thread dump."));
    } else if (persists(part, status -> status.isNot(Aspect.WRITABLE))) {
      findings.add(
          new Finding(
              "No writes reach " + where + ".",
              "Its disk is full, or has failed.",
              "Free space on " + part.node() + "; after a failure, restart it."));
    } else if (!part.kind().equals("group")
        && part.status().failure().isPresent()
        && !repeatsFailure(part)) {
      findings.add(
          new Finding(
              "The " + where + " has stopped.",
              part.status().failure().orElseThrow(),
              "Restart " + part.node() + "."));
    }
  }

  /** The cluster fails with any of its components, which then has the better report. */
  private boolean repeatsFailure(Part part) {
    return part.id().equals(Kinds.CLUSTER) && Judge.stopped(now.node(part.node())).size() > 1;
  }

  /** Returns whether both reports of a component on a node pass {@code test}. */
  private boolean persists(Part part, Predicate<Status> test) {
    return test.test(part.status())
        && before.parts(part.id()).stream()
            .anyMatch(earlier -> earlier.node().equals(part.node()) && test.test(earlier.status()));
  }
}
