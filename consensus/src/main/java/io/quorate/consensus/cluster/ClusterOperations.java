package io.quorate.consensus.cluster;

import io.quorate.consensus.catalog.CatalogRequestHandler;
import io.quorate.core.NodeId;
import io.quorate.core.RefusedException;
import io.quorate.core.admin.Operable;
import io.quorate.core.admin.Report;
import io.quorate.core.admin.checks.ReadCheck;
import io.quorate.core.argument.Text;
import io.quorate.core.catalog.Catalog;
import io.quorate.core.catalog.ComponentId;
import io.quorate.core.catalog.Phase;
import io.quorate.core.cluster.ListedNode;
import io.quorate.core.maintenance.StoreDefinition;
import io.quorate.core.status.ComponentDetail;
import io.quorate.core.status.ComponentStatus;
import io.quorate.core.status.HealthAspect;
import io.quorate.core.status.HealthCondition;
import io.quorate.core.status.StatusReportCodec;
import java.time.Duration;
import java.util.Collection;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.SortedMap;
import java.util.SortedSet;
import java.util.TreeMap;
import java.util.TreeSet;
import java.util.concurrent.CompletableFuture;
import java.util.stream.Stream;

/**
 * The status of a node as a part of its cluster, and the operators' actions on the catalog.
 * Thread-safe.
 */
final class ClusterOperations implements Operable, ReadCheck {
  /** An election must not take all nodes out of service. */
  private static final long LEADERLESS_NANOS = 6_000_000_000L;

  /** Moving data can fill the links, and delay heartbeats for much longer. */
  private static final long LEADERLESS_WHILE_MOVING_NANOS = 60_000_000_000L;

  private static final long TICK_NANOS = 1_000_000_000L;

  private final ClusterContext context;
  private final OpenComponents components;
  private final CatalogRequestHandler requests;
  private final StoreMaintainer maintainer;
  private final ReadMonitor reads;
  private final GroupBootstrap.Start start;

  /** The last time at which this node knew a leader of the coordination group. */
  private volatile long ledNanos;

  private volatile boolean closing;

  /** The error that has ended this node. */
  private volatile Optional<String> failure = Optional.empty();

  ClusterOperations(
      ClusterContext context,
      OpenComponents components,
      StoreMaintainer maintainer,
      GroupBootstrap.Start start) {
    this.maintainer = maintainer;
    this.reads = new ReadMonitor(context, this::isMember, this::limitNanos);
    this.context = context;
    this.components = components;
    this.start = start;

    this.requests =
        new CatalogRequestHandler(
            context.catalog(), context.coordination().all(), context.observer(), context.scope());
    this.ledNanos = context.scope().nowNanos();
    context
        .scope()
        .every(
            TICK_NANOS,
            () -> {
              noteLeader();
              maintainer.round();
            });
  }

  CatalogRequestHandler requests() {
    return requests;
  }

  void closing() {
    closing = true;
    maintainer.stop();
  }

  /** Reports an error that has stopped a component, even if the component no longer reports. */
  void failed(Throwable cause) {
    // Every peer can read reports, and the message may have data of users.
    failure =
        Optional.of(
            "a component has ended with "
                + cause.getClass().getSimpleName()
                + ", which Cluster.ended() has in full");
  }

  @Override
  public CompletableFuture<?> tryRead(boolean forPeer) {
    return reads.tryRead(forPeer);
  }

  private boolean isMember() {
    ComponentDetail.Standing now = standing();
    return now == ComponentDetail.Standing.MEMBER || now == ComponentDetail.Standing.CUT_OFF;
  }

  private void noteLeader() {
    if (context.coordination().node().status().leader().isPresent()) {
      ledNanos = context.scope().nowNanos();
    }
  }

  private ComponentDetail.Standing standing() {
    noteLeader();
    NodeId self = context.environment().self();
    List<ListedNode> listed = context.nodes().latest();
    if (closing) {
      return ComponentDetail.Standing.CLOSING;
    } else if (listed.isEmpty()) {
      return ComponentDetail.Standing.JOINING;
    } else if (!context.bootstrap().members().contains(self)) {
      return ComponentDetail.Standing.REMOVED;
    } else if (listed.stream().noneMatch(node -> node.id().equals(self))) {
      return ComponentDetail.Standing.LEAVING;
    }
    return context.scope().nowNanos() - ledNanos > limitNanos()
        ? ComponentDetail.Standing.CUT_OFF
        : ComponentDetail.Standing.MEMBER;
  }

