package io.quorate.life;

import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeSet;
import java.util.function.ToIntFunction;

/** Derives the untested cases from the event counts of some simulation runs. */
final class CoverageGaps {
  static final String RETURNED = " returned";
  static final String THREW = " threw";
  static final String SUCCEEDED = "request succeeded";
  static final String FAILED = "request failed";
  static final String CHECKED = "invariant checked";
  static final String SKIPPED = "invariant skipped";
  static final String SKIPPED_SEED = "seed skipped";

  private CoverageGaps() {}

  static List<String> gaps(Map<String, Integer> occurrences, Set<Step> steps) {
    ToIntFunction<String> count = kind -> occurrences.getOrDefault(kind, 0);
    List<String> gaps = new ArrayList<>();
    if (count.applyAsInt(SUCCEEDED) == 0) {
      gaps.add("no request succeeded");
    }
    for (String kind : new TreeSet<>(occurrences.keySet())) {
      if (kind.endsWith(RETURNED) && count.applyAsInt(kind) == 0) {
        String title = kind.substring(0, kind.length() - RETURNED.length());
        gaps.add(
            "the "
                + title
                + (count.applyAsInt(title + THREW) == 0 ? " was never called" : " always threw"));
      }
    }
    int skipped = count.applyAsInt(SKIPPED);
    if (skipped > 0) {
      gaps.add(
          "the invariant was skipped in "
              + skipped
              + " of "
              + (skipped + count.applyAsInt(CHECKED))
              + " lives, after a forced recovery");
    }
    if (count.applyAsInt(SKIPPED_SEED) > 0) {
      gaps.add("seeds skipped: " + count.applyAsInt(SKIPPED_SEED));
    }
    List<String> missing =
        steps.stream()
            .sorted()
            .map(Step::title)
            .filter(step -> count.applyAsInt(step) == 0)
            .toList();
    if (!missing.isEmpty()) {
      gaps.add("steps that never took effect: " + String.join(", ", missing));
    }
    return gaps;
  }
}
