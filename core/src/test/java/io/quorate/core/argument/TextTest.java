package io.quorate.core.argument;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.quorate.core.future.FailureInspector;
import org.junit.jupiter.api.Test;

class TextTest {
  private static final String EMOJI = "\uD83D\uDE00";
  private static final String HALF = EMOJI.substring(0, 1);

  @Test
  void an_excerpt_never_ends_within_an_emoji() {
    assertThat(Text.excerpt("abc" + EMOJI, 4)).isEqualTo("abc");
    assertThat(Text.excerpt("abc" + EMOJI, 5)).isEqualTo("abc" + EMOJI);
    assertThat(Text.excerpt("abc", 10)).isEqualTo("abc");
    assertThat(Text.excerpt(EMOJI, 0)).isEmpty();
  }

  @Test
  void an_excerpt_of_text_that_was_cut_before_can_be_encoded() {
    assertThat(Text.excerpt(HALF + "a" + EMOJI + HALF, 10)).isEqualTo("\uFFFDa" + EMOJI + "\uFFFD");
  }

  @Test
  void the_text_of_an_exception_can_be_encoded_even_if_its_message_was_cut() {
    assertThat(FailureInspector.text(new IllegalStateException("no user " + HALF)))
        .endsWith("user \uFFFD");
  }

  @Test
  void text_that_cannot_be_encoded_is_refused_by_name() {
    assertThat(Text.requireWellFormed("key", "a" + EMOJI)).isEqualTo("a" + EMOJI);
    assertThatThrownBy(() -> Text.requireWellFormed("key", "ab" + HALF))
        .isInstanceOf(IllegalArgumentException.class)
        .hasMessage("key has half a surrogate pair at character 2: \"ab\\ud83d\"");
  }
}
