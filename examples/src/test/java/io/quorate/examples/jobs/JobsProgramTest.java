package io.quorate.examples.jobs;

import static org.assertj.core.api.Assertions.assertThat;

import io.quorate.core.scale.Scale;
import io.quorate.examples.Run;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

class JobsProgramTest {
  @Tag("slow")
  @ParameterizedTest
  @ValueSource(longs = {1, 2})
  void no_job_is_lost_and_none_is_given_up_but_those_that_kill_their_workers(long seed) {
    String out = Run.program("jobs", "--seed", Long.toString(seed)).isOk();

    assertThat(number("done", out)).isEqualTo(297);
    assertThat(number("abandoned: each killed five workers", out)).isEqualTo(3);
    assertThat(number("restarted after their node crashed", out)).isPositive();
    assertThat(number("lost", out)).isZero();
  }

  @Tag("campaign")
  @Test
  void the_same_holds_for_more_seeds() {
    Scale.SeededTest test =
        this::no_job_is_lost_and_none_is_given_up_but_those_that_kill_their_workers;
    Scale.seeds(3, 1, 8).forEach(seed -> Scale.run(seed, test));
  }

  @Test
  void bad_options_are_one_line_and_exit_code_2() {
    Run.program("jobs", "--jobs", "0").isRefusedWith("--jobs must be 1 to 10000, was 0");
  }

  private static long number(String row, String out) {
    return Long.parseLong(Run.find("(?m)^" + row + " +([\\d,]+)$", out).replace(",", ""));
  }
}
