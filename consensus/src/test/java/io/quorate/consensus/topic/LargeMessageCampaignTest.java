package io.quorate.consensus.topic;

import static org.assertj.core.api.Assertions.assertThat;

import io.quorate.consensus.topic.LargeMessageCampaign.Counts;
import io.quorate.core.mutation.Mutant;
import io.quorate.core.mutation.MutantLab;
import io.quorate.core.scale.Scale;
import java.nio.file.Path;
import java.util.List;
import java.util.Optional;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.MethodSource;

/** Large messages in the files of the log under seeded faults, and bugs that must be found. */
@Tag("campaign")
class LargeMessageCampaignTest {
  private static final String CONSENSUS = "io.quorate.consensus.";
  private static final String FILES = "io.quorate.core.lsm.";
  private static final String BUS = "io.quorate.core.pubsub.";

  @Test
  void each_node_delivers_each_acknowledged_message_whole_after_every_storm() {
    Counts all =
        Scale.seeds(4, 200)
            .mapToObj(seed -> Scale.get(seed, LargeMessageCampaign::run))
            .reduce(Counts::plus)
            .orElseThrow();

    System.out.println(all);
    assertThat(
            List.of(
                all.acknowledged(), all.inFiles(), all.inLog(), all.restored(), all.truncated()))
        .as("%s", all)
        .allMatch(count -> count > 0);
  }

  static List<Mutant> mutants() {
    return List.of(
        new Mutant(
            "the log refers to a batch that is not synced",
            FILES + "BatchFile",
            "end += batch.length(); } file.force(true);",
            "end += batch.length(); }",
            "damage on"),
        new Mutant(
            "the name of a batch file is not synced",
            FILES + "BatchFile",
            "storage.syncDirectory(directory);",
            "",
            "the file is missing"),
        new Mutant(
            "a start deletes the batch files of the log",
            FILES + "BatchFiles",
            "folder.suspendDeletion();",
            "",
            "the file is missing"),
        new Mutant(
            "a message is looked for at the start of its batch",
            FILES + "BatchFiles",
            "return position + index - from;",
            "return position;",
            "do not match their checksum"));
  }

  @ParameterizedTest
  @MethodSource("mutants")
  void the_campaign_finds_the_bug(Mutant bug) {
    MutantLab lab = new MutantLab(bug, Path.of("../core/src/main/java"), CONSENSUS, FILES, BUS);

    Optional<String> complaint =
        lab.firstFailureOf(
            LargeMessageCampaign.class, "run", 30, words -> words.contains(bug.check()));

    assertThat(complaint).get().asString().contains(bug.check());
  }
}
