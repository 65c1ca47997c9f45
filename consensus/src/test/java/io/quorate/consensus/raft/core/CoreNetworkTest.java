package io.quorate.consensus.raft.core;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.quorate.core.scale.Scale;
import java.util.SplittableRandom;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/** Seeded storms over networks of pure cores; the invariants are checked after every step. */
@Tag("campaign")
class CoreNetworkTest {
  private static final int EVENTS = 4_000;

  @Test
  void invariants_hold_under_every_storm_and_progress_returns_with_fair_weather() {
    long writes = 0;
    long reads = 0;
    int elections = 0;
    int losses = 0;
    long[] seeds = Scale.seeds(30, 500).toArray();
    for (long seed : seeds) {
      CoreNetwork network = Scale.get(seed, CoreNetworkTest::run);
      writes += network.writes;
      reads += network.reads;
      elections += network.elections;
      losses += network.losses;
    }

    assertThat(writes).isGreaterThan(seeds.length * 20L);
    assertThat(reads).isGreaterThan(seeds.length * 5L);
    assertThat(elections).isGreaterThan(seeds.length);
    assertThat(losses).isGreaterThan(seeds.length / 5);
  }

  @Test
  void old_copies_of_directories_break_nothing_and_moved_ones_go_on() {
    double copies =
        Scale.mean(
            Scale.seeds(30, 500),
            seed -> run(seed, CoreNetwork.withCopies(new SplittableRandom(seed), true)).copies);

    assertThat(copies).isGreaterThan(0.25);
  }

  /** This seed draws two voters, one of which is a learner that has just lost its disk. */
  @Test
  void a_storm_leaves_a_majority_of_the_new_voters_their_disks() {
    long seed = 94_415_519;
    CoreNetwork network = run(seed, CoreNetwork.withCopies(new SplittableRandom(seed), true));

    assertThat(network.losses).isPositive();
  }

  /** The control: without the new births committed entries are lost, or the cores contradict. */
  @Test
  void old_copies_that_nobody_notices_are_found_by_the_storms() {
    assertThatThrownBy(
            () -> {
              for (long seed = 1; seed <= 100; seed++) {
                run(seed, CoreNetwork.withCopies(new SplittableRandom(seed), false));
              }
            })
        .isInstanceOf(AssertionError.class)
        .hasMessageContaining("seed");
  }

  /** Runs one seed; any failure names it. */
  static CoreNetwork run(long seed) {
    return run(seed, new CoreNetwork(new SplittableRandom(seed)));
  }

  private static CoreNetwork run(long seed, CoreNetwork network) {
    try {
      network.storm(EVENTS);
      network.heal();
    } catch (Throwable e) {
      throw new AssertionError("seed " + seed + ": " + e + "\n" + network, e);
    }
    return network;
  }
}
