package io.quorate.replication.training;

import static org.assertj.core.api.Assertions.assertThat;

import io.quorate.core.mutation.Mutant;
import io.quorate.core.mutation.MutantLab;
import io.quorate.core.scale.Scale;
import java.nio.file.Path;
import java.util.List;
import java.util.Optional;
import java.util.stream.Stream;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.MethodSource;

/** Bugs that are put into the reduction among workers must be found by its campaign. */
@Tag("campaign")
class ReductionMutantsTest {
  private static final String PACKAGE = "io.quorate.replication.training.";

  static List<Mutant> mutants() {
    return Stream.concat(bugs(), bugsOfPhases()).toList();
  }

  static Stream<Mutant> bugs() {
    return Stream.of(
        bug(
            "the workers add in another order than the master",
            "node.WorkerReplica",
            "new Sums(round, task.chained())",
            "new Sums(round, true)",
            "bits of the model"),
        bug(
            "a worker's own sums are not rounded to bf16",
            "core.ShardSumTree",
            "BFloat16Codec.round(sum[i]) + BFloat16Codec.round(sibling[i])",
            "sum[i] + sibling[i]",
            "bits of the model"),
        bug(
            "the sum is used before its last segment",
            "node.SumExchange",
            "summed.nextClearBit(0) == segments",
            "summed.nextClearBit(0) >= segments - 1 && parts.isEmpty() || summed.nextClearBit(0) =="
                + " segments",
            "bits of the model"),
        bug(
            "the master does not take over from workers that are parted",
            "core.ExchangeBackoff",
            "return pauseSteps < 0;",
            "return true;",
            "not within"));
  }

  /** One bug for each phase of a step. */
  static Stream<Mutant> bugsOfPhases() {
    return Stream.of(
        bug(
            "the shard of a worker that is lost in its gradient stays assigned",
            "core.LockStepScheduler",
            "assignments.abandon(worker);",
            "",
            "not within"),
        bug(
            "an exchange counts although a member has frozen in it",
            "core.ArrayScheduler",
            "repeat(SLOW, nowNanos);",
            "gathered(new MasterCore.Gathered(round, nowNanos));",
            "bits of the model"),
        bug(
            "a worker that has missed a commit keeps its parameters",
            "node.SharedModel",
            "this.version == version",
            "(this.version == version || (slots.length > 0 && this.version < version))",
            "bits of the model"),
        bug(
            "a state counts although its fetch has failed",
            "node.MasterLink",
            "fetch(version, 1 + slot, slots[slot])",
            "fetch(version + 1, 1 + slot, slots[slot]).exceptionally(failure -> room)",
            "bits of the model"));
  }

  private static Mutant bug(
      String name, String type, String original, String replacement, String check) {
    return new Mutant(name, PACKAGE + type, original, replacement, check);
  }

  private static Optional<String> complaint(Mutant mutant, Class<?> campaign, int seeds) {
    return new MutantLab(mutant, Path.of("src/main/java"), PACKAGE)
        .firstFailureOf(campaign, "run", seeds);
  }

  @ParameterizedTest
  @MethodSource("bugs")
  void a_known_bug_is_caught(Mutant bug) {
    assertThat(complaint(bug, ReductionCampaign.class, 40)).isPresent();
  }

  @ParameterizedTest
  @MethodSource("bugsOfPhases")
  void a_known_bug_of_a_phase_is_caught(Mutant bug) {
    assertThat(complaint(bug, StepPhaseCampaign.class, StepPhaseCampaign.CASES)).isPresent();
  }

  @Test
  void the_unchanged_sources_pass() {
    assertThat(
            complaint(
                bug(
                    "none",
                    "core.AllReduceMembership",
                    "final class AllReduceMembership",
                    "final class AllReduceMembership",
                    ""),
                ReductionCampaign.class,
                Scale.of(1, 5)))
        .isEmpty();
  }
}
