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

  private final ClusterSurvey before;
  private final ClusterSurvey now;
  private final long nowMillis;
  private final List<HealthFinding> findings = new ArrayList<>();

  NodeRules(ClusterSurvey before, ClusterSurvey now, long nowMillis) {
    this.before = before;
    this.now = now;
    this.nowMillis = nowMillis;
  }

  List<HealthFinding> findings() {
    now.nodes().stream().filter(this::staysUnreachable).forEach(this::unreachable);
    now.up().forEach(this::checkCertificate);
    now.up().stream().filter(NodeStatus::hasHungDisk).forEach(this::hungDisk);
    checkClocks();
    now.ofKind("list").forEach(parts -> checkList(now.best(parts)));
    now.ofKind("quorum").forEach(this::checkQuorum);
    now.ofKind("coordination").forEach(this::checkJobs);
    for (List<ReportedComponent> parts : now.components(any -> true)) {
      parts.forEach(this::checkPart);
    }
    return findings;
  }

  private boolean staysUnreachable(NodeStatus node) {
    return now.isUnreachable(node.name())
        && !now.foreign().containsKey(node.name())
        && before.unreachable().contains(node.name());
  }

  private void unreachable(NodeStatus report) {
    String node = report.name();
    HealthFinding finding =
        new HealthFinding(
            node + " does not answer.",
            "It is down, frozen or cut off: " + report.reason(),
            "Start " + node + ", or repair its links.");
    Optional<String> predecessor = leavingNode();
    if (predecessor.isPresent() && listed().contains(node)) {
      findings.add(
          new HealthFinding(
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
        !now.ofKind("list").isEmpty()
            && now.groups().stream().allMatch(ReportedRaftGroup::hasQuorum);
    findings.add(
        removable
            ? new HealthFinding(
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
        .filter(list ->
            list.detail(ComponentDetail.Membership.class)
                .filter(ComponentDetail.Membership::changing)
                .isPresent())
        .flatMap(list -> list.status().members().stream())
        .toList();
  }

  /** A node that runs, and is still in the list's group although it is no longer listed. */
  private Optional<String> leavingNode() {
    List<String> listed = listed();
    return now.group(ComponentKinds.COORDINATION_GROUP.name()).stream()
        .flatMap(group -> group.members().stream())
        .filter(node -> !listed.isEmpty() && !listed.contains(node) && now.isUp(node))
        .findFirst();
  }

  private void hungDisk(NodeStatus node) {
    findings.add(
        new HealthFinding(
            "The disk of " + node.name() + " hangs.",
            "A write or sync is " + node.diskOverdueMillis() / 1_000 + " s overdue.",
            "Check the disk of " + node.name() + ", or replace the node."));
  }

  private void checkCertificate(NodeStatus node) {
    Optional<Long> expiryMillis = node.host().flatMap(NodeStatus.Host::certificateExpiryMillis);
    if (expiryMillis.isPresent()
        && expiryMillis.get() - nowMillis < CERTIFICATE_WARNING.toMillis()) {
      findings.add(
          new HealthFinding(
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
            new HealthFinding(
                "The clock of " + node + " is wrong.",
                "It is "
                    + Math.round(Math.abs(offset) / 1_000.0)
                    + (offset > 0 ? " s ahead of" : " s behind")
                    + " the others, which affects daily jobs and the order of quorum writes.",
                "Synchronize it, for example with NTP."));
      }
    }
  }

  private void checkList(ReportedComponent list) {
    String problem =
        list.detail(ComponentDetail.Membership.class)
            .filter(ComponentDetail.Membership::changing)
            .map(ComponentDetail.Membership::problem)
            .orElse("");
    if (!problem.isEmpty()) {
      findings.add(
          new HealthFinding(
              "A change of the nodes is not complete.",
              problem,
              "The change continues by itself. If this persists, mend its cause, or undo it with"
                  + " the opposite command: remove for add, add for remove, or replace with the"
                  + " nodes swapped."));
    }
  }

  /** Returns whether keys wait for a quorum that unreachable nodes and new disks cannot form. */
  private boolean checkLoss(List<ReportedComponent> parts) {
    List<String> unreachable = now.unreachableMembers(parts);
    boolean stuck =
        parts.stream()
            .anyMatch(part -> persists(part, status -> isStuck(status, unreachable.size())));
    if (stuck && !unreachable.isEmpty()) {
      String store = parts.get(0).name();
      findings.add(
          new HealthFinding(
                  "Keys of " + store + " cannot reach their new replicas.",
                  "Most of their replicas are unreachable, or have new disks. Unreachable: "
                      + PhraseFormatter.names(unreachable)
                      + ".",
                  "Start these nodes. If they are gone for good, give up the writes that only they"
                      + " have:")
              .run("accept-loss", store));
    }
    return stuck && !unreachable.isEmpty();
  }

  private static boolean isStuck(ComponentStatus status, int unreachable) {
    return status.detail() instanceof ComponentDetail.Quorum quorum
        && (quorum.lacksSources() || quorum.moving() && unreachable > status.spare().orElse(0L));
  }

  private void checkQuorum(List<ReportedComponent> parts) {
    if (checkLoss(parts)) {
      return;
    }
    List<String> waiting =
        parts.stream()
            .filter(part -> persists(part, status -> status.isNot(HealthAspect.CAUGHT_UP)))
            .map(ReportedComponent::node)
            .toList();
    if (waiting.isEmpty()) {
      return;
    }
    String store = parts.get(0).name();
    HealthFinding finding =
        new HealthFinding(
            "Store " + store + " has not caught up on " + PhraseFormatter.names(waiting) + ".",
            "A replica with a new disk serves once it has synced with enough intact replicas.",
            "Start all nodes, and wait.");
    // A node that the placement does not include yet has lost nothing.
    long replicas =
        parts.stream()
            .filter(part ->
                waiting.contains(part.node()) && part.status().members().contains(part.node()))
            .count();
    findings.add(
        replicas > parts.get(0).status().spare().orElse(0L)
            ? new HealthFinding(
                    finding.problem(),
                    finding.cause(),
                    "Start all nodes. If several disks are lost for good, give up their writes:")
                .run("accept-loss", store)
            : finding);
  }

  private void checkJobs(List<ReportedComponent> parts) {
    Map<String, ComponentDetail.Run> latest = new TreeMap<>();
    for (ReportedComponent part : parts) {
      for (ComponentDetail.Run run :
          part.detail(ComponentDetail.DailyJobs.class)
              .map(ComponentDetail.DailyJobs::runs)
              .orElse(List.of())) {
        latest.merge(
            run.job(), run, (one, other) -> one.endedMillis() >= other.endedMillis() ? one : other);
      }
    }
    // A process that has restarted also reports the runs of others, so the node is unknown.
    for (ComponentDetail.Run last : latest.values()) {
      if (last.failed()) {
        findings.add(
            new HealthFinding(
                "The daily job " + last.job() + " has failed.",
                "Its last run threw an exception.",
                "Find \"daily job failed\" in the nodes' logs. The run is not repeated."));
      }
    }
  }

  private void checkPart(ReportedComponent part) {
    String where = part.kind() + " " + part.name() + " on " + part.node();
    if (persists(part, status -> status.unreported().isPresent())) {
      findings.add(
          new HealthFinding(
              "There is no report of " + where + ".",
              part.status().unreported().orElseThrow(),
              "Check the disk and the CPU of " + part.node() + ", and take a thread dump."));
    } else if (persists(part, status -> status.isNot(HealthAspect.WRITABLE))) {
      findings.add(
          new HealthFinding(
              "No writes reach " + where + ".",
              "Its disk is full, or has failed.",
              "Free space on " + part.node() + "; after a failure, restart it."));
    } else if (!part.kind().equals("group")
        && part.status().failure().isPresent()
        && !repeatsFailure(part)) {
      findings.add(
          new HealthFinding(
              "The " + where + " has stopped.",
              part.status().failure().orElseThrow(),
              "Restart "
                  + part.node()
                  + ". If its files are damaged, keep a copy, and start it with an empty"
                  + " directory."));
    }
  }

  /** The cluster fails with any of its components, which then has the better report. */
  private boolean repeatsFailure(ReportedComponent part) {
    return part.id().equals(ComponentKinds.CLUSTER)
        && HealthEvaluator.stopped(now.node(part.node())).size() > 1;
  }

  /** Returns whether both reports of a component on a node pass {@code test}. */
  private boolean persists(ReportedComponent part, Predicate<ComponentStatus> test) {
    return test.test(part.status())
        && before.parts(part.id()).stream()
            .anyMatch(earlier -> earlier.node().equals(part.node()) && test.test(earlier.status()));
  }
}
