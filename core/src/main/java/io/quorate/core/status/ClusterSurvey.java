package io.quorate.core.status;

import io.quorate.core.NodeId;
import io.quorate.core.RefusedException;
import io.quorate.core.argument.Text;
import io.quorate.core.catalog.Catalog;
import io.quorate.core.catalog.ComponentId;
import java.util.ArrayList;
import java.util.Collection;
import java.util.Comparator;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.SortedMap;
import java.util.TreeMap;
import java.util.TreeSet;
import java.util.function.Predicate;
import java.util.stream.Stream;

/** The reports of all nodes at about one moment. */
public final class ClusterSurvey {
  private final SortedMap<String, NodeStatus> nodes = new TreeMap<>();

  /** The parts of each component, by its title; that of the contact comes first. */
  private final SortedMap<String, List<ReportedComponent>> components = new TreeMap<>();

  private final SortedMap<String, ReportedRaftGroup> groups = new TreeMap<>();

  /** The components that the cluster of each node lists as opened. */
  private final SortedMap<String, Set<ComponentId>> opened = new TreeMap<>();

  /** Combines the reports that {@code contact} has gathered. */
  public ClusterSurvey(Collection<NodeStatus> reports, String contact) {
    for (NodeStatus node : reports) {
      nodes.put(node.name(), node);
      node.membership().ifPresent(its -> opened.put(node.name(), new TreeSet<>(its.opened())));
      for (ReportedComponent part : node.parts()) {
        components.computeIfAbsent(part.title(), title -> new ArrayList<>()).add(part);
      }
    }
    for (List<ReportedComponent> parts : components.values()) {
      parts.sort(Comparator.comparing(part -> !part.node().equals(contact)));
      if (parts.get(0).kind().equals("group")) {
        groups.put(parts.get(0).name(), new ReportedRaftGroup(parts));
      }
    }
  }

  public List<NodeStatus> nodes() {
    return List.copyOf(nodes.values());
  }

  /** A node that was not asked counts as unreachable. */
  public NodeStatus node(String name) {
    return has(name)
        ? nodes.get(name)
        : new NodeStatus(
            name,
            NodeStatus.State.SILENT,
            "it was not asked",
            Optional.empty(),
            List.of(),
            new TreeMap<>());
  }

  /** The parts of {@code id} on the nodes that answer. */
  public List<ReportedComponent> parts(ComponentId id) {
    return List.copyOf(components.getOrDefault(id.toString(), List.of()));
  }

  /** The components that some of their members do not serve. */
  public List<ComponentCoverageGap> gaps() {
    return components.values().stream()
        .flatMap(parts -> ComponentCoverageGap.of(this, parts).stream())
        .toList();
  }

  /** The members that do not serve {@code id}; all lists are empty if there are none. */
  public ComponentCoverageGap gap(ComponentId id) {
    return Optional.ofNullable(components.get(id.toString()))
        .flatMap(parts -> ComponentCoverageGap.of(this, parts))
        .orElse(new ComponentCoverageGap(id, List.of(), List.of(), List.of(), false, false));
  }

  /** The entries of the newest catalog among the reports. */
  public SortedMap<ComponentId, Catalog.Entry> entries() {
    return catalog().entries();
  }

  /** The entries that may have lost writes with each removed node, and the reasons. */
  public SortedMap<String, SortedMap<ComponentId, String>> losses() {
    SortedMap<String, SortedMap<ComponentId, String>> losses = new TreeMap<>();
    catalog()
        .members()
        .forEach((node, member) -> {
          if (member.state() == Catalog.Member.State.REMOVED && !member.lost().isEmpty()) {
            losses.put(node.value(), member.lost());
          }
        });
    return losses;
  }

  private Catalog catalog() {
    return memberships()
        .map(ComponentDetail.Cluster::catalog)
        .max(Comparator.comparingLong(Catalog::revision))
        .orElse(Catalog.EMPTY);
  }

  private Stream<ComponentDetail.Cluster> memberships() {
    return parts(ComponentKinds.CLUSTER).stream()
        .flatMap(part -> part.detail(ComponentDetail.Cluster.class).stream());
  }

