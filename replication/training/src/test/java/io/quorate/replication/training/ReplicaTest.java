package io.quorate.replication.training;

import static org.assertj.core.api.Assertions.assertThat;

import io.quorate.core.Environment;
import io.quorate.core.EnvironmentOptions;
import io.quorate.core.MemoryBudget;
import io.quorate.core.NodeId;
import io.quorate.replication.checkpoint.CheckpointInfo;
import io.quorate.replication.checkpoint.SaveProgress;
import io.quorate.replication.checkpoint.ShardInfo;
import io.quorate.replication.checkpoint.ShardSource;
import java.io.ByteArrayOutputStream;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.TreeMap;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import java.util.stream.IntStream;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.MethodSource;

/** Workers that hold the parameters and the optimizer's state. */
class ReplicaTest {
  private static final int PARAMETERS = ReductionCampaign.PARAMETERS;
  private static final long MODEL_BYTES = 4L * PARAMETERS;
  private static final int STEPS = 5;

  private static Fleet fleet(TrainingOptions options) {
    Fleet fleet = new Fleet(1, options, PARAMETERS, 0);
    fleet.stride = 61;
    fleet.sim.network().bandwidth(1_000_000_000);
    fleet.sim.network().options(ReductionCampaign.SHORT_LINKS);
    fleet.computing = context -> Duration.ofMillis(20);
    return fleet;
  }

  private static Fleet start(Fleet fleet, int workers) {
    IntStream.range(0, workers).forEach(any -> fleet.addWorker());
    return fleet;
  }

  private static String onMaster(TrainingOptions options, Optimizer optimizer) {
    try (Fleet fleet = start(fleet(options), 1)) {
      fleet.optimizer = optimizer;
      return fleet.digest(fleet.master(STEPS).reduceOnMaster());
    }
  }

  @ParameterizedTest
  @CsvSource({"2, 2, 4", "2, 8, 4", "4, 8, 4", "4, 8, 2"})
  void a_step_moves_little_more_than_an_ideal_all_reduce(int workers, int shards, int entryBytes) {
    GradientCodec codec = entryBytes == 2 ? GradientCodec.bf16() : GradientCodec.dense();
    try (Fleet fleet = fleet(Fleet.job(shards).withCodec(codec))) {
      Traffic traffic = new Traffic();
      fleet.watching = traffic::of;
      start(fleet, workers).master(100).open();
      // Totals may be under way at the end of a step, but not when the next one's last gradient
      // begins.
      Map<Long, Long> bytes = new TreeMap<>();
      fleet.onModel = (context, model) -> bytes.put(context.step(), traffic.bytes());
      fleet.runSteps(7);

      // Sender and receiver both count the bytes among workers. The master gets one sum.
      double sum = (double) entryBytes * PARAMETERS;
      double moved = ((bytes.get(6L) - bytes.get(4L)) / 2.0 - sum) / 2;
      assertThat(moved / (2 * (workers - 1) * sum)).isBetween(1.0, 1.02);
    }
  }

  static Stream<Optimizer> builtInOptimizers() {
    ParameterLayout layout =
        ParameterLayout.of("a", 1_000).and("b", 1_000).and("c", PARAMETERS - 2_000);
    Optimizer scheduled =
        Optimizer.scheduled(RateSchedule.cosine(0.1, 0.01, STEPS), Optimizer::adam);
    return Stream.of(
        Optimizer.sgd(0.1),
        Optimizer.nesterov(0.1, 0.8),
        Optimizer.adam(new AdamOptions(0.01, 0.8, 0.9, 1e-6, 0.1, true)),
        Optimizer.grouped(
                layout,
                Optimizer.adamW(AdamOptions.of(0.01, 0.1)),
                new ParameterGroup("a", "a"::equals, Optional.empty()),
                new ParameterGroup("b", "b"::equals, Optional.of(scheduled)))
            .clipped(0.01));
  }

