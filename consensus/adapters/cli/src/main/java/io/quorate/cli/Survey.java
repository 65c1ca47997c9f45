package io.quorate.cli;

import io.quorate.core.RefusedException;
import io.quorate.core.Text;
import io.quorate.core.admin.Report;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;
import java.util.Optional;
import java.util.SortedMap;
import java.util.TreeMap;
import java.util.function.Predicate;

/** The reports of all nodes at about one moment. */
final class Survey {
  private final SortedMap<String, Report> nodes = new TreeMap<>();

  /** The parts of each component, by its title; that of the contact comes first. */
  private final SortedMap<String, List<Part>> components = new TreeMap<>();

  private final SortedMap<String, Group> groups = new TreeMap<>();

  /** The components that some of their members do not serve, as the contact has judged them. */
  private final List<Report> gaps;

  Survey(Report gathered, String contact) {
    this.gaps = gathered.reports("gaps");
    for (Report node : gathered.reports("nodes")) {
      nodes.put(node.text("node"), node);
      for (Report report : node.reports("components")) {
        Part part = new Part(node.text("node"), report);
        components.computeIfAbsent(part.title(), title -> new ArrayList<>()).add(part);
      }
    }
    for (List<Part> parts : components.values()) {
      parts.sort(Comparator.comparing(part -> !part.node().equals(contact)));
      if (parts.get(0).kind().equals("group")) {
        groups.put(parts.get(0).name(), new Group(parts, this::isOlder));
      }
    }
  }

  List<Report> nodes() {
    return List.copyOf(nodes.values());
  }

  Report node(String name) {
    return nodes.getOrDefault(name, Report.EMPTY);
  }

  List<Report> gaps() {
    return gaps;
  }

  Report gap(String kind, String name) {
    return gaps.stream()
        .filter(gap -> gap.text("kind").equals(kind) && gap.text("name").equals(name))
        .findFirst()
        .orElse(Report.EMPTY);
  }

  /** The cluster of each node that the nodes of this one have lately refused as foreign. */
  SortedMap<String, String> foreign() {
    SortedMap<String, String> foreign = new TreeMap<>();
    for (Report node : nodes.values()) {
      node.reports("foreign").forEach(each -> foreign.put(each.text("node"), each.text("cluster")));
    }
    return foreign;
  }

  /** Returns whether the component is new, and waits for nodes that have not opened it. */
  boolean isPending(String title) {
    return ofKind("cluster").stream()
        .flatMap(List::stream)
        .anyMatch(part -> part.report().texts("pending").contains(title));
  }

  List<Report> up() {
    return nodes.values().stream().filter(node -> isUp(node.text("node"))).toList();
  }

  /** Returns whether no node has a component; a node answers before it has opened any. */
  boolean isEmpty() {
    return components(part -> !part.kind().equals("node")).isEmpty();
  }

  boolean has(String node) {
    return nodes.containsKey(node);
  }

  /** Throws unless {@code node} is in the cluster. */
  String require(String node) {
    if (!has(node)) {
      throw new IllegalArgumentException(
          "the node must be one of " + nodes.keySet() + ", was " + Text.quote(node));
    }
    return node;
  }

  boolean isUp(String node) {
    return state(node).equals("up");
  }

  boolean isOlder(String node) {
    return state(node).equals("older");
  }

  private String state(String node) {
    return node(node).text("state");
  }

  List<String> nodesThatAre(String state) {
    return nodes.keySet().stream().filter(node -> state(node).equals(state)).toList();
  }

  /** The parts of each component whose first part passes {@code test}. */
  List<List<Part>> components(Predicate<Part> test) {
    return components.values().stream().filter(parts -> test.test(parts.get(0))).toList();
  }

  List<List<Part>> ofKind(String kind) {
    return components(part -> part.kind().equals(kind));
  }

  List<Group> groups() {
    return List.copyOf(groups.values());
  }

  Optional<Group> group(String name) {
    return Optional.ofNullable(groups.get(name));
  }

  Group requireGroup(String name) {
    return group(name)
        .orElseThrow(() -> new RefusedException("there is no group " + Text.quote(name)));
  }

  /** The sharded store to which {@code group} belongs, if it is a shard. */
  Optional<String> storeOf(Group group) {
    String store = group.name().replaceFirst("\\.\\d+$", "");
    return Optional.of(store)
        .filter(name -> !name.equals(group.name()) && components.containsKey("sharded/" + name));
  }

  /**
   * The part through which to reach a component: for one in a Raft group, the leader's or at least
   * that of a node which follows the leader.
   */
  Part best(List<Part> parts) {
    Optional<Group> group = group(parts.get(0).report().text("group"));
    return parts.stream()
        .min(
            Comparator.<Part, Integer>comparing(
                    part -> group.map(known -> known.rank(part.node())).orElse(0))
                .thenComparing(part -> part.report().has("ready") && !part.report().flag("ready")))
        .orElseThrow();
  }

  /**
   * The one component of one of {@code kinds} that {@code name} selects.
   *
   * @param name {@code NAME} or {@code KIND/NAME}; empty if there is only one such component
   */
  Part find(String what, List<String> kinds, String name) {
    List<List<Part>> all = components(part -> kinds.contains(part.kind()));
    List<List<Part>> named =
        all.stream()
            .filter(
                parts ->
                    name.isEmpty()
                        || parts.get(0).name().equals(name)
                        || parts.get(0).title().equals(name))
            .toList();
    if (named.size() == 1) {
      return best(named.get(0));
    } else if (all.isEmpty()) {
      throw new RefusedException("the cluster has no " + what);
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
  String directoryOf(String node) {
    return components.getOrDefault("node/files", List.of()).stream()
        .filter(part -> part.node().equals(node) && part.report().has("directory"))
        .map(part -> part.report().text("directory"))
        .findFirst()
        .orElse("DIRECTORY");
  }
}