  /** The time for which this node may be without a leader, or without a successful read. */
  private long limitNanos() {
    boolean moving =
        context.catalog().latest().members().values().stream()
            .map(Catalog.Member::state)
            .anyMatch(state ->
                state == Catalog.Member.State.JOINING || state == Catalog.Member.State.LEAVING);
    return moving ? LEADERLESS_WHILE_MOVING_NANOS : LEADERLESS_NANOS;
  }

  @Override
  public CompletableFuture<Report> report() {
    return maintainer.describe().thenApply(this::report);
  }

  private Report report(ComponentDetail.Closed closed) {
    List<ComponentStartup> startups = components.startups();
    Map<ComponentId, String> awaited = new LinkedHashMap<>(components.refusals());
    startups.stream()
        .filter(ComponentStartup::isAwaited)
        .forEach(each -> awaited.put(each.id(), each.reason()));
    String reason =
        closing
            ? "the node is closing"
            : awaited.entrySet().stream()
                .findFirst()
                .map(first -> first.getKey() + ": " + first.getValue())
                .orElse("");
    ComponentDetail detail =
        new ComponentDetail.Cluster(
            standing(),
            ComponentStatus.names(start.initialMembers()),
            start.isAlone(),
            Stream.concat(startups.stream().map(ComponentStartup::id), closed.maintained().stream())
                .toList(),
            List.copyOf(awaited.keySet()),
            startups.stream()
                .filter(ComponentStartup::isPending)
                .map(ComponentStartup::id)
                .toList(),
            summary(context.catalog().latest()),
            reads.state(),
            closed);
    return Report.from(
        StatusReportCodec.encode(
            ComponentStatus.of(knownNodes(), detail)
                .withFailure(failure)
                .with(HealthAspect.SERVING, HealthCondition.of(reason.isEmpty(), reason))));
  }

  /**
   * Before the bootstrap, only the initial members and a member that has called are known.
   * Afterwards, the groups name the nodes.
   */
  private Collection<NodeId> knownNodes() {
    SortedSet<NodeId> known = new TreeSet<>(start.initialMembers());
    context.identity().heardFrom().ifPresent(known::add);
    return context.bootstrap().hasLog() ? List.of() : known;
  }

  private static Catalog summary(Catalog catalog) {
    SortedMap<NodeId, Catalog.Member> members = new TreeMap<>(catalog.members());
    members.values().removeIf(member -> member.lost().isEmpty());
    SortedMap<ComponentId, Catalog.Entry> entries = new TreeMap<>(catalog.entries());
    entries.values().removeIf(entry -> entry.phase() == Phase.DROPPED);
    return new Catalog(catalog.revision(), members, entries);
  }

  @Override
  public CompletableFuture<Report> act(String action, Report arguments) {
    return switch (action) {
      case "catalog" ->
          requests.list().thenApply(StatusReportCodec::encodeCatalog).thenApply(Report::from);
      case "accept-loss" ->
          requests
              .acceptLoss(
                  ComponentId.parse(arguments.text("entry")),
                  arguments.texts("nodes").stream().map(NodeId::of).toList())
              .thenApply(done -> Report.EMPTY);
      case "define" -> maintainer.definitions().define(ComponentId.parse(arguments.text("entry")));
      case "create" ->
          maintainer
              .definitions()
              .create(
                  ComponentId.parse(arguments.text("entry")),
                  StoreDefinition.decode(arguments.bytes("definition")))
              .thenApply(done -> Report.EMPTY);
      case "drop" -> {
        ComponentId id = ComponentId.parse(arguments.text("entry"));
        boolean force =
            arguments.flag("evenIfOpen") && !id.equals(new ComponentId("group", Cluster.TOPICS));
        yield requests
            .drop(id, force, Duration.ofMillis(arguments.number("millis")))
            .thenApply(done -> Report.EMPTY);
      }
      default -> throw new RefusedException("a cluster has no action " + Text.quote(action));
    };
  }
}
