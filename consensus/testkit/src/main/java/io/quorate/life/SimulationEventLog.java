package io.quorate.life;

import io.quorate.core.sim.Simulation;
import java.util.ArrayList;
import java.util.List;
import java.util.Locale;
import java.util.SortedMap;
import java.util.TreeMap;

/** A readable log of the events of one simulation run, with a count for each kind of event. */
final class SimulationEventLog {
  static final int MAX_LINES = 30;
  private static final int MAX_WIDTH = 160;

  private final Simulation simulation;
  private final List<String> lines = new ArrayList<>();
  private final SortedMap<String, Integer> occurrences = new TreeMap<>();
  private String last = "";

  SimulationEventLog(Simulation simulation) {
    this.simulation = simulation;
  }

  /** Adds a line, unless it repeats the last one. */
  void tell(String event) {
    if (!event.equals(last)) {
      last = event;
      lines.add(
          String.format(
              Locale.ROOT,
              "%6.1f s  %s",
              simulation.nowNanos() / 1e9,
              event.replaceAll("\\s+", " ")));
    }
  }

  void count(String kind) {
    count(kind, 1);
  }

  void count(String kind, int times) {
    occurrences.merge(kind, times, Integer::sum);
  }

  SortedMap<String, Integer> occurrences() {
    return occurrences;
  }

  List<String> lines() {
    return lines;
  }

  /** At most {@link #MAX_LINES} lines: the beginning, and the end with its last line in full. */
  static List<String> abridge(List<String> all) {
    List<String> kept = new ArrayList<>(all);
    if (kept.size() > MAX_LINES) {
      int head = MAX_LINES / 2;
      int omitted = kept.size() - MAX_LINES + 1;
      kept.subList(head, head + omitted).clear();
      kept.add(head, "          (" + omitted + " more events)");
    }
    for (int i = 0; i < kept.size() - 1; i++) {
      if (kept.get(i).length() > MAX_WIDTH) {
        kept.set(i, kept.get(i).substring(0, MAX_WIDTH - 3) + "...");
      }
    }
    return kept;
  }
}
