package io.quorate.models.core;

import static org.assertj.core.api.Assertions.assertThat;

import io.quorate.core.NodeId;
import io.quorate.core.transport.Address;
import io.quorate.models.ReleaseOptions;
import io.quorate.models.core.RegistryReplicaState.Stage;
import io.quorate.models.core.TrialTally.Count;
import io.quorate.replication.checkpoint.CheckpointId;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import java.util.SortedMap;
import java.util.TreeMap;
import java.util.function.IntFunction;
import java.util.stream.IntStream;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;

class ReleaseCoreTest {
  private static final long SECOND = 1_000_000_000L;
  private static final CheckpointId FILES = new CheckpointId(1, NodeId.of("a"));
  private static final ModelEntry LOADING =
      ModelEntry.empty("m")
          .published("1", FILES, 5, 0)
          .published("2", FILES, 5, 0)
          .releasing("1", ReleaseOptions.defaults(), false)
          .advanced(0)
          .releasing("2", ReleaseOptions.defaults(), false);
  private static final ModelEntry CANARY = LOADING.advanced(0);
  private static final ModelEntry PROBATION = CANARY.advanced(0).advanced(0).advanced(0);
  private static final TrialId TRIAL = LOADING.candidateTrial().orElseThrow();

  private final ReplicaLeaseTable leases = new ReplicaLeaseTable(-600 * SECOND);
  private final Map<Integer, RegistryReplicaState> replicas = new TreeMap<>();
  private final Map<Integer, Long> restarts = new TreeMap<>();
  private final CrashLog crashes = new CrashLog();
  private @Nullable ReleaseCore core;
  private long second;

  private void set(int replica, Stage stage, boolean active, TrialTally tally) {
    RegistryReplicaState.OfTrial trial =
        new RegistryReplicaState.OfTrial(TRIAL, stage, "", active, tally, List.of());
    RegistryReplicaState.OfModel model =
        new RegistryReplicaState.OfModel(
            true, "1", RegistryReplicaState.Calls.NONE, "", List.of(trial));
    replicas.put(
        replica,
        new RegistryReplicaState(
            "zone" + replica % 3,
            new Address("n" + replica, 1),
            "",
            List.of(),
            List.of(),
            new TreeMap<>(Map.of("m", model))));
  }

  private void all(int count, IntFunction<TrialTally> tally) {
    IntStream.range(0, count).forEach(i -> set(i, Stage.LOADED, true, tally.apply(i)));
  }

  private static TrialTally pairs(long count, long failedAlone, long stableFailedAlone) {
    return TrialTally.NONE
        .plus(Count.CALLS, count)
        .plus(Count.PAIRS, count)
        .plus(Count.FAILED_ALONE, failedAlone)
        .plus(Count.STABLE_FAILED_ALONE, stableFailedAlone);
  }

  /**
   * Lets the replicas report each second, and returns the first decision that is no wait, or the
   * last one.
   */
  private TrialDecision run(ModelEntry entry, int seconds) {
    TrialDecision decision;
    long end = second + seconds;
    do {
      leases.tick(second++ * SECOND);
      replicas.forEach((i, state) ->
          leases.renew(
              NodeId.of("n" + i), i + 10_000 * restarts.getOrDefault(i, 0L), Optional.of(state)));
      core = core == null ? new ReleaseCore("m", TRIAL, NodeId.of("a"), leases) : core;
      crashes.update(leases, List.of(entry));
      decision = core.decide(entry, leases, crashes);
    } while (second < end && decision instanceof TrialDecision.Wait);
    return decision;
  }

  private static ModelEntry in(RolloutWave wave) {
    return LOADING.withRelease(
        LOADING.release().orElseThrow().with(ReleaseOptions.defaults(), wave));
  }

