package io.quorate.core.status;

import io.quorate.core.NodeId;
import io.quorate.core.catalog.Catalog;
import io.quorate.core.catalog.ComponentId;
import io.quorate.core.catalog.Phase;
import io.quorate.core.catalog.Spec;
import java.util.ArrayList;
import java.util.Collection;
import java.util.List;
import java.util.Map;
import java.util.NoSuchElementException;
import java.util.Optional;
import java.util.SortedMap;
import java.util.TreeMap;
import java.util.TreeSet;
import java.util.function.Supplier;

/**
 * Converts between typed status and the fields of reports, which are the form on the wire and in
 * JSON. No other class reads a status by the name of a field.
 *
 * <p>A report may come from another release, or from a user's component. A missing condition is
 * unknown, and incomplete details are {@link ComponentDetail.None}.
 */
public final class StatusReportCodec {
  private StatusReportCodec() {}

  /** The fields of a component's report. */
  public static Map<String, Object> encode(ComponentStatus status) {
    HealthCondition serving = status.condition(HealthAspect.SERVING);
    boolean awaitsCluster = serving.reason() == HealthCondition.Reason.AWAITING_CLUSTER;
    ReportFields out =
        new ReportFields()
            .put("ready", known(status, HealthAspect.SERVING))
            .put("failure", status.failure())
            .put("unreported", status.unreported())
            .put(
                "opening",
                ifSet(awaitsCluster || serving.reason() == HealthCondition.Reason.OPENING))
            .put("awaitsCluster", ifSet(awaitsCluster))
            .put("caughtUp", known(status, HealthAspect.CAUGHT_UP))
            .put("writable", known(status, HealthAspect.WRITABLE))
            .put("purgeObstacle", unlessEmpty(status.condition(HealthAspect.PURGING).message()))
            .put("stalled", unlessEmpty(status.condition(HealthAspect.PROGRESSING).message()))
            .put("missingCopy", unlessEmpty(status.condition(HealthAspect.COPYING).message()))
            .put("backup", ifSet(status.backup()))
            .put("selects", ifSet(status.selects()))
            .put("recoverable", ifSet(status.recoverable()))
            .put("group", unlessEmpty(status.group()))
            .put("spare", status.spare())
            .put("members", status.members());
    if (status.detail() instanceof ComponentDetail.Cluster) {
      out.put("reason", serving.message());
    } else {
      out.put("problem", unlessEmpty(serving.message()));
    }
    if (!status.problems().isEmpty()) {
      out.map().putAll(problems(status.problems()));
    }
    return write(status.detail(), out).map();
  }

  private static Optional<Boolean> known(ComponentStatus status, HealthAspect aspect) {
    return Optional.of(status.is(aspect)).filter(value -> value || status.isNot(aspect));
  }

  private static Optional<Boolean> ifSet(boolean flag) {
    return flag ? Optional.of(true) : Optional.empty();
  }

  private static Optional<String> unlessEmpty(String text) {
    return text.isEmpty() ? Optional.empty() : Optional.of(text);
  }

  private static List<String> texts(Collection<?> values) {
    return values.stream().map(Object::toString).toList();
  }

  private static ReportFields write(ComponentDetail detail, ReportFields out) {
    return switch (detail) {
      case ComponentDetail.Replica replica -> write(replica, out);
      case ComponentDetail.Quorum quorum ->
          out.put("fixed", quorum.fixed())
              .put("partners", quorum.partners())
              .put("moving", quorum.moving())
              .put("receiving", quorum.receiving())
              .put("lacksSources", quorum.lacksSources())
              .put("keys", quorum.keys())
              .put("hints", quorum.hints());
      case ComponentDetail.Topics(List<String> missingGrants) ->
          out.put("missingGrants", missingGrants);
      case ComponentDetail.Eventual(long keys) -> out.put("keys", keys);
      case ComponentDetail.Shards(long shards, long replicas) ->
          out.put("shards", shards).put("replicas", replicas);
      case ComponentDetail.Training job ->
          out.put("left", ifSet(job.left()))
              .put("awaitedRun", job.awaitedRun())
              .put("requestedAfter", job.requestedAfter())
              .put("requestedArguments", unlessEmpty(job.requestedArguments()))
              .put("request", unlessEmpty(job.request()));
      case ComponentDetail.Membership(boolean changing, String problem, List<String> followers) ->
          out.put("changing", changing).put("problem", problem).put("followers", followers);
      case ComponentDetail.DailyJobs(List<ComponentDetail.Run> runs) ->
          out.put("jobs", runs.stream().map(StatusReportCodec::write).toList());
      case ComponentDetail.Directory(String path) -> out.put("directory", path);
      case ComponentDetail.Cluster cluster ->
          out.put("standing", cluster.standing())
              .put("founders", cluster.initialMembers())
              .put("lacksPeers", ifSet(cluster.lacksPeers()))
              .put("opened", texts(cluster.opened()))
              .put("awaited", texts(cluster.awaited()))
              .put("pending", texts(cluster.pending()))
              .put("catalog", encodeCatalog(cluster.catalog()))
              .put("readUnanswered", ifSet(cluster.reads().unanswered()))
              .put("readFailure", cluster.reads().failure())
              .put("closed", write(cluster.closed()));
      case ComponentDetail.None() -> out;
    };
  }

