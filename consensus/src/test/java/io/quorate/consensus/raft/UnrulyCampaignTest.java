package io.quorate.consensus.raft;

import static org.assertj.core.api.Assertions.assertThat;

import io.quorate.core.mutation.Mutant;
import io.quorate.core.mutation.MutantLab;
import io.quorate.core.scale.Scale;
import java.nio.file.Path;
import java.util.List;
import java.util.stream.Stream;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/**
 * Users' code that fails at random. The campaign must also detect known bugs in the handling of
 * such failures.
 */
@Tag("campaign")
class UnrulyCampaignTest {
  private static final int MUTANT_SEEDS = 60;
  private static final String HERE = "io.quorate.consensus.";

  /** The comparison of replicas repairs this bug's damage, so the campaign rarely notices it. */
  private static final Mutant ERROR_AS_ANSWER =
      new Mutant(
          "an error is taken for an answer (sofa-jraft 366)",
          HERE + "raft.apply.StateMachineInvoker",
          "    } catch (RuntimeException e) {\n      return failed(index, e);\n",
          "    } catch (Throwable e) {\n      return failed(index, new RuntimeException(e));\n");

  private static final List<Mutant> MUTANTS =
      List.of(
          new Mutant(
              "a command that failed is not remembered, and applied again when it is repeated",
              HERE + "raft.apply.StateMachineInvoker",
              "      if (entry.session != 0) {",
              "      if (entry.session != 0 && !(outcome instanceof ClientSessionTable.Failure)) {",
              "was applied twice"),
          new Mutant(
              "a command that throws stops its replica (adjoint-io/raft 90)",
              HERE + "raft.apply.StateMachineInvoker",
              "    } catch (RuntimeException e) {\n      return failed(index, e);\n",
              "    } catch (RuntimeException e) {\n      throw new Accident(e);\n",
              "not within"),
          new Mutant(
              "a result that cannot be written is taken for a refusal",
              HERE + "raft.client.ForwardedBatchCodec",
              "new IndeterminateException(\n"
                  + "                    \"applied, but the codec cannot write its result: \"",
              "new RefusedException(\n"
                  + "                    \"applied, but the codec cannot write its result: \"",
              "was refused and is applied"));

  @Test
  void a_group_outlives_what_its_users_hand_in() {
    double commands = Scale.mean(Scale.seeds(8, 100), UnrulyCampaign::run);

    assertThat(commands).isGreaterThan(100);
  }

  @Test
  void known_bugs_are_found() {
    for (Mutant mutant : MUTANTS) {
      MutantLab lab = new MutantLab(mutant, Path.of("src/main/java"), HERE);

      assertThat(lab.firstFailureOf(UnrulyCampaign.class, "run", MUTANT_SEEDS))
          .as(mutant.name())
          .isPresent();
    }
  }

  @Test
  void an_error_that_is_taken_for_an_answer_is_found_by_the_test_of_such_errors() {
    MutantLab lab = new MutantLab(ERROR_AS_ANSWER, Path.of("src/main/java"), HERE);

    assertThat(
            lab.failureOf(
                ContainmentTest.class,
                "an_accident_of_one_replica_stops_that_one_alone_and_a_leader_hands_over"))
        .get()
        .asString()
        .contains("the state machine has stopped");
  }

  static List<Mutant> mutants() {
    return Stream.concat(MUTANTS.stream(), Stream.of(ERROR_AS_ANSWER)).toList();
  }
}
