package io.quorate.core.admin;

import java.util.ArrayList;
import java.util.Collection;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.SortedMap;
import java.util.TreeMap;

/**
 * The one judgement of reports. Readiness of a node, the health of a cluster and the operators'
 * commands all read its results. A component is named {@code KIND/NAME}.
 */
final class Health {
  private Health() {}

  /**
   * The components that keep a node from being ready. A component is left out while another one
   * lists it as {@code pending}: it is new, and waits for nodes that have not opened it yet.
   */
  static List<String> unready(List<Report> parts) {
    List<String> pending = parts.stream().flatMap(part -> part.texts("pending").stream()).toList();
    return parts.stream()
        .filter(part -> part.has("failure") || !isReady(part) && !pending.contains(title(part)))
        .map(Health::title)
        .toList();
  }

  private static boolean isReady(Report part) {
    return !part.has("failure")
        && !part.has("unreported")
        && (!part.has("ready") || part.flag("ready"));
  }

  private static String title(Report part) {
    return part.text("kind") + "/" + part.text("name");
  }

  /**
   * Compares the members that each component should have with their reports. Returns one report for
   * each component that some member does not serve, with these fields:
   *
   * <ul>
   *   <li>{@code kind} and {@code name};
   *   <li>{@code silent}, {@code unopened}, {@code unready}: the members that do not serve it;
   *   <li>{@code pending}: true if the component is new, and no node has served it yet;
   *   <li>{@code outage}: true if too few members are left for any quorum.
   * </ul>
   */
  static List<Report> gaps(Collection<Report> nodes) {
    Map<String, String> states = new TreeMap<>();
    SortedMap<String, Map<String, Report>> components = new TreeMap<>();
    List<String> pending = new ArrayList<>();
    for (Report node : nodes) {
      states.put(node.text("node"), node.text("state"));
      for (Report part : node.reports("components")) {
        pending.addAll(part.texts("pending"));
        components
            .computeIfAbsent(title(part), first -> new LinkedHashMap<>())
            .put(node.text("node"), part);
      }
    }
    List<Report> gaps = new ArrayList<>();
    components.forEach(
        (title, parts) ->
            gap(parts, states)
                .map(gap -> gap.with("pending", pending.contains(title)))
                .ifPresent(gaps::add));
    return gaps;
  }

  private static Optional<Report> gap(Map<String, Report> parts, Map<String, String> states) {
    Report known = mostCommon(parts.values());
    List<String> members = known.texts("members");
    List<String> silent = new ArrayList<>();
    List<String> unopened = new ArrayList<>();
    List<String> unready = new ArrayList<>();
    for (String member : members) {
      String state = states.getOrDefault(member, "silent");
      if (state.equals("silent")) {
        silent.add(member);
      } else if (state.equals("up") && !parts.containsKey(member)) {
        unopened.add(member);
      } else if (state.equals("up") && !isReady(parts.get(member))) {
        unready.add(member);
      }
    }
    int missing = silent.size() + unopened.size() + unready.size();
    return missing == 0 || !known.has("ready")
        ? Optional.empty()
        : Optional.of(
            Report.of("kind", known.text("kind"))
                .with("name", known.text("name"))
                .with("silent", silent)
                .with("unopened", unopened)
                .with("unready", unready)
                .with(
                    "outage",
                    known.has("spare") && members.size() - missing <= known.number("spare")));
  }

  /** The report whose members most nodes name; a node that has left may name former members. */
  private static Report mostCommon(Collection<Report> parts) {
    Map<List<String>, Integer> counts = new LinkedHashMap<>();
    Report best = parts.iterator().next();
    int most = 0;
    for (Report part : parts) {
      List<String> members = part.texts("members");
      int count = members.isEmpty() ? 0 : counts.merge(members, 1, Integer::sum);
      if (count > most) {
        most = count;
        best = part;
      }
    }
    return best;
  }
}
