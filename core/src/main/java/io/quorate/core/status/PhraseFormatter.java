package io.quorate.core.status;

import java.util.Collection;

/** Formats lists and counts for messages to operators. */
public final class PhraseFormatter {
  private static final int MAX_NAMED = 8;

  private PhraseFormatter() {}

  /** The names with commas; a long list ends with the number of the others. */
  public static String names(Collection<?> names) {
    String some = String.join(", ", names.stream().limit(MAX_NAMED).map(Object::toString).toList());
    return names.size() > MAX_NAMED ? some + " and " + (names.size() - MAX_NAMED) + " more" : some;
  }

  public static String count(long number, String noun) {
    return number + " " + noun + (number == 1 ? "" : "s");
  }
}
