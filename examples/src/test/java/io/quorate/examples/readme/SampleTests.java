package io.quorate.examples.readme;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.regex.Pattern;
import java.util.stream.Stream;

/** Finds the tests that use a sample, in the sources of its module. */
final class SampleTests {
  /** A test may start a process, whose class then uses the sample's class. */
  private static final int MAX_HOPS = 2;

  private record Source(String name, String text) {
    boolean mentions(String type) {
      return text.contains(type) && Pattern.compile("\\b" + type + "\\b").matcher(text).find();
    }
  }

  private SampleTests() {}

  /** The tests that contain the sample, read its class from the page, or use a class with it. */
  static List<String> of(Readme.Block sample) throws IOException {
    List<Source> sources = sources(Readme.ROOT.resolve(sample.folder()));
    String wanted = sample.text().replaceAll("\\s", "");
    String page = '"' + sample.readme().path() + '"';
    String type = new Snippet(sample).className();
    List<Source> users =
        sources.stream()
            .filter(source ->
                source.text.replaceAll("\\s", "").contains(wanted)
                    || (source.text.contains(page) && source.mentions(type)))
            .toList();
    for (int hop = 0; hop < MAX_HOPS; hop++) {
      List<Source> used = users;
      users =
          sources.stream()
              .filter(source -> used.stream().map(Source::name).anyMatch(source::mentions))
              .toList();
    }
    return users.stream()
        .filter(source -> source.text.contains("@Test"))
        .map(Source::name)
        .toList();
  }

  private static List<Source> sources(Path folder) throws IOException {
    try (Stream<Path> files = Files.walk(folder)) {
      return files
          .filter(path -> path.toString().matches(".*/src/test/.*\\.java"))
          .map(path ->
              new Source(path.getFileName().toString().replace(".java", ""), Readme.text(path)))
          .toList();
    }
  }
}
