package io.quorate.life;

import static org.assertj.core.api.Assertions.assertThat;

import io.quorate.core.scale.Scale;
import java.util.Collections;
import java.util.Map;
import java.util.OptionalLong;
import java.util.TreeMap;
import java.util.stream.LongStream;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/**
 * Calibrates the simulation: correct services pass, and their typical bugs are found.
 *
 * <p>Three correct services must pass 300 seeds each at full scale. Four planted bugs must be found
 * within 100 seeds: an update without a compare, a consumer that is not idempotent, an
 * acknowledgement before the write, and a lock without fencing.
 */
class ServicesCampaignTest {
  /** Runs the seeds of this scale, and returns the occurrences of all. */
  private static Map<String, Integer> passed(ClusterLife<?> lives) {
    Map<String, Integer> all = new TreeMap<>();
    Scale.forEachSeed(
        3,
        300,
        seed ->
            lives.check(seed, 1).forEach((kind, times) -> all.merge(kind, times, Integer::sum)));
    return all;
  }

  @Test
  @Tag("campaign")
  void a_counter_that_compares_passes() {
    assertThat(passed(CounterService.lives(true))).containsKey(CoverageGaps.CHECKED);
  }

  @Test
  @Tag("campaign")
  void an_idempotent_consumer_passes() {
    assertThat(
            passed(PaymentService.lives(PaymentService.Bug.NONE))
                .get("subscriber \"payments\" returned"))
        .isPositive();
  }

  @Test
  @Tag("slow")
  void a_slow_consumer_gets_the_time_for_the_backlog_of_bursts() {
    SimulationPlan plan =
        new SimulationPlan(
            2,
            3,
            3,
            159,
            Collections.nCopies(5, new SimulationPlan.Move(Step.BURST, 1)),
            LifeOptions.defaults());

    assertThat(Lives.verdict(PaymentService.lives(PaymentService.Bug.NONE).run(plan))).isEmpty();
  }

  @Test
  @Tag("campaign")
  void a_lock_with_fencing_passes() {
    assertThat(passed(ReportService.lives(true))).containsKey("paused holder");
  }

  @Test
  @Tag("slow")
  void an_update_without_compare_is_found() {
    assertFound(CounterService.lives(false), 1, "the total is too low");
  }

  @Test
  @Tag("slow")
  void a_consumer_that_is_not_idempotent_is_found() {
    assertFound(
        PaymentService.lives(PaymentService.Bug.NOT_IDEMPOTENT), 10, "the total is too high");
  }

  @Test
  @Tag("slow")
  void an_acknowledgement_before_the_write_is_found() {
    assertFound(
        PaymentService.lives(PaymentService.Bug.EARLY_ACKNOWLEDGEMENT),
        2,
        "the consumer of payments lacks");
  }

  @Test
  @Tag("slow")
  void a_lock_without_fencing_is_found() {
    assertFound(ReportService.lives(false), 1, "an update of the report is lost");
  }

  /** Searches only if {@code storedSeed} no longer finds the bug. */
  private static void assertFound(ClusterLife<?> lives, long storedSeed, String complaint) {
    OptionalLong first =
        LongStream.concat(LongStream.of(storedSeed), LongStream.rangeClosed(1, 100))
            .filter(seed -> Lives.verdict(lives.run(seed)).contains(complaint))
            .findFirst();
    assertThat(first).as("the first seed that reports '%s'", complaint).isPresent();
    System.out.println("seed " + first.getAsLong() + ": " + complaint);
  }
}