  private static ReportFields write(ComponentDetail.Replica replica, ReportFields out) {
    out.put("role", replica.role())
        .put("leader", replica.leader())
        .put("term", replica.term())
        .put("commitIndex", replica.commitIndex())
        .put("appliedIndex", replica.appliedIndex())
        .put("lastIndex", replica.lastIndex())
        .put("voters", replica.voters())
        .put("outgoing", replica.outgoing())
        .put("listed", replica.listed())
        .put("running", replica.driver().isPresent());
    if (replica.driver().isEmpty()) {
      return out;
    }
    ComponentDetail.Driver driver = replica.driver().get();
    return out.put("votes", driver.votes())
        .put("largestLag", driver.largestLag())
        .put("diskWaitMillis", driver.diskWaitMillis())
        .put("lastTerm", driver.lastTerm())
        .put("obstacle", driver.obstacle());
  }

  private static Map<String, Object> write(ComponentDetail.Closed closed) {
    return new ReportFields()
        .put("kinds", closed.kinds())
        .put("maintained", texts(closed.maintained()))
        .put("awaited", texts(closed.awaited()))
        .put("retired", texts(closed.retired()))
        .put("empty", texts(closed.empty()))
        .map();
  }

  private static Map<String, Object> write(ComponentDetail.Run run) {
    return new ReportFields()
        .put("job", run.job())
        .put("endedMillis", run.endedMillis())
        .put("failed", run.failed())
        .map();
  }

  /** The field with which any component adds its own findings to those of {@code doctor}. */
  public static Map<String, Object> problems(List<HealthFinding> findings) {
    return new ReportFields()
        .put("problems", findings.stream().map(StatusReportCodec::encodeFinding).toList())
        .map();
  }

  public static Map<String, Object> encodeFinding(HealthFinding finding) {
    return new ReportFields()
        .put("problem", finding.problem())
        .put("cause", finding.cause())
        .put("remedy", finding.remedy())
        .put("command", finding.command())
        .map();
  }

  /** The reports of all nodes, and their gaps. */
  public static Map<String, Object> encodeSurvey(ClusterSurvey survey) {
    List<Map<String, Object>> gaps = new ArrayList<>();
    for (ComponentCoverageGap gap : survey.gaps()) {
      gaps.add(
          new ReportFields()
              .put("kind", gap.id().kind())
              .put("name", gap.id().name())
              .put("silent", gap.unreachable())
              .put("unopened", gap.unopened())
              .put("unready", gap.unready())
              .put("outage", gap.outage())
              .put("pending", gap.pending())
              .map());
    }
    return new ReportFields()
        .put("nodes", survey.nodes().stream().map(NodeStatus::fields).toList())
        .put("gaps", gaps)
        .map();
  }

  public static Map<String, Object> encodeCatalog(Catalog catalog) {
    List<Map<String, Object>> entries = new ArrayList<>();
    catalog.entries().forEach((id, entry) -> entries.add(encodeEntry(id, entry)));
    List<Map<String, Object>> members = new ArrayList<>();
    catalog.members().forEach((node, member) -> members.add(encodeMember(node, member)));
    return new ReportFields()
        .put("revision", catalog.revision())
        .put("entries", entries)
        .put("nodes", members)
        .map();
  }