  @ParameterizedTest
  @MethodSource("builtInOptimizers")
  void replicas_apply_each_built_in_optimizer_with_the_bits_of_the_master(Optimizer optimizer) {
    try (Fleet fleet = start(fleet(Fleet.job(4)), 2)) {
      fleet.optimizer = optimizer;

      assertThat(fleet.digest(fleet.master(STEPS))).isEqualTo(onMaster(fleet.options, optimizer));
      assertThat(fleet.steps.get(STEPS - 1).bytesDown()).isZero();
    }
  }

  private static Optimizer usersMomentum() {
    Optimizer momentum = Optimizer.momentum(0.01, 0.9);
    return new Optimizer() {
      @Override
      public String description() {
        return "own";
      }

      @Override
      public int slots() {
        return 1;
      }

      @Override
      public void apply(float[] model, float[] sum, double weight, float[][] state, long step) {
        momentum.apply(model, sum, weight, state, step);
      }
    };
  }

  private static double meanMillis(Fleet fleet, int from) {
    return fleet.steps.stream()
            .skip(from)
            .mapToLong(StepStats::durationNanos)
            .average()
            .orElseThrow()
        / 1e6;
  }

  @Test
  void a_step_across_two_regions_takes_two_round_trips() {
    try (Fleet fleet = start(fleet(Fleet.job(4)), 4)) {
      fleet
          .sim
          .network()
          .zone("near", Fleet.MASTER, NodeId.of("w0"), NodeId.of("w1"))
          .zone("far", NodeId.of("w2"), NodeId.of("w3"))
          .roundTrip("near", "far", Duration.ofMillis(80));

      fleet.computing = context -> Duration.ofMillis(50);
      fleet.digest(fleet.master(14));

      assertThat(meanMillis(fleet, 10)).isBetween(50.0 + 2 * 80, 50.0 + 2.5 * 80);
    }
  }

  @Test
  void with_a_users_optimizer_a_step_lasts_less_than_three_transfers_of_the_model() {
    try (Fleet fleet = start(fleet(Fleet.job(16)), 16)) {
      fleet.sim.network().bandwidth(100_000_000);
      fleet.optimizer = usersMomentum();
      fleet.digest(fleet.master(10));

      double modelMillis = MODEL_BYTES * 8 / 100_000.0;
      assertThat(meanMillis(fleet, 6)).isLessThan(20 + 3 * modelMillis);
    }
  }

  @Test
  void a_straggler_is_overtaken_at_once_and_fetches_the_state_only_after_steady_steps() {
    try (Fleet fleet = start(fleet(Fleet.job(4)), 4)) {
      fleet.sim.network().bandwidth(100_000_000);
      fleet.computing = context -> Duration.ofMillis(100);
      fleet.master(100).open();
      fleet.runSteps(4);
      int straggler = fleet.computations + 1;
      fleet.computing = context -> Duration.ofMillis(fleet.computations == straggler ? 600 : 100);
      fleet.runSteps(16);

      // The copy begins after 150 ms, takes 100, and its worker then exchanges two sums.
      assertThat(fleet.steps.get(4).copiesStarted()).isEqualTo(1);
      assertThat(fleet.steps.get(4).durationNanos()).isLessThan(500_000_000);
      assertThat(fleet.steps.subList(5, 12)).allMatch(step -> step.bytesDown() <= MODEL_BYTES);
      assertThat(fleet.steps.get(19).bytesDown()).isZero();
    }
  }

  @Test
  void with_a_users_optimizer_the_workers_exchange_sums_and_pass_the_parameters_on() {
    Optimizer momentum = Optimizer.momentum(0.01, 0.9);
    try (Fleet fleet = start(fleet(Fleet.job(4)), 4)) {
      fleet.optimizer = usersMomentum().clipped(1e9);

      assertThat(fleet.digest(fleet.master(STEPS))).isEqualTo(onMaster(fleet.options, momentum));
      assertThat(fleet.steps.get(STEPS - 1).bytesUp()).isEqualTo(MODEL_BYTES);
      assertThat(fleet.steps.get(STEPS - 1).bytesDown()).isEqualTo(MODEL_BYTES);
    }
  }

