package io.quorate.core.status;

import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.TreeMap;

/** Finds the problems of Raft groups that show in two surveys, some seconds apart. */
final class GroupRules {
  /** Stands for the names of the groups, so that equal findings can be merged. */
  private static final String GROUPS = "{groups}";

  private static final List<String> CLUSTER_GROUPS =
      List.of(ComponentKinds.COORDINATION_GROUP.name(), "quorate-topics");

  private final ClusterSurvey before;
  private final ClusterSurvey now;
  private final Map<HealthFinding, List<String>> found = new LinkedHashMap<>();

  /** The groups without a majority, by the node that has the most of their logs. */
  private final Map<String, List<ReportedRaftGroup>> lost = new TreeMap<>();

  GroupRules(ClusterSurvey before, ClusterSurvey now) {
    this.before = before;
    this.now = now;
  }

  List<HealthFinding> findings() {
    for (ReportedRaftGroup group : now.groups()) {
      before.group(group.name()).ifPresent(earlier -> check(earlier, group));
    }
    now.ofKind("sharded").forEach(parts -> checkShards(parts.get(0)));
    List<HealthFinding> findings = new ArrayList<>();
    lost.forEach((survivor, groups) -> findings.add(majorityLost(survivor, groups)));
    found.forEach((finding, groups) ->
        findings.add(
            new HealthFinding(
                finding.problem().replace(GROUPS, PhraseFormatter.names(groups)),
                finding.cause(),
                finding.remedy(),
                finding.command())));
    return findings;
  }

  private void add(String group, HealthFinding finding) {
    found.computeIfAbsent(finding, first -> new ArrayList<>()).add(group);
  }

  private void check(ReportedRaftGroup earlier, ReportedRaftGroup group) {
    for (ReportedComponent replica : group.replicas()) {
      if (replica.status().failure().isPresent()) {
        add(group.name(), stopped(group, replica));
      } else if (ReportedRaftGroup.hangs(replica)) {
        add(
            group.name(),
            new HealthFinding(
                replica.node() + " stores no writes of " + GROUPS + ".",
                "Its disk has not answered for seconds, or is full.",
                "Check the disk of " + replica.node() + ", or replace the node."));
      }
    }
    if (!group.hasLog()) {
      if (now.storeOf(group).isEmpty() && !isStopped(group)) {
        add(group.name(), notBegun());
      }
    } else if (!group.hasQuorum() && !earlier.hasQuorum()) {
      lost.computeIfAbsent(survivorOf(group), first -> new ArrayList<>()).add(group);
    } else if (group.leaderName().isEmpty() && earlier.leaderName().isEmpty()) {
      add(group.name(), leaderless(group));
    } else if (leaders(group) > 1 && leaders(earlier) > 1) {
      add(
          group.name(),
          new HealthFinding(
              "Two nodes lead " + GROUPS + ".",
              "Nodes with directories from before a recovery cause a split brain.",
              "Stop these nodes, and start them with empty directories."));
    } else {
      group.members().stream().filter(now::isUp).forEach(node -> check(earlier, group, node));
      if (awaitsVoters(group)) {
        add(
            group.name(),
            new HealthFinding(
                "Only " + group.voters().get(0) + " votes in " + GROUPS + ".",
                "The other members have not been promoted yet, as after a recovery.",
                "Keep all nodes running, and wait."));
      }
    }
  }

  /** A cluster never leaves its own groups with one voter among three members by choice. */
  private boolean awaitsVoters(ReportedRaftGroup group) {
    return CLUSTER_GROUPS.contains(group.name())
        && !now.parts(ComponentKinds.CLUSTER).isEmpty()
        && group.voters().size() == 1
        && group.members().stream().filter(now::isUp).count() >= 3;
  }

  private static boolean isStopped(ReportedRaftGroup group) {
    return group.replicas().stream().allMatch(part -> part.status().failure().isPresent());
  }

  private static long leaders(ReportedRaftGroup group) {
    return group.replicas().stream().filter(part -> part.replica().leads()).count();
  }

  /** Among equal logs the first name wins, so that one command covers many groups. */
  private static String survivorOf(ReportedRaftGroup group) {
    ComponentDetail.Replica newest = group.newest().replica();
    return group.replicas().stream()
        .filter(part -> part.replica().lastTerm() == newest.lastTerm())
        .filter(part -> part.replica().lastIndex() == newest.lastIndex())
        .map(ReportedComponent::node)
        .min(String::compareTo)
        .orElseThrow();
  }