  /** Returns whether an entry may have writes, because some holder has not reported it as empty. */
  public boolean mayHaveData(ComponentId id, Catalog.Entry entry) {
    List<NodeStatus> holders =
        entry.holders().stream().map(NodeId::value).filter(this::has).map(this::node).toList();
    return entry.holdsData()
        && (holders.isEmpty()
            || !holders.stream().allMatch(node -> node.closed().empty().contains(id)));
  }

  /** Returns whether a node is about to open a store by itself, or is still reading its files. */
  public boolean awaitsMaintenance() {
    return nodes.values().stream().anyMatch(node -> !node.closed().awaited().isEmpty());
  }

  /** Returns whether some holder of {@code id} runs, and has left it closed for a while. */
  public boolean isRetired(ComponentId id) {
    return nodes.values().stream().anyMatch(node -> node.closed().retired().contains(id));
  }

  /** The reachable nodes whose application has {@code id} open. */
  public List<String> users(ComponentId id) {
    return openers(id).stream().filter(name -> !node(name).maintains(id)).toList();
  }

  /**
   * Names the artifact that {@code id} needs, and the reachable members that lack it. No node opens
   * a closed store while there is such a member.
   */
  Optional<String> missingArtifact(ComponentId id) {
    List<String> lacking =
        up().stream()
            .filter(node -> node.membership().isPresent() && !node.closed().kinds().isEmpty())
            .filter(node -> !node.hasOpened(id) && !node.closed().kinds().contains(id.kind()))
            .map(NodeStatus::name)
            .toList();
    return ComponentKinds.artifactOf(id.kind())
        .filter(artifact -> !lacking.isEmpty())
        .map(artifact -> artifact + " is missing on " + PhraseFormatter.names(lacking));
  }

  /** The entries with data that no reachable node has open. */
  public List<ComponentId> unopened() {
    return entries().entrySet().stream()
        .filter(
            each -> mayHaveData(each.getKey(), each.getValue()) && openers(each.getKey()).isEmpty())
        .map(Map.Entry::getKey)
        .toList();
  }

  /** As {@link NodeStatus#hasOpened}, without a search through all components of the node. */
  boolean hasOpened(NodeStatus node, ComponentId id) {
    return parts(id).stream().anyMatch(part -> part.node().equals(node.name()))
        || opened.getOrDefault(node.name(), Set.of()).contains(id);
  }

  /** The reachable nodes that have {@code id} open. */
  public List<String> openers(ComponentId id) {
    return nodes.values().stream()
        .filter(node -> hasOpened(node, id))
        .map(NodeStatus::name)
        .toList();
  }

  /** The unreachable nodes that any of {@code parts} names as a member. */
  public List<String> unreachableMembers(List<ReportedComponent> parts) {
    return unreachable().stream()
        .filter(node -> parts.stream().anyMatch(part -> part.status().members().contains(node)))
        .toList();
  }

  /** The cluster of each node that the nodes of this one have lately refused as foreign. */
  public SortedMap<String, String> foreign() {
    SortedMap<String, String> foreign = new TreeMap<>();
    nodes.values().forEach(node -> node.host().ifPresent(host -> foreign.putAll(host.foreign())));
    return foreign;
  }

  /**
   * Returns whether the cluster manages the component, even if no node has read the catalog yet.
   */
  public boolean isManaged(ComponentId id) {
    return entries().containsKey(id)
        || memberships().anyMatch(cluster -> cluster.opened().contains(id));
  }

  /** Returns whether the component is new, and waits for nodes that have not opened it. */
  public boolean isPending(String title) {
    ComponentId id = ComponentId.parse(title);
    return memberships().anyMatch(cluster -> cluster.pending().contains(id));
  }

  public List<NodeStatus> up() {
    return nodes.values().stream().filter(NodeStatus::isUp).toList();
  }

  /** Returns whether no node has a component; a node answers before it has opened any. */
  public boolean isEmpty() {
    return components(part -> !part.kind().equals("node")).isEmpty();
  }