  public static Map<String, Object> encodeEntry(ComponentId id, Catalog.Entry entry) {
    Spec spec = entry.spec();
    return new ReportFields()
        .put("component", id.toString())
        .put("generation", entry.generation())
        .put("phase", entry.phase())
        .put("holders", texts(entry.holders()))
        .put("data", spec.data())
        .put("format", spec.format())
        .put("directories", spec.directories())
        .put("values", spec.values())
        .map();
  }

  public static Map<String, Object> encodeMember(NodeId node, Catalog.Member member) {
    List<Map<String, Object>> lost = new ArrayList<>();
    member
        .lost()
        .forEach((id, reason) ->
            lost.add(
                new ReportFields().put("component", id.toString()).put("reason", reason).map()));
    return new ReportFields()
        .put("node", node.value())
        .put("state", member.state())
        .put("handedOff", texts(member.handedOff()))
        .put("lost", lost)
        .map();
  }

  /** Reads the reports that {@code contact} has gathered. */
  public static ClusterSurvey survey(Map<String, Object> gathered, String contact) {
    return new ClusterSurvey(
        new ReportFields(gathered)
            .children("nodes").stream().map(each -> node(each.map())).toList(),
        contact);
  }

  /** The status of a node that has sent no report. */
  public static NodeStatus missing(String node, String reason) {
    return node(
        new ReportFields()
            .put("node", node)
            .put("state", NodeStatus.State.SILENT)
            .put("reason", reason)
            .map());
  }

  /** Reads the report of a node. */
  public static NodeStatus node(Map<String, Object> report) {
    ReportFields in = new ReportFields(report);
    String name = in.text("node").orElse("");
    NodeStatus.State state =
        in.constant("state", NodeStatus.State.class).orElse(NodeStatus.State.SILENT);
    List<ReportedComponent> parts =
        in.children("components").stream()
            .flatMap(part -> ifValid(() -> part(name, part)).stream())
            .toList();
    return new NodeStatus(
        name,
        state,
        in.text("reason").orElse(""),
        state == NodeStatus.State.UP ? Optional.of(host(in)) : Optional.empty(),
        parts,
        report);
  }

  private static NodeStatus.Host host(ReportFields in) {
    SortedMap<String, String> foreign = new TreeMap<>();
    for (ReportFields peer : in.children("foreign")) {
      peer.text("node")
          .ifPresent(node -> foreign.put(node, peer.text("cluster").orElse("unknown")));
    }
    Optional<Long> expiryMillis = in.number("certificateExpiryMillis");
    boolean unrestricted =
        in.flag("grants").equals(Optional.of(false))
            && (expiryMillis.isPresent() || !in.isSet("local"));
    return new NodeStatus.Host(
        in.text("address"),
        in.text("zone"),
        in.text("cluster"),
        in.text("release"),
        in.number("wallMillis"),
        expiryMillis,
        in.child("disk").number("usableBytes"),
        in.child("disk").number("overdueMillis").orElse(0L),
        foreign,
        unrestricted);
  }

  /** Empty if a required field is missing, or a value is out of range. */
  private static <T> Optional<T> ifValid(Supplier<T> reading) {
    try {
      return Optional.of(reading.get());
    } catch (NoSuchElementException | IllegalArgumentException incomplete) {
      return Optional.empty();
    }
  }

  private static ReportedComponent part(String node, ReportFields in) {
    ComponentId id = new ComponentId(in.text("kind").orElseThrow(), in.text("name").orElseThrow());
    ComponentStatus.Traits traits =
        new ComponentStatus.Traits(
            in.isSet("backup"),
            in.isSet("selects"),
            in.isSet("recoverable"),
            in.text("group").orElse(""),
            in.number("spare"));
    ComponentDetail detail =
        ifValid(() -> detail(id.kind(), in)).orElse(new ComponentDetail.None());
    List<HealthFinding> problems =
        in.children("problems").stream()
            .flatMap(each -> ifValid(() -> finding(each)).stream())
            .toList();
    return new ReportedComponent(
        node,
        id,
        new ComponentStatus(conditions(in), in.texts("members"), traits, detail, problems),
        in.map());
  }

