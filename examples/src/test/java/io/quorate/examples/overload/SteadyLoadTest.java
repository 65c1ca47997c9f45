package io.quorate.examples.overload;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.quorate.core.scale.Scale;
import io.quorate.examples.overload.SteadyLoad.Call;
import io.quorate.examples.overload.SteadyLoad.Setting;
import io.quorate.examples.overload.SteadyLoadLimit.Outcome;
import java.time.Duration;
import java.util.ArrayList;
import java.util.EnumSet;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.function.Function;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.MethodSource;

/**
 * Load that fits into a link succeeds. One node reads or writes at the rate that fills 80 % of the
 * busiest link, alone or beside a download or training. A write to an eventual store counts once
 * another node has it, within 3 s. A small run takes a sample of the settings.
 *
 * <p>At a round trip of 220 ms, some seeds have failures, which {@link SteadyLoadLimit} bounds. A
 * small run gives these settings four seeds, and the others one; a full run has 20 and two. The
 * counts are for consecutive seeds from 1, at {@code 011568db7}:
 *
 * <ul>
 *   <li>quorum reads of 100 kB: one or two are refused in the first second (3 of 200 seeds, at
 *       {@code e04dd12c})
 *   <li>quorum reads of 20 kB beside a download: up to 1.4 % are refused in the first 4.4 s (18 of
 *       57)
 *   <li>quorum writes of 1 kB beside a download: up to 5.1 % are refused in the first 3 s (12 of
 *       60)
 *   <li>consistent reads of 1 MB beside a download: up to 23 % are refused, at any time (5 of 100,
 *       at {@code b47251654})
 *   <li>consistent reads of 1 kB beside training: the coordination group begins one or two terms,
 *       but no read fails (3 of 100)
 *   <li>consistent reads of 20 kB after training has filled the link: up to 8.8 % are refused, at
 *       any time (8 of 150), or the group begins a term (6 of 150, both at {@code b47251654}). The
 *       worst known run refuses 20 % (seed 33 at {@code 3f64b750b})
 *   <li>quorum reads of 1 kB beside training in three regions: up to 0.13 % are refused, at any
 *       time (5 of 150, at {@code b47251654})
 * </ul>
 */
@Tag("slow")
class SteadyLoadTest {
  private static final long FIRST_SEED = 2;

  /** The fixed seeds of a setting with a limit, at small and at full scale. */
  private static final int FEW_SEEDS = 4;

  private static final int MANY_SEEDS = 16;

  private static final double FITS = 0.8;
  private static final int SECONDS = 16;

  static List<Setting> settings() {
    return Scale.isFull()
        ? grid(List.of(1_000, 100_000, 1_000_000), List.of(1, 80, 220, SteadyLoad.REGIONS))
        : List.of(
            new Setting(Call.CONSISTENT_GET, 1_000, 220),
            new Setting(Call.SHARDED_PUT, 1_000_000, 1),
            new Setting(Call.SHARDED_GET, 100_000, 220),
            new Setting(Call.QUORUM_GET, 100_000, 220),
            new Setting(Call.EVENTUAL_PUT, 100_000, SteadyLoad.REGIONS));
  }

  static List<Setting> overloadedSettings() {
    return Scale.isFull()
        ? grid(List.of(20_000), List.of(1, 220))
        : List.of(new Setting(Call.CONSISTENT_PUT, 20_000, 220));
  }

  static List<Setting> sharedSettings() {
    if (!Scale.isFull()) {
      return List.of(
          new Setting(Call.CONSISTENT_GET, 20_000, 220), new Setting(Call.QUORUM_PUT, 1_000, 80));
    }
    List<Setting> all = grid(List.of(1_000, 20_000), List.of(1, 80, 220, SteadyLoad.REGIONS));
    all.addAll(grid(List.of(1_000_000), List.of(1, 220)));
    return all;
  }

  @ParameterizedTest
  @MethodSource("settings")
  void load_of_four_fifths_of_a_link_succeeds(Setting setting) {
    assertWithin(limitOf(setting), setting, SteadyLoadTest::offer);
  }

  /** The control for the other tests: their rate is not far below that of the link. */
  @ParameterizedTest
  @MethodSource("overloadedSettings")
  void load_above_the_link_fails_in_part_and_leaves_no_damage(Setting setting) {
    Scale.seeds(FIRST_SEED, 1, 1).forEach(each -> Scale.run(each, seed -> overload(setting, seed)));
  }

