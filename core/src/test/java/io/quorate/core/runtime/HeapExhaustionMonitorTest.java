package io.quorate.core.runtime;

import static org.assertj.core.api.Assertions.assertThat;

import java.util.ArrayList;
import java.util.List;
import org.junit.jupiter.api.Test;

class HeapExhaustionMonitorTest {
  @Test
  void a_heap_that_is_full_for_good_is_noticed_once_and_a_moment_of_scarcity_is_not() {
    List<OutOfMemoryError> told = new ArrayList<>();
    HeapExhaustionMonitor watch = new HeapExhaustionMonitor(told::add);

    for (int i = 0; i < 12; i++) {
      watch.look(i % 4 != 3, Integer.MAX_VALUE);
    }
    for (int i = 0; i < 4; i++) {
      watch.look(true, 1);
    }
    assertThat(told).isEmpty();
    for (int i = 0; i < 9; i++) {
      watch.look(true, Integer.MAX_VALUE);
    }

    assertThat(told).hasSize(1);
  }
}
