package io.quorate.consensus.memory;

import static org.assertj.core.api.Assertions.assertThat;

import org.junit.jupiter.api.Test;

class BytePagesTest {
  /** So much content that new pages have the largest size. */
  private static final long RETAINED = 64L << 20;

  private final BytePages pages = new BytePages();

  @Test
  void a_page_is_used_again_only_after_its_contents_are_released() {
    byte[] first = pages.array(pages.reserve(1, 100, RETAINED));
    assertThat(pages.array(pages.reserve(2, first.length, RETAINED)) == first).isFalse();

    pages.forget(1);

    long place = pages.reserve(3, 100, RETAINED);
    assertThat(pages.array(place) == first).isTrue();
    assertThat(BytePages.offset(place)).isZero();
  }
}