  @Test
  void a_trial_waits_for_the_upgrade_of_a_replica_whose_outcomes_it_cannot_judge() {
    TrialTally good = pairs(100_000, 0, 0);
    List<Long> withOutcomes = new ArrayList<>(good.toNumbers());
    withOutcomes.addAll(List.of(0L, 1L, 0L, 0L, 0L));
    all(2, i -> i == 0 ? good : TrialTally.ofNumbers(withOutcomes));
    assertThat(run(CANARY, 3_600))
        .isEqualTo(new TrialDecision.Wait("replica n1 reports outcomes as 0.4.0 does; upgrade it"));

    all(2, i -> TrialTally.ofNumbers(good.toNumbers()));
    assertThat(run(CANARY, 2)).isEqualTo(new TrialDecision.Advance());
  }

  /** The outcomes of a step of half the users: each group has 100 answers of each version. */
  private static OutcomeTally clicks(int ownClicks, int ownDelaySeconds) {
    SortedMap<OutcomeTally.Cell, OutcomeTally.Sum> cells = new TreeMap<>();
    OutcomeSpread[] spreads = {OutcomeSpread.NONE, OutcomeSpread.NONE};
    for (int group = 0; group < OutcomeTally.GROUPS; group++) {
      for (int own = 0; own < 2; own++) {
        int clicks = (own == 1 ? ownClicks : 30) + group % 2;
        cells.put(
            new OutcomeTally.Cell(OutcomeTally.cellOf(0, own == 1, group), 1),
            new OutcomeTally.Sum(100, 67 + clicks, clicks));
        spreads[own] =
            spreads[own]
                .plus(OutcomeSpread.of(0, 0))
                .plus(OutcomeSpread.of(1, own == 1 ? ownDelaySeconds : 10));
      }
    }
    return new OutcomeTally(cells, spreads[0], spreads[1]);
  }

  @Test
  void a_probation_waits_only_while_late_outcomes_may_excuse_a_loss() {
    all(1, _ -> TrialTally.NONE);
    run(PROBATION, 1);
    all(1, _ -> pairs(100_000, 0, 0));
    ModelEntry tried = PROBATION.withProbation(PROBATION.probation().map(Probation::asTried));
    ReleaseCore judge = Objects.requireNonNull(core);

    judge.judge(clicks(0, 10), 700);
    assertThat(run(tried, 700).toString()).contains("Wait", "waiting for late outcomes");
    judge.judge(clicks(0, 10), 3_601);
    assertThat(run(tried, 1)).isInstanceOf(TrialDecision.RollBack.class);
    judge.judge(clicks(32, 900), 900);
    assertThat(run(tried, 1)).isEqualTo(new TrialDecision.Pass());
  }

  @Test
  void a_step_waits_only_while_late_outcomes_may_excuse_a_loss() {
    all(1, _ -> pairs(100_000, 0, 0));
    run(CANARY, 1);
    Objects.requireNonNull(core).judge(clicks(0, 10), 20);
    assertThat(run(CANARY, 10).toString()).contains("Wait", "waiting for late outcomes");

    core.judge(clicks(32, 15), 30);
    assertThat(run(CANARY, 10)).isEqualTo(new TrialDecision.Advance());
  }

  @Test
  void failures_that_no_replica_could_judge_alone_add_up() {
    all(1, i -> pairs(20, 1, 0));
    assertThat(run(CANARY, 1)).isInstanceOf(TrialDecision.Wait.class);
    all(200, i -> pairs(20, i % 10 == 0 ? 1 : 0, 0));
    assertThat(run(CANARY, 1))
        .isEqualTo(
            new TrialDecision.RollBack(
                "20 of 4000 calls failed, against 0 of 4000 of the stable version"));
  }

  @Test
  void a_version_that_fails_as_often_as_the_main_one_advances_after_the_step_time() {
    all(10, i -> pairs(400, 20, 20).plus(Count.FAILED_BOTH, 100));
    assertThat(run(CANARY, 10)).isInstanceOf(TrialDecision.Wait.class);
    assertThat(run(CANARY, 1)).isInstanceOf(TrialDecision.Advance.class);
  }

