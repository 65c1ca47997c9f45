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
    return bugs().toList();
  }

  static Stream<Mutant> bugs() {
    return Stream.of(
        bug(
            "an owner adds its own shards first",
            "node.AllReducePeerService",
            "parts.add(\n",
            "parts.add(holder.equals(sender.self()) ? 0 : shard,\n",
            "bits of the model"),
        bug(
            "a segment is relayed before it has arrived",
            "node.SharedModel",
            "CompletableFuture.anyOf(relayed(from), arrived)",
            "CompletableFuture.completedFuture(null)",
            "bits of the model"),
        bug(
            "a held result shares the array of the next",
            "node.WorkerLane",
            "result::copy",
            "() -> result",
            "bits of the model"),
        bug(
            "the results of a lost worker still count",
            "core.LockStepScheduler",
            "assignments.reopen(worker);",
            "",
            "the master failed"),
        bug(
            "the sum is used before its last segment",
            "node.GradientSumFetch",
            "--missing == 0",
            "--missing == 1",
            "bits of the model"),
        bug(
            "a segment has the scales of the first blocks",
            "codec.HalfCodec",
            "2 * entries + from / BLOCK",
            "2 * entries",
            "bits of the model"),
        bug(
            "the segments of a failed gathering stay in the sum",
            "core.LockStepScheduler",
            "reduction++; assignments.recall(nowNanos);",
            "assignments.recall(nowNanos);",
            "bits of the model"),
        bug(
            "the master does not take over from workers that are parted",
            "core.LockStepScheduler",
            "stopGather(); phase = Phase.SENDING;",
            "if (phase == Phase.GATHERING) { return; } phase = Phase.SENDING;",
            "not within"));
  }

  private static Mutant bug(
      String name, String type, String original, String replacement, String check) {
    return new Mutant(name, PACKAGE + type, original, replacement, check);
  }

  private static Optional<String> complaint(Mutant mutant, int seeds) {
    return new MutantLab(mutant, Path.of("src/main/java"), PACKAGE)
        .firstFailureOf(ReductionCampaign.class, "run", seeds);
  }

  @ParameterizedTest
  @MethodSource("bugs")
  void a_known_bug_is_caught(Mutant bug) {
    assertThat(complaint(bug, 40)).isPresent();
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
                Scale.of(1, 5)))
        .isEmpty();
  }
}
