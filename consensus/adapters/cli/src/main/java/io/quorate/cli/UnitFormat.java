package io.quorate.cli;

import io.quorate.core.status.PhraseFormatter;
import java.time.Duration;
import java.time.temporal.ChronoUnit;
import java.util.Collection;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import picocli.CommandLine;

/** Parses and formats times, sizes and lists in human-readable form. */
final class UnitFormat {

  private UnitFormat() {}

  /** Reads times such as {@code 90s}. */
  static final class Time implements CommandLine.ITypeConverter<Duration> {
    private static final Pattern FORM = Pattern.compile("(\\d{1,9}) ?(ms|s|m|h|d)");
    private static final Map<String, ChronoUnit> UNITS =
        Map.of(
            "ms", ChronoUnit.MILLIS,
            "s", ChronoUnit.SECONDS,
            "m", ChronoUnit.MINUTES,
            "h", ChronoUnit.HOURS,
            "d", ChronoUnit.DAYS);

    @Override
    public Duration convert(String text) {
      Matcher time = FORM.matcher(text.strip());
      if (!time.matches()) {
        throw new CommandLine.TypeConversionException(
            "expected a time such as 500ms, 90s, 10m, 2h or 7d, was '" + text + "'");
      }
      return Duration.of(Long.parseLong(time.group(1)), UNITS.get(time.group(2)));
    }
  }

  static String bytes(long count) {
    List<String> units = List.of("kB", "MB", "GB", "TB", "PB", "EB");
    double value = count;
    int unit = -1;
    while (value >= 1_000) {
      value /= 1_000;
      unit++;
    }
    return unit < 0 ? count + " B" : String.format(Locale.ROOT, "%.1f %s", value, units.get(unit));
  }

  static String names(Collection<String> names) {
    return PhraseFormatter.names(names);
  }

  static String count(long number, String noun) {
    return PhraseFormatter.count(number, noun);
  }
}