  private static HealthFinding finding(ReportFields in) {
    return new HealthFinding(
        in.text("problem").orElseThrow(),
        in.text("cause").orElse(""),
        in.text("remedy").orElse(""),
        in.text("command"));
  }

  private static SortedMap<HealthAspect, HealthCondition> conditions(ReportFields in) {
    SortedMap<HealthAspect, HealthCondition> all = new TreeMap<>();
    all.put(
        HealthAspect.RUNNING,
        in.text("unreported")
            .map(why ->
                new HealthCondition(
                    HealthCondition.Truth.UNKNOWN, HealthCondition.Reason.NO_REPORT, why))
            .orElse(
                HealthCondition.of(
                    !in.map().containsKey("failure"), in.text("failure").orElse(""))));
    String message = in.text("problem").orElse("") + in.text("reason").orElse("");
    if (in.isSet("opening")) {
      HealthCondition.Reason reason =
          in.isSet("awaitsCluster")
              ? HealthCondition.Reason.AWAITING_CLUSTER
              : HealthCondition.Reason.OPENING;
      all.put(
          HealthAspect.SERVING, new HealthCondition(HealthCondition.Truth.FALSE, reason, message));
    } else if (in.map().containsKey("ready")) {
      all.put(HealthAspect.SERVING, HealthCondition.of(in.isSet("ready"), message));
    }
    in.text("purgeObstacle")
        .ifPresent(text -> all.put(HealthAspect.PURGING, HealthCondition.of(false, text)));
    in.text("missingCopy")
        .ifPresent(text -> all.put(HealthAspect.COPYING, HealthCondition.of(false, text)));
    in.text("stalled")
        .ifPresent(text -> all.put(HealthAspect.PROGRESSING, HealthCondition.of(false, text)));
    in.flag("caughtUp")
        .ifPresent(value -> all.put(HealthAspect.CAUGHT_UP, HealthCondition.of(value, "")));
    in.flag("writable")
        .ifPresent(value -> all.put(HealthAspect.WRITABLE, HealthCondition.of(value, "")));
    return all;
  }

  private static ComponentDetail detail(String kind, ReportFields in) {
    return switch (kind) {
      case "group" -> replica(in);
      case "quorum" ->
          new ComponentDetail.Quorum(
              in.isSet("fixed"),
              in.texts("partners"),
              in.isSet("moving"),
              in.isSet("receiving"),
              in.isSet("lacksSources"),
              in.number("keys").orElseThrow(),
              in.number("hints").orElseThrow());
      case "topics" -> new ComponentDetail.Topics(in.texts("missingGrants"));
      case "eventual", "merging" -> new ComponentDetail.Eventual(in.number("keys").orElseThrow());
      case "sharded" ->
          new ComponentDetail.Shards(
              in.number("shards").orElseThrow(), in.number("replicas").orElseThrow());
      case "training" ->
          new ComponentDetail.Training(
              in.isSet("left"),
              in.number("awaitedRun"),
              in.number("requestedAfter"),
              in.text("requestedArguments").orElse(""),
              in.text("request").orElse(""));
      case "list" ->
          new ComponentDetail.Membership(
              in.flag("changing").orElseThrow(),
              in.text("problem").orElseThrow(),
              in.texts("followers"));
      case "coordination" ->
          new ComponentDetail.DailyJobs(
              in.children("jobs").stream()
                  .flatMap(job -> ifValid(() -> run(job)).stream())
                  .toList());
      case "node" -> new ComponentDetail.Directory(in.text("directory").orElseThrow());
      case "cluster" -> cluster(in);
      default -> new ComponentDetail.None();
    };
  }

  private static ComponentDetail.Run run(ReportFields in) {
    return new ComponentDetail.Run(
        in.text("job").orElseThrow(),
        in.number("endedMillis").orElseThrow(),
        in.flag("failed").orElseThrow());
  }

  private static ComponentDetail.Replica replica(ReportFields in) {
    return new ComponentDetail.Replica(
        in.text("role").orElseThrow(),
        in.text("leader"),
        in.number("term").orElseThrow(),
        in.number("commitIndex").orElseThrow(),
        in.number("appliedIndex").orElseThrow(),
        in.number("lastIndex").orElseThrow(),
        in.texts("voters"),
        in.texts("outgoing"),
        in.isSet("listed"),
        in.isSet("running") ? Optional.of(driver(in)) : Optional.empty());
  }

