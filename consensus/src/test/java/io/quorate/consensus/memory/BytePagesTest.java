package io.quorate.consensus.memory;

import static org.assertj.core.api.Assertions.assertThat;

import org.junit.jupiter.api.Test;

class BytePagesTest {
  /** So much content that new pages have the largest size. */
  private static final long RETAINED = 64L << 20;

  private final BytePages pages = new BytePages();

  @Test
  void a_released_page_does_not_count_until_it_is_used_again() {
    byte[] first = pages.array(pages.reserve(1, 100, RETAINED));
    pages.forget(1);

    pages.release();
    assertThat(pages.allocatedBytes()).isZero();

    long place = pages.reserve(2, 100, RETAINED);
    assertThat(pages.array(place) == first).isTrue();
    assertThat(BytePages.offset(place)).isZero();
    assertThat(pages.allocatedBytes()).isEqualTo(first.length);
  }

  @Test
  void a_lent_page_is_never_used_again() {
    byte[] first = pages.array(pages.reserve(1, 100, RETAINED));
    pages.lend();
    pages.forget(1);
    pages.release();

    assertThat(pages.array(pages.reserve(2, 100, RETAINED)) == first).isFalse();
  }
}
