package io.quorate.cli;

import io.quorate.core.RefusedException;
import io.quorate.core.admin.Report;
import io.quorate.core.status.ClusterSurvey;
import io.quorate.core.status.ReportedComponent;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.TreeMap;
import java.util.TreeSet;

/** The components that receive the sections of an archive. */
final class RestoreTargets {
  private static final String TOPIC = "topic/";

  private final ClusterSurvey survey;
  private final ClusterInventory inventory;
  private final boolean isWhole;
  private final Map<String, ReportedComponent> parts = new LinkedHashMap<>();
  private final List<String> missing = new ArrayList<>();

  /** The stores or topics to restore, for each section that is not restored whole. */
  private final Map<String, List<String>> selected = new TreeMap<>();

  /**
   * Finds the components, and refuses a restore that could not end.
   *
   * @param only the arguments of {@code --only}
   */
  RestoreTargets(ClusterSurvey survey, ArchiveTally contents, List<String> only) {
    this.survey = survey;
    this.inventory = new ClusterInventory(survey);
    this.isWhole = only.isEmpty();
    Set<String> whole = new TreeSet<>(only.isEmpty() ? contents.titles() : List.of());
    only.forEach(name -> choose(name, contents.titles(), whole));
    selected.keySet().removeAll(whole);

    for (String title : contents.titles()) {
      if (whole.contains(title) || selected.containsKey(title)) {
        List<ReportedComponent> found = replicasOf(title);
        if (!found.isEmpty()) {
          parts.put(title, inventory.best(found));
        }
        if (found.isEmpty() && !contents.isEmpty(title)) {
          missing.add(title);
        }
      }
    }

    requireAble();
  }

  private void choose(String name, List<String> titles, Set<String> whole) {
    Map<String, String> sections = new TreeMap<>();
    titles.forEach(title -> sections.put(title, title));
    for (List<ReportedComponent> view : survey.ofKind("view")) {
      sections.put(view.get(0).title(), "coordination/" + view.get(0).status().group());
    }
    sections.values().retainAll(titles);
    List<String> buses = titles.stream().filter(title -> title.startsWith("topics/")).toList();
    List<String> matches =
        sections.keySet().stream()
            .filter(title -> title.equals(name) || title.endsWith("/" + name))
            .toList();
    if (name.startsWith(TOPIC) && buses.size() == 1) {
      select(buses.get(0), name);
    } else if (matches.size() != 1) {
      throw new IllegalArgumentException(
          "--only must name some of "
              + (matches.isEmpty() ? sections.keySet() : matches)
              + (buses.size() == 1 ? " or topic/NAME" : "")
              + ", was "
              + name);
    } else if (titles.contains(matches.get(0))) {
      whole.add(matches.get(0));
    } else {
      select(sections.get(matches.get(0)), matches.get(0));
    }
  }

  private void select(String section, String title) {
    selected
        .computeIfAbsent(section, first -> new ArrayList<>())
        .add(title.substring(title.indexOf('/') + 1));
  }

  private void requireAble() {
    if (survey.groups().stream().anyMatch(group -> group.leaderName().isEmpty())) {
      throw new RefusedException("a group has no leader; see quorate doctor");
    }
  }

  /** The chosen components that have data in the archive, and that no node has open. */
  List<String> missing() {
    return List.copyOf(missing);
  }

  void requireOpen() {
    if (!missing.isEmpty()) {
      throw new RefusedException(
          "no node has " + UnitFormat.names(missing) + " open any more; try again");
    }
  }

  List<String> titles() {
    return List.copyOf(parts.keySet());
  }

  ClusterInventory inventory() {
    return inventory;
  }

  /** Returns false if {@code --only} has chosen the targets. */
  boolean isWhole() {
    return isWhole;
  }

  List<ReportedComponent> parts() {
    return List.copyOf(parts.values());
  }

  List<ReportedComponent> in(ArchiveLayer layer) {
    return parts.values().stream().filter(layer::includes).toList();
  }

  /** The parts of {@code component} on all nodes that can restore it. */
  List<ReportedComponent> replicasOf(ReportedComponent component) {
    return replicasOf(component.title());
  }

  private List<ReportedComponent> replicasOf(String title) {
    return inventory.saved().stream()
        .flatMap(List::stream)
        .filter(part -> part.title().equals(title))
        .toList();
  }

  /** The component for the section {@code title}; empty if the section is not restored. */
  Optional<ReportedComponent> of(String title) {
    return Optional.ofNullable(parts.get(title));
  }

  /** The arguments of the action {@code restore} for the section {@code title}. */
  Report arguments(String title) {
    return Report.of("only", selected.getOrDefault(title, List.of()));
  }
}
