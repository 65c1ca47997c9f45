package io.quorate.consensus.sharded;

import static org.assertj.core.api.Assertions.assertThat;

import io.quorate.core.mutation.Mutant;
import io.quorate.core.mutation.MutantLab;
import io.quorate.core.scale.Scale;
import java.nio.file.Path;
import java.util.List;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

@Tag("campaign")
class TransactionCampaignTest {
  private static final int MUTANT_SEEDS = 60;
  private static final String PACKAGE = "io.quorate.consensus.sharded.";

  @Test
  void transactions_are_strictly_serializable_whatever_fails() {
    double answers = Scale.mean(Scale.seeds(3, 50), TransactionCampaign::run);

    assertThat(answers).isGreaterThan(50);
  }

  static List<Mutant> mutants() {
    List<Mutant> mutants =
        List.of(
            new Mutant(
                "a write ignores the locks of transactions",
                PACKAGE + "ShardAccess",
                "shards.get(shard).transaction().ifAbsent(ShardKeyFormat.lock(key))",
                "shards.get(shard).transaction()",
                "both replaced the same value"),
            new Mutant(
                "a key that was only read is not locked",
                PACKAGE + "TransactionFootprint",
                "all.addAll(reads.keySet());",
                "",
                "no serial order"),
            new Mutant(
                "a verdict is forgotten before all shards have applied it",
                PACKAGE + "TwoPhaseCommit",
                "endAll(true).thenCompose(ended -> forget())",
                "forget().thenCompose(ended -> endAll(true))",
                "no serial order"),
            new Mutant(
                "a reader takes the old value of a committed transaction",
                PACKAGE + "ShardAccess",
                "if (!(mode instanceof Read.Linearizable)) {",
                "if (mode != null) {",
                "no serial order"),
            new Mutant(
                "reads are not checked a second time",
                PACKAGE + "TransactionCommitter",
                ": areCurrent(footprint);",
                ": CompletableFuture.completedFuture(true);",
                "no serial order"));
    return mutants;
  }

  @Test
  void known_bugs_of_transactions_are_found() {
    for (Mutant mutant : mutants()) {
      MutantLab lab = new MutantLab(mutant, Path.of("src/main/java"), "io.quorate.consensus.");

      assertThat(lab.firstFailureOf(TransactionCampaign.class, "run", MUTANT_SEEDS))
          .as(mutant.name())
          .isPresent();
    }
  }
}
