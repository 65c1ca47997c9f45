package io.quorate.models;

import static org.assertj.core.api.Assertions.assertThat;

import io.quorate.models.core.CanaryJudge;
import io.quorate.models.core.TrialId;
import io.quorate.models.core.TrialTally;
import io.quorate.resilience.Verdict;
import io.quorate.resilience.serving.Signature;
import io.quorate.resilience.serving.Tensor;
import java.util.Arrays;
import java.util.Collections;
import java.util.List;
import java.util.Optional;
import java.util.OptionalLong;
import java.util.Random;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;

class CanaryJudgeTest {
  /** Reads ports such as {@code x:FP32:-1:4}; one without dimensions has an unknown rank. */
  private static List<Signature.Port> ports(String text) {
    return Arrays.stream(text.split(" "))
        .map(port -> port.split(":", -1))
        .map(parts ->
            new Signature.Port(
                parts[0],
                Tensor.Type.valueOf(parts[1]),
                Arrays.stream(parts).skip(2).map(Long::valueOf).toList(),
                parts.length > 2))
        .toList();
  }

  @ParameterizedTest
  @CsvSource(
      delimiter = '|',
      value = {
        "x:FP32:1:4 | y:FP32:1 |",
        "x:FP32:-1:4 | y:FP32:-1 z:INT64:1 |",
        "x:FP32 | y:FP32 |",
        "x:FP32:1:5 | y:FP32:1 | its input x is FP32 [1, 5] instead of FP32 [1, 4]",
        "x:FP32:1:4 w:FP32:1 | y:FP32:1 | it has the inputs [w, x] instead of [x]",
        "x:FP32:1:4 | y:FP64:1 | its output y is FP64 [1] instead of FP32 [1]",
        "x:FP32:1:4 | y:FP32:1:1 | its output y is FP32 [1, 1] instead of FP32 [1]"
      })
  void only_a_signature_that_could_break_a_caller_differs(
      String inputs, String outputs, String difference) {
    Signature stable = new Signature("test", ports("x:FP32:1:4"), ports("y:FP32:1"));
    assertThat(
            CanaryJudge.difference(stable, new Signature("other", ports(inputs), ports(outputs))))
        .isEqualTo(Optional.ofNullable(difference));
  }

  private static Signature classifier(String classes) {
    List<String> names = classes == null ? List.of() : List.of(classes.split(" "));
    return new Signature(
        "test", ports("x:FP32:1"), List.of(ports("y:FP32:-1:-1").get(0).withClasses(names)));
  }

  @ParameterizedTest
  @CsvSource({
    "fraud ok, fraud ok,",
    "fraud ok, ,",
    ", fraud ok,",
    "fraud ok, ok suspect, its output y has the class .ok. instead of .fraud. in column 0",
    "fraud ok, fraud ok unsure, its output y has 3 classes instead of 2"
  })
  void known_classes_must_keep_their_columns(String stable, String next, String difference) {
    assertThat(CanaryJudge.difference(classifier(stable), classifier(next)).orElse(""))
        .matches(difference == null ? "" : difference);
  }

  @ParameterizedTest
  @CsvSource({"0.5, 0, 10", "0.7, 950, 1000"})
  void judging_after_each_pair_keeps_the_stated_odds(double shareLost, int fewest, int most) {
    Random random = new Random(1);
    int rolledBack = 0;
    for (int version = 0; version < 1_000; version++) {
      TrialTally tally = TrialTally.NONE;
      for (int pair = 0; pair < 200 && CanaryJudge.objection(tally, 100).isEmpty(); pair++) {
        tally =
            tally
                .plus(TrialTally.Count.PAIRS, 1)
                .plus(
                    random.nextDouble() < shareLost
                        ? TrialTally.Count.FAILED_ALONE
                        : TrialTally.Count.STABLE_FAILED_ALONE,
                    1);
      }
      rolledBack += CanaryJudge.objection(tally, 100).isPresent() ? 1 : 0;
    }
    assertThat(rolledBack).isBetween(fewest, most);
  }

  @ParameterizedTest
  @ValueSource(booleans = {true, false})
  void timeouts_without_a_stable_version_count_unless_the_version_has_answered(
      boolean hasAnswered) {
    ReplicaTrial trial =
        new ReplicaTrial("m", new TrialId(1, "2", "1"), ReleaseOptions.defaults(), null, 0);
    trial.countUnpaired(ending(hasAnswered ? Verdict.ANSWERED : Verdict.TIMED_OUT));
    Collections.nCopies(50, ending(Verdict.TIMED_OUT)).forEach(trial::countUnpaired);
    assertThat(CanaryJudge.objection(trial.tally(), CanaryJudge.ODDS).isEmpty())
        .isEqualTo(hasAnswered);
  }

  private static ReplicaTrial.Outcome ending(Verdict verdict) {
    return new ReplicaTrial.Outcome(verdict, 0, OptionalLong.empty(), 0, Optional.empty());
  }
}