  public boolean has(String node) {
    return nodes.containsKey(node);
  }

  /** Throws unless {@code node} is in the cluster. */
  public String require(String node) {
    if (!has(node)) {
      throw new IllegalArgumentException(
          "the node must be one of " + nodes.keySet() + ", was " + Text.quote(node));
    }
    return node;
  }

  public boolean isUp(String node) {
    return node(node).isUp();
  }

  public boolean isUnreachable(String node) {
    return node(node).state() == NodeStatus.State.SILENT;
  }

  public List<String> unreachable() {
    return nodes.keySet().stream().filter(this::isUnreachable).toList();
  }

  /** The parts of each component whose first part passes {@code test}. */
  public List<List<ReportedComponent>> components(Predicate<ReportedComponent> test) {
    return components.values().stream().filter(parts -> test.test(parts.get(0))).toList();
  }

  public List<List<ReportedComponent>> ofKind(String kind) {
    return components(part -> part.kind().equals(kind));
  }

  public List<ReportedRaftGroup> groups() {
    return List.copyOf(groups.values());
  }

  public Optional<ReportedRaftGroup> group(String name) {
    return Optional.ofNullable(groups.get(name));
  }

  public ReportedRaftGroup requireGroup(String name) {
    return group(name)
        .orElseThrow(() -> new RefusedException("there is no group " + Text.quote(name)));
  }

  /** The sharded store to which {@code group} belongs, if it is a shard. */
  public Optional<String> storeOf(ReportedRaftGroup group) {
    String store = group.name().replaceFirst("\\.\\d+$", "");
    return Optional.of(store)
        .filter(name -> !name.equals(group.name()) && components.containsKey("sharded/" + name));
  }

  /**
   * The part through which to reach a component: for one in a Raft group, the leader's or at least
   * that of a node which follows the leader.
   */
  public ReportedComponent best(List<ReportedComponent> parts) {
    Optional<ReportedRaftGroup> group = group(parts.get(0).status().group());
    return parts.stream()
        .min(
            Comparator.<ReportedComponent, Integer>comparing(
                    part -> group.map(known -> known.rank(part.node())).orElse(0))
                .thenComparing(part -> !part.status().isReady())
                .thenComparing(part -> node(part.node()).maintains(part.id()))
                .thenComparing(this::isStandby))
        .orElseThrow();
  }

  private boolean isStandby(ReportedComponent part) {
    Catalog.Entry entry = entries().get(part.id());
    return entry != null
        && ComponentKinds.hasStandbys(part.kind())
        && !entry.holders().contains(NodeId.of(part.node()));
  }

  /**
   * The one component of one of {@code kinds} that {@code name} selects.
   *
   * @param name {@code NAME} or {@code KIND/NAME}; empty if there is only one such component
   */
  public ReportedComponent find(String what, List<String> kinds, String name) {
    List<List<ReportedComponent>> all = components(part -> kinds.contains(part.kind()));
    List<List<ReportedComponent>> named =
        all.stream()
            .filter(parts ->
                name.isEmpty()
                    || parts.get(0).name().equals(name)
                    || parts.get(0).title().equals(name))
            .toList();
    if (named.size() == 1) {
      return best(named.get(0));
    } else if (all.isEmpty()) {
      throw new RefusedException(
          "the cluster has no "
              + what
              + (name.isEmpty() ? "" : " " + Text.quote(name))
              + " that is open on a running node; if its data exists, start a node that opens it");
    }
    throw new IllegalArgumentException(
        "the "
            + what
            + " must be one of "
            + (named.isEmpty() ? all : named).stream().map(parts -> parts.get(0).title()).toList()
            + ", was "
            + Text.quote(name));
  }

  /** The data directory of {@code node}, or a placeholder. */
  public String directoryOf(String node) {
    return components.getOrDefault("node/files", List.of()).stream()
        .filter(part -> part.node().equals(node))
        .flatMap(part -> part.detail(ComponentDetail.Directory.class).stream())
        .map(ComponentDetail.Directory::path)
        .findFirst()
        .orElse("DIRECTORY");
  }
}
