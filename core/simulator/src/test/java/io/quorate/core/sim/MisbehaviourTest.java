package io.quorate.core.sim;

import static org.assertj.core.api.Assertions.assertThat;

import io.quorate.core.Environment;
import io.quorate.core.EventLoop;
import io.quorate.core.NodeId;
import io.quorate.core.callback.ListenerRegistry;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.function.Supplier;
import org.junit.jupiter.api.Test;

class MisbehaviourTest {
  private static final NodeId A = NodeId.of("a");

  @Test
  void users_code_does_all_that_it_must_not_and_the_same_under_the_same_seed() {
    assertThat(doings(1)).contains("value", "null", "Planned", "PlannedError");
    assertThat(doings(1)).isEqualTo(doings(1)).isNotEqualTo(doings(2));
  }

  private static List<String> doings(long seed) {
    try (Simulation sim = Simulation.seeded(seed)) {
      Misbehaviour misbehaviour = new Misbehaviour(sim, "test", 0.5);
      Supplier<String> code = misbehaviour.supplier(() -> "value");
      List<String> doings = new ArrayList<>();
      for (int i = 0; i < 100; i++) {
        try {
          doings.add("" + code.get());
        } catch (Misbehaviour.Planned | Misbehaviour.PlannedError e) {
          doings.add(e.getClass().getSimpleName());
        }
      }
      misbehaviour.end();
      assertThat(code.get()).isEqualTo("value");
      return doings;
    }
  }

  @Test
  void code_that_takes_time_keeps_its_loop_busy_and_no_other() {
    try (Simulation sim = Simulation.seeded(1)) {
      Environment environment = sim.environment(A);
      EventLoop busy = environment.eventLoop("busy");
      List<Long> times = new ArrayList<>();

      busy.execute(() -> sim.takeTime(Duration.ofSeconds(2)));
      busy.execute(() -> times.add(sim.nowNanos()));
      environment.eventLoop("idle").execute(() -> times.add(sim.nowNanos()));
      sim.run(Duration.ofSeconds(3));

      assertThat(times.get(0)).isLessThan(Duration.ofSeconds(1).toNanos());
      assertThat(times.get(1)).isGreaterThanOrEqualTo(Duration.ofSeconds(2).toNanos());
    }
  }

  @Test
  void a_listener_that_misbehaves_costs_the_others_nothing() {
    try (Simulation sim = Simulation.seeded(3)) {
      Environment environment = sim.environment(A);
      ListenerRegistry<Integer> listeners = ListenerRegistry.ofState(environment, "test");
      List<Integer> heard = new ArrayList<>();
      listeners.add(new Misbehaviour(sim, "listener", 1).consumer(event -> {}));
      listeners.add(heard::add);

      for (int i = 0; i < 50; i++) {
        listeners.tell(i);
        sim.run(Duration.ofMillis(100));
      }

      assertThat(heard).hasSize(50).isSorted();
      assertThat(sim.probes().missing(List.of("misbehaviour.ERROR", "misbehaviour.BLOCKED")))
          .isEmpty();
    }
  }
}