  @Test
  void a_step_awaits_its_calls_while_the_model_is_in_use_but_not_for_ever() {
    while (second < 600) {
      all(1, i -> TrialTally.NONE.plus(Count.PAIRS, second + 1));
      assertThat(run(CANARY, 5)).isInstanceOf(TrialDecision.Wait.class);
    }
    assertThat(run(CANARY, 1)).isInstanceOf(TrialDecision.Advance.class);
  }

  @Test
  void a_rarely_called_version_that_fails_most_calls_gets_no_further_users() {
    all(1, i -> pairs(2, 2, 0));
    assertThat(run(CANARY, 600)).isInstanceOf(TrialDecision.Wait.class);
    assertThat(run(CANARY, 1))
        .isEqualTo(
            new TrialDecision.RollBack(
                "2 of 2 calls failed, against 0 of 2 of the stable version"));
  }

  @Test
  void users_wait_for_a_replica_that_is_loading_but_not_for_ever() {
    all(3, i -> TrialTally.NONE);
    set(0, Stage.PENDING, true, TrialTally.NONE);
    assertThat(run(in(RolloutWave.ALL), 600))
        .isEqualTo(new TrialDecision.Wait("loaded on 2 of 3 replicas"));
    assertThat(run(in(RolloutWave.ALL), 1)).isInstanceOf(TrialDecision.Advance.class);
  }

  @Test
  void the_calls_before_the_restart_of_a_replica_still_count() {
    all(1, i -> pairs(100, 8, 0));
    assertThat(run(CANARY, 1)).isInstanceOf(TrialDecision.Wait.class);
    restarts.put(0, 1L);
    assertThat(run(CANARY, 1))
        .isEqualTo(
            new TrialDecision.RollBack(
                "16 of 200 calls failed, against 0 of 200 of the stable version"));
  }

  @Test
  void waves_begin_with_one_replica_and_add_at_most_a_quarter() {
    all(1_000, i -> TrialTally.NONE);
    List<Long> sizes = new ArrayList<>();
    TrialDecision decision = run(LOADING, 1);
    while (decision instanceof TrialDecision.Widen next) {
      sizes.add(
          leases.running().stream()
              .filter(lease -> next.wave().admits(lease.node, lease.process, "2"))
              .count());
      decision = run(in(next.wave()), 1);
    }
    assertThat(sizes).containsExactly(1L, 10L, 100L, 250L, 500L, 750L, 1_000L);
    assertThat(decision).isInstanceOf(TrialDecision.Advance.class);
  }

  @Test
  void pilots_that_a_new_driver_never_hears_of_have_crashed() {
    all(3, i -> TrialTally.NONE);
    RolloutWave lost =
        new RolloutWave(
            List.of(
                new RolloutWave.Pilot(NodeId.of("x"), 77),
                new RolloutWave.Pilot(NodeId.of("y"), 78)),
            0);
    assertThat(run(in(lost), 1))
        .isEqualTo(new TrialDecision.RollBack("2 processes ended while they ran it, such as on x"));
  }

  @Test
  void a_version_that_was_replaced_during_its_probation_resumes_it_after_a_rollback() {
    ModelEntry third =
        PROBATION
            .withProbation(PROBATION.probation().map(Probation::asTried))
            .published("3", FILES, 5, 0)
            .releasing("3", ReleaseOptions.defaults().withSteps(), false)
            .advanced(0);
    assertThat(third.fallback()).contains("2");
    assertThat(third.rolledBack("3", "", 0).fallback()).contains("1");
    assertThat(PROBATION.rolledBack("2", "", 0).probation()).isEmpty();
  }

  @Test
  void calls_end_a_probation_and_silence_never_does() {
    all(3, i -> TrialTally.NONE);
    assertThat(run(PROBATION, 20_000))
        .isEqualTo(new TrialDecision.Wait("0 of 10000 calls answered"));
    all(3, i -> pairs(3_333, 0, 0));
    assertThat(run(PROBATION, 1)).isInstanceOf(TrialDecision.Tried.class);
    all(3, i -> pairs(3_334, 0, 0));
    assertThat(run(PROBATION, 1)).isInstanceOf(TrialDecision.Pass.class);
  }

