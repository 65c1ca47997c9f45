package io.quorate.replication.training;

import static org.assertj.core.api.Assertions.assertThat;

import io.quorate.replication.training.core.TensorLengthCodec;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.SplittableRandom;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.MethodSource;

/** A tensor that no shard's loss reaches keeps its values, as in PyTorch. */
class UnreachedTensorTest {
  private static final Optimizer ADAM_W = Optimizer.adamW(AdamOptions.of(0.01, 0.1));
  private static final int UNUSED = 0;
  private static final int ONLY_ZEROS = 2;
  private static final int LAST_SHARD = 4;
  private static final int UNUSED_ROW = 7;

  /** Three tensors of two entries, and an embedding of which only the first row has gradients. */
  private record Network(int size, boolean statesLengths) implements GradientFunction<Integer> {
    @Override
    public Loss compute(float[] model, Integer shard, float[] sum, StepContext context) {
      sum[ONLY_ZEROS] += statesLengths ? Float.MIN_VALUE : 0;
      sum[LAST_SHARD] += shard == 3 ? model[LAST_SHARD] : 0;
      // The result shows any difference between a worker's replica and the master's model.
      sum[UNUSED_ROW - 1] += model[UNUSED] * (context.step() % 3 - 1);
      return new Loss(1, 2);
    }

    @Override
    public List<Integer> tensorLengths() {
      return statesLengths ? List.of(2, 2, 2, size - 6) : List.of();
    }
  }

  private static Fleet fleet(TrainingOptions options, Network network, int workers) {
    Fleet fleet = new Fleet(1, options, network.size, 0);
    fleet.optimizer = ADAM_W;
    fleet.function = network;
    for (int i = 0; i < workers; i++) {
      fleet.addWorker();
    }
    return fleet;
  }

  private static TrainingReport train(Fleet fleet, int steps) {
    float[] ones = new float[fleet.parameters];
    Arrays.fill(ones, 1);
    try (TrainingMaster master = fleet.master(steps).initial(ones).open()) {
      return fleet.await(master.report());
    }
  }

  static Stream<Optimizer> optimizers() {
    ParameterLayout layout =
        new ParameterLayout(
            List.of(
                new ParameterLayout.Entry("heads", List.of(6), 0),
                new ParameterLayout.Entry("rows", List.of(4), 6)));
    Optimizer grouped =
        Optimizer.grouped(
            layout, ADAM_W, ParameterGroup.of("heads", "heads"::equals, ADAM_W.clipped(1)));
    return Stream.of(
        ADAM_W,
        Optimizer.adam(AdamOptions.of(0.01, 0.1)),
        Optimizer.scheduled(RateSchedule.cosine(0.01, 0.001, 20), _ -> ADAM_W).clipped(1),
        grouped,
        grouped.clipped(1));
  }

  @ParameterizedTest
  @MethodSource("optimizers")
  void only_the_tensor_without_any_gradient_escapes_the_decay(Optimizer optimizer) {
    float[][] results = new float[2][];
    for (int states = 0; states < 2; states++) {
      try (Fleet fleet = fleet(Fleet.job(4), new Network(10, states == 1), 2)) {
        fleet.optimizer = optimizer;
        results[states] = train(fleet, 1).parameters();
      }
    }

    assertThat(results[0]).doesNotContain(1);
    Arrays.fill(results[0], UNUSED, UNUSED + 2, 1);
    assertThat(results[1]).containsExactly(results[0]);
  }

  static Stream<TrainingOptions> options() {
    return Stream.of(
        Fleet.job(4).withCodec(GradientCodec.topK(0.1)),
        Fleet.job(4).withSync(new SyncPolicy.Async()));
  }

  @ParameterizedTest
  @MethodSource("options")
  void other_codecs_and_policies_skip_it_too(TrainingOptions options) {
    try (Fleet fleet = fleet(options, new Network(10, true), 2)) {
      float[] trained = train(fleet, 20).parameters();

      assertThat(trained[UNUSED]).isOne();
      assertThat(trained[UNUSED_ROW]).isLessThan(1);
    }
  }

  @Test
  void replicas_and_a_resumed_master_give_the_bits_of_one_worker() {
    Network large = new Network(1 << 18, true);
    try (Fleet one = fleet(Fleet.job(4), large, 1);
        Fleet many = fleet(Fleet.job(4), large, 4)) {
      TrainingReport expected = train(one, 12);
      train(many, 6);
      // Workers end with their job.
      for (int i = 0; i < 3; i++) {
        many.addWorker();
      }

      assertThat(train(many, 12).digest()).isEqualTo(expected.digest());
      assertThat(expected.parameters()[UNUSED]).isOne();
    }
  }

  @Test
  void a_run_that_began_without_skips_keeps_its_bits() {
    try (Fleet former = fleet(Fleet.job(4), new Network(10, false), 1);
        Fleet upgraded = fleet(Fleet.job(4), new Network(10, false), 1)) {
      train(upgraded, 5);
      upgraded.function = new Network(10, true);
      upgraded.addWorker();
      train(upgraded, 10);
      upgraded.addWorker();

      assertThat(train(upgraded, 15).digest()).isEqualTo(train(former, 15).digest());
    }
  }

  @Test
  void a_run_with_skips_resumes_with_other_settings() {
    try (Fleet fleet = fleet(Fleet.job(4), new Network(10, true), 1)) {
      train(fleet, 5);
      fleet.optimizer = Optimizer.sgd(0.01);
      fleet.addWorker();

      try (TrainingMaster master = fleet.master(10).acceptOtherSettings().open()) {
        assertThat(fleet.await(master.report()).steps()).isEqualTo(10);
      }
    }
  }

  @Test
  void lengths_have_a_short_and_stable_form() {
    List<Integer> layers = new ArrayList<>(List.of(1_000));
    for (int i = 0; i < 200; i++) {
      layers.addAll(List.of(64, 8, 35));
    }

    assertThat(TensorLengthCodec.encode(layers)).isEqualTo("rs_1s_8_z_3Xgl");
    assertThat(TensorLengthCodec.decode("rs_1s_8_z_3Xgl", 22_400)).isEqualTo(layers);
    assertThat(List.of("", "rs", "1X2", "0_a", "zzzzzzz", "5_1Xzzz", "_a"))
        .allSatisfy(wrong -> assertThat(TensorLengthCodec.decode(wrong, 10)).isEmpty());
    for (int seed = 0; seed < 100; seed++) {
      List<Integer> random = new SplittableRandom(seed).ints(1 + seed, 1, 4).boxed().toList();
      int sum = random.stream().mapToInt(Integer::intValue).sum();
      assertThat(TensorLengthCodec.decode(TensorLengthCodec.encode(random), sum)).isEqualTo(random);
    }
  }
}
