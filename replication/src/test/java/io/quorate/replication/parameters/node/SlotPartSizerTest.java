package io.quorate.replication.parameters.node;

import static org.assertj.core.api.Assertions.assertThat;

import io.quorate.replication.parameters.core.ParameterRequest;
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
}
