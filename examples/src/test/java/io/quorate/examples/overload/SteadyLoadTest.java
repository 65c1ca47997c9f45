package io.quorate.examples.overload;

import static org.assertj.core.api.Assertions.assertThat;

import io.quorate.core.scale.Scale;
import io.quorate.examples.overload.SteadyLoad.Call;
import io.quorate.examples.overload.SteadyLoad.Setting;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.MethodSource;

/**
 * Load that fits into a link succeeds. One node reads or writes at the rate that fills 80 % of the
 * busiest link, alone or beside a download or training. A write to an eventual store counts once
 * another node has it, within 3 s. A small run takes a sample of the settings.
 *
 * <p>At a round trip of 220 ms, some seeds have failures. These counts are from {@code e04dd12c},
 * with consecutive seeds from 1:
 *
 * <ul>
 *   <li>quorum reads of 100 kB: one or two are refused in the first second, while the limit on
 *       bytes in flight grows (3 of 200 seeds)
 *   <li>quorum reads of 20 kB beside a download: up to 38 are refused in the first three seconds,
 *       for the same reason (8 of 35)
 *   <li>consistent reads of 1 kB beside training: the coordination group holds an election, but no
 *       read fails and no lock is lost (5 of 150)
 *   <li>quorum writes of 1 kB beside a download: up to 106, or 3.5 % of all, are refused in the
 *       first two seconds (3 of 16, at {@code 0577d5c4a})
 * </ul>
 */
@Tag("slow")
class SteadyLoadTest {
  private static final long SEED = 2;
  private static final double FITS = 0.8;
  private static final int SECONDS = 16;
  private static final int START_SECONDS = 2;

  /** A stated limit that applies to one setting beside a transfer. */
  private enum Excuse {
    NONE,
    FIRST_CALLS,
    ELECTION
  }

  static List<Setting> settings() {
    return Scale.isFull()
        ? grid(List.of(1_000, 100_000, 1_000_000), List.of(1, 80, 220, SteadyLoad.REGIONS))
        : List.of(
            new Setting(Call.CONSISTENT_GET, 1_000, 220),
            new Setting(Call.SHARDED_PUT, 1_000_000, 1),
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
    try (SteadyLoad load = new SteadyLoad(setting, SEED)) {
      assertAllSucceed(load, Excuse.NONE);
    }
  }

  /** The control for the other tests: their rate is not far below that of the link. */
  @ParameterizedTest
  @MethodSource("overloadedSettings")
  void load_above_the_link_fails_in_part_and_leaves_no_damage(Setting setting) {
    try (SteadyLoad load = new SteadyLoad(setting, SEED)) {
      Tally surplus = load.offer(1.6, SECONDS);
      load.offer(0.3, SECONDS);
      Tally after = load.offer(FITS, SECONDS / 2);
      load.settle();

      assertThat(surplus.succeeded()).isBetween(1L, surplus.calls().size() - 1L);
      assertThat(after.succeeded()).isEqualTo(after.calls().size());
      assertThat(load.hasKeptLocks()).isTrue();
      assertThat(load.hasKeptLeader()).isTrue();
    }
  }

  @ParameterizedTest
  @MethodSource("sharedSettings")
  void the_download_of_a_model_gives_way(Setting setting) {
    boolean mayRefuse = setting.equals(new Setting(Call.QUORUM_PUT, 1_000, 220));
    try (SteadyLoad load = new SteadyLoad(setting, SEED)) {
      assertGivesWay(load, load.downloadModel(), mayRefuse ? Excuse.FIRST_CALLS : Excuse.NONE);
    }
  }

  @ParameterizedTest
  @MethodSource("sharedSettings")
  void training_gives_way(Setting setting) {
    // A few seeds in a hundred hold an election here; core/DESIGN.md states that limit.
    boolean mayElect = setting.equals(new Setting(Call.CONSISTENT_GET, 1_000, 220));
    try (SteadyLoad load = new SteadyLoad(setting, SEED)) {
      assertGivesWay(load, load.train(), mayElect ? Excuse.ELECTION : Excuse.NONE);
    }
  }

  @Test
  void training_gives_way_after_it_has_filled_a_long_link() {
    try (SteadyLoad load = new SteadyLoad(new Setting(Call.CONSISTENT_GET, 20_000, 220), SEED)) {
      CompletableFuture<Void> training = load.train();
      load.sim.run(Duration.ofSeconds(23));
      assertGivesWay(load, training, Excuse.NONE);
    }
  }

  @Test
  void training_steps_on_a_long_link_cause_no_election() {
    training_gives_way(new Setting(Call.EVENTUAL_PUT, 20_000, 220));
  }

  @Test
  void a_worker_that_joins_behind_a_queue_gives_way() {
    training_gives_way(new Setting(Call.QUORUM_GET, 1_000, SteadyLoad.REGIONS));
  }

  private static void assertGivesWay(
      SteadyLoad load, CompletableFuture<?> background, Excuse excuse) {
    load.sim.run(Duration.ofSeconds(2));
    assertThat(background).as("work beside the load").isNotDone();
    assertAllSucceed(load, excuse);
    load.sim.await(background, Duration.ofMinutes(5));
  }

  private static void assertAllSucceed(SteadyLoad load, Excuse excuse) {
    Tally calls = load.offer(FITS, SECONDS);
    load.settle();

    // The limit on bytes in flight needs a few round trips to grow; see core/DESIGN.md.
    boolean mayRefuseAtFirst =
        excuse == Excuse.FIRST_CALLS
            || (load.setting.call() == Call.QUORUM_GET && load.setting.tripMillis() == 220);
    int count = calls.calls().size();
    int first = mayRefuseAtFirst ? count * START_SECONDS / SECONDS : 0;
    Tally steady = new Tally(calls.calls().subList(first, count));

    assertThat(calls.unknown()).isZero();
    assertThat(steady.succeeded()).isEqualTo(steady.calls().size());
    assertThat(load.hasKeptLocks()).isTrue();
    assertThat(load.hasKeptLeader() || excuse == Excuse.ELECTION).as("the leader stays").isTrue();
  }

  private static List<Setting> grid(List<Integer> sizes, List<Integer> trips) {
    List<Setting> all = new ArrayList<>();
    for (Call call : Call.values()) {
      sizes.forEach(bytes -> trips.forEach(millis -> all.add(new Setting(call, bytes, millis))));
    }
    return all;
  }
}
