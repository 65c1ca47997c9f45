package io.quorate.core.mutation;

import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import java.util.stream.Stream;

/**
 * The source of a class after the edit of a {@link Mutant}.
 *
 * @param type the class that contains the original text, with its package
 */
record MutatedSource(String type, String text) {
  private static final String SUFFIX = ".java";
  private static final Pattern TOKEN = Pattern.compile("\\w+|\\S");

  /**
   * Applies the edit of {@code mutant} in memory.
   *
   * @throws IllegalStateException if the original text does not occur exactly once
   */
  static MutatedSource of(Mutant mutant, Path sources) {
    List<MutatedSource> found = candidates(mutant, sources);
    if (found.isEmpty() && mutant.type().matches("io[.]quorate[.](core|consensus|replication).*")) {
      // The edits of one bug may lie in several of the library's modules.
      found = candidates(mutant, InjectedBugs.sourcesOf(mutant));
    }
    if (found.size() != 1) {
      throw new IllegalStateException(problem(mutant, found));
    }
    return found.get(0);
  }

  /** One edit for each occurrence, in the first of the places named by {@link Mutant} with any. */
  static List<MutatedSource> candidates(Mutant mutant, Path sources) {
    Path named = sources.resolve(mutant.type().replace('.', '/') + SUFFIX);
    List<MutatedSource> found =
        Files.exists(named) ? edits(mutant, sources, List.of(named)) : List.of();
    if (!found.isEmpty()) {
      return found;
    }
    List<Path> all = javaFiles(sources);
    List<Path> sameName = all.stream().filter(file -> file.endsWith(named.getFileName())).toList();
    found = edits(mutant, sources, sameName);
    return found.isEmpty() ? edits(mutant, sources, all) : found;
  }

  static String problem(Mutant mutant, List<MutatedSource> found) {
    String places = found.stream().map(MutatedSource::type).toList().toString();
    String subject = "the text of mutant '" + mutant.name() + "' of " + mutant.type();
    return subject + " must occur once, but occurs " + found.size() + " times " + places;
  }

  private static List<MutatedSource> edits(Mutant mutant, Path sources, List<Path> files) {
    Pattern original = patternOf(mutant.original());
    List<MutatedSource> edits = new ArrayList<>();
    for (Path file : files) {
      String text = read(file);
      Matcher match = original.matcher(text);
      for (int from = 0; from < text.length() && match.find(from); from = match.start() + 1) {
        String before = text.substring(0, match.start());
        String after = text.substring(match.end());
        edits.add(new MutatedSource(typeOf(file, sources), before + mutant.replacement() + after));
      }
    }
    return edits;
  }

  /** Matches the words and symbols of {@code original}, with any white space between them. */
  private static Pattern patternOf(String original) {
    List<String> tokens = new ArrayList<>();
    Matcher token = TOKEN.matcher(original);
    while (token.find()) {
      String text = token.group();
      tokens.add(text.matches("\\w+") ? "\\b" + text + "\\b" : Pattern.quote(text));
    }
    return Pattern.compile(String.join("\\s*", tokens));
  }

  static List<Path> javaFiles(Path sources) {
    try (Stream<Path> files = Files.walk(sources)) {
      return files.filter(file -> file.toString().endsWith(SUFFIX)).sorted().toList();
    } catch (IOException e) {
      throw new UncheckedIOException(e);
    }
  }

  static String typeOf(Path file, Path sources) {
    String path = sources.relativize(file).toString();
    String separator = file.getFileSystem().getSeparator();
    return path.substring(0, path.length() - SUFFIX.length()).replace(separator, ".");
  }

  static String read(Path file) {
    try {
      return Files.readString(file);
    } catch (IOException e) {
      throw new UncheckedIOException(e);
    }
  }

  /** The path of the file below its source folder. */
  String path() {
    return type.replace('.', '/') + SUFFIX;
  }
}