  /** Earlier releases do not measure lag and disk waits. */
  private static ComponentDetail.Driver driver(ReportFields in) {
    return new ComponentDetail.Driver(
        in.flag("votes").orElseThrow(),
        in.number("largestLag").orElse(0L),
        in.number("diskWaitMillis").orElse(0L),
        in.number("lastTerm").orElseThrow(),
        in.text("obstacle"));
  }

  private static ComponentDetail.Cluster cluster(ReportFields in) {
    return new ComponentDetail.Cluster(
        in.constant("standing", ComponentDetail.Standing.class)
            .orElse(ComponentDetail.Standing.UNKNOWN),
        in.texts("founders"),
        in.isSet("lacksPeers"),
        ids(in, "opened"),
        ids(in, "awaited"),
        ids(in, "pending"),
        catalog(in.child("catalog").map()).orElse(Catalog.EMPTY),
        new ComponentDetail.Reads(in.isSet("readUnanswered"), in.text("readFailure")),
        closed(in.child("closed")));
  }

  private static ComponentDetail.Closed closed(ReportFields in) {
    return new ComponentDetail.Closed(
        in.texts("kinds"),
        ids(in, "maintained"),
        ids(in, "awaited"),
        ids(in, "retired"),
        ids(in, "empty"));
  }

  /** The fields with the outcome of a handoff: the reason for each component that has failed. */
  public static Map<String, Object> encodeHandoff(Map<String, String> failures) {
    return new ReportFields().put("handoffFailures", failures).map();
  }

  /** Reads the outcome of a handoff; empty if the node's release has not made one. */
  static Optional<SortedMap<String, String>> handoff(NodeStatus node) {
    Map<String, Object> report = node.fields();
    ReportFields in = new ReportFields(report).child("handoffFailures");
    SortedMap<String, String> failures = new TreeMap<>();
    in.map().keySet().forEach(title -> failures.put(title, in.text(title).orElse("")));
    return Optional.of(failures).filter(any -> report.containsKey("handoffFailures"));
  }

  /** Reads the steps of a training job; empty if the node does not know the job's state yet. */
  public static Optional<Long> trainingStep(ReportedComponent job) {
    return new ReportFields(job.fields()).number("step");
  }

  private static List<ComponentId> ids(ReportFields in, String name) {
    return in.texts(name).stream().map(ComponentId::parse).toList();
  }

  /** Reads a catalog; empty if {@code fields} has none, or one that this release cannot read. */
  public static Optional<Catalog> catalog(Map<String, Object> fields) {
    return ifValid(() -> catalog(new ReportFields(fields)));
  }

  private static Catalog catalog(ReportFields in) {
    SortedMap<ComponentId, Catalog.Entry> entries = new TreeMap<>();
    in.children("entries").forEach(each -> entries.put(component(each), entry(each)));
    SortedMap<NodeId, Catalog.Member> members = new TreeMap<>();
    for (ReportFields each : in.children("nodes")) {
      members.put(NodeId.of(each.text("node").orElseThrow()), member(each));
    }
    return new Catalog(in.number("revision").orElseThrow(), members, entries);
  }

  private static ComponentId component(ReportFields in) {
    return ComponentId.parse(in.text("component").orElseThrow());
  }

  private static Catalog.Entry entry(ReportFields in) {
    Spec spec =
        new Spec(
            in.constant("data", Spec.Data.class).orElseThrow(),
            in.text("format").orElseThrow(),
            in.texts("directories"),
            in.texts("values"));
    return new Catalog.Entry(
        in.number("generation").orElseThrow(),
        spec,
        in.constant("phase", Phase.class).orElseThrow(),
        new TreeSet<>(in.texts("holders").stream().map(NodeId::of).toList()));
  }

  private static Catalog.Member member(ReportFields in) {
    SortedMap<ComponentId, String> lost = new TreeMap<>();
    in.children("lost")
        .forEach(each -> lost.put(component(each), each.text("reason").orElseThrow()));
    return new Catalog.Member(
        in.constant("state", Catalog.Member.State.class).orElseThrow(),
        new TreeSet<>(ids(in, "handedOff")),
        lost);
  }
}
