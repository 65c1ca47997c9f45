package io.quorate.consensus.raft.client;

import static org.assertj.core.api.Assertions.assertThat;

import io.quorate.consensus.raft.RaftOptions;
import io.quorate.consensus.raft.apply.ProposalCallback;
import io.quorate.consensus.raft.core.Proposal;
import io.quorate.core.Environment;
import io.quorate.core.EventLoop;
import io.quorate.core.NodeId;
import io.quorate.core.codec.Codec;
import io.quorate.core.lifecycle.Scope;
import io.quorate.core.sim.Simulation;
import io.quorate.core.sim.SimulationOptions;
import java.time.Duration;
import java.util.List;
import java.util.LongSummaryStatistics;
import java.util.Optional;
import java.util.SplittableRandom;
import java.util.function.Consumer;
import java.util.function.LongSupplier;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;

/**
 * Compares the latency of commands with and without {@link BatchJoinPolicy}, on a model of a leader
 * whose syncs take 2 ms. The simulator's own log would not do: it reports a sync too early if that
 * directly follows another, which hides the wait for two syncs.
 */
class SlowSyncTest {
  private static final long SYNC_NANOS = 2_000_000;
  private static final long NEAR_NANOS = 300_000;
  private static final Duration LOAD = Duration.ofSeconds(1);

  @Test
  void two_groups_of_callers_come_to_share_each_sync() {
    Consumer<Leader> load = leader -> leader.closedLoop(16, 20_000);
    double loneNanos = SYNC_NANOS + NEAR_NANOS;

    assertThat(loneNanos / meanNanos(true, NEAR_NANOS, load)).isGreaterThan(0.9);
    assertThat(loneNanos / meanNanos(false, NEAR_NANOS, load)).isLessThan(0.7);
  }

  @Test
  void a_lone_caller_never_waits() {
    assertThat(meanNanos(true, NEAR_NANOS, leader -> leader.closedLoop(1, 20_000)))
        .isLessThan(SYNC_NANOS + NEAR_NANOS + 20_000);
  }

  @ParameterizedTest
  @ValueSource(longs = {100, 700, 2_000, 6_000})
  void random_arrivals_are_no_slower(long gapMicros) {
    assertNoSlower(
        NEAR_NANOS,
        leader ->
            leader.openLoop(() -> (long) (1_000 * gapMicros * leader.random.nextExponential())));
  }

  @ParameterizedTest
  @ValueSource(longs = {500, 1_000, 1_300, 1_900, 2_000, 2_100, 2_400})
  void periodic_arrivals_are_no_slower(long gapMicros) {
    assertNoSlower(NEAR_NANOS, leader -> leader.openLoop(() -> 1_000 * gapMicros));
  }

  @ParameterizedTest
  @CsvSource({"300, 600", "300, 1500", "900, 600", "2000, 20", "2000, 600", "40000, 20"})
  void slow_callers_and_distant_nodes_are_no_slower(long networkMicros, long pauseMicros) {
    assertNoSlower(1_000 * networkMicros, leader -> leader.closedLoop(8, 1_000 * pauseMicros));
  }

  private static void assertNoSlower(long networkNanos, Consumer<Leader> load) {
    assertThat(meanNanos(true, networkNanos, load) / meanNanos(false, networkNanos, load))
        .isLessThan(1.02);
  }

  private static double meanNanos(boolean joins, long networkNanos, Consumer<Leader> load) {
    try (Simulation simulation = Simulation.of(SimulationOptions.seeded(1).withBuggify(false))) {
      Leader leader = new Leader(simulation, joins, networkNanos);
      leader.submit(() -> {});
      simulation.run(Duration.ofMillis(200));
      leader.latencies = new LongSummaryStatistics();
      load.accept(leader);
      simulation.run(LOAD);
      assertThat(leader.latencies.getCount()).isGreaterThan(100);
      return leader.latencies.getAverage();
    }
  }

  /** Runs one sync at a time, for all batches that have arrived, and answers over the network. */
  private static final class Leader implements CommandSubmitter.Routes<Long> {
    final SplittableRandom random = new SplittableRandom(1);
    LongSummaryStatistics latencies = new LongSummaryStatistics();

    private final Environment environment;
    private final Scope scope;
    private final CommandSubmitter<byte[], Long> commands;
    private final boolean joins;
    private final long networkNanos;

    /** The start of the last sync that has data, which may be in the future. */
    private long syncStartNanos;

    Leader(Simulation simulation, boolean joins, long networkNanos) {
      this.joins = joins;
      this.networkNanos = networkNanos;
      environment = simulation.environment(NodeId.of("a"));
      EventLoop loop = environment.eventLoop("raft");
      scope = new Scope(loop, environment.clock(), "raft");
      syncStartNanos = scope.nowNanos() - SYNC_NANOS;
      commands = new CommandSubmitter<>(this, loop, Codec.BYTES, true, RaftOptions.defaults());
    }

    /** Starts callers during one sync. Each pauses for up to {@code pauseNanos} between calls. */
    void closedLoop(int callers, long pauseNanos) {
      for (int caller = 0; caller < callers; caller++) {
        scope.schedule(caller * SYNC_NANOS / callers, () -> callInTurn(pauseNanos));
      }
    }

    private void callInTurn(long pauseNanos) {
      submit(() -> scope.schedule(random.nextLong(pauseNanos), () -> callInTurn(pauseNanos)));
    }

    void openLoop(LongSupplier gapNanos) {
      submit(() -> {});
      scope.schedule(gapNanos.getAsLong(), () -> openLoop(gapNanos));
    }

    void submit(Runnable next) {
      long startNanos = nowNanos();
      commands.submit(
          new byte[100],
          false,
          (result, failure) -> {
            assertThat(failure).isNull();
            latencies.accept(nowNanos() - startNanos);
            next.run();
          });
    }

    @Override
    public void send(
        NodeId leader, List<Proposal> batch, List<? extends ProposalCallback<Long>> completions) {
      long nowNanos = nowNanos();
      if (nowNanos - syncStartNanos > 0) {
        syncStartNanos += Math.max(nowNanos - syncStartNanos, SYNC_NANOS);
      }
      scope.schedule(
          syncStartNanos + SYNC_NANOS + networkNanos - nowNanos,
          () -> completions.forEach(each -> each.applied(1, 1L)));
    }

    @Override
    public long syncNanos() {
      return joins ? SYNC_NANOS : 0;
    }

    @Override
    public long nowNanos() {
      return scope.nowNanos();
    }

    @Override
    public Scope scope() {
      return scope;
    }

    @Override
    public long firstSequence() {
      return 1;
    }

    @Override
    public Optional<NodeId> leader() {
      return Optional.of(environment.self());
    }

    @Override
    public Environment environment() {
      return environment;
    }

    @Override
    public boolean freesMemory() {
      return true;
    }

    @Override
    public void awake() {}
  }
}
