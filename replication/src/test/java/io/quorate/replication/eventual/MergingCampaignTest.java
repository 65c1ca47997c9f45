package io.quorate.replication.eventual;

import static org.assertj.core.api.Assertions.assertThat;

import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/** Runs more seeds with {@code -Dcampaign.seeds=10000}. */
class MergingCampaignTest {
  private static final int SEEDS = Integer.getInteger("campaign.seeds", 20);

  @Tag("slow")
  @Test
  void counts_are_right_whatever_the_code_of_users_does() {
    int steps = 0;
    for (int seed = 0; seed < SEEDS; seed++) {
      steps += MergingCampaign.run(seed);
    }

    assertThat(steps).isGreaterThan(100 * SEEDS);
  }
}
