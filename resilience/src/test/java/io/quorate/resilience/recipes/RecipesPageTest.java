package io.quorate.resilience.recipes;

import static org.assertj.core.api.Assertions.assertThat;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;

/** Checks that the page of recipes shows the code that the tests of this package run. */
class RecipesPageTest {
  private static final Pattern BLOCK = Pattern.compile("(?s)```\\w+\n(.*?)```");

  private static List<String> blocks(String page) {
    List<String> blocks = new ArrayList<>();
    Matcher block = BLOCK.matcher(page);
    while (block.find()) {
      blocks.add(unindented(block.group(1)));
    }
    return blocks;
  }

  private static String unindented(String code) {
    return code.replaceAll("(?m)^ +", "").strip();
  }

  private static String sources() throws IOException {
    StringBuilder all = new StringBuilder();
    for (String root : List.of("src/test/java/io/quorate/resilience/recipes", "adapters/kotlin")) {
      try (Stream<Path> files = Files.walk(Path.of(root))) {
        for (Path file : files.filter(RecipesPageTest::isRecipe).toList()) {
          all.append(unindented(Files.readString(file))).append('\n');
        }
      }
    }
    return all.toString();
  }

  private static boolean isRecipe(Path file) {
    String name = file.getFileName().toString();
    return name.matches(".*\\.(java|kt)") && !name.equals("RecipesPageTest.java");
  }

  @Test
  void every_block_of_code_on_the_page_is_run() throws IOException {
    List<String> blocks =
        blocks(Files.readString(Path.of("../examples/manual/build/guard-recipes.md")));
    String sources = sources();

    assertThat(blocks)
        .hasSizeGreaterThan(7)
        .allSatisfy(block -> assertThat(sources).contains(block));
  }

  @Test
  void control_code_that_is_not_run_is_noticed() throws IOException {
    List<String> blocks = blocks("```java\nguard.call(() -> thisIsNowhere());\n```\n");

    assertThat(blocks).hasSize(1);
    assertThat(sources()).doesNotContain(blocks.get(0));
  }
}
