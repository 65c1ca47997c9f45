package io.quorate.serve;

import java.util.Locale;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import java.util.stream.Collectors;

/** Escapes the characters of a model's or a file's name that a terminal would interpret. */
final class TerminalText {
  private static final Pattern CONTROL = Pattern.compile("[\\p{Cc}\\p{Cf}\\p{Zl}\\p{Zp}]");

  private TerminalText() {}

  /** Returns {@code text} as one line. */
  static String escape(String text) {
    return CONTROL
        .matcher(text)
        .replaceAll(found ->
            Matcher.quoteReplacement(
                String.format(Locale.ROOT, "\\u%04x", found.group().codePointAt(0))));
  }

  /** As {@link #escape}, but keeps the line breaks. */
  static String escapeLines(String text) {
    return text.lines()
        .map(TerminalText::escape)
        .collect(Collectors.joining(System.lineSeparator()));
  }
}
