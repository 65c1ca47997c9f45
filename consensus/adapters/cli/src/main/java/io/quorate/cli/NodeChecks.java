package io.quorate.cli;

import io.quorate.core.admin.Report;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import java.util.function.Predicate;

/** Finds the problems of nodes, and of components other than Raft groups. */
final class NodeChecks {
  private static final Duration CERTIFICATE_WARNING = Duration.ofDays(14);

  /** Far more than the time that the reports of one survey are apart. */
  private static final Duration MAX_CLOCK_OFFSET = Duration.ofSeconds(10);

  private final Survey before;
  private final Survey now;
  private final long nowMillis;
  private final List<Finding> findings = new ArrayList<>();

  NodeChecks(Survey before, Survey now, long nowMillis) {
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

  private boolean staysSilent(Report node) {
    return node.text("state").equals("silent")
        && !now.foreign().containsKey(node.text("node"))
        && before.nodesThatAre("silent").contains(node.text("node"));
  }

  private void silent(Report report) {
    String node = report.text("node");
    Finding finding =
        new Finding(
            node + " does not answer.",
            "It is down, frozen or cut off: " + report.text("reason"),
            "Start " + node + ", or repair its links.");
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

  private void checkCertificate(Report node) {
    long expiryMillis = node.number("certificateExpiryMillis");
    if (expiryMillis > 0 && expiryMillis - nowMillis < CERTIFICATE_WARNING.toMillis()) {
      findings.add(
          new Finding(
              "The certificate of " + node.text("node") + " expires soon.",
              "It is valid until " + Instant.ofEpochMilli(expiryMillis) + ".",
              "Replace its files; the node reloads them within a minute."));
    }
  }

  private void checkClocks() {
    List<Report> nodes = new ArrayList<>(now.up());
    nodes.sort(Comparator.comparingLong(node -> node.number("wallMillis")));
    long medianMillis = nodes.get(nodes.size() / 2).number("wallMillis");
    for (Report node : nodes) {
      long offset = node.number("wallMillis") - medianMillis;
      if (Math.abs(offset) > MAX_CLOCK_OFFSET.toMillis()) {
        findings.add(
            new Finding(
                "The clock of " + node.text("node") + " is wrong.",
                "It is "
                    + Math.round(Math.abs(offset) / 1_000.0)
                    + (offset > 0 ? " s ahead of" : " s behind")
                    + " the others, which affects daily jobs and the order of quorum writes.",
                "Synchronize it, for example with NTP."));
      }
    }
  }

  private void checkList(Part list) {
    String problem = list.report().text("problem");
    if (list.report().flag("changing") && !problem.isEmpty()) {
      findings.add(
          new Finding(
              "A change of the nodes is not complete.",
              problem,
              "The change continues by itself. If this persists, mend its cause or undo it."));
    }
  }

  /** Returns whether keys wait for a quorum that silent nodes and new disks cannot form. */
  private boolean checkLoss(List<Part> parts) {
    List<String> silent = RecoveryCommands.silentMembers(now, parts);
    boolean stuck =
        parts.stream()
            .anyMatch(
                part ->
                    persists(
                        part,
                        report ->
                            report.flag("lacksSources")
                                || report.flag("moving")
                                    && silent.size() > report.number("spare")));
    if (stuck && !silent.isEmpty()) {
      String store = parts.get(0).name();
      findings.add(
          new Finding(
                  "Keys of " + store + " cannot reach their new replicas.",
                  "Most of their replicas are silent, or have new disks. Silent: "
                      + Units.names(silent)
                      + ".",
                  "Start these nodes. If they are gone for good, give up the writes that only they"
                      + " have:")
              .run("accept-loss", store));
    }
    return stuck && !silent.isEmpty();
  }

  private void checkQuorum(List<Part> parts) {
    if (checkLoss(parts)) {
      return;
    }
    List<String> waiting =
        parts.stream()
            .filter(
                part -> persists(part, report -> report.has("keys") && !report.flag("caughtUp")))
            .map(Part::node)
            .toList();
    if (waiting.isEmpty()) {
      return;
    }
    String store = parts.get(0).name();
    Finding finding =
        new Finding(
            "Store " + store + " has not caught up on " + Units.names(waiting) + ".",
            "A replica with a new disk serves once it has synced with enough intact replicas.",
            "Start all nodes, and wait.");
    findings.add(
        waiting.size() > parts.get(0).report().number("spare")
            ? new Finding(
                    finding.problem(),
                    finding.cause(),
                    "Start all nodes. If several disks are lost for good, give up their writes:")
                .run("accept-loss", store)
            : finding);
  }

  private void checkJobs(List<Part> parts) {
    Map<String, Report> latest = new TreeMap<>();
    for (Part part : parts) {
      for (Report run : part.report().reports("jobs")) {
        latest.merge(
            run.text("job"),
            run.with("node", part.node()),
            (one, other) -> one.number("endedMillis") >= other.number("endedMillis") ? one : other);
      }
    }
    latest.values().stream()
        .filter(run -> run.flag("failed"))
        .map(
            run ->
                new Finding(
                    "The daily job " + run.text("job") + " has failed.",
                    "Its last run threw an exception on " + run.text("node") + ".",
                    "Find \"daily job failed\" in that node's log. The run is not repeated."))
        .forEach(findings::add);
  }

  private void checkPart(Part part) {
    String where = part.kind() + " " + part.name() + " on " + part.node();
    if (persists(part, report -> report.has("unreported"))) {
      findings.add(
          new Finding(
              "There is no report of " + where + ".",
              part.report().text("unreported"),
              "Check the disk and the CPU of " + part.node() + ", and take a thread dump."));
    } else if (persists(part, report -> report.has("writable") && !report.flag("writable"))) {
      findings.add(
          new Finding(
              "No writes reach " + where + ".",
              "Its disk is full, or has failed.",
              "Free space on " + part.node() + "; after a failure, restart it."));
    } else if (!part.kind().equals("group") && part.report().has("failure")) {
      findings.add(
          new Finding(
              "The " + where + " has stopped.",
              part.report().text("failure"),
              "Restart " + part.node() + "."));
    }
  }

  /** Returns whether both reports of a component on a node pass {@code test}. */
  private boolean persists(Part part, Predicate<Report> test) {
    return test.test(part.report())
        && before.components(other -> other.title().equals(part.title())).stream()
            .flatMap(List::stream)
            .anyMatch(earlier -> earlier.node().equals(part.node()) && test.test(earlier.report()));
  }
}
