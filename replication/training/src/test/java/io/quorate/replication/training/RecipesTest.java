package io.quorate.replication.training;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.assertj.core.api.Assertions.within;

import io.quorate.core.Environment;
import io.quorate.core.NodeId;
import io.quorate.core.codec.ByteReader;
import io.quorate.core.codec.ByteWriter;
import io.quorate.core.sim.SimNode;
import java.util.List;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.MethodSource;

/** A linear regression of 40 steps, whose expected parameters were computed by PyTorch 2.13.0. */
class RecipesTest {
  private static final ParameterLayout LAYOUT = ParameterLayout.of("weight", 3).and("bias", 1);
  private static final SyncPolicy SYNC = new SyncPolicy.FullSync();

  private record Recipe(String name, Optimizer optimizer, SyncPolicy sync, float[] expected) {
    @Override
    public String toString() {
      return name;
    }
  }

  static Stream<Recipe> recipes() {
    AdamOptions decaying = AdamOptions.of(0.05, 0.1);
    ParameterGroup biases =
        ParameterGroup.of("biases", "bias"::equals, Optimizer.adamW(AdamOptions.of(0.01, 0)));
    return Stream.of(
        new Recipe(
            "AdamW",
            Optimizer.adamW(decaying.withBetas(0.8, 0.95).withEpsilon(1e-3)),
            SYNC,
            new float[] {1.985964f, -1.584459f, 0.1704258f, 0.9712521f}),
        new Recipe(
            "AMSGrad with L2 decay",
            Optimizer.adam(decaying.withBetas(0.9, 0.9).withAmsGrad(true)),
            SYNC,
            new float[] {2.072236f, -1.54495f, 0.1873553f, 0.9071307f}),
        new Recipe(
            "clipping",
            Optimizer.momentum(0.1, 0.9).clipped(0.5),
            SYNC,
            new float[] {2.729863f, -2.000259f, 0.08331115f, 0.9978126f}),
        new Recipe(
            "groups",
            Optimizer.grouped(LAYOUT, Optimizer.adamW(decaying), biases).clipped(0.5),
            SYNC,
            new float[] {2.216377f, -1.863957f, 0.1020215f, 0.9305289f}),
        new Recipe(
            "a frozen group",
            Optimizer.grouped(
                    LAYOUT, Optimizer.sgd(0.1), ParameterGroup.frozen("biases", "bias"::equals))
                .clipped(0.5),
            SYNC,
            new float[] {2.073861f, -1.197457f, 0.6689897f, 0.75f}),
        new Recipe(
            "clipping within a group",
            Optimizer.grouped(
                LAYOUT,
                Optimizer.sgd(0.1).clipped(0.5),
                ParameterGroup.frozen("biases", "bias"::equals)),
            SYNC,
            new float[] {2.073861f, -1.197457f, 0.6689897f, 0.75f}),
        new Recipe(
            "local steps of AdamW",
            Optimizer.sgd(1),
            new SyncPolicy.LocalSgd(3, 0.01)
                .withInner(rate -> Optimizer.adamW(decaying.withRate(rate))),
            new float[] {1.550487f, -1.130157f, 0.7692659f, 0.9488621f}));
  }

  private static Loss gradient(float[] line, Integer shard, float[] sum, StepContext context) {
    for (int example = 0; example < 4; example++) {
      float[] x = {0, 0, 0, 1};
      float error = line[3];
      for (int k = 0; k < 3; k++) {
        x[k] =
            (7 * context.step() + 5L * shard + 3L * example + 2L * k * (example + 1)) % 11 / 5f - 1;
        error += x[k] * line[k];
      }
      error -= 3 * x[0] - 2 * x[1] + 1;
      for (int k = 0; k < 4; k++) {
        sum[k] += error * x[k];
      }
    }
    return new Loss(0, 4);
  }

  private static float[] train(Optimizer optimizer, SyncPolicy sync) {
    try (Fleet fleet = new Fleet(1, Fleet.job(2).withSync(sync), 4, 0)) {
      Environment worker = fleet.sim.environment(NodeId.of("worker"));
      worker.transport().setPeer(Fleet.MASTER, SimNode.addressOf(Fleet.MASTER));
      TrainingWorker.builder(worker, fleet.options, RecipesTest::gradient, Fleet.SHARDS)
          .parameters(4)
          .master(Fleet.MASTER)
          .open();
      fleet.optimizer = optimizer;
      return fleet
          .await(fleet.master(40).initial(new float[] {0.5f, -0.25f, 1, 0.75f}).open().report())
          .parameters();
    }
  }

  @ParameterizedTest
  @MethodSource("recipes")
  void a_recipe_gives_the_result_of_pytorch(Recipe recipe) {
    assertThat(train(recipe.optimizer, recipe.sync))
        .containsExactly(recipe.expected, within(5e-6f));
    assertThat(train(recipe.optimizer.withRateFactor(1.01), recipe.sync)[0])
        .as("another rate")
        .isNotCloseTo(recipe.expected[0], within(5e-6f));
  }

  @Test
  void a_group_without_tensors_is_refused() {
    assertThatThrownBy(() ->
            Optimizer.grouped(
                LAYOUT, Optimizer.sgd(1), ParameterGroup.frozen("norms", "gamma"::equals)))
        .hasMessageContaining("norms")
        .hasMessageContaining("[weight, bias]");
  }

  @Test
  void local_steps_keep_the_description_that_checkpoints_contain() {
    assertThat(new SyncPolicy.LocalSgd(3, 0.5)).hasToString("LocalSgd[localSteps=3, rate=0.5]");
  }

  @Test
  void half_precision_carries_sums_of_any_size() {
    for (GradientCodec codec : List.of(GradientCodec.fp16(), GradientCodec.topK(1))) {
      for (float large : new float[] {65_519, 65_520, 3e8f, 1e38f}) {
        ByteWriter out = new ByteWriter();
        codec.encode(new float[] {large, -large / 3}, out);
        float[] sum = new float[2];
        codec.decodeAdd(new ByteReader(out.toByteArray()), sum);

        assertThat(sum).containsExactly(new float[] {large, -large / 3}, within(large / 1_000));
      }
    }
  }
}
