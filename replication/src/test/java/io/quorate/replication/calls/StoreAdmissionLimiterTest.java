package io.quorate.replication.calls;

import static org.assertj.core.api.Assertions.assertThat;

import io.netty.channel.DefaultEventLoop;
import io.quorate.core.NodeId;
import io.quorate.core.sim.Simulation;
import io.quorate.core.sim.SimulationOptions;
import java.time.Duration;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;

class StoreAdmissionLimiterTest {
  private static final long TIMEOUT_NANOS = 2_000_000_000;

  private final Simulation simulation = Simulation.of(SimulationOptions.seeded(1));
  private final StoreAdmissionLimiter admission =
      simulation
          .node(NodeId.of("a"), environment -> new StoreAdmissionLimiter(environment, 10_000))
          .service();

  @AfterEach
  void close() {
    simulation.close();
  }

  /** Admits operations up to the limit, answers them after {@code latency}, and counts them. */
  private int round(StoreAdmissionLimiter lane, Duration latency, int bytes) {
    int count = 0;
    while (lane.enter(TIMEOUT_NANOS, bytes) == StoreAdmissionLimiter.Entry.WITHIN_LIMIT) {
      count++;
    }
    lane.leave(false, bytes, 0);
    simulation.run(latency);
    for (int i = 0; i < count; i++) {
      lane.leave(true, bytes, latency.toNanos());
    }
    return count;
  }

  @Test
  void the_limit_grows_although_each_operation_takes_two_long_round_trips() {
    int count = 0;
    for (int i = 0; i < 12; i++) {
      count = round(admission, Duration.ofMillis(300), 0);
    }

    assertThat(count).isGreaterThan(3_000);
  }

  @Test
  void a_caller_on_an_event_loop_of_netty_is_refused_before_the_heap_fills() throws Exception {
    long heapBytes = Runtime.getRuntime().maxMemory();
    admission.enter(TIMEOUT_NANOS, heapBytes / 2);
    DefaultEventLoop loop = new DefaultEventLoop();
    try {
      assertThat(loop.submit(() -> admission.enter(TIMEOUT_NANOS, 1)).get())
          .isEqualTo(StoreAdmissionLimiter.Entry.REFUSED);
    } finally {
      loop.shutdownGracefully(0, 1, TimeUnit.SECONDS);
    }
    assertThat(admission.enter(TIMEOUT_NANOS, 1))
        .isEqualTo(StoreAdmissionLimiter.Entry.BEYOND_LIMIT);
  }

  @Test
  void a_large_value_counts_as_many_operations() {
    assertThat(round(admission, Duration.ofMillis(1), 500_000)).isEqualTo(3);
  }

  @Test
  void a_full_lane_delays_no_other_but_all_share_the_absolute_limit() {
    StoreAdmissionLimiter local = admission.lane();
    for (int i = 0; i < 9_999; i++) {
      admission.enter(TIMEOUT_NANOS, 0);
    }

    assertThat(local.enter(TIMEOUT_NANOS, 0)).isEqualTo(StoreAdmissionLimiter.Entry.WITHIN_LIMIT);
    assertThat(local.enter(TIMEOUT_NANOS, 0)).isEqualTo(StoreAdmissionLimiter.Entry.REFUSED);
  }
}
