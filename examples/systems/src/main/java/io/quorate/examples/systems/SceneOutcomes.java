package io.quorate.examples.systems;

import io.quorate.examples.systems.RecommendedPages.Source;
import java.util.ArrayList;
import java.util.Collections;
import java.util.EnumMap;
import java.util.List;
import java.util.Locale;
import java.util.Map;

/** The outcomes of the requests of one scene: a row of the table. */
final class SceneOutcomes {
  private final Map<Source, Integer> answers = new EnumMap<>(Source.class);
  private final List<Long> nanos = new ArrayList<>();
  private int unanswered;
  private int visits;
  private int stored;

  static String title() {
    return String.format(
        Locale.ROOT,
        "%-38s %7s %7s %7s %7s %7s %10s %10s %10s  %s",
        "",
        "memory",
        "shared",
        "model",
        "popular",
        "none",
        "median",
        "slowest",
        "visits",
        "new model");
  }

  void answered(String answer, long tookNanos) {
    answers.merge(Source.valueOf(answer.substring(0, answer.indexOf(' '))), 1, Integer::sum);
    nanos.add(tookNanos);
  }

  void unanswered() {
    unanswered++;
  }

  void visited(boolean acknowledged) {
    visits++;
    stored += acknowledged ? 1 : 0;
  }

  boolean isComplete() {
    return unanswered == 0;
  }

  String line(String name, boolean published) {
    Collections.sort(nanos);
    return String.format(
        Locale.ROOT,
        "%-38s %7d %7d %7d %7d %7d %7.1f ms %7.0f ms %6d/%3d  %s",
        name,
        answers.getOrDefault(Source.MEMORY, 0),
        answers.getOrDefault(Source.SHARED, 0),
        answers.getOrDefault(Source.MODEL, 0),
        answers.getOrDefault(Source.POPULAR, 0),
        unanswered,
        nanos.isEmpty() ? 0 : nanos.get(nanos.size() / 2) / 1e6,
        nanos.isEmpty() ? 0 : nanos.get(nanos.size() - 1) / 1e6,
        stored,
        visits,
        published ? "acknowledged" : "refused");
  }
}
