package io.quorate.core.mutation;

import java.io.IOException;
import java.io.InputStream;
import java.io.UncheckedIOException;
import java.nio.charset.StandardCharsets;
import java.util.LinkedHashMap;
import java.util.Map;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import java.util.stream.LongStream;

/** The seed that last found an injected bug. A bug without a stored seed has seed 1. */
record StoredSeed(String bug, long seed) {
  static final String RESOURCE = "mutant-seeds.txt";
  private static final Pattern LINE = Pattern.compile("(\\d{1,18}) (.+)");

  static StoredSeed of(String bug) {
    return new StoredSeed(bug, all().getOrDefault(bug, 1L));
  }

  /** The stored seeds by the names of their bugs. */
  static Map<String, Long> all() {
    try (InputStream in = StoredSeed.class.getResourceAsStream("/" + RESOURCE)) {
      return in == null ? Map.of() : parse(new String(in.readAllBytes(), StandardCharsets.UTF_8));
    } catch (IOException e) {
      throw new UncheckedIOException("cannot read " + RESOURCE, e);
    }
  }

  static Map<String, Long> parse(String text) {
    Map<String, Long> seeds = new LinkedHashMap<>();
    for (String line : text.lines().map(String::strip).toList()) {
      Matcher parts = LINE.matcher(line);
      if (parts.matches()) {
        seeds.put(parts.group(2), Long.parseLong(parts.group(1)));
      } else if (!line.isEmpty() && !line.startsWith("#")) {
        throw new IllegalStateException(
            "a line of " + RESOURCE + " must have a seed and a name, was '" + line + "'");
      }
    }
    return seeds;
  }

  /** The seeds {@code [1, seeds]}, beginning with the stored one if it is among them. */
  long[] searchOrder(int seeds) {
    LongStream first = LongStream.of(seed).filter(each -> each <= seeds);
    return LongStream.concat(first, LongStream.rangeClosed(1, seeds)).distinct().toArray();
  }

  /** Prints the line that would have saved the search. */
  void foundBy(long found) {
    if (found != seed) {
      System.out.println("Store in " + RESOURCE + ": " + found + " " + bug);
    }
  }
}
