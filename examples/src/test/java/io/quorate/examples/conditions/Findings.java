package io.quorate.examples.conditions;

import java.util.Collections;
import java.util.EnumMap;
import java.util.EnumSet;
import java.util.Map;
import java.util.Set;

/** The results of one cell. A check that was not made has neither passed nor failed. */
final class Findings {
  private static final int MAX_REASON_LENGTH = 500;

  private final Set<Check> made = EnumSet.noneOf(Check.class);

  /** The first reason of each failed check. */
  private final Map<Check, String> failures = new EnumMap<>(Check.class);

  /** Records a check that was made, and its reason if it does not hold. */
  void require(Check check, boolean holds, String reason) {
    made.add(check);
    if (!holds) {
      String line = reason.replace('\n', ' ');
      failures.putIfAbsent(check, line.substring(0, Math.min(line.length(), MAX_REASON_LENGTH)));
    }
  }

  void fail(Check check, String reason) {
    require(check, false, reason);
  }

  /** Records that a check is complete. An earlier failure of the check stays. */
  void complete(Check check) {
    made.add(check);
  }

  Set<Check> made() {
    return Collections.unmodifiableSet(made);
  }

  Map<Check, String> failures() {
    return Collections.unmodifiableMap(failures);
  }

  /** The verdict, then a letter for each check: a capital if it failed, a dash if not made. */
  String summary() {
    if (made.isEmpty()) {
      return "n/a";
    }
    StringBuilder text = new StringBuilder(failures.isEmpty() ? "ok   " : "FAIL ");
    for (Check check : Check.values()) {
      if (failures.containsKey(check)) {
        text.append(Character.toUpperCase(check.letter()));
      } else {
        text.append(made.contains(check) ? check.letter() : '-');
      }
    }
    return text.toString();
  }
}
