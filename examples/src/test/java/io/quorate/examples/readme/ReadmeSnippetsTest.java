package io.quorate.examples.readme;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.quorate.examples.Ports;
import io.quorate.examples.readme.Readme.Block;
import java.io.IOException;
import java.nio.file.Path;
import java.util.List;
import java.util.stream.Stream;
import org.junit.jupiter.api.DynamicTest;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.TestFactory;
import org.junit.jupiter.api.io.TempDir;

/**
 * Every Java block of every README compiles, handles its futures and runs, here or in the test
 * that its mark names. {@link UseItTest} runs the first one, and adapters run their own.
 */
class ReadmeSnippetsTest {
  @TempDir private Path directory;

  @TestFactory
  Stream<DynamicTest> every_snippet_compiles_and_runs() {
    List<Block> blocks = javaBlocks();
    assertThat(blocks).hasSizeGreaterThan(10);
    return blocks.stream()
        .map(block -> DynamicTest.dynamicTest(block.where(), () -> compileAndRun(block)));
  }

  private void compileAndRun(Block block) throws Exception {
    boolean prints = block.mark().equals("prints");
    Snippet snippet = new Snippet(prints ? isolated(block) : block);

    assertThat(snippet.compile(directory)).isEmpty();

    if (snippet.runner().isPresent()) {
      assertThat(SampleTests.of(block)).contains(snippet.runner().get());
    } else if (prints) {
      assertThat(String.join(" ", block.readme().lines()))
          .contains("prints `" + snippet.output(directory) + "`");
    } else if (!block.where().equals(UseItTest.program().where())) {
      snippet.run(directory);
    }
  }

  /** Moves a program to free ports, and its files into the directory of this test. */
  private Block isolated(Block block) {
    String temporary = "createTempDirectory(";
    String text = block.text().replace(temporary, temporary + "Path.of(\"" + directory + "\"), ");
    int[] ports = Ports.free(3);
    for (int i = 0; i < ports.length; i++) {
      text = text.replaceAll(":740" + (i + 1) + "\\b", ":" + ports[i]);
    }
    return new Block(block.readme(), block.line(), block.language(), block.mark(), text);
  }

  @Test
  void a_program_that_prints_other_text_than_its_page_states_is_noticed() {
    Readme page = new Readme("README.md", List.of("It prints `41`."));
    Block wrong = new Block(page, 1, "java", "prints", "System.out.println(42);\n");

    assertThatThrownBy(() -> compileAndRun(wrong)).hasMessageContaining("prints `42`");
  }

  @TestFactory
  Stream<DynamicTest> every_snippet_for_an_adapter_stands_in_a_test_of_it() {
    return allJavaBlocks()
        .filter(Block::isOfAdapter)
        .map(
            block ->
                DynamicTest.dynamicTest(
                    block.where(), () -> assertThat(SampleTests.of(block)).isNotEmpty()));
  }

  @Test
  void a_snippet_that_stands_in_no_test_is_noticed() throws IOException {
    Block block = allJavaBlocks().filter(Block::isOfAdapter).findFirst().orElseThrow();
    Block wrong =
        new Block(block.readme(), block.line(), "java", "", block.text() + "noSuchCall();\n");

    assertThat(SampleTests.of(wrong)).isEmpty();
  }

  @Test
  void a_snippet_that_its_named_test_does_not_run_is_noticed() {
    Readme page = Readme.read(Readme.ROOT.resolve("examples/manual/build/raft.md"));
    Block block = new Block(page, 1, "java", "run by: ProcessTest", "class Unused {}\n");
    assertThatThrownBy(() -> compileAndRun(block)).hasMessageContaining("ProcessTest");
  }

  @Test
  void a_snippet_that_drops_a_future_is_noticed() {
    String text = "new CompletableFuture<String>().thenRun(() -> {});\n";
    Block wrong = new Block(javaBlocks().get(0).readme(), 1, "java", "", text);
    assertThat(new Snippet(wrong).compile(directory)).contains("the future is dropped");
  }

  @Test
  void a_snippet_that_does_not_compile_is_noticed() {
    Block block = javaBlocks().get(0);
    Block wrong =
        new Block(block.readme(), 1, "java", "", "int number = Environment.noSuchMethod();\n");

    assertThat(new Snippet(wrong).compile(directory)).contains("noSuchMethod");
  }

  @Test
  void a_module_holds_for_the_blocks_after_it() {
    String text =
        """
        ```java
        ```
        <!-- module: core/adapters/micrometer -->
        ```java
        ```
        <!-- prints -->
        <!-- module: resilience -->
        ```java
        ```
        """;
    List<Block> blocks = new Readme("examples/page.md", text.lines().toList()).blocks();

    assertThat(blocks)
        .map(Block::folder)
        .containsExactly("examples", "core/adapters/micrometer", "resilience");
    assertThat(blocks).map(Block::mark).containsExactly("", "", "prints");
  }

  @Test
  void a_mark_that_nobody_understands_is_noticed() {
    Block block = new Block(javaBlocks().get(0).readme(), 1, "java", "settling: Echo", "");

    assertThatThrownBy(() -> new Snippet(block)).hasMessageContaining("settling");
  }

  private static List<Block> javaBlocks() {
    return allJavaBlocks().filter(block -> !block.isOfAdapter()).toList();
  }

  private static Stream<Block> allJavaBlocks() {
    return Readme.all().stream()
        .flatMap(readme -> readme.blocks().stream())
        .filter(block -> block.language().equals("java"));
  }
}
