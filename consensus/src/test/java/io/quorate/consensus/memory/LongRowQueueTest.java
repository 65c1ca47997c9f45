package io.quorate.consensus.memory;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import java.util.ArrayList;
import java.util.List;
import java.util.Random;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

class LongRowQueueTest {
  private final LongRowQueue rows = new LongRowQueue(3);

  @ParameterizedTest
  @ValueSource(longs = {1, 2, 3})
  void rows_keep_their_numbers_while_the_queue_grows_wraps_and_shrinks(long seed) {
    Random random = new Random(seed);
    List<List<Long>> expected = new ArrayList<>();
    for (long step = 0; step < 3_000; step++) {
      int dice = random.nextInt(100);
      int some = random.nextInt(expected.size() + 1);
      if (dice < 92) {
        rows.set(rows.add(step, -step), 2, 7 * step);
        expected.add(List.of(step, -step, 7 * step));
      } else if (dice < 95) {
        rows.removeFirst(some);
        expected.subList(0, some).clear();
      } else if (dice < 96) {
        rows.truncate(some);
        expected.subList(some, expected.size()).clear();
      } else {
        rows.trim();
      }
      assertThat(contents()).isEqualTo(expected);
    }
  }

  @Test
  void trimming_frees_the_memory_of_removed_rows() {
    for (int i = 0; i < 100_000; i++) {
      rows.add(i, i);
    }
    rows.removeFirst(99_990);

    rows.trim();

    assertThat(rows.allocatedBytes()).isLessThan(1_000);
  }

  @Test
  void a_removed_row_cannot_be_read() {
    rows.add(1, 2);
    rows.removeFirst(1);

    assertThatThrownBy(() -> rows.get(0, 0)).isInstanceOf(IndexOutOfBoundsException.class);
  }

  private List<List<Long>> contents() {
    List<List<Long>> contents = new ArrayList<>();
    for (int row = 0; row < rows.size(); row++) {
      contents.add(List.of(rows.get(row, 0), rows.get(row, 1), rows.get(row, 2)));
    }
    return contents;
  }
}