  @Test
  void recent_slowness_counts_after_a_long_good_time() {
    TrialTally good = pairs(1_000_000, 0, 0).plus(Count.TIMED, 1_000_000);
    ModelEntry tried = PROBATION.withProbation(PROBATION.probation().map(Probation::asTried));
    for (int window = 1; window <= 2; window++) {
      int more = 2_000 * window;
      all(1, i -> good.plus(Count.PAIRS, more));
      assertThat(run(tried, 1)).isInstanceOf(TrialDecision.Wait.class);
    }
    all(1, i -> good.plus(Count.PAIRS, 6_000).plus(Count.TIMED, 2_000).plus(Count.SLOWER, 80));
    assertThat(run(tried, 1).toString()).contains("its answers take", "80 of 2000 inputs");
  }

  @Test
  void one_sick_machine_is_no_reason_for_a_rollback_but_several_are() {
    all(9, i -> TrialTally.NONE);
    for (long crash = 0; crash < 5; crash++) {
      restarts.put(0, crash);
      assertThat(run(PROBATION, 20)).isInstanceOf(TrialDecision.Wait.class);
    }
    restarts.put(1, 1L);
    assertThat(run(PROBATION, 5)).isInstanceOf(TrialDecision.Wait.class);
    restarts.put(2, 1L);
    assertThat(run(PROBATION, 5).toString()).contains("6 processes ended");
  }

  @ParameterizedTest
  @ValueSource(booleans = {true, false})
  void processes_that_end_together_are_one_event(boolean isTogether) {
    all(9, i -> TrialTally.NONE);
    run(PROBATION, 5);
    restarts.put(0, 1L);
    run(PROBATION, isTogether ? 1 : 5);
    restarts.put(1, 1L);
    assertThat(run(PROBATION, 20))
        .isInstanceOf(isTogether ? TrialDecision.Wait.class : TrialDecision.RollBack.class);
  }

  @ParameterizedTest
  @ValueSource(booleans = {true, false})
  void a_replica_that_falls_silent_has_not_crashed_unless_its_connection_closes(boolean closes) {
    all(9, i -> TrialTally.NONE);
    TrialDecision decision = run(PROBATION, 1);
    for (int i = 0; i < 3 && decision instanceof TrialDecision.Wait; i++) {
      replicas.remove(i);
      if (closes) {
        leases.disconnect(NodeId.of("n" + i));
      }
      decision = run(PROBATION, 17);
    }
    assertThat(decision)
        .isInstanceOf(closes ? TrialDecision.RollBack.class : TrialDecision.Wait.class);
  }

  @Test
  void a_release_waits_while_no_replica_runs() {
    assertThat(run(LOADING, 2_000)).isInstanceOf(TrialDecision.Wait.class);
    all(1, i -> TrialTally.NONE);
    assertThat(run(LOADING, 1)).isInstanceOf(TrialDecision.Widen.class);
  }

  @Test
  void an_outage_of_a_zone_and_crashes_of_idle_replicas_are_not_held_against_the_version() {
    all(30, i -> TrialTally.NONE);
    set(1, Stage.LOADED, false, TrialTally.NONE);
    set(2, Stage.LOADED, false, TrialTally.NONE);
    run(PROBATION, 5);
    replicas.keySet().removeIf(i -> i < 3 || i % 3 == 0);
    assertThat(run(PROBATION, 60)).isInstanceOf(TrialDecision.Wait.class);
  }

  @ParameterizedTest
  @ValueSource(booleans = {true, false})
  void crashes_count_only_beyond_the_rate_of_the_other_replicas(boolean othersCrash) {
    IntStream.range(0, 100).forEach(i -> set(i, Stage.LOADED, i < 30, TrialTally.NONE));
    for (int i = 90; i < 100; i++) {
      run(PROBATION, 20);
      restarts.put(i, othersCrash ? 1L : 0L);
    }
    restarts.put(0, 1L);
    run(PROBATION, 5);
    restarts.put(1, 1L);
    run(PROBATION, 5);
    restarts.put(2, 1L);
    assertThat(run(PROBATION, 1))
        .isInstanceOf(othersCrash ? TrialDecision.Wait.class : TrialDecision.RollBack.class);
  }

