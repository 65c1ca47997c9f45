package io.quorate.core.pubsub.bus;

import static org.assertj.core.api.Assertions.assertThat;

import java.util.BitSet;
import java.util.Random;
import org.junit.jupiter.api.Test;

/** Ranges of sequences behave as the set of their elements. */
class SequenceSetTest {
  @Test
  void random_ranges_give_the_same_size_and_first_sequence_as_single_bits() {
    Random random = new Random(1);
    SequenceSet ranges = new SequenceSet();
    BitSet bits = new BitSet();
    for (int step = 0; step < 5_000; step++) {
      int from = random.nextInt(60);
      int to = from + 1 + random.nextInt(12);
      if (random.nextBoolean()) {
        ranges.add(from, to);
        bits.set(from, to);
      } else {
        ranges.remove(from, to);
        bits.clear(from, to);
      }

      assertThat(ranges.size()).isEqualTo(bits.cardinality());
      assertThat(ranges.isEmpty() ? -1 : ranges.first()).isEqualTo(bits.nextSetBit(0));
    }
  }
}
