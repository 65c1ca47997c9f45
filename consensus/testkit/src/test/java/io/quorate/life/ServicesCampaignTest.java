package io.quorate.life;

import static org.assertj.core.api.Assertions.assertThat;

import java.util.OptionalLong;
import java.util.stream.LongStream;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/** Calibrates the simulation: correct services pass, and their typical bugs are found. */
class ServicesCampaignTest {
  private static final int SEEDS = Integer.getInteger("services.seeds", 300);

  @Test
  @Tag("campaign")
  void a_counter_that_compares_passes() {
    assertThat(CounterService.lives(true).check(1, SEEDS)).containsKey(Coverage.CHECKED);
  }

  @Test
  @Tag("campaign")
  void an_idempotent_consumer_passes() {
    assertThat(
            PaymentService.lives(PaymentService.Bug.NONE)
                .check(1, SEEDS)
                .get("subscriber \"payments\" returned"))
        .isPositive();
  }

  @Test
  @Tag("campaign")
  void a_lock_with_fencing_passes() {
    assertThat(ReportService.lives(true).check(1, SEEDS)).containsKey("paused holder");
  }

  @Test
  @Tag("slow")
  void an_update_without_compare_is_found() {
    assertFound(CounterService.lives(false), "the total is too low");
  }

  @Test
  @Tag("slow")
  void a_consumer_that_is_not_idempotent_is_found() {
    assertFound(PaymentService.lives(PaymentService.Bug.NOT_IDEMPOTENT), "the total is too high");
  }

  @Test
  @Tag("slow")
  void an_acknowledgement_before_the_write_is_found() {
    assertFound(
        PaymentService.lives(PaymentService.Bug.EARLY_ACKNOWLEDGEMENT),
        "the consumer of payments lacks");
  }

  @Test
  @Tag("slow")
  void a_lock_without_fencing_is_found() {
    assertFound(ReportService.lives(false), "an update of the report is lost");
  }

  private static void assertFound(ClusterLife<?> lives, String complaint) {
    OptionalLong first =
        LongStream.rangeClosed(1, 100)
            .filter(seed -> Lives.verdict(lives.run(seed)).contains(complaint))
            .findFirst();
    assertThat(first).as("the first seed that reports '%s'", complaint).isPresent();
    System.out.println("seed " + first.getAsLong() + ": " + complaint);
  }
}
