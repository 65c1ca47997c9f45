package io.quorate.examples.overload;

import static io.quorate.examples.overload.SteadyLoadLimit.ELECTION;
import static io.quorate.examples.overload.SteadyLoadLimit.FIRST_CALLS;
import static io.quorate.examples.overload.SteadyLoadLimit.NONE;
import static org.assertj.core.api.Assertions.assertThatCode;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.quorate.core.RefusedException;
import io.quorate.examples.overload.SteadyLoadLimit.Outcome;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.EnumSource;

/** The controls of {@link SteadyLoadTest}: each bound rejects a run that is just beyond it. */
class SteadyLoadLimitTest {
  private static final int SECONDS = 10;
  private static final int CALLS = 100;
  private static final int FIRST_LATE_CALL = CALLS * SteadyLoadLimit.START_SECONDS / SECONDS;

  @ParameterizedTest
  @CsvSource({
    "NONE,           0,  0, 0,  0",
    "FIRST_CALLS,    8,  0, 0, 50",
    "ELECTION,       0,  0, 3, 25",
    "TRAINING_STEP,  1,  1, 0, 25",
    "FILLED_LINK,   25, 25, 3, 35"
  })
  void a_run_at_the_bounds_passes_and_a_run_beyond_one_fails(
      SteadyLoadLimit limit, int refused, int late, int terms, int flawedSeeds) {
    Tally atBounds = refusing(FIRST_LATE_CALL + late - refused, FIRST_LATE_CALL + late);
    Tally tooLate = refusing(FIRST_LATE_CALL, FIRST_LATE_CALL + late + 1);

    assertThatCode(() -> limit.check(Outcome.of(atBounds, SECONDS, terms, true)))
        .doesNotThrowAnyException();
    assertThatCode(() -> limit.checkSeeds(flawedSeeds, 100)).doesNotThrowAnyException();
    assertExceeds(limit, Outcome.of(tooLate, SECONDS, 0, true), "after the start");
    assertExceeds(limit, Outcome.of(refusing(0, refused + 1), SECONDS, 0, true), "refused calls");
    assertExceeds(limit, Outcome.of(refusing(0, 0), SECONDS, terms + 1, true), "new terms");
    assertThatThrownBy(() -> limit.checkSeeds(flawedSeeds + 1, 100))
        .hasMessageContaining("seeds of 100");
  }

  @ParameterizedTest
  @EnumSource
  void no_limit_excuses_a_lost_lock_an_unknown_outcome_or_a_flaw_in_every_seed(
      SteadyLoadLimit limit) {
    Tally unanswered = new Tally(List.of(new CompletableFuture<>()));

    assertExceeds(limit, Outcome.of(refusing(0, 0), SECONDS, 0, false), "locks");
    assertExceeds(limit, Outcome.of(unanswered, SECONDS, 0, true), "unknown outcome");
    assertThatThrownBy(() -> limit.checkSeeds(1, 1)).hasMessageContaining("seeds of 1");
  }

  @Test
  void a_limit_excuses_only_its_own_kind_of_failure() {
    Outcome refusal = Outcome.of(refusing(0, 1), SECONDS, 0, true);
    Outcome election = Outcome.of(refusing(0, 0), SECONDS, 1, true);

    assertExceeds(NONE, refusal, "refused calls");
    assertExceeds(ELECTION, refusal, "refused calls");
    assertExceeds(NONE, election, "new terms");
    assertExceeds(FIRST_CALLS, election, "new terms");
  }

  private static void assertExceeds(SteadyLoadLimit limit, Outcome run, String complaint) {
    assertThatThrownBy(() -> limit.check(run))
        .isInstanceOf(AssertionError.class)
        .hasMessageContaining(complaint);
  }

  /** Returns calls of which those in {@code [from, to)} were refused. */
  private static Tally refusing(int from, int to) {
    List<CompletableFuture<?>> calls = new ArrayList<>();
    for (int call = 0; call < CALLS; call++) {
      calls.add(
          call >= from && call < to
              ? CompletableFuture.failedFuture(new RefusedException("the link is full"))
              : CompletableFuture.completedFuture(call));
    }
    return new Tally(calls);
  }
}
