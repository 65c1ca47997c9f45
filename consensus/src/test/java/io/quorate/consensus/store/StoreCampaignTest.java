package io.quorate.consensus.store;

import static org.assertj.core.api.Assertions.assertThat;

import io.quorate.core.mutation.Mutant;
import io.quorate.core.mutation.MutantLab;
import io.quorate.core.scale.Scale;
import java.nio.file.Path;
import java.util.List;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/** Whole stores under seeded faults; {@link Soak} runs as many seeds as one likes. */
@Tag("campaign")
class StoreCampaignTest {
  private static final int MUTANT_SEEDS = 60;

  @Test
  void histories_are_linearizable_and_progress_returns_after_every_storm() {
    long operations = 0;
    long repairs = 0;
    long[] seeds = Scale.seeds(8, 100).toArray();
    for (long seed : seeds) {
      try (StoreCampaign campaign = Scale.get(seed, StoreCampaign::run)) {
        operations += campaign.operations();
        repairs += campaign.repairs();
      }
    }

    assertThat(operations).isGreaterThan(seeds.length * 100L);
    assertThat(repairs).isGreaterThanOrEqualTo(seeds.length / 30);
  }

  @Test
  void item_40_the_same_seed_takes_the_same_course() {
    try (StoreCampaign first = StoreCampaign.run(7);
        StoreCampaign second = StoreCampaign.run(7)) {
      assertThat(second.events()).isEqualTo(first.events());
      assertThat(second.digest()).isEqualTo(first.digest());
    }
  }

  @Test
  void item_40_another_seed_takes_another_course() {
    try (StoreCampaign first = StoreCampaign.run(7);
        StoreCampaign other = StoreCampaign.run(8)) {
      assertThat(other.digest()).isNotEqualTo(first.digest());
    }
  }

  @Test
  void clients_outside_notice_no_loss_when_the_cluster_is_created_again() {
    double answers = Scale.mean(Scale.seeds(6, 100), RebuiltCampaign::run);

    assertThat(answers).isGreaterThan(100);
  }

  static List<Mutant> mutants() {
    List<Mutant> mutants =
        List.of(
            new Mutant(
                "the commands of all clients are numbered from 1",
                "io.quorate.consensus.raft.client.FirstSequenceGenerator",
                "return random.nextLong(1, BOUND);",
                "return 1;",
                "linearizability of"),
            new Mutant(
                "a watcher does not say to which log its position belongs",
                "io.quorate.consensus.store.access.RemoteWatch",
                "StoreQueryCodec.watch(header, logId, next, filter)",
                "StoreQueryCodec.watch(header, -1, next, filter)",
                "a watcher outside knows"));
    return mutants;
  }

  @Test
  void known_bugs_with_clients_of_a_former_cluster_are_found() {
    for (Mutant mutant : mutants()) {
      MutantLab lab = new MutantLab(mutant, Path.of("src/main/java"), "io.quorate.consensus.");

      assertThat(lab.firstFailureOf(RebuiltCampaign.class, "run", MUTANT_SEEDS))
          .as(mutant.name())
          .isPresent();
    }
  }
}
