package io.quorate.cli;

import io.quorate.core.admin.Report;
import io.quorate.core.status.ClusterSurvey;
import io.quorate.core.status.ComponentDetail;
import io.quorate.core.status.NodeStatus;
import io.quorate.core.status.PhraseFormatter;
import io.quorate.core.status.ReportedComponent;
import io.quorate.core.status.ReportedRaftGroup;
import java.time.Instant;
import java.time.LocalDate;
import java.time.ZoneOffset;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.TreeMap;
import java.util.stream.Collectors;
import picocli.CommandLine.Command;
import picocli.CommandLine.Option;

/** The command that shows the nodes, the groups and the stores. */
@Command(name = "status", description = "Show the nodes, and the leader and lag of each group.")
final class StatusCommand extends CliCommand {
  @Option(names = "--shards", description = "Show each shard, also those that are healthy.")
  private boolean shards;

  StatusCommand(CommandContext context) {
    super(context);
  }

  @Override
  public Integer call() {
    ClusterSurvey survey = session().survey();
    out.table(
        "nodes",
        survey.nodes(),
        NodeStatus::fields,
        "NODE,STATE,ZONE,RELEASE,DISK FREE,EXPIRES,ADDRESS",
        this::node);
    out.line("");
    out.table(
        "groups",
        survey.groups().stream()
            .filter(group -> shards || survey.storeOf(group).isEmpty() || !group.isHealthy())
            .map(group -> describe(survey, group))
            .toList(),
        "GROUP,LEADER,INDEX,MEMBERS",
        row -> List.of(row.text("group"), or(row, "leader"), row.number("index"), members(row)));
    out.line("");
    out.table(
        "stores",
        survey.components(part -> KeyCommands.KINDS.contains(part.kind())).stream()
            .map(parts -> store(survey, parts))
            .toList(),
        "STORE,KIND,STATE",
        row -> List.of(row.text("store"), row.text("kind"), row.text("state")));
    if (!survey.unopened().isEmpty()) {
      out.say(
          "Not open on any node that answers: " + PhraseFormatter.names(survey.unopened()) + ".");
    }
    List<Report> jobs = JobTable.jobs(survey);
    if (!jobs.isEmpty()) {
      out.line("");
      out.table("jobs", jobs, JobTable.HEADER, JobTable::cells);
    }
    return Main.DONE;
  }

  private List<String> node(NodeStatus node) {
    Optional<NodeStatus.Host> host = node.host();
    return List.of(
        node.name(),
        node.state() == NodeStatus.State.SILENT ? "silent" : "up",
        node.zone().orElse("-"),
        host.flatMap(NodeStatus.Host::release).orElse("-"),
        host.flatMap(NodeStatus.Host::usableBytes).map(UnitFormat::bytes).orElse("-"),
        host.flatMap(NodeStatus.Host::certificateExpiryMillis)
            .map(millis ->
                LocalDate.ofInstant(Instant.ofEpochMilli(millis), ZoneOffset.UTC).toString())
            .orElse("-"),
        node.address().orElse("-"));
  }

  private static String or(Report row, String name) {
    return row.has(name) ? row.text(name) : "-";
  }

  private static Report describe(ClusterSurvey survey, ReportedRaftGroup group) {
    List<Report> members = new ArrayList<>();
    for (String node : group.members()) {
      members.add(
          Report.of("node", node)
              .with("voter", group.voters().contains(node))
              .with("lag", group.on(node).map(group::lagOf))
              .with("problem", problem(survey, group, node)));
    }
    return Report.of("group", group.name())
        .with("leader", group.leaderName())
        .with("index", group.commitIndex())
        .with("members", members);
  }

  private static Optional<String> problem(
      ClusterSurvey survey, ReportedRaftGroup group, String node) {
    if (!survey.isUp(node)) {
      return Optional.of("silent");
    } else if (group.on(node).isEmpty()) {
      return Optional.of("not open");
    } else if (group.on(node).get().status().failure().isPresent()) {
      return Optional.of("stopped");
    }
    return Optional.of("no vote yet").filter(any -> group.missing().contains(node));
  }

  private static String members(Report group) {
    List<String> members = new ArrayList<>();
    for (Report member : group.reports("members")) {
      List<String> notes = new ArrayList<>();
      if (!member.flag("voter")) {
        notes.add("learner");
      }
      if (member.has("problem")) {
        notes.add(member.text("problem"));
      }
      if (member.number("lag") > 0) {
        notes.add("lag " + member.number("lag"));
      }
      members.add(
          member.text("node") + (notes.isEmpty() ? "" : " (" + String.join(", ", notes) + ")"));
    }
    return members.isEmpty() ? "none yet" : String.join(", ", members);
  }

  private static Report store(ClusterSurvey survey, List<ReportedComponent> parts) {
    ReportedComponent first = parts.get(0);
    String state =
        switch (first.kind()) {
          case "store", "view" -> "in group " + first.status().group();
          case "sharded" -> leaders(survey, first);
          default ->
              "keys: "
                  + parts.stream()
                      .map(part ->
                          part.status().keys().map(String::valueOf).orElse("unknown")
                              + " on "
                              + part.node())
                      .collect(Collectors.joining(", "));
        };
    return Report.of("store", first.name()).with("kind", first.kind()).with("state", state);
  }

  private static String leaders(ClusterSurvey survey, ReportedComponent store) {
    Map<String, Long> led = new TreeMap<>();
    long shards =
        store.detail(ComponentDetail.Shards.class).map(ComponentDetail.Shards::shards).orElse(0L);
    for (int shard = 0; shard < shards; shard++) {
      Optional<String> leader =
          survey.group(store.name() + "." + shard).flatMap(ReportedRaftGroup::leaderName);
      led.merge(leader.map(node -> "led by " + node).orElse("without a leader"), 1L, Long::sum);
    }
    return shards == 0
        ? "not formed"
        : led.entrySet().stream()
            .map(each -> each.getValue() + " " + each.getKey())
            .collect(Collectors.joining(", ", "shards: ", ""));
  }
}
