package io.quorate.consensus.coordination;

import static org.assertj.core.api.Assertions.assertThat;

import org.junit.jupiter.api.Test;

class LimitDemandTest {
  private static final long PERIOD_NANOS = 1_000_000_000;

  @Test
  void demand_lasts_from_a_request_until_its_estimate_has_decayed() {
    LimitDemand demand = new LimitDemand(PERIOD_NANOS, 0);
    demand.asked(2);
    assertThat(demand.isNone()).isFalse();
    demand.count(0, PERIOD_NANOS);
    assertThat(demand.isNone()).isFalse();
    demand.count(PERIOD_NANOS, PERIOD_NANOS);
    assertThat(demand.isNone()).isTrue();
  }
}
