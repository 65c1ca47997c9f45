package io.quorate.replication.training.core;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.quorate.core.NodeId;
import io.quorate.core.codec.ByteWriter;
import io.quorate.replication.training.GradientCodec;
import io.quorate.replication.training.Loss;
import io.quorate.replication.training.Optimizer;
import io.quorate.replication.training.TrainingOptions;
import io.quorate.replication.training.core.ShardSumTree.Subtree;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.SplittableRandom;
import java.util.function.Consumer;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/** The order of additions, among the workers and on the master. */
class ShardSumTreeTest {
  private static final int LENGTH = 64;

  private static float[] gradient(int shard) {
    SplittableRandom random = new SplittableRandom(shard);
    float[] gradient = new float[LENGTH];
    for (int i = 0; i < LENGTH; i++) {
      gradient[i] = i == 0 ? -0f : (float) random.nextGaussian();
    }
    return gradient;
  }

  /** The total if each shard goes to one of three workers, which add whole subtrees first. */
  private static float[] amongWorkers(ShardSumTree tree, SplittableRandom random) {
    List<Map<Subtree, float[]>> workers =
        List.of(new HashMap<>(), new HashMap<>(), new HashMap<>());
    int worker = 0;
    for (int shard = 0; shard < tree.shards(); shard++) {
      worker = random.nextInt(4) == 0 ? random.nextInt(workers.size()) : worker;
      Map<Subtree, float[]> own = workers.get(worker);
      Subtree node = new Subtree(shard, shard + 1);
      float[] sum = gradient(shard);
      while (!node.equals(tree.root())
          && own.containsKey(tree.parent(node).orElseThrow().without(node))) {
        Subtree parent = tree.parent(node).orElseThrow();
        tree.add(sum, own.remove(parent.without(node)), LENGTH);
        node = parent;
      }
      own.put(node, sum);
    }
    Map<Subtree, Consumer<float[]>> parts = new HashMap<>();
    workers.forEach(own ->
        own.forEach((node, sum) -> parts.put(node, to -> System.arraycopy(sum, 0, to, 0, LENGTH))));
    return tree.sum(parts, new ArrayList<>(), LENGTH);
  }

  private static float[] onMaster(ShardSumTree tree) {
    GradientCodec codec = tree.rounded() ? GradientCodec.bf16() : GradientCodec.dense();
    float[] total = new float[LENGTH];
    Optimizer copying =
        new Optimizer() {
          @Override
          public String description() {
            return "copying";
          }

          @Override
          public int slots() {
            return 0;
          }

          @Override
          public void apply(float[] model, float[] sum, double weight, float[][] state, long step) {
            System.arraycopy(sum, 0, total, 0, LENGTH);
          }
        };
    StepReducer reducer = new StepReducer(codec, copying, VectorBlockRunner.IN_ORDER);
    reducer.addBy(tree);
    for (int shard = 0; shard < tree.shards(); shard++) {
      ByteWriter out = new ByteWriter();
      codec.encode(gradient(shard), out);
      ByteArraySlice none = ByteArraySlice.of(new byte[0]);
      ByteArraySlice bytes = ByteArraySlice.of(out.toByteArray());
      reducer.add(
          1, LENGTH, new ShardResult(shard, NodeId.of("a"), Loss.NONE, 0, bytes, none), false);
    }
    TrainingState state =
        new TrainingState(0, new float[LENGTH], new float[0][], new float[0][], new long[0]);
    reducer.finish(new MasterEffects.Reduce(1, state, 1, false, false), false);
    return total;
  }

  @ParameterizedTest
  @CsvSource({"false, false", "false, true", "true, false"})
  void any_spread_of_the_shards_gives_the_bits_of_the_master(boolean chained, boolean rounded) {
    SplittableRandom random = new SplittableRandom(1);
    for (int shards = 1; shards <= 40; shards++) {
      ShardSumTree tree = new ShardSumTree(shards, chained, rounded);
      for (int spread = 0; spread < 10; spread++) {
        assertThat(amongWorkers(tree, random)).as("%s", tree).isEqualTo(onMaster(tree));
      }
    }
  }

  @Test
  void the_tree_rounds_differently_from_the_chain_from_four_shards_on() {
    for (int shards = 1; shards <= 8; shards++) {
      float[] chain = onMaster(new ShardSumTree(shards, true, false));
      float[] tree = onMaster(new ShardSumTree(shards, false, false));

      assertThat(Arrays.equals(tree, chain)).as("%d shards", shards).isEqualTo(shards < 4);
    }
  }

  @Test
  void a_run_is_chained_if_the_tree_would_cost_its_master_more_than_128_mib() {
    TrainingOptions options = TrainingOptions.of("job", "v1", 8, 1);

    assertThat(ShardSumTree.isChained(options, 1 << 24, true)).isFalse();
    assertThat(ShardSumTree.isChained(options, (1 << 24) + 1, true)).isTrue();
    assertThat(ShardSumTree.isChained(options.withCodec(GradientCodec.bf16()), 1 << 28, false))
        .isFalse();
  }

  @Test
  void a_missing_shard_and_an_overflow_are_refused() {
    ShardSumTree tree = new ShardSumTree(2, false, false);
    Consumer<float[]> largest = to -> Arrays.fill(to, Float.MAX_VALUE);

    assertThatThrownBy(() -> tree.sum(Map.of(new Subtree(0, 1), largest), new ArrayList<>(), 1))
        .hasMessage("no worker holds shard 1");
    assertThatThrownBy(() ->
            tree.sum(
                Map.of(new Subtree(0, 1), largest, new Subtree(1, 2), largest),
                new ArrayList<>(),
                1))
        .hasMessageContaining("infinity");
  }
}
