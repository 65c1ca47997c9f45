package io.quorate.replication.quorum;

import static org.assertj.core.api.Assertions.assertThat;

import io.quorate.core.scale.Scale;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/**
 * The campaign over many seeds: items P1 (skew), P8, P9, P13 to P16, P19, P24, P25, P28 and P29 as a
 * whole.
 */
@Tag("campaign")
class QuorumCampaignTest {
  @Test
  void histories_under_every_fault_are_linearizable_and_replicas_converge() {
    double answered = Scale.mean(Scale.seeds(0, 16, 200), QuorumCampaign::run);

    assertThat(answered).as("answers per seed").isGreaterThan(100);
  }
}