  @ParameterizedTest
  @CsvSource({
    "3, 3, 180, true",
    "3, 2, 3600, true",
    "7, 4, 3800, false",
    "9, 5, 180, true",
    "8, 4, 180, false",
    "2, 2, 180, false",
    "1, 1, 180, false"
  })
  void two_outages_of_most_of_at_least_three_replicas_roll_back(
      int fleet, int ended, int secondsApart, boolean rollsBack) {
    all(fleet, i -> TrialTally.NONE);
    run(PROBATION, 300);
    IntStream.range(0, ended).forEach(i -> restarts.put(i, 1L));
    assertThat(run(PROBATION, secondsApart)).isInstanceOf(TrialDecision.Wait.class);
    IntStream.range(0, ended).forEach(i -> restarts.put(i, 2L));
    assertThat(run(PROBATION, 700))
        .isInstanceOf(rollsBack ? TrialDecision.RollBack.class : TrialDecision.Wait.class);
  }

  @Test
  void two_long_partitions_of_most_replicas_are_no_outages() {
    all(5, i -> TrialTally.NONE);
    run(PROBATION, 300);
    for (int partition = 0; partition < 2; partition++) {
      for (int i = 0; i < 3; i++) {
        replicas.remove(i);
        leases.disconnect(NodeId.of("n" + i));
      }
      assertThat(run(PROBATION, 900)).isInstanceOf(TrialDecision.Wait.class);
      all(5, i -> TrialTally.NONE);
      assertThat(run(PROBATION, 60)).isInstanceOf(TrialDecision.Wait.class);
    }
  }

  /** Ends a first release, while no replica runs, after {@code wave} was admitted. */
  private ModelEntry timedOut(ModelEntry entry, String version, RolloutWave wave) {
    ReleaseOptions plan = ReleaseOptions.defaults();
    ModelEntry begun = entry.releasing(version, plan, false);
    begun = begun.withRelease(begun.release().orElseThrow().with(plan, wave));
    leases.tick(0);
    TrialDecision decision =
        new RolloutWavePlanner(begun, leases).decide(true, 600 * SECOND, NodeId.of("a"));
    return begun.rolledBack(version, ((TrialDecision.RollBack) decision).reason(), 0);
  }

  @Test
  void timeouts_without_replicas_undo_neither_a_rollback_nor_a_later_release() {
    ModelEntry entry =
        ModelEntry.empty("m").published("1", FILES, 5, 0).published("2", FILES, 5, 0);
    RolloutWave crashed = new RolloutWave(List.of(new RolloutWave.Pilot(NodeId.of("x"), 77)), 0);
    entry = timedOut(entry, "1", crashed);
    for (int night = 0; night < 30; night++) {
      entry = timedOut(entry, "2", RolloutWave.NONE);
    }

    assertThat(entry.history().get(3).detail()).startsWith("loaded on 0 of 0 replicas after 600 s");
    assertThat(entry.hasOutcome("1")).isTrue();
    assertThat(entry.hasOutcome("2")).isFalse();
    assertThat(entry.withdrawal()).isEmpty();
    ModelEntry later = entry.releasing("1", ReleaseOptions.defaults(), false);
    assertThat(later.hasOutcome("2")).isTrue();
    assertThat(later.advanced(0).hasOutcome("2")).isTrue();
  }

  @Test
  void two_losses_of_one_machine_stay_one_cause_after_the_other_machine_has_left() {
    all(3, i -> TrialTally.NONE);
    // Replicas 0 and 1 share a machine.
    replicas.put(1, replicas.get(0));
    run(PROBATION, 300);
    for (long loss = 1; loss <= 2; loss++) {
      restarts.putAll(Map.of(0, loss, 1, loss));
      assertThat(run(PROBATION, 700)).isInstanceOf(TrialDecision.Wait.class);
    }
    replicas.remove(2);
    assertThat(run(PROBATION, 120)).isInstanceOf(TrialDecision.Wait.class);
  }
}
