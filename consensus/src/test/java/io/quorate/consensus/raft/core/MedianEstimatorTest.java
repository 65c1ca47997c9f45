package io.quorate.consensus.raft.core;

import static org.assertj.core.api.Assertions.assertThat;

import org.junit.jupiter.api.Test;

class MedianEstimatorTest {
  private final MedianEstimator median = new MedianEstimator();

  private void add(int samples, long nanos) {
    for (int i = 0; i < samples; i++) {
      median.add(nanos);
    }
  }

  @Test
  void a_slow_first_sample_is_dropped() {
    median.add(50_000_000);
    median.add(2_000_000);

    assertThat(median.nanos()).isEqualTo(2_000_000);
  }

  @Test
  void one_long_pause_changes_little() {
    add(20, 160_000);
    median.add(5_000_000_000L);

    assertThat(median.nanos()).isEqualTo(170_000);
  }

  @Test
  void the_estimate_follows_a_lasting_change() {
    add(20, 50_000_000);
    add(100, 2_000_000);

    assertThat(median.nanos()).isEqualTo(2_000_000);
  }
}
