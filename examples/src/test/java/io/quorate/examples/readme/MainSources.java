package io.quorate.examples.readme;

import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.regex.Pattern;
import java.util.stream.Stream;

/** The main sources of the library and its adapters, without the examples. */
final class MainSources {
  private static final List<String> MODULES =
      List.of("core", "partitioning", "resilience", "consensus", "replication");
  private static final Pattern LITERAL = Pattern.compile("\"((?:[^\"\\\\\\n]++|\\\\.)*+)\"");
  private static final Pattern CONCATENATION = Pattern.compile("\"\\s*\\+\\s*\"");
  private static final Pattern COMMENT = Pattern.compile("(?m)^ *(/\\*|\\*|//).*$");

  private MainSources() {}

  /** Returns the text of each file, without the lines that hold only a comment. */
  static List<String> all() {
    return MODULES.stream()
        .flatMap(module -> filesOf(module).stream())
        .map(file -> COMMENT.matcher(Readme.text(file)).replaceAll(""))
        .toList();
  }

  /** Returns the string literals of {@code source}; literals joined by a plus count as one. */
  static List<String> literalsOf(String source) {
    String joined = CONCATENATION.matcher(source).replaceAll("");
    return LITERAL.matcher(joined).results().map(found -> found.group(1)).toList();
  }

  private static List<Path> filesOf(String module) {
    try (Stream<Path> files = Files.walk(Readme.ROOT.resolve(module))) {
      return files.filter(file -> file.toString().matches(".*/src/main/.*\\.java")).toList();
    } catch (IOException e) {
      throw new UncheckedIOException(e);
    }
  }
}
