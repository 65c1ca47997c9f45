package io.quorate.models;

import static org.assertj.core.api.Assertions.assertThat;

import io.quorate.models.core.OutcomeJudge;
import io.quorate.models.core.OutcomeSpread;
import io.quorate.models.core.OutcomeTally;
import io.quorate.models.core.TrialId;
import java.util.Comparator;
import java.util.Optional;
import java.util.PriorityQueue;
import java.util.SplittableRandom;
import java.util.function.ToDoubleFunction;
import java.util.stream.IntStream;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.EnumSource;

/** Simulates trials whose versions differ in the delays of their outcomes. Times are in seconds. */
@Tag("slow")
class LateOutcomesTest {
  private static final TrialId TRIAL = new TrialId(1, "new", "old");
  private static final double[] SHARES = {5, 25, 50, 100};
  private static final int STEP = 100;
  private static final int LAST_OUTCOME = 640;
  private static final int END = 1_500;
  private static final int ROUND = 20;
  private static final int CALLS_PER_SECOND = 15;

  /** The outcomes whose delay depends on the version. */
  enum Delays {
    /** Misses are reported at the end of a window. */
    CLICKS_BEFORE_A_WINDOW,
    /** Misses are reported at once. */
    CLICKS_AFTER_MISSES,
    /** Clicks are reported at once. */
    MISSES_AFTER_CLICKS,
    /** All, and clicks take five times as long as misses. */
    BOTH
  }

  private record Pending(long seconds, OutcomeReceipt receipt, double value) {}

  /** One release or split, with random rates and delays. */
  private static final class Trial {
    final SplittableRandom random;
    final Delays delays;
    final boolean isSplit;
    final boolean isSpread;
    final double rate;

    /** The factor of the new version's delays, from a tenth to ten. */
    final double factor;

    double gain;

    /** True for the control, which judges all outcomes that have arrived. */
    boolean ignoresDelays;

    Trial(int seed, Delays delays) {
      this.random = new SplittableRandom(1_000L * delays.ordinal() + seed);
      this.delays = delays;
      this.isSplit = seed % 2 == 0;
      this.isSpread = seed % 4 < 2;
      this.rate = random.nextDouble(0.05, 0.8);
      this.factor = Math.pow(10, random.nextDouble(-1, 1));
      this.gain = seed % 3 == 0 ? 1.1 : 1;
    }

    long delayOf(boolean isNew, boolean isClick) {
      double own = 20 * (isNew ? factor : 1) * (isSpread ? random.nextDouble(0.2, 1.2) : 1);
      return (long)
          switch (delays) {
            case CLICKS_BEFORE_A_WINDOW -> isClick ? own : 240;
            case CLICKS_AFTER_MISSES -> isClick ? own : 0;
            case MISSES_AFTER_CLICKS -> isClick ? 0 : own;
            case BOTH -> isClick ? own : own / 5;
          };
    }

    boolean isRolledBack() {
      OutcomeRecorder recorder = new OutcomeRecorder("m", TRIAL, ReleaseOptions.defaults());
      PriorityQueue<Pending> due = new PriorityQueue<>(Comparator.comparingLong(Pending::seconds));
      OutcomeTally tally = OutcomeTally.NONE;
      for (int now = 0; now < END; now++) {
        for (int call = 0; call < CALLS_PER_SECOND && now < SHARES.length * STEP; call++) {
          double share = isSplit ? 50 : SHARES[now / STEP];
          boolean isNew = random.nextDouble(100) < share;
          boolean isClick = random.nextDouble() < rate * (isNew ? gain : 1);
          OutcomeReceipt receipt =
              recorder.receipt(share, isNew ? "new" : "old", "", now * 1_000L).orElseThrow();
          if (!ignoresDelays) {
            recorder.answered(receipt);
          }
          due.add(new Pending(now + delayOf(isNew, isClick), receipt, isClick ? 1 : 0));
        }
        while (!due.isEmpty() && due.peek().seconds <= now) {
          Pending next = due.poll();
          recorder.add(next.receipt, next.value, now * 1_000L);
        }
        if (now % (now < LAST_OUTCOME ? ROUND : 10 * ROUND) == ROUND - 1) {
          tally = tally.plus(recorder.take().orElse(OutcomeTally.NONE), now);
          OutcomeTally judged =
              ignoresDelays
                  ? new OutcomeTally(tally.cells(), OutcomeSpread.NONE, OutcomeSpread.NONE)
                  : tally;
          if (OutcomeJudge.objection(judged, now).isPresent()) {
            return true;
          }
        }
      }
      return false;
    }
  }