  private void check(ReportedRaftGroup earlier, ReportedRaftGroup group, String node) {
    Optional<ReportedComponent> replica = group.on(node);
    if (replica.isEmpty()) {
      if (before.isUp(node) && earlier.on(node).isEmpty()) {
        add(
            group.name(),
            new HealthFinding(
                node + " has not opened " + GROUPS + ".",
                "It is a member, but its application does not use these groups, or is starting.",
                "Open the same components on all nodes."));
      }
      return;
    }
    ComponentDetail.Replica report = replica.get().replica();
    Optional<ReportedComponent> former = earlier.on(node);
    if (report.driver().isEmpty()
        || !replica.get().status().is(HealthAspect.RUNNING)
        || former.isEmpty()) {
      return;
    }
    String tie = replica.get().status().condition(HealthAspect.SERVING).message();
    if (!tie.isEmpty() && former.get().status().isNot(HealthAspect.SERVING)) {
      add(
          group.name(),
          new HealthFinding(
              "Linearizable reads of " + GROUPS + " fail.",
              tie,
              "Bring the missing voters back with the code whose outcome should count."));
    } else if (report.obstacle().isPresent()) {
      add(
          group.name(),
          new HealthFinding(
              node + " cannot lead " + GROUPS + ".",
              report.obstacle().get(),
              "Check the disk of " + node + ": free space, delete data, or replace the node."));
    } else if (report.appliedIndex() < earlier.commitIndex()
        || isCutOff(report) && isCutOff(former.get().replica())) {
      add(group.name(), behind(former.get(), replica.get()));
    }
  }

  private static boolean isCutOff(ComponentDetail.Replica replica) {
    return replica.driver().isPresent() && replica.leader().isEmpty();
  }

  private static HealthFinding behind(ReportedComponent earlier, ReportedComponent replica) {
    String node = replica.node();
    String problem = node + " is behind in " + GROUPS + ".";
    if (replica.replica().leader().isEmpty()) {
      return new HealthFinding(
          problem, "It does not hear the leader.", "Repair the links of " + node + ".");
    }
    return replica.replica().appliedIndex() > earlier.replica().appliedIndex()
        ? new HealthFinding(
            problem,
            "It is catching up, or is slower than the writes.",
            "If this persists, check its disk, its links and its CPU.")
        : new HealthFinding(
            problem,
            "It applies nothing: it receives a snapshot, or its disk, link or state machine hangs.",
            "If this persists, take a thread dump of " + node + ", and restart it.");
  }

  private static HealthFinding stopped(ReportedRaftGroup group, ReportedComponent replica) {
    return new HealthFinding(
        replica.node() + " has stopped in " + GROUPS + ".",
        replica.status().failure().orElseThrow().replaceFirst("^\\Q" + group.name() + "\\E: ", ""),
        "Restart " + replica.node() + ". If its disk is broken, start it with an empty directory.");
  }

  private HealthFinding notBegun() {
    List<String> unreachable = now.unreachable();
    return unreachable.isEmpty()
        ? new HealthFinding(
            "No node has data of " + GROUPS + ".",
            "Too few nodes have opened these groups, or the nodes name different initial members.",
            "Run all nodes with the same components and initial members.")
        : new HealthFinding(
            "No node that answers has data of " + GROUPS + ".",
            "A new cluster begins once its initial members run, and an existing one needs its"
                + " disks.",
            "Start "
                + PhraseFormatter.names(unreachable)
                + ". Only if all disks with that data are lost for good: restore a backup into a"
                + " new cluster.");
  }

  private static HealthFinding leaderless(ReportedRaftGroup group) {
    return new HealthFinding(
        "There is no leader for " + GROUPS + ".",
        group.replicas().stream()
            .filter(part -> part.replica().obstacle().isPresent())
            .map(part -> "On " + part.node() + ", " + part.replica().obstacle().orElseThrow())
            .findFirst()
            .orElse("A majority runs, but its nodes do not hear each other in time."),
        "Check the disks of the voters, and the links between them.");
  }

  private HealthFinding majorityLost(String survivor, List<ReportedRaftGroup> groups) {
    List<String> missing =
        groups.stream().flatMap(group -> group.missing().stream()).distinct().sorted().toList();
    List<String> names = groups.stream().map(ReportedRaftGroup::name).toList();
    List<String> command = new ArrayList<>(List.of("recover", now.directoryOf(survivor)));
    boolean all =
        now.groups().stream()
            .filter(group -> group.on(survivor).isPresent() && group.hasLog())
            .allMatch(groups::contains);
    if (!all) {
      command.addAll(List.of("--group", String.join(",", names)));
    }
    return new HealthFinding(
            "There is no majority for " + PhraseFormatter.names(names) + ".",
            "These voters are unreachable, have stopped or have lost their data: "
                + PhraseFormatter.names(missing)
                + ".",
            "Start them with their directories. Only if these are lost for good: stop "
                + survivor
                + ", run this on its machine, and start it again. Recent writes may be lost.")
        .run(command.toArray(String[]::new));
  }

  private void checkShards(ReportedComponent store) {
    for (int shard = 0;
        shard
            < store
                .detail(ComponentDetail.Shards.class)
                .map(ComponentDetail.Shards::shards)
                .orElse(0L);
        shard++) {
      String name = store.name() + "." + shard;
      if (now.group(name).filter(ReportedRaftGroup::hasLog).isEmpty()
          && before.group(name).filter(ReportedRaftGroup::hasLog).isEmpty()) {
        add(
            name,
            new HealthFinding(
                "No node that answers has the shards " + GROUPS + ".",
                "All their replicas are unreachable, or have lost their data.",
                "Start these nodes with their directories, or restore a backup into a new"
                    + " cluster."));
      }
    }
  }
}
