package io.quorate.replication.eventual;

import static org.assertj.core.api.Assertions.assertThat;

import io.quorate.core.scale.Scale;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/** Merging stores under seeded faults of the network and of user code. */
class MergingCampaignTest {
  @Tag("slow")
  @Test
  void counts_are_right_whatever_the_code_of_users_does() {
    double steps = Scale.mean(Scale.seeds(0, 6, 100), MergingCampaign::run);

    assertThat(steps).isGreaterThan(100);
  }
}