  /** Together, these are 1,000 trials. */
  @ParameterizedTest
  @EnumSource
  void at_most_one_in_a_hundred_equal_or_better_versions_is_rolled_back(Delays delays) {
    long rolledBack =
        IntStream.range(0, 250).filter(seed -> new Trial(seed, delays).isRolledBack()).count();
    System.out.println(delays + ": " + rolledBack + " of 250 rolled back");

    assertThat(rolledBack).isLessThanOrEqualTo(2);
  }

  @Test
  void control_judging_all_outcomes_at_once_rolls_back_more_than_five_in_a_hundred() {
    int rolledBack = 0;
    for (int seed = 0; seed < 40; seed++) {
      for (Delays delays : Delays.values()) {
        Trial trial = new Trial(seed, delays);
        trial.ignoresDelays = true;
        rolledBack += trial.isRolledBack() ? 1 : 0;
      }
    }
    System.out.println("control: " + rolledBack + " of 160 rolled back");

    assertThat(rolledBack).isGreaterThan(8);
  }

  @ParameterizedTest
  @EnumSource
  void a_harmful_version_is_rolled_back_with_the_same_delays(Delays delays) {
    assertThat(IntStream.range(0, 20).mapToObj(seed -> new Trial(seed, delays)))
        .allMatch(trial -> {
          trial.gain = 0;
          return trial.isRolledBack();
        });
  }

  private static final class EvenSplit {
    final OutcomeRecorder recorder = new OutcomeRecorder("m", TRIAL, ReleaseOptions.defaults());

    void report(String version, double value, long answeredSeconds, long reportedSeconds) {
      OutcomeReceipt receipt =
          recorder.receipt(50, version, "", answeredSeconds * 1_000).orElseThrow();
      recorder.answered(receipt);
      recorder.add(receipt, value, reportedSeconds * 1_000);
    }
  }

  @Test
  void immediate_outcomes_are_judged_at_once_and_a_few_stragglers_delay_nothing() {
    SplittableRandom random = new SplittableRandom(1);
    EvenSplit split = new EvenSplit();
    for (int i = 0; i < 1_000; i++) {
      boolean isNew = random.nextBoolean();
      split.report(
          isNew ? "new" : "old", random.nextDouble() < (isNew ? 0.1 : 0.8) ? 1 : 0, 9_000, 9_000);
    }
    for (int i = 0; i < 3; i++) {
      split.report("old", 1, 0, 9_000);
    }

    assertThat(OutcomeJudge.objection(split.recorder.take().orElseThrow(), 9_001)).isPresent();
  }

  @Test
  void a_long_tail_of_delays_does_not_hide_a_harmful_version_beyond_a_probation() {
    SplittableRandom random = new SplittableRandom(1);
    OutcomeRecorder recorder = new OutcomeRecorder("m", TRIAL, ReleaseOptions.defaults());
    long probationSeconds = 600;
    for (int call = 0; call < 50 * probationSeconds; call++) {
      long seconds = call / 50;
      double share = SHARES[(int) Math.min(seconds / 30, SHARES.length - 1)];
      boolean isNew = random.nextDouble(100) < share;
      OutcomeReceipt receipt =
          recorder.receipt(share, isNew ? "new" : "old", "", seconds * 1_000).orElseThrow();
      recorder.answered(receipt);
      long reportedSeconds = seconds + (long) (120 * random.nextExponential());
      if (reportedSeconds < probationSeconds) {
        double click = random.nextDouble() < (isNew ? 0.1 : 0.5) ? 1 : 0;
        recorder.add(receipt, click, reportedSeconds * 1_000);
      }
    }
    OutcomeTally tally = OutcomeTally.NONE.plus(recorder.take().orElseThrow(), probationSeconds);

    assertThat(OutcomeJudge.objection(tally, probationSeconds)).isPresent();
  }

  @Test
  void outcomes_that_never_come_excuse_a_version_for_an_hour() {
    EvenSplit split = new EvenSplit();
    for (int i = 0; i < 1_001; i++) {
      split.report("old", i % 3 == 0 ? 1 : 0, 0, 0);
      split.report("new", 0, 0, 0);
      split.recorder.answered(split.recorder.receipt(50, "new", "", 0).orElseThrow());
    }
    OutcomeTally tally = split.recorder.take().orElseThrow();

    assertThat(OutcomeJudge.objection(tally, 3_000)).isEmpty();
    assertThat(OutcomeJudge.objection(tally, 3_601)).isPresent();
  }

