package io.quorate.replication.parameters.rows;

import static org.assertj.core.api.Assertions.assertThat;

import java.util.HashMap;
import java.util.Map;
import java.util.SplittableRandom;
import org.junit.jupiter.api.Test;

class RowKeyIndexTest {
  @Test
  void it_finds_what_a_map_finds_after_any_puts_and_removals() {
    SplittableRandom random = new SplittableRandom(1);
    RowKeyIndex index = new RowKeyIndex(new RowMemoryBudget(Long.MAX_VALUE));
    Map<Long, Integer> expected = new HashMap<>();

    for (int i = 0; i < 100_000; i++) {
      // Keys that are close together, and that float32 could not distinguish.
      long key = 59_000_000 + random.nextInt(5_000);
      if (random.nextInt(3) == 0) {
        index.remove(key);
        expected.remove(key);
      } else {
        index.put(key, i);
        expected.put(key, i);
      }
    }

    assertThat(index.size()).isEqualTo(expected.size());
    for (long key = 59_000_000; key < 59_005_000; key++) {
      assertThat(index.get(key)).isEqualTo(expected.getOrDefault(key, RowKeyIndex.ABSENT));
    }
    assertThat(index.keys()).isSorted().hasSize(expected.size());
  }

  @Test
  void it_costs_less_than_a_tenth_of_rows_of_64_floats_and_gives_all_back() {
    long[] taken = {0};
    RowMemoryBudget memory =
        new RowMemoryBudget(Long.MAX_VALUE) {
          @Override
          void take(long bytes) {
            taken[0] += bytes;
          }

          @Override
          void give(long bytes) {
            taken[0] -= bytes;
          }
        };
    RowKeyIndex index = new RowKeyIndex(memory);
    for (int i = 0; i < 1_000_000; i++) {
      index.put(i * 1_000_003L, i);
    }

    assertThat(taken[0] / 1_000_000.0).isLessThan(0.1 * Float.BYTES * 65);

    index.clear();
    assertThat(taken[0]).isZero();
  }
}
