package io.quorate.examples.stores;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.quorate.consensus.cluster.Cluster;
import io.quorate.core.Environment;
import io.quorate.replication.training.GradientFunction;
import io.quorate.replication.training.Loss;
import io.quorate.replication.training.MasterBuilder;
import io.quorate.replication.training.Optimizer;
import io.quorate.replication.training.ParameterLayout;
import io.quorate.replication.training.Replica;
import io.quorate.replication.training.StepContext;
import io.quorate.replication.training.TrainingJob;
import io.quorate.replication.training.TrainingMaster;
import io.quorate.replication.training.TrainingOptions;
import io.quorate.replication.training.TrainingWorker;
import io.quorate.replication.training.WorkerBuilder;
import io.quorate.replication.training.buffer.BufferGradient;
import java.nio.FloatBuffer;
import java.util.Collections;
import java.util.IdentityHashMap;
import java.util.List;
import java.util.Set;
import java.util.function.Consumer;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.EnumSource;

/** A gradient function means the same in a job on arrays and in a job of replicas. */
class GradientFunctionJobTest {
  /** From this size on, workers on arrays exchange their sums. */
  private static final int SIZE = 1 << 18;

  private static final int HEAD = 1_000;
  private static final TrainingOptions OPTIONS = TrainingOptions.of("net", "v1", 5, 1);

  private enum Kind {
    ARRAYS,
    REPLICAS
  }

  /** Only every second step reaches the second head. */
  private static class TwoHeads implements GradientFunction<Long> {
    @Override
    public Loss compute(float[] parameters, Long batch, float[] sum, StepContext context) {
      for (int i = 0, reached = context.step() % 2 == 0 ? 2 * HEAD : HEAD; i < reached; i++) {
        sum[i] += parameters[i] - (i + 7_919 * batch) % 1_009 / 333f;
      }
      return new Loss(1, 1);
    }

    @Override
    public List<Integer> tensorLengths() {
      return List.of(HEAD, HEAD, SIZE - 2 * HEAD);
    }
  }

  private static final class BufferedHeads extends TwoHeads implements BufferGradient<Long> {
    final Set<float[]> seen = Collections.newSetFromMap(new IdentityHashMap<>());

    @Override
    public Loss put(
        float[] parameters, Long batch, Consumer<FloatBuffer> gradient, StepContext context) {
      seen.add(parameters);
      float[] heads = new float[2 * HEAD];
      Loss loss = compute(parameters, batch, heads, context);
      gradient.accept(FloatBuffer.wrap(heads));
      return loss;
    }
  }

  private static TrainingJob open(Cluster cluster, Kind kind, GradientFunction<Long> function) {
    Environment node = cluster.environment();
    float[] initial = ReplicaFleet.initial(SIZE);
    MasterBuilder master =
        TrainingMaster.builder(node, OPTIONS, Optimizer.adam(0.01).clipped(1)).run(1).steps(4);
    if (kind == Kind.ARRAYS) {
      WorkerBuilder<Long> worker =
          TrainingWorker.builder(node, OPTIONS, function, WatchedReplica.BATCHES);
      return TrainingJob.open(cluster, OPTIONS, master.initial(initial), worker.parameters(SIZE));
    }
    Replica<Long> replica = Replica.onArrays(ParameterLayout.of("w", SIZE), initial, function);
    return TrainingJob.open(
        cluster,
        OPTIONS,
        master,
        TrainingWorker.builder(node, OPTIONS, replica, WatchedReplica.BATCHES));
  }

  private static float[] train(String members, Kind kind, GradientFunction<Long> function) {
    try (var fleet = new Fleet<>(1, members, cluster -> open(cluster, kind, function))) {
      return fleet.await(fleet.on("a").model()).parameters();
    }
  }

  @Test
  void both_kinds_of_job_end_with_the_same_bits_and_skip_an_idle_head() {
    assertThat(train("a b c", Kind.REPLICAS, new TwoHeads()))
        .isEqualTo(train("a b c", Kind.ARRAYS, new TwoHeads()));
  }

  @Test
  void a_function_with_buffers_reads_the_array_of_its_nodes_master_and_changes_no_bit() {
    BufferedHeads function = new BufferedHeads();

    float[] trained = train("a", Kind.ARRAYS, function);

    assertThat(trained).isEqualTo(train("a", Kind.ARRAYS, new TwoHeads()));
    assertThat(function.seen).as("the optimizer has changed the array").contains(trained);
  }

  @ParameterizedTest
  @EnumSource
  void tied_weights_refuse_clipping(Kind kind) {
    TwoHeads tied =
        new TwoHeads() {
          @Override
          public boolean repeatsParameters() {
            return true;
          }
        };

    assertThatThrownBy(() -> train("a", kind, tied))
        .hasStackTraceContaining("counts tied weights twice");
  }
}
