package io.quorate.core.mutation;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatIllegalStateException;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

class MutatedSourceTest {
  private static final Mutant MUTANT = new Mutant("bug", "a.Log", "  return sync(file);\n", "bug;");

  @TempDir Path sources;

  private void write(String path, String text) throws IOException {
    Path file = sources.resolve(path);
    Files.createDirectories(file.getParent());
    Files.writeString(file, text);
  }

  private MutatedSource mutated() {
    return MutatedSource.of(MUTANT, sources);
  }

  @Test
  void white_space_and_line_breaks_are_ignored() throws IOException {
    write("a/Log.java", "{return\n  sync(\n    file );}");

    assertThat(mutated()).isEqualTo(new MutatedSource("a.Log", "{bug;}"));
  }

  @Test
  void only_whole_words_match() throws IOException {
    write("a/Log.java", "noreturn sync(file); returnsync(file);");

    assertThatIllegalStateException().isThrownBy(this::mutated).withMessageContaining("0 times");
  }

  @Test
  void the_named_class_comes_first() throws IOException {
    write("a/Log.java", "return sync(file);");
    write("b/Log.java", "return sync(file);");

    assertThat(mutated().type()).isEqualTo("a.Log");
  }

  @Test
  void a_moved_class_is_found_by_its_simple_name() throws IOException {
    write("a/Other.java", "return sync(file);");
    write("b/Log.java", "return sync(file);");

    assertThat(mutated().type()).isEqualTo("b.Log");
  }

  @Test
  void a_moved_line_is_found_in_another_class() throws IOException {
    write("a/Log.java", "return journal.sync();");
    write("b/Journal.java", "return sync(file);");

    assertThat(mutated().type()).isEqualTo("b.Journal");
  }

  @Test
  void a_text_that_occurs_twice_in_its_class_is_refused() throws IOException {
    write("a/Log.java", "return sync(file); return  sync(file);");

    assertThatIllegalStateException().isThrownBy(this::mutated).withMessageContaining("2 times");
  }

  @Test
  void a_moved_text_that_occurs_in_two_classes_is_refused() throws IOException {
    write("a/Journal.java", "return sync(file);");
    write("a/Other.java", "return sync(file);");

    assertThatIllegalStateException().isThrownBy(this::mutated).withMessageContaining("2 times");
  }
}
