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
 * unknown, and incomplete details are {@link Detail.None}.
 */
public final class StatusCodec {
  private StatusCodec() {}

  /** The fields of a component's report. */
  public static Map<String, Object> encode(Status status) {
    Condition serving = status.condition(Aspect.SERVING);
    Fields out =
        new Fields()
            .put("ready", known(status, Aspect.SERVING))
            .put("failure", status.failure())
            .put("unreported", status.unreported())
            .put("opening", ifSet(serving.reason() == Condition.Reason.OPENING))
            .put("caughtUp", known(status, Aspect.CAUGHT_UP))
            .put("writable", known(status, Aspect.WRITABLE))
            .put("backup", ifSet(status.backup()))
            .put("selects", ifSet(status.selects()))
            .put("recoverable", ifSet(status.recoverable()))
            .put("group", unlessEmpty(status.group()))
            .put("spare", status.spare())
            .put("members", status.members());
    if (status.detail() instanceof Detail.Cluster) {
      out.put("reason", serving.message());
    } else {
      out.put("problem", unlessEmpty(serving.message()));
    }
    if (!status.problems().isEmpty()) {
      out.map().putAll(problems(status.problems()));
    }
    return write(status.detail(), out).map();
  }

  private static Optional<Boolean> known(Status status, Aspect aspect) {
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

  private static Fields write(Detail detail, Fields out) {
    if (detail instanceof Detail.Replica replica) {
      return write(replica, out);
    } else if (detail instanceof Detail.Quorum quorum) {
      return out.put("fixed", quorum.fixed())
          .put("partners", quorum.partners())
          .put("moving", quorum.moving())
          .put("receiving", quorum.receiving())
          .put("lacksSources", quorum.lacksSources())
          .put("keys", quorum.keys())
          .put("hints", quorum.hints());
    } else if (detail instanceof Detail.Topics topics) {
      return out.put("missingGrants", topics.missingGrants());
    } else if (detail instanceof Detail.Eventual eventual) {
      return out.put("keys", eventual.keys());
    } else if (detail instanceof Detail.Shards shards) {
      return out.put("shards", shards.shards()).put("replicas", shards.replicas());
    } else if (detail instanceof Detail.Membership list) {
      return out.put("changing", list.changing())
          .put("problem", list.problem())
          .put("followers", list.followers());
    } else if (detail instanceof Detail.DailyJobs jobs) {
      return out.put("jobs", jobs.runs().stream().map(StatusCodec::write).toList());
    } else if (detail instanceof Detail.Directory directory) {
      return out.put("directory", directory.path());
    } else if (detail instanceof Detail.Cluster cluster) {
      return out.put("standing", cluster.standing())
          .put("founders", cluster.founders())
          .put("opened", texts(cluster.opened()))
          .put("awaited", texts(cluster.awaited()))
          .put("pending", texts(cluster.pending()))
          .put("catalog", encodeCatalog(cluster.catalog()))
          .put("readUnanswered", ifSet(cluster.reads().unanswered()))
          .put("readFailure", cluster.reads().failure())
          .put("closed", write(cluster.closed()));
    } else if (detail instanceof Detail.None) {
      return out;
    }
    throw new AssertionError("unhandled detail " + detail);
  }

  private static Fields write(Detail.Replica replica, Fields out) {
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
    Detail.Driver driver = replica.driver().get();
    return out.put("votes", driver.votes())
        .put("largestLag", driver.largestLag())
        .put("diskWaitMillis", driver.diskWaitMillis())
        .put("lastTerm", driver.lastTerm())
        .put("obstacle", driver.obstacle());
  }

  private static Map<String, Object> write(Detail.Closed closed) {
    return new Fields()
        .put("kinds", closed.kinds())
        .put("maintained", texts(closed.maintained()))
        .put("awaited", texts(closed.awaited()))
        .put("retired", texts(closed.retired()))
        .put("empty", texts(closed.empty()))
        .map();
  }

  private static Map<String, Object> write(Detail.Run run) {
    return new Fields()
        .put("job", run.job())
        .put("endedMillis", run.endedMillis())
        .put("failed", run.failed())
        .map();
  }

  /** The field with which any component adds its own findings to those of {@code doctor}. */
  public static Map<String, Object> problems(List<Finding> findings) {
    return new Fields()
        .put("problems", findings.stream().map(StatusCodec::encodeFinding).toList())
        .map();
  }

  public static Map<String, Object> encodeFinding(Finding finding) {
    return new Fields()
        .put("problem", finding.problem())
        .put("cause", finding.cause())
        .put("remedy", finding.remedy())
        .put("command", finding.command())
        .map();
  }

  /** The reports of all nodes, and their gaps. */
  public static Map<String, Object> encodeSurvey(Survey survey) {
    List<Map<String, Object>> gaps = new ArrayList<>();
    for (Gap gap : survey.gaps()) {
      gaps.add(
          new Fields()
              .put("kind", gap.id().kind())
              .put("name", gap.id().name())
              .put("silent", gap.silent())
              .put("unopened", gap.unopened())
              .put("unready", gap.unready())
              .put("outage", gap.outage())
              .put("pending", gap.pending())
              .map());
    }
    return new Fields()
        .put("nodes", survey.nodes().stream().map(NodeStatus::fields).toList())
        .put("gaps", gaps)
        .map();
  }

  public static Map<String, Object> encodeCatalog(Catalog catalog) {
    List<Map<String, Object>> entries = new ArrayList<>();
    catalog.entries().forEach((id, entry) -> entries.add(encodeEntry(id, entry)));
    List<Map<String, Object>> members = new ArrayList<>();
    catalog.members().forEach((node, member) -> members.add(encodeMember(node, member)));
    return new Fields()
        .put("revision", catalog.revision())
        .put("entries", entries)
        .put("nodes", members)
        .map();
  }

  public static Map<String, Object> encodeEntry(ComponentId id, Catalog.Entry entry) {
    Spec spec = entry.spec();
    return new Fields()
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
        .forEach(
            (id, reason) ->
                lost.add(new Fields().put("component", id.toString()).put("reason", reason).map()));
    return new Fields()
        .put("node", node.value())
        .put("state", member.state())
        .put("handedOff", texts(member.handedOff()))
        .put("lost", lost)
        .map();
  }

  /** Reads the reports that {@code contact} has gathered. */
  public static Survey survey(Map<String, Object> gathered, String contact) {
    return new Survey(
        new Fields(gathered).children("nodes").stream().map(each -> node(each.map())).toList(),
        contact);
  }

  /** The status of a node that has sent no report. */
  public static NodeStatus missing(String node, NodeStatus.State state, String reason) {
    return node(new Fields().put("node", node).put("state", state).put("reason", reason).map());
  }

  /** Reads the report of a node. */
  public static NodeStatus node(Map<String, Object> report) {
    Fields in = new Fields(report);
    String name = in.text("node").orElse("");
    NodeStatus.State state =
        in.constant("state", NodeStatus.State.class).orElse(NodeStatus.State.SILENT);
    List<Part> parts =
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

  private static NodeStatus.Host host(Fields in) {
    SortedMap<String, String> foreign = new TreeMap<>();
    for (Fields peer : in.children("foreign")) {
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
        foreign,
        in.texts("missedHandOvers"),
        unrestricted,
        in.map().containsKey("grants"));
  }

  /** Empty if a required field is missing, or a value is out of range. */
  private static <T> Optional<T> ifValid(Supplier<T> reading) {
    try {
      return Optional.of(reading.get());
    } catch (NoSuchElementException | IllegalArgumentException incomplete) {
      return Optional.empty();
    }
  }

  private static Part part(String node, Fields in) {
    ComponentId id = new ComponentId(in.text("kind").orElseThrow(), in.text("name").orElseThrow());
    Status.Traits traits =
        new Status.Traits(
            in.isSet("backup"),
            in.isSet("selects"),
            in.isSet("recoverable"),
            in.text("group").orElse(""),
            in.number("spare"));
    Detail detail = ifValid(() -> detail(id.kind(), in)).orElse(new Detail.None());
    List<Finding> problems =
        in.children("problems").stream()
            .flatMap(each -> ifValid(() -> finding(each)).stream())
            .toList();
    return new Part(
        node,
        id,
        new Status(conditions(in), in.texts("members"), traits, detail, problems),
        in.map());
  }

  private static Finding finding(Fields in) {
    return new Finding(
        in.text("problem").orElseThrow(),
        in.text("cause").orElse(""),
        in.text("remedy").orElse(""),
        in.text("command"));
  }

  private static SortedMap<Aspect, Condition> conditions(Fields in) {
    SortedMap<Aspect, Condition> all = new TreeMap<>();
    all.put(
        Aspect.RUNNING,
        in.text("unreported")
            .map(why -> new Condition(Condition.Truth.UNKNOWN, Condition.Reason.NO_REPORT, why))
            .orElse(Condition.of(!in.map().containsKey("failure"), in.text("failure").orElse(""))));
    String message = in.text("problem").orElse("") + in.text("reason").orElse("");
    if (in.isSet("opening")) {
      all.put(
          Aspect.SERVING, new Condition(Condition.Truth.FALSE, Condition.Reason.OPENING, message));
    } else if (in.map().containsKey("ready")) {
      all.put(Aspect.SERVING, Condition.of(in.isSet("ready"), message));
    }
    in.flag("caughtUp").ifPresent(value -> all.put(Aspect.CAUGHT_UP, Condition.of(value, "")));
    in.flag("writable").ifPresent(value -> all.put(Aspect.WRITABLE, Condition.of(value, "")));
    return all;
  }

  private static Detail detail(String kind, Fields in) {
    return switch (kind) {
      case "group" -> replica(in);
      case "quorum" ->
          new Detail.Quorum(
              in.isSet("fixed"),
              in.texts("partners"),
              in.isSet("moving"),
              in.isSet("receiving"),
              in.isSet("lacksSources"),
              in.number("keys").orElseThrow(),
              in.number("hints").orElseThrow());
      case "topics" -> new Detail.Topics(in.texts("missingGrants"));
      case "eventual", "merging" -> new Detail.Eventual(in.number("keys").orElseThrow());
      case "sharded" ->
          new Detail.Shards(in.number("shards").orElseThrow(), in.number("replicas").orElseThrow());
      case "list" ->
          new Detail.Membership(
              in.flag("changing").orElseThrow(),
              in.text("problem").orElseThrow(),
              in.texts("followers"));
      case "coordination" ->
          new Detail.DailyJobs(
              in.children("jobs").stream()
                  .flatMap(job -> ifValid(() -> run(job)).stream())
                  .toList());
      case "node" -> new Detail.Directory(in.text("directory").orElseThrow());
      case "cluster" -> cluster(in);
      default -> new Detail.None();
    };
  }

  private static Detail.Run run(Fields in) {
    return new Detail.Run(
        in.text("job").orElseThrow(),
        in.number("endedMillis").orElseThrow(),
        in.flag("failed").orElseThrow());
  }

  private static Detail.Replica replica(Fields in) {
    return new Detail.Replica(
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
  private static Detail.Driver driver(Fields in) {
    return new Detail.Driver(
        in.flag("votes").orElseThrow(),
        in.number("largestLag").orElse(0L),
        in.number("diskWaitMillis").orElse(0L),
        in.number("lastTerm").orElseThrow(),
        in.text("obstacle"));
  }

  private static Detail.Cluster cluster(Fields in) {
    return new Detail.Cluster(
        in.constant("standing", Detail.Standing.class).orElse(Detail.Standing.UNKNOWN),
        in.texts("founders"),
        ids(in, "opened"),
        ids(in, "awaited"),
        ids(in, "pending"),
        catalog(in.child("catalog").map()).orElse(Catalog.EMPTY),
        new Detail.Reads(in.isSet("readUnanswered"), in.text("readFailure")),
        closed(in.child("closed")));
  }

  private static Detail.Closed closed(Fields in) {
    return new Detail.Closed(
        in.texts("kinds"),
        ids(in, "maintained"),
        ids(in, "awaited"),
        ids(in, "retired"),
        ids(in, "empty"));
  }

  /** The fields with the outcome of a handoff: the reason for each component that has failed. */
  public static Map<String, Object> encodeHandoff(Map<String, String> failures) {
    return new Fields().put("handoffFailures", failures).map();
  }

  /** Reads the outcome of a handoff; empty if the node's release has not made one. */
  static Optional<SortedMap<String, String>> handoff(NodeStatus node) {
    Map<String, Object> report = node.fields();
    Fields in = new Fields(report).child("handoffFailures");
    SortedMap<String, String> failures = new TreeMap<>();
    in.map().keySet().forEach(title -> failures.put(title, in.text(title).orElse("")));
    return Optional.of(failures).filter(any -> report.containsKey("handoffFailures"));
  }

  private static List<ComponentId> ids(Fields in, String name) {
    return in.texts(name).stream().map(ComponentId::parse).toList();
  }

  /** Reads a catalog; empty if {@code fields} has none, or one that this release cannot read. */
  public static Optional<Catalog> catalog(Map<String, Object> fields) {
    return ifValid(() -> catalog(new Fields(fields)));
  }

  private static Catalog catalog(Fields in) {
    SortedMap<ComponentId, Catalog.Entry> entries = new TreeMap<>();
    in.children("entries").forEach(each -> entries.put(component(each), entry(each)));
    SortedMap<NodeId, Catalog.Member> members = new TreeMap<>();
    for (Fields each : in.children("nodes")) {
      members.put(NodeId.of(each.text("node").orElseThrow()), member(each));
    }
    return new Catalog(in.number("revision").orElseThrow(), members, entries);
  }

  private static ComponentId component(Fields in) {
    return ComponentId.parse(in.text("component").orElseThrow());
  }

  private static Catalog.Entry entry(Fields in) {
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

  private static Catalog.Member member(Fields in) {
    SortedMap<ComponentId, String> lost = new TreeMap<>();
    in.children("lost")
        .forEach(each -> lost.put(component(each), each.text("reason").orElseThrow()));
    return new Catalog.Member(
        in.constant("state", Catalog.Member.State.class).orElseThrow(),
        new TreeSet<>(ids(in, "handedOff")),
        lost);
  }
}
