package io.quorate.models;

import static org.assertj.core.api.Assertions.assertThat;

import io.quorate.models.core.OutcomeJudge;
import io.quorate.models.core.OutcomeTally;
import io.quorate.models.core.TrialId;
import java.util.ArrayList;
import java.util.List;
import java.util.SplittableRandom;
import java.util.stream.IntStream;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.EnumSource;

/** Simulates the answers and outcomes of releases, and judges each release in every round. */
@Tag("slow")
class OutcomeJudgeTest {
  private static final TrialId TRIAL = new TrialId(1, "new", "old");
  private static final double[] SHARES = {5, 25, 50, 100};
  private static final int ROUNDS_PER_STEP = 10;
  private static final int CALLS_PER_ROUND = 100;
  private static final int LONGEST_DELAY = 15;
  private static final long ROUND_MILLIS = 60_000;

  /** Outcomes are 0 or 1, and are delayed at random, unless stated otherwise. */
  enum Traffic {
    PLAIN,
    RARE_CLICKS,
    CLICKS_COME_FIRST,
    CLICKS_COME_LAST,
    NIGHT_FALLS,
    ONE_USER_REPEATS,
    REPORTS_ARE_RETRIED,
    HEAVY_TAIL
  }

  private record Pending(OutcomeReceipt receipt, double value) {}

  /** Returns whether the release is rolled back. The version loses {@code loss} of 85 points. */
  private static boolean isRolledBack(long seed, Traffic traffic, double loss) {
    SplittableRandom random = new SplittableRandom(seed);
    OutcomeRecorder recorder = new OutcomeRecorder("m", TRIAL, ReleaseOptions.defaults());
    OutcomeTally tally = OutcomeTally.NONE;
    int rounds = SHARES.length * ROUNDS_PER_STEP;
    List<List<Pending>> due = new ArrayList<>();
    IntStream.rangeClosed(0, rounds + LONGEST_DELAY).forEach(round -> due.add(new ArrayList<>()));
    for (int round = 0; round < due.size(); round++) {
      for (int call = 0; call < CALLS_PER_ROUND && round < rounds; call++) {
        double share = SHARES[round / ROUNDS_PER_STEP];
        boolean isRepeater = traffic == Traffic.ONE_USER_REPEATS && call % 4 == 0;
        int user = isRepeater ? 0 : 1 + random.nextInt(1_000_000);
        boolean isNew = isRepeater || random.nextDouble(100) < share;
        double rate = (traffic == Traffic.RARE_CLICKS ? 0.03 : 0.85) - (isNew ? loss / 100 : 0);
        rate *= traffic == Traffic.NIGHT_FALLS ? 1 - 0.5 * round / rounds : 1;
        double value = !isRepeater && random.nextDouble() < rate ? 1 : 0;
        int delay =
            switch (traffic) {
              case CLICKS_COME_FIRST -> value > 0 ? 0 : LONGEST_DELAY;
              case CLICKS_COME_LAST -> value > 0 ? LONGEST_DELAY : 0;
              default -> random.nextInt(LONGEST_DELAY);
            };
        value *= traffic == Traffic.HEAVY_TAIL ? Math.pow(1 - random.nextDouble(), -1 / 1.2) : 1;
        OutcomeReceipt receipt =
            recorder
                .receipt(share, isNew ? "new" : "old", "user " + user, round * ROUND_MILLIS)
                .orElseThrow();
        recorder.answered(receipt);
        int copies = traffic == Traffic.REPORTS_ARE_RETRIED ? 1 + random.nextInt(5) : 1;
        for (int copy = 0; copy < copies; copy++) {
          due.get(round + delay).add(new Pending(receipt, value));
        }
      }
      for (Pending outcome : due.get(round)) {
        recorder.add(outcome.receipt, outcome.value, round * ROUND_MILLIS);
      }
      long nowSeconds = round * ROUND_MILLIS / 1_000 + 1;
      tally = tally.plus(recorder.take().orElse(OutcomeTally.NONE), nowSeconds);
      if (OutcomeJudge.objection(tally, nowSeconds).isPresent()) {
        return true;
      }
    }
    return false;
  }

