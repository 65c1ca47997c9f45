package io.quorate.replication.parameters.node;

import static org.assertj.core.api.Assertions.assertThat;

import io.quorate.replication.parameters.core.ParameterRequest;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/** The size of the parts of a slot, on links of different speeds and lengths. */
class SlotPartSizerTest {
  @ParameterizedTest
  @CsvSource({"1, 8, 512", "200, 8, 512", "1, 4000, 64"})
  void parts_grow_until_they_delay_the_link(long tripMillis, long nanosPerByte, int largestKib) {
    SlotPartSizer sizer = new SlotPartSizer();
    long nowNanos = 0;
    int largest = 0;
    for (int from = 0; from < 4 << 20; ) {
      int bytes = sizer.next(new ParameterRequest.Copy(1, 1, 0, from), nowNanos);
      sizer.sent(0, nowNanos);
      nowNanos += tripMillis * 1_000_000 + bytes * nanosPerByte;
      from += bytes;
      largest = Math.max(largest, bytes);
    }

    assertThat(largest).isEqualTo(largestKib << 10);
  }

  @Test
  void parts_stay_large_while_slots_take_turns_on_a_long_link() {
    assertThat(partAfterTurns(200)).isEqualTo(512 << 10);
  }

  @Test
  void parts_shrink_if_each_turn_is_slow() {
    assertThat(partAfterTurns(400)).isEqualTo(8 << 10);
  }

  /** One slot is copied with round trips of 200 ms. Then four slots send one request at a time. */
  private static int partAfterTurns(long turnMillis) {
    SlotPartSizer sizer = new SlotPartSizer();
    int[] copied = new int[4];
    long nowNanos = 0;
    int bytes = 0;
    for (int request = 0; request < 50; request++) {
      boolean isAlone = request < 10;
      int slot = isAlone ? 0 : request % copied.length;
      nowNanos += (isAlone ? 200 : turnMillis) * 1_000_000;
      bytes = sizer.next(new ParameterRequest.Copy(1, 1, slot, copied[slot]), nowNanos);
      sizer.sent(slot, nowNanos);
      copied[slot] += bytes;
    }
    return bytes;
  }
}
