package io.quorate.core.scale;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatIllegalArgumentException;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import java.util.Properties;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

class ScaleTest {
  private final Properties original = System.getProperties();

  @BeforeEach
  void useDefaults() {
    Properties copy = new Properties();
    copy.putAll(original);
    copy.remove("test.scale");
    copy.remove("test.seed");
    System.setProperties(copy);
  }

  @AfterEach
  void restore() {
    System.setProperties(original);
  }

  @Test
  void a_small_run_has_fixed_seeds_only() {
    assertThat(Scale.seeds(10, 3, 8)).containsExactly(10L, 11L, 12L);
  }

  @Test
  void a_full_run_has_more_fixed_seeds_and_then_fresh_ones() {
    System.setProperty("test.scale", "full");

    long[] seeds = Scale.seeds(3, 8).toArray();

    assertThat(seeds).hasSize(10).startsWith(1, 2, 3, 4, 5, 6, 7, 8);
    assertThat(seeds[8]).isBetween(1_000_000L, (long) Integer.MAX_VALUE);
  }

  @Test
  void chosen_seeds_replace_all_others() {
    System.setProperty("test.scale", "full");
    System.setProperty("test.seed", "41..43");

    assertThat(Scale.seeds(3, 8)).containsExactly(41L, 42L, 43L);
    assertThat(Scale.mean(Scale.seeds(3, 8), seed -> seed)).isEqualTo(42);
  }

  @Test
  void a_failure_names_the_command_that_repeats_it() {
    assertThatThrownBy(() -> Scale.forEachSeed(3, 8, seed -> assertThat(seed).isNotEqualTo(2)))
        .hasMessageContainingAll("-pl core ", "-Dtest=ScaleTest ", "-Dtest.seed=2 ");
  }

  @ParameterizedTest
  @ValueSource(strings = {"", "x", "5..4", "-1", "1..2..3"})
  void a_malformed_seed_is_refused(String seed) {
    System.setProperty("test.seed", seed);

    assertThatIllegalArgumentException()
        .isThrownBy(() -> Scale.seeds(3, 8))
        .withMessageContainingAll("test.seed", "'" + seed + "'");
  }

  @Test
  void an_unknown_scale_is_refused() {
    System.setProperty("test.scale", "large");

    assertThatIllegalArgumentException()
        .isThrownBy(Scale::isFull)
        .withMessageContainingAll("test.scale", "large");
  }
}