  private static void overload(Setting setting, long seed) {
    try (SteadyLoad load = new SteadyLoad(setting, seed)) {
      Tally surplus = load.offer(1.6, SECONDS);
      load.offer(0.3, SECONDS);
      Tally after = load.offer(FITS, SECONDS / 2);
      load.settle();

      assertThat(surplus.succeeded()).isBetween(1L, surplus.calls().size() - 1L);
      assertThat(after.succeeded()).isEqualTo(after.calls().size());
      assertThat(load.hasKeptLocks()).isTrue();
      assertThat(load.newTerms()).isZero();
      Outcome run = Outcome.of(surplus, SECONDS, 0, true);
      for (SteadyLoadLimit limit : EnumSet.complementOf(EnumSet.of(SteadyLoadLimit.FILLED_LINK))) {
        assertThatThrownBy(() -> limit.check(run))
            .as("%s must not excuse the surplus", limit)
            .hasMessageFindingMatch("refused after the start|unknown outcome");
      }
      // This limit may excuse a single run. A surplus exceeds it by affecting every seed.
      assertThatThrownBy(() -> SteadyLoadLimit.FILLED_LINK.checkSeeds(run.isFlawless() ? 0 : 1, 1))
          .hasMessageContaining("with a refusal");
    }
  }

  @ParameterizedTest
  @MethodSource("sharedSettings")
  void the_download_of_a_model_gives_way(Setting setting) {
    assertWithin(
        limitBesideDownload(setting), setting, load -> offerBeside(load, load.downloadModel()));
  }

  @ParameterizedTest
  @MethodSource("sharedSettings")
  void training_gives_way(Setting setting) {
    assertWithin(limitBesideTraining(setting), setting, load -> offerBeside(load, load.train()));
  }

  @Test
  void training_gives_way_after_it_has_filled_a_long_link() {
    assertWithin(
        SteadyLoadLimit.FILLED_LINK,
        new Setting(Call.CONSISTENT_GET, 20_000, 220),
        load -> {
          CompletableFuture<Void> training = load.train();
          load.sim.run(Duration.ofSeconds(23));
          return offerBeside(load, training);
        });
  }

  @Test
  void training_steps_on_a_long_link_cause_no_election() {
    training_gives_way(new Setting(Call.EVENTUAL_PUT, 20_000, 220));
  }

  @Test
  void a_worker_that_joins_behind_a_queue_gives_way() {
    training_gives_way(new Setting(Call.QUORUM_GET, 1_000, SteadyLoad.REGIONS));
  }

  private static SteadyLoadLimit limitBesideDownload(Setting setting) {
    if (setting.equals(new Setting(Call.CONSISTENT_GET, 1_000_000, 220))) {
      return SteadyLoadLimit.FILLED_LINK;
    }
    return setting.equals(new Setting(Call.QUORUM_PUT, 1_000, 220))
        ? SteadyLoadLimit.FIRST_CALLS
        : limitOf(setting);
  }

  private static SteadyLoadLimit limitBesideTraining(Setting setting) {
    if (setting.equals(new Setting(Call.CONSISTENT_GET, 1_000, 220))) {
      return SteadyLoadLimit.ELECTION;
    }
    return setting.equals(new Setting(Call.QUORUM_GET, 1_000, SteadyLoad.REGIONS))
        ? SteadyLoadLimit.TRAINING_STEP
        : limitOf(setting);
  }

  /** Returns the limit that applies with or without a transfer. */
  private static SteadyLoadLimit limitOf(Setting setting) {
    return setting.call() == Call.QUORUM_GET && setting.tripMillis() == 220
        ? SteadyLoadLimit.FIRST_CALLS
        : SteadyLoadLimit.NONE;
  }

  private static void assertWithin(
      SteadyLoadLimit limit, Setting setting, Function<SteadyLoad, Outcome> scenario) {
    long[] seeds =
        limit == SteadyLoadLimit.NONE
            ? Scale.seeds(FIRST_SEED, 1, 1).toArray()
            : Scale.seeds(FIRST_SEED, FEW_SEEDS, MANY_SEEDS).toArray();
    int flawed = 0;
    for (long each : seeds) {
      Outcome run =
          Scale.get(each, seed -> runWithin(limit, new SteadyLoad(setting, seed), scenario));
      flawed += run.isFlawless() ? 0 : 1;
    }
    // A few seeds that were chosen by hand are no sample.
    if (System.getProperty("test.seed") == null || seeds.length >= MANY_SEEDS) {
      limit.checkSeeds(flawed, seeds.length);
    }
  }

  private static Outcome runWithin(
      SteadyLoadLimit limit, SteadyLoad load, Function<SteadyLoad, Outcome> scenario) {
    try (load) {
      Outcome run = scenario.apply(load);
      limit.check(run);
      return run;
    }
  }

  private static Outcome offerBeside(SteadyLoad load, CompletableFuture<?> background) {
    load.sim.run(Duration.ofSeconds(2));
    assertThat(background).as("work beside the load").isNotDone();
    Outcome run = offer(load);
    load.sim.await(background, Duration.ofMinutes(5));
    return run;
  }

  private static Outcome offer(SteadyLoad load) {
    Tally calls = load.offer(FITS, SECONDS);
    load.settle();
    return Outcome.of(calls, SECONDS, load.newTerms(), load.hasKeptLocks());
  }

  private static List<Setting> grid(List<Integer> sizes, List<Integer> trips) {
    List<Setting> all = new ArrayList<>();
    for (Call call : Call.values()) {
      sizes.forEach(bytes -> trips.forEach(millis -> all.add(new Setting(call, bytes, millis))));
    }
    return all;
  }
}
