package io.quorate.replication.training;

import static org.assertj.core.api.Assertions.assertThat;

import io.quorate.core.mutation.InjectedBugs;
import io.quorate.core.mutation.Mutant;
import java.util.List;
import org.junit.jupiter.api.Test;

/** Reports injected bugs that no longer match the sources, without running their campaigns. */
class InjectedBugsTest {
  @Test
  void the_text_of_every_injected_bug_occurs_exactly_once() {
    List<Mutant> mutants = InjectedBugs.ofModule();

    assertThat(mutants).isNotEmpty();
    assertThat(InjectedBugs.stale(mutants)).isEmpty();
    assertThat(InjectedBugs.unusedSeeds(mutants)).isEmpty();
  }
}
