package io.quorate.replication.parameters;

import static org.assertj.core.api.Assertions.assertThat;

import io.quorate.core.mutation.Mutant;
import io.quorate.core.mutation.MutantLab;
import io.quorate.core.scale.Scale;
import java.nio.file.Path;
import java.util.List;
import java.util.stream.Stream;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.MethodSource;

/**
 * The campaign, or a test of a rule, must detect each of several typical bugs, injected one by one.
 */
@Tag("campaign")
class ParameterMutantsTest {
  private static final int SEEDS = 2_500;
  private static final String PACKAGE = "io.quorate.replication.parameters.";

  static Stream<Mutant> bugs() {
    return Stream.of(
        bug(
            "an update is applied twice",
            "rows.RowSlot",
            "    if (at < clocks[shard]) {",
            "    if (false) {",
            "was used"),
        bug(
            "a row is lost in a move: the old owner goes on taking gradients",
            "rows.RowServer",
            "      slot.fence(copy.epoch());\n",
            "",
            "was used"),
        bug(
            "gradients that wait are lost in a move",
            "rows.RowSlot",
            "    waiting.putAll(taken);\n",
            "",
            "not done after"),
        bug(
            "a stale version is served: changes do not reach the cache",
            "rows.SlotRowReader",
            "      if (!same) {",
            "      if (false) {",
            "was served as"),
        bug(
            "a lookup mixes two versions",
            "node.RowVersionReader",
            "    late.forEach(row -> cache.remove((int) row[0], row[1]));\n",
            "",
            "was served as"),
        bug(
            "the result is handed in before all copies have it",
            "node.RowClient",
            "--open[slot] == 0",
            "(open[slot] = open[slot] > 0 ? 0 : -1) == 0",
            "was used"),
        bug(
            "the checkpoint exists before its rows do",
            "node.JointCheckpointStore",
            "    return leader\n        .snapshot(snapshot)\n",
            "    leader.snapshot(snapshot);\n"
                + "    return CompletableFuture.<Void>completedFuture(null)\n",
            "rows did not come in time"),
        bug(
            "the bound on staleness is not checked",
            "rows.RowServer",
            "slot.lowestClock() >= step - job.bound",
            "true",
            "rows_beyond_the_bound_on_staleness_must_wait"),
        bug(
            "a copy counts that others have gone on without",
            "core.SlotLeaderCore",
            "status.complete().get(slot) && gained[slot] <= status.epoch()",
            "status.complete().get(slot)",
            "a_copy_from_before_its_node_became_an_owner_does_not_count"),
        bug(
            "state is cut at another moment than values",
            "rows.VersionedSlotTable",
            "    boolean kept = former == null || former.get(key) != RowKeyIndex.ABSENT;",
            "    boolean kept = true;",
            "was served as"));
  }

  private static Mutant bug(
      String name, String type, String original, String replacement, String check) {
    return new Mutant(name, PACKAGE + type, original, replacement, check);
  }

  private static MutantLab lab(Mutant mutant) {
    return new MutantLab(mutant, Path.of("src/main/java"), PACKAGE);
  }

  @ParameterizedTest
  @MethodSource("bugs")
  void a_known_bug_is_caught(Mutant bug) {
    MutantLab lab = lab(bug);

    assertThat(
            lab.firstFailureOf(SlotRulesTest.class)
                .or(() -> lab.firstFailureOf(ParameterCampaign.class, "run", SEEDS)))
        .isPresent();
  }

  @Test
  void the_unchanged_sources_pass_what_finds_the_bugs() {
    Mutant none = bug("none", "rows.RowSlot", "final class RowSlot {", "final class RowSlot {", "");

    assertThat(lab(none).firstFailureOf(ParameterCampaign.class, "run", Scale.of(2, 30))).isEmpty();
  }

  static List<Mutant> mutants() {
    return bugs().toList();
  }
}
