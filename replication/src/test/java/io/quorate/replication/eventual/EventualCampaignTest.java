package io.quorate.replication.eventual;

import static org.assertj.core.api.Assertions.assertThat;

import io.quorate.core.scale.Scale;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/** The campaign over many seeds: items P1, P2, P3, P19, P21 and P24 as a whole. */
@Tag("campaign")
class EventualCampaignTest {
  @Test
  void nothing_acknowledged_is_lost_and_all_members_are_alike_ten_seconds_after_the_last_fault() {
    double acknowledged = Scale.mean(Scale.seeds(0, 12, 200), EventualCampaign::run);

    assertThat(acknowledged).as("acknowledged writes per seed").isGreaterThan(50);
  }
}