  private static long rollbacks(int releases, Traffic traffic, double loss) {
    return IntStream.range(0, releases)
        .filter(seed -> isRolledBack(1_000L * traffic.ordinal() + seed, traffic, loss))
        .count();
  }

  /** Together, these are 1,000 releases. */
  @ParameterizedTest
  @EnumSource
  void at_most_one_in_a_hundred_equal_versions_is_rolled_back(Traffic traffic) {
    long rolledBack = rollbacks(125, traffic, 0);
    System.out.println(traffic + ": " + rolledBack + " of 125 equal versions rolled back");

    assertThat(rolledBack).isLessThanOrEqualTo(1);
  }

  @ParameterizedTest
  @EnumSource(
      mode = EnumSource.Mode.EXCLUDE,
      names = {"RARE_CLICKS", "HEAVY_TAIL", "ONE_USER_REPEATS"})
  void a_much_worse_version_is_rolled_back_in_the_same_traffic(Traffic traffic) {
    assertThat(rollbacks(10, traffic, 40)).isEqualTo(10);
  }

  private static OutcomeTally evenSplit(long seed, int outcomesOfEach, double loss) {
    SplittableRandom random = new SplittableRandom(seed);
    OutcomeRecorder recorder = new OutcomeRecorder("m", TRIAL, ReleaseOptions.defaults());
    for (int i = 0; i < 2 * outcomesOfEach; i++) {
      OutcomeReceipt receipt =
          recorder.receipt(50, i % 2 == 0 ? "new" : "old", "user " + i, 0).orElseThrow();
      recorder.add(receipt, random.nextDouble(100) < 85 - (i % 2 == 0 ? loss : 0) ? 1 : 0, 0);
    }
    return recorder.take().orElseThrow();
  }

  /** Outcomes are 1 or -1. Both versions get 55 % of ones during the step. */
  private static OutcomeTally thumbs(double laterPercent) {
    SplittableRandom random = new SplittableRandom(1);
    OutcomeRecorder recorder = new OutcomeRecorder("m", TRIAL, ReleaseOptions.defaults());
    for (int i = 0; i < 200_000; i++) {
      boolean isStep = i < 100_000;
      String version = isStep && i % 20 > 0 ? "old" : "new";
      OutcomeReceipt receipt =
          recorder.receipt(isStep ? 5 : 100, version, "user " + i, 0).orElseThrow();
      recorder.add(receipt, random.nextDouble(100) < (isStep ? 55 : laterPercent) ? 1 : -1, 0);
    }
    return recorder.take().orElseThrow();
  }

  @Test
  void outcomes_of_both_signs_may_drift_after_the_steps_but_not_collapse() {
    assertThat(OutcomeJudge.objection(thumbs(50), 1)).isEmpty();
    assertThat(OutcomeJudge.objection(thumbs(10), 1)).isPresent();
  }

  @Test
  void six_thousand_outcomes_of_each_version_detect_a_loss_of_five_points() {
    long detected =
        IntStream.range(0, 100)
            .filter(seed -> OutcomeJudge.objection(evenSplit(seed, 6_000, 5), 1).isPresent())
            .count();
    System.out.println(detected + " of 100 losses detected");

    assertThat(detected).isGreaterThanOrEqualTo(90);
  }

  @Test
  void the_interval_contains_the_true_mean_in_about_95_of_100_splits() {
    long covered =
        IntStream.range(0, 500)
            .mapToObj(seed -> OutcomeJudge.summary(evenSplit(seed, 500, 0), true, 1).orElseThrow())
            .filter(own -> Math.abs(own.mean() - 0.85) <= own.margin().orElseThrow())
            .count();

    assertThat(covered).isBetween(460L, 493L);
  }
}