  @Test
  void blocked_relays_cost_one_timeout_and_not_one_for_each_wave() {
    try (Fleet fleet = start(fleet(Fleet.job(6)), 6)) {
      fleet.sim.network().bandwidth(1_000_000_000);
      fleet.optimizer = usersMomentum();
      fleet.master(100).open();
      fleet.runSteps(3);
      for (int pair = 0; pair < 36; pair++) {
        if (pair / 6 != pair % 6) {
          fleet.sim.network().block(NodeId.of("w" + pair / 6), NodeId.of("w" + pair % 6));
        }
      }
      fleet.runSteps(1);
      assertThat(fleet.steps.getLast().durationNanos()).isLessThan(3_000_000_000L);
    }
  }

  @Test
  void a_worker_without_memory_for_a_replica_fetches_the_parameters() {
    try (Fleet fleet = fleet(Fleet.job(3))) {
      fleet.watching =
          node -> {
            MemoryBudget budget = MemoryBudget.of(node);
            if (node.self().equals(NodeId.of("w0"))) {
              budget.account("other data").add(budget.limitBytes() - 7 * MODEL_BYTES / 2);
            }
            return node;
          };

      assertThat(fleet.digest(start(fleet, 3).master(STEPS)))
          .isEqualTo(onMaster(fleet.options, fleet.optimizer));
      assertThat(fleet.steps.get(STEPS - 1).bytesUp()).isEqualTo(MODEL_BYTES);
      assertThat(fleet.steps.get(STEPS - 1).bytesDown())
          .as("its own slice")
          .isEqualTo(4L * (PARAMETERS / 3));
    }
  }

  @Test
  void a_worker_that_joins_a_job_of_short_steps_catches_up() {
    try (Fleet fleet = start(fleet(Fleet.job(4)), 3)) {
      fleet.computing = context -> Duration.ofMillis(1);
      fleet.master(100).open();
      fleet.runSteps(4);
      fleet.addWorker();
      fleet.runSteps(8);

      assertThat(fleet.steps.subList(9, 12))
          .allMatch(step -> step.bytesDown() == 0 && step.copiesStarted() == 0);
    }
  }

  @Test
  void abandoned_rounds_do_not_count_for_the_step_timeout() {
    TrainingOptions.Limits limits =
        new TrainingOptions.Limits(Duration.ofSeconds(30), Duration.ofSeconds(2), 100, 3);
    try (Fleet fleet = start(fleet(Fleet.job(2).withLimits(limits)), 2)) {
      fleet.computing = context -> Duration.ofSeconds(12);
      fleet.sim.network().block(NodeId.of("w0"), NodeId.of("w1"));

      assertThat(fleet.await(fleet.master(2).open().report()).steps()).isEqualTo(2);
      assertThat(fleet.steps.get(0).durationNanos()).isGreaterThan(30_000_000_000L);
    }
  }

  @Test
  void over_sockets_the_master_reaches_a_worker_whose_address_it_was_not_given() throws Exception {
    TrainingOptions options = Fleet.job(2);
    CompletableFuture<Boolean> exchanged = new CompletableFuture<>();
    TrainingListener listener =
        new TrainingListener() {
          @Override
          public void onStep(StepStats stats) {
            if (stats.bytesUp() == MODEL_BYTES || stats.step() == 200) {
              exchanged.complete(stats.bytesUp() == MODEL_BYTES);
            }
          }
        };
    try (Environment master = Environment.real(EnvironmentOptions.of(Fleet.MASTER, "replicas"));
        Environment worker = Environment.real(EnvironmentOptions.of(NodeId.of("w0"), "replicas"))) {
      worker.transport().setPeer(Fleet.MASTER, master.transport().address());
      TrainingMaster.builder(master, options, Optimizer.sgd(1))
          .initial(new float[PARAMETERS])
          .listener(listener)
          .open();
      TrainingWorker.builder(
              worker, options, (model, shard, sum, context) -> new Loss(1, 1), Fleet.SHARDS)
          .parameters(PARAMETERS)
          .master(Fleet.MASTER)
          .open();

      assertThat(exchanged.get(5, TimeUnit.MINUTES)).isTrue();
    }
  }

