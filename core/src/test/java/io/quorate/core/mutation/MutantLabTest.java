package io.quorate.core.mutation;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.quorate.core.NodeId;
import io.quorate.core.sim.SimNode;
import java.nio.file.Path;
import java.util.List;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

@Tag("slow")
class MutantLabTest {
  @Test
  void a_failure_counts_only_if_the_bug_causes_it() {

    MutantLab lab = new MutantLab(mutants(), Path.of("src/main/java"), "io.quorate.core.");

    assertThat(lab.firstFailureOf(MutantLabTest.class, "checkPort", 1))
        .get()
        .asString()
        .contains("the port");
    assertThatThrownBy(() -> lab.firstFailureOf(MutantLabTest.class, "failAlways", 1))
        .hasMessageContaining("seed 1 also fails without the bug");
  }

  @Test
  void a_failure_of_another_check_does_not_count() {
    Mutant bug = mutants().get(0);
    Mutant named =
        new Mutant(bug.name(), bug.type(), bug.original(), bug.replacement(), "the host");
    MutantLab lab = new MutantLab(named, Path.of("src/main/java"), "io.quorate.core.");

    assertThat(lab.firstFailureOf(MutantLabTest.class, "checkPort", 1)).isEmpty();
  }

  static List<Mutant> mutants() {
    return List.of(
        new Mutant(
            "the port is wrong",
            "io.quorate.core.sim.SimNode",
            "id.value(), PORT",
            "id.value(), 1"));
  }

  static void checkPort(long seed) {
    assertThat(SimNode.addressOf(NodeId.of("n" + seed)).port()).as("the port").isGreaterThan(1);
  }

  static void failAlways(long seed) {
    throw new IllegalArgumentException("the campaign cannot start seed " + seed);
  }
}