  private static Optional<String> objectionToRatings(int lowestOfNew) {
    SplittableRandom random = new SplittableRandom(1);
    EvenSplit split = new EvenSplit();
    for (int i = 0; i < 6_000; i++) {
      boolean isNew = random.nextBoolean();
      String version = isNew ? "new" : "old";
      if (random.nextDouble() < (isNew ? 0.2 : 0.4)) {
        split.report(version, (isNew ? lowestOfNew : 3) + random.nextInt(3), 0, 0);
      } else {
        split.recorder.answered(split.recorder.receipt(50, version, "", 0).orElseThrow());
      }
    }
    return OutcomeJudge.objection(split.recorder.take().orElseThrow(), 1);
  }

  @Test
  void immediate_ratings_are_judged_at_once_even_if_fewer_users_rate_the_new_version() {
    assertThat(objectionToRatings(2)).isPresent();
    assertThat(objectionToRatings(3)).as("control: equal ratings").isEmpty();
  }

  @Test
  void the_sums_of_a_year_keep_their_total_in_a_bounded_number_of_cells() {
    EvenSplit split = new EvenSplit();
    OutcomeTally tally = OutcomeTally.NONE;
    for (long now = 0; now < 365 * 86_400; now += 86_400 / 4 + 1) {
      split.report("old", 1, now, now);
      tally = tally.plus(split.recorder.take().orElseThrow(), now);
    }

    assertThat(tally.cells().keySet().stream().map(OutcomeTally.Cell::endSeconds).distinct())
        .hasSizeBetween(10, 25);
    assertThat(tally.cells().values().stream().mapToLong(OutcomeTally.Sum::count).sum())
        .isEqualTo(1_460);
  }

  /** Returns how many of 300 splits show an interval, and how many of those miss the true mean. */
  private static int[] intervals(double mean, ToDoubleFunction<SplittableRandom> outcome) {
    int[] counts = new int[2];
    for (int seed = 0; seed < 300; seed++) {
      SplittableRandom random = new SplittableRandom(seed);
      EvenSplit split = new EvenSplit();
      for (int i = 0; i < 4_000; i++) {
        split.report(random.nextBoolean() ? "new" : "old", outcome.applyAsDouble(random), 0, 0);
      }
      OutcomeJudge.Summary summary =
          OutcomeJudge.summary(split.recorder.take().orElseThrow(), true, 1).orElseThrow();
      Optional<Double> margin = summary.margin();
      counts[0] += margin.isPresent() ? 1 : 0;
      counts[1] +=
          margin.filter(half -> Math.abs(summary.mean() - mean) > half).isPresent() ? 1 : 0;
    }
    return counts;
  }

  @Test
  void an_interval_is_shown_only_for_outcomes_for_which_it_holds() {
    int[] clicks = intervals(0.05, random -> random.nextDouble() < 0.05 ? 1 : 0);
    assertThat(clicks[0]).isEqualTo(300);
    assertThat(clicks[1]).isLessThanOrEqualTo(15);

    assertThat(intervals(0.001, random -> random.nextDouble() < 0.001 ? 1 : 0)[0]).isZero();
    assertThat(intervals(6, random -> Math.pow(1 - random.nextDouble(), -1 / 1.2))[0]).isZero();
    ToDoubleFunction<SplittableRandom> revenue =
        random -> random.nextDouble() < 0.03 ? Math.exp(1.5 * random.nextGaussian()) : 0;
    assertThat(intervals(0.03 * Math.exp(1.125), revenue)[0]).isZero();
  }

  @Test
  void a_trend_over_the_steps_does_not_separate_equal_versions() {
    SplittableRandom random = new SplittableRandom(1);
    OutcomeRecorder recorder = new OutcomeRecorder("m", TRIAL, ReleaseOptions.defaults());
    for (int i = 0; i < 80_000; i++) {
      double share = SHARES[i / 20_000];
      String version = random.nextDouble(100) < share ? "new" : "old";
      double value = random.nextDouble() < 0.2 + 0.03 * (i / 20_000) ? 1 : 0;
      recorder.add(recorder.receipt(share, version, "", 0).orElseThrow(), value, 0);
    }
    OutcomeTally tally = recorder.take().orElseThrow();
    OutcomeJudge.Summary own = OutcomeJudge.summary(tally, true, 1).orElseThrow();
    OutcomeJudge.Summary stable = OutcomeJudge.summary(tally, false, 1).orElseThrow();
    double margins = own.margin().orElseThrow() + stable.margin().orElseThrow();

    assertThat(Math.abs(own.mean() - stable.mean())).isLessThan(margins);
    assertThat(tally.onTrial().mean() - tally.stable().mean()).as("pooled").isGreaterThan(margins);
  }
}