  @Test
  void spare_workers_do_not_displace_replicas() {
    try (Fleet fleet = start(fleet(Fleet.job(2)), 5)) {
      fleet.digest(fleet.master(10));

      assertThat(fleet.steps.subList(3, 10)).allMatch(step -> step.bytesDown() == 0);
    }
  }

  @Test
  void a_replica_that_differs_is_replaced_after_the_next_checkpoint() {
    TrainingOptions.Limits limits =
        new TrainingOptions.Limits(Duration.ofMinutes(10), Duration.ofSeconds(2), 6, 3);
    try (Fleet fleet = start(fleet(Fleet.job(2).withLimits(limits)), 2)) {
      fleet.onModel =
          (context, model) -> model[1] += context.step() == 4 && context.shard() == 0 ? 1 : 0;
      fleet.digest(fleet.master(14));

      assertThat(
              fleet.steps.stream()
                  .skip(3)
                  .filter(step -> step.bytesDown() > 0)
                  .map(StepStats::step))
          .containsExactly(7L, 8L);
    }
  }

  @Test
  void a_scaled_rate_reaches_the_replicas() {
    List<String> digests = new ArrayList<>();
    for (boolean onMaster : List.of(true, false)) {
      try (Fleet fleet = start(fleet(Fleet.job(2)), 2)) {
        TrainingMaster master =
            (onMaster ? fleet.master(8).reduceOnMaster() : fleet.master(8)).open();
        fleet.runSteps(3);
        master.scaleRate(0.5);
        digests.add(fleet.await(master.report()).digest());
      }
    }

    assertThat(digests.get(1)).isEqualTo(digests.get(0));
  }

  /** The digest of a run whose checkpoint of step 2 is rewritten with or without its order. */
  private static String resumed(boolean keepsOrder, boolean onMaster) {
    try (Fleet fleet = start(fleet(Fleet.job(8)), 2)) {
      fleet.digest(fleet.master(2));
      CheckpointInfo last = fleet.await(fleet.store.latest()).orElseThrow();
      Map<String, ShardSource> shards = new TreeMap<>();
      for (ShardInfo shard : last.shards()) {
        ByteArrayOutputStream bytes = new ByteArrayOutputStream();
        fleet.await(fleet.store.read(last, shard.name(), bytes));
        shards.put(shard.name(), ShardSource.of(bytes.toByteArray()));
      }
      shards.keySet().removeIf(name -> name.equals("order") && !keepsOrder);
      fleet.await(fleet.store.save(3, last.metadata(), shards, SaveProgress.NONE));
      String digest = "";
      // The order must last beyond the first checkpoint of this release.
      for (int steps : List.of(5, 7)) {
        fleet.sim.run(Duration.ofSeconds(1));
        fleet.masters.forEach(TrainingMaster::close);
        start(fleet, 2);
        digest =
            fleet.digest(onMaster ? fleet.master(steps).reduceOnMaster() : fleet.master(steps));
      }
      assertThat(
              fleet.await(fleet.store.latest()).orElseThrow().shards().stream()
                  .anyMatch(shard -> shard.name().equals("order")))
          .isEqualTo(keepsOrder);
      assertThat(fleet.steps.get(fleet.steps.size() - 1).bytesUp() == MODEL_BYTES)
          .isEqualTo(!onMaster);
      return digest;
    }
  }

  @Test
  void a_run_whose_checkpoint_names_no_order_keeps_its_chained_sums() {
    assertThat(resumed(false, false))
        .isEqualTo(resumed(false, true))
        .isNotEqualTo(resumed(true, false));
  }
}
