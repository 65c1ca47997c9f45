package io.quorate.examples.readme;

import static org.assertj.core.api.Assertions.assertThat;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.function.UnaryOperator;
import java.util.regex.Matcher;
import java.util.regex.Pattern;

/** Runs all commands of a page for operators, from top to bottom. */
public final class OperatingPages {
  /** {@code COMMAND # prints TEXT}. */
  private static final Pattern PRINTS = Pattern.compile("(?m)^(.*\\S) +# prints (.*)$");

  private OperatingPages() {}

  /** The folder of the files that the pages for operators mention. */
  public static Path folder() {
    return Readme.ROOT.resolve("examples/operating");
  }

  /** The shell functions with which the page on TLS creates certificates. */
  public static String certificateFunctions() {
    String recipe =
        Readme.read(Readme.ROOT.resolve("examples/manual/security/tls.md"))
            .blocks()
            .getFirst()
            .text();
    return recipe.substring(0, recipe.indexOf("authority first"));
  }

  /**
   * Runs the blocks of language {@code sh} in one shell, whose child processes end with it.
   *
   * @param page the path from the root of the project
   * @param directory the working directory of the shell
   * @param adapt replaces values of the page, such as ports, by those of the test
   */
  public static void run(String page, Path directory, UnaryOperator<String> adapt)
      throws IOException, InterruptedException {
    List<String> blocks =
        Readme.read(Readme.ROOT.resolve(page)).blocks().stream()
            .filter(block -> block.language().equals("sh"))
            .map(block -> adapt.apply(block.text()))
            .toList();
    runInOneShell(blocks, directory);
  }

  /** Runs a script that a page links to, as {@link #run} runs the blocks of a page. */
  public static void runScript(String path, Path directory, UnaryOperator<String> adapt)
      throws IOException, InterruptedException {
    runInOneShell(List.of(adapt.apply(Readme.text(Readme.ROOT.resolve(path)))), directory);
  }

  private static void runInOneShell(List<String> blocks, Path directory)
      throws IOException, InterruptedException {
    StringBuilder script =
        new StringBuilder(
            "set -euo pipefail\ntrap 'kill $(jobs -p) 2>/dev/null || true; wait' EXIT\n");
    blocks.forEach(block -> script.append(checked(block)));
    Path file = Files.writeString(directory.resolve("page.sh"), script);
    Path output = directory.resolve("page.log");
    Process shell =
        new ProcessBuilder("bash", "-x", file.toString())
            .directory(directory.toFile())
            .redirectErrorStream(true)
            .redirectOutput(output.toFile())
            .start();
    try {
      assertThat(shell.waitFor()).as(() -> end(output)).isZero();
    } catch (InterruptedException e) {
      // The test has timed out, and its directory will be deleted.
      e.addSuppressed(new AssertionError("the output ends with: " + end(output)));
      throw e;
    } finally {
      shell.destroy();
    }
  }

  private static String checked(String block) {
    return PRINTS
        .matcher(block)
        .replaceAll(match ->
            Matcher.quoteReplacement(
                "[ \"$(" + match.group(1) + ")\" = '" + match.group(2) + "' ]"));
  }

  private static String end(Path output) {
    String text = Readme.text(output);
    return text.substring(Math.max(0, text.length() - 4_000));
  }
}
