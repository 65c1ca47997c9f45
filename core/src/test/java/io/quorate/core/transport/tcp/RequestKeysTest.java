package io.quorate.core.transport.tcp;

import static org.assertj.core.api.Assertions.assertThat;

import java.util.BitSet;
import java.util.function.LongUnaryOperator;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

class RequestKeysTest {
  private static final int IN_FLIGHT = 4_096;

  @ParameterizedTest
  @ValueSource(longs = {1, 1L << 20, 1L << 40})
  void a_removal_examines_few_other_requests(long firstId) {
    assertThat(longestRun(firstId, RequestKeys::of)).isLessThan(64);
    assertThat(longestRun(firstId, id -> id)).as("with the ids as keys").isEqualTo(IN_FLIGHT);
  }

  /** Fills half of a table with linear probing; returns the most occupied slots in a row. */
  private static int longestRun(long firstId, LongUnaryOperator keys) {
    BitSet occupied = new BitSet();
    for (long id = firstId; id < firstId + IN_FLIGHT; id++) {
      int slot = Long.hashCode(keys.applyAsLong(id)) & (2 * IN_FLIGHT - 1);
      occupied.set(occupied.nextClearBit(slot));
    }
    return occupied.stream().map(slot -> occupied.nextClearBit(slot) - slot).max().orElseThrow();
  }
}
