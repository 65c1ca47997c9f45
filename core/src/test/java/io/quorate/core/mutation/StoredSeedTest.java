package io.quorate.core.mutation;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatIllegalStateException;
import static org.assertj.core.api.Assertions.entry;

import org.junit.jupiter.api.Test;

class StoredSeedTest {
  @Test
  void a_search_begins_with_the_stored_seed_and_then_tries_all_others() {
    assertThat(new StoredSeed("bug", 3).searchOrder(4)).containsExactly(3, 1, 2, 4);
  }

  @Test
  void a_stored_seed_does_not_extend_the_search() {
    assertThat(new StoredSeed("bug", 9).searchOrder(2)).containsExactly(1, 2);
  }

  @Test
  void comments_blank_lines_and_windows_line_ends_are_ignored() {
    assertThat(StoredSeed.parse("# seeds\r\n\r\n17 a vote is lost\r\n"))
        .containsExactly(entry("a vote is lost", 17L));
  }

  @Test
  void a_line_without_a_seed_is_refused() {
    assertThatIllegalStateException()
        .isThrownBy(() -> StoredSeed.parse("a vote is lost"))
        .withMessageContaining("'a vote is lost'");
  }
}
