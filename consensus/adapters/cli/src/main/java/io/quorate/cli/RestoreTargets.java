package io.quorate.cli;

import io.quorate.core.RefusedException;
import io.quorate.core.admin.Report;
import io.quorate.core.status.Part;
import io.quorate.core.status.Survey;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.SortedSet;
import java.util.TreeMap;
import java.util.TreeSet;

/** The components that receive the sections of an archive. */
final class RestoreTargets {
  private static final String TOPIC = "topic/";

  private static final long MAX_FRAMING_BYTES = 1 << 20;

  private final Survey survey;
  private final Map<String, Part> parts = new LinkedHashMap<>();

  /** The stores or topics to restore, for each section that is not restored whole. */
  private final Map<String, List<String>> selected = new TreeMap<>();

  /**
   * Finds the components, and refuses a restore that could not end.
   *
   * @param only the arguments of {@code --only}
   */
  RestoreTargets(Survey survey, Tally contents, List<String> only) {
    this.survey = survey;
    Set<String> whole = new TreeSet<>(only.isEmpty() ? contents.titles() : List.of());
    only.forEach(name -> choose(name, contents.titles(), whole));
    selected.keySet().removeAll(whole);
    List<String> missing = new ArrayList<>();
    for (String title : contents.titles()) {
      if (whole.contains(title) || selected.containsKey(title)) {
        List<List<Part>> found = survey.components(part -> part.title().equals(title));
        found.forEach(all -> parts.put(title, survey.best(all)));
        if (found.isEmpty() && !contents.isEmpty(title)) {
          missing.add(title);
        }
      }
    }
    if (!missing.isEmpty()) {
      throw new RefusedException(
          "the application has not opened " + Units.names(missing) + "; see --only");
    }
    requireAble();
  }

  private void choose(String name, List<String> titles, Set<String> whole) {
    Map<String, String> sections = new TreeMap<>();
    titles.forEach(title -> sections.put(title, title));
    for (List<Part> view : survey.ofKind("view")) {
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
    SortedSet<String> older = new TreeSet<>(survey.older());
    for (List<Part> all : survey.components(part -> parts.containsKey(part.title()))) {
      if (all.get(0).kind().equals("topics") || selected.containsKey(all.get(0).title())) {
        // 4aa5a810 knows neither the sequences of a backup nor the choice of stores and topics.
        all.stream()
            .filter(part -> part.status().backup() && !part.status().selects())
            .forEach(part -> older.add(part.node()));
      }
    }
    if (!older.isEmpty()) {
      throw new RefusedException("a restore needs this release on " + older);
    } else if (survey.groups().stream().anyMatch(group -> group.leaderName().isEmpty())) {
      throw new RefusedException("a group has no leader; see quorate doctor");
    }
  }

  List<String> titles() {
    return List.copyOf(parts.keySet());
  }

  boolean have(Layer layer) {
    return parts.values().stream().anyMatch(layer::includes);
  }

  /** The component for the section {@code title}; empty if the section is not restored. */
  Optional<Part> of(String title) {
    return Optional.ofNullable(parts.get(title));
  }

  /** The arguments of the action {@code restore} for the section {@code title}. */
  Report arguments(String title) {
    return Report.of("only", selected.getOrDefault(title, List.of()));
  }

  /** The title of a component that is not empty. */
  Optional<String> firstWithData(Session session) {
    return parts.values().stream()
        .filter(part -> hasData(session, part))
        .map(Part::title)
        .findFirst();
  }

  private static boolean hasData(Session session, Part part) {
    if (List.of("sharded", "quorum", "eventual").contains(part.kind())) {
      return !session.act(part, "scan", Report.of("limit", 1)).reports("items").isEmpty();
    }
    try (Transfer transfer =
        new Transfer(session, part, session.act(part, "backup", Report.EMPTY))) {
      // An empty component writes only its framing.
      long bytes = 0;
      Report next = session.await(transfer.read());
      for (;
          next.has("chunk") && bytes < MAX_FRAMING_BYTES;
          next = session.await(transfer.read())) {
        bytes += next.bytes("chunk").length;
      }
      return next.has("chunk") || next.number("items") > 0;
    }
  }
}
