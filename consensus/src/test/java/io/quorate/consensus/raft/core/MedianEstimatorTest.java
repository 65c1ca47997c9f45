package io.quorate.consensus.raft.core;

import static org.assertj.core.api.Assertions.assertThat;

import org.junit.jupiter.api.Test;

class MedianEstimatorTest {
  private final MedianEstimator median = new MedianEstimator();

  @Test
  void one_long_pause_changes_little() {
    median.add(160_000);
    median.add(5_000_000_000L);

    assertThat(median.nanos()).isEqualTo(170_000);
  }

  @Test
  void the_estimate_follows_a_lasting_change() {
    median.add(50_000_000);
    for (int i = 0; i < 100; i++) {
      median.add(2_000_000);
    }

    assertThat(median.nanos()).isEqualTo(2_000_000);
  }
}
