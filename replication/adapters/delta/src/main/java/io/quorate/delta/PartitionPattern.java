package io.quorate.delta;

import java.net.URLDecoder;
import java.nio.charset.StandardCharsets;
import java.nio.file.FileSystems;
import java.nio.file.InvalidPathException;
import java.nio.file.Path;
import java.nio.file.PathMatcher;
import java.util.Collections;
import java.util.HexFormat;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.function.IntPredicate;
import java.util.function.UnaryOperator;

/**
 * A glob pattern over the path {@code column=value/.../name} that the log's partition values give a
 * file. Its real directory is only a convention of the writer. Immutable.
 */
final class PartitionPattern {
  private static final String NULL = "__HIVE_DEFAULT_PARTITION__";
  private static final String ESCAPED_BY_HIVE = "\"#%'*/:=?\\{[]^";

  private final String pattern;
  private final PathMatcher matcher;

  PartitionPattern(String pattern) {
    this.pattern = pattern;
    this.matcher = FileSystems.getDefault().getPathMatcher("glob:" + ascii(pattern));
  }

  /**
   * Returns whether the pattern selects {@code file}. It may spell values plainly, or escaped as
   * Spark or delta-rs do.
   *
   * @param values in the order of the partition columns
   * @param timestamps the columns whose values have several forms
   */
  boolean selects(String file, Map<String, Optional<String>> values, Set<String> timestamps) {
    String name = file.substring(file.lastIndexOf('/') + 1);
    List<UnaryOperator<String>> spellings =
        List.of(this::plain, PartitionPattern::hive, PartitionPattern::url);
    for (UnaryOperator<String> spelling : spellings) {
      for (int form = 0;
          form < (Collections.disjoint(values.keySet(), timestamps) ? 1 : 4);
          form++) {
        StringBuilder path = new StringBuilder();
        for (Map.Entry<String, Optional<String>> column : values.entrySet()) {
          String value = column.getValue().orElse(NULL);
          boolean isTime = timestamps.contains(column.getKey()) && column.getValue().isPresent();
          path.append(column.getKey()).append('=');
          path.append(spelling.apply(isTime ? formsOf(value).get(form) : value)).append('/');
        }
        if (matches(path + name)) {
          return true;
        }
      }
    }
    return agrees(file, values) && matches(file);
  }

  /** The text in the log, and the forms of the protocol with and without a fraction. */
  private static List<String> formsOf(String timestamp) {
    String whole = timestamp.replace('T', ' ').replaceFirst("(\\.0+)?Z?$", "");
    String exact = whole.contains(".") ? whole : whole + ".000000";
    return List.of(timestamp, whole, exact, exact.replace(' ', 'T') + "Z");
  }

  /** Returns whether the real directories name no other values than the log. */
  private static boolean agrees(String file, Map<String, Optional<String>> values) {
    List<String> directories =
        List.of(
            URLDecoder.decode(
                    file.replaceAll("%(?!\\p{XDigit}{2})", "%25").replace("+", "%2B"),
                    StandardCharsets.UTF_8)
                .split("/", -1));
    return values.entrySet().stream()
        .allMatch(own -> directories.contains(own.getKey() + "=" + own.getValue().orElse(NULL)));
  }

  /** A slash separates directories, unless the pattern spells out the value. */
  private String plain(String value) {
    return pattern.contains(value) ? value : value.replace("/", "%2F");
  }

  private static String hive(String value) {
    return escaped(value, c -> c < ' ' || ESCAPED_BY_HIVE.indexOf(c) >= 0);
  }

  private static String url(String value) {
    return escaped(
        value, c -> c > '~' || !(Character.isLetterOrDigit(c) || "-._~".indexOf(c) >= 0));
  }

  private static String escaped(String value, IntPredicate needsEscape) {
    StringBuilder text = new StringBuilder();
    for (int c : value.codePoints().toArray()) {
      if (needsEscape.test(c)) {
        byte[] bytes = Character.toString(c).getBytes(StandardCharsets.UTF_8);
        text.append(HexFormat.of().withUpperCase().withPrefix("%").formatHex(bytes));
      } else {
        text.appendCodePoint(c);
      }
    }
    return text.toString();
  }

  private boolean matches(String path) {
    return matcher.matches(Path.of(ascii(path)));
  }

  /** Escapes characters that the locale of this process cannot put into a path. */
  private static String ascii(String text) {
    return escaped(text, c -> c == 0 || (c > '~' && !isAllowed(c)));
  }

  private static boolean isAllowed(int character) {
    try {
      return Path.of(Character.toString(character)).getNameCount() == 1;
    } catch (InvalidPathException e) {
      return false;
    }
  }
}
