package io.quorate.consensus.store;

import static org.assertj.core.api.Assertions.assertThat;

import io.quorate.core.mutation.Mutant;
import io.quorate.core.mutation.MutantLab;
import java.nio.file.Path;
import java.util.List;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.MethodSource;

/** Breaks each rule of additions and of lock handovers: a scenario must find the broken promise. */
@Tag("campaign")
class ContentionMutantTest {
  private static final String CONSENSUS = "io.quorate.consensus.";
  private static final String STORE = CONSENSUS + "store.";

  private record Bug(Mutant mutant, Class<?> test, String scenario, String complaint) {
    @Override
    public String toString() {
      return mutant.name();
    }
  }

  static List<Bug> bugs() {
    return List.of(
        new Bug(
            new Mutant(
                "each addition takes a turn",
                STORE + "SharedCounter",
                "!access.allowsAdditions()",
                "true"),
            ContendedCounterTest.class,
            "withManyCounters",
            "answers to additions"),
        new Bug(
            new Mutant(
                "an addition ignores its range",
                STORE + "state.CounterAddition",
                "before < lowest || before > highest",
                "lowest > highest"),
            ContendedCounterTest.class,
            "overflowing",
            "sum at the limit"),
        new Bug(
            new Mutant(
                "a takeover hides the release from watchers",
                STORE + "lease.LeaseWriter",
                "List.of(new StoreMutation(change.key(), null, 0), change)",
                "List.of(change)"),
            LockHandoverTest.class,
            "contending",
            "writes and deletions"),
        new Bug(
            new Mutant(
                "an unused handover counts as a deletion",
                STORE + "state.WaitQueues",
                "grant.ended.accept(false)",
                "grant.ended.accept(true)"),
            LockHandoverTest.class,
            "withoutSuccessor",
            "released lock"),
        new Bug(
            new Mutant(
                "a handover overtakes the writes of the holder",
                STORE + "lease.LeaseRenewal",
                "&& !access.hasPendingCommands()",
                ""),
            LockHandoverTest.class,
            "afterWrites",
            "after the guarded writes"),
        new Bug(
            new Mutant(
                "a successor replaces any value",
                STORE + "lease.LeaseWriter",
                "KeyCondition.Kind.VERSION, released.version()",
                "KeyCondition.Kind.PRESENT, 0"),
            LockHandoverTest.class,
            "withLateSuccessor",
            "second holder"));
  }

  @ParameterizedTest
  @MethodSource("bugs")
  void the_scenario_finds(Bug bug) {
    MutantLab laboratory = new MutantLab(bug.mutant(), Path.of("src/main/java"), CONSENSUS);

    assertThat(
            laboratory.firstFailureOf(
                bug.test(), bug.scenario(), 3, failure -> failure.contains(bug.complaint())))
        .get()
        .asString()
        .contains(bug.complaint());
  }

  static List<Mutant> mutants() {
    return bugs().stream().map(Bug::mutant).toList();
  }
}
