package io.quorate.torch.training;

import static io.quorate.replication.training.ReplicaVector.Precision.BFLOAT16;
import static io.quorate.replication.training.ReplicaVector.Precision.FLOAT32;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatIllegalArgumentException;
import static org.assertj.core.api.Assertions.assertThatIllegalStateException;
import static org.assertj.core.api.Assertions.within;

import io.quorate.replication.training.AdamOptions;
import io.quorate.replication.training.Loss;
import io.quorate.replication.training.Optimizer;
import io.quorate.replication.training.ParameterGroup;
import io.quorate.replication.training.ParameterLayout;
import io.quorate.replication.training.RateSchedule;
import io.quorate.replication.training.Replica;
import io.quorate.replication.training.ReplicaVector;
import io.quorate.replication.training.StepContext;
import io.quorate.resilience.serving.Tensor;
import io.quorate.resilience.serving.Tensors;
import java.lang.foreign.Arena;
import java.lang.foreign.MemorySegment;
import java.lang.foreign.ValueLayout;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import java.util.Random;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

class TorchReplicaTest {
  private static StepContext step(long step) {
    return new StepContext(0, step, 0, 0, 42, () -> false);
  }

  /** Reads and closes a vector. */
  private static float[] take(ReplicaVector vector) {
    try (vector) {
      float[] values = new float[(int) vector.size()];
      vector.read(0, FLOAT32, MemorySegment.ofArray(values));
      return values;
    }
  }

  private static ReplicaVector vectorOf(TorchReplica replica, float[] values) {
    ReplicaVector vector = replica.newVector();
    vector.write(0, FLOAT32, MemorySegment.ofArray(values));
    return vector;
  }

  private static float[] parameters(TorchReplica replica) {
    return take(replica.snapshot(0).getFirst());
  }

  private static float[] random(int size, long seed) {
    Random random = new Random(seed);
    float[] values = new float[size];
    for (int i = 0; i < size; i++) {
      values[i] = (float) random.nextGaussian();
    }
    return values;
  }

  private static void train(TorchReplica replica, String name, int from, int to) throws Exception {
    for (int i = from; i < to; i++) {
      Replica.Gradient gradient = replica.gradient(Exports.batches(name).get(i), step(i));
      try (ReplicaVector sum = gradient.sum()) {
        replica.apply(sum, gradient.loss().weight(), Exports.optimizer(name), i);
      }
    }
  }

  @Test
  void each_optimizer_takes_the_steps_that_it_takes_on_arrays() throws Exception {
    ParameterLayout layout = Exports.export("transformer").layout();
    AdamOptions adam = AdamOptions.of(0.01, 0.3).withBetas(0.8, 0.9);
    List<Optimizer> optimizers =
        List.of(
            Optimizer.sgd(0.1),
            Optimizer.momentum(0.1, 0.9),
            Optimizer.nesterov(0.1, 0.9),
            Optimizer.adam(0.01),
            Optimizer.adam(adam),
            Optimizer.adamW(adam).startingAt(-5),
            Optimizer.sgd(0.1).clipped(2),
            Optimizer.scheduled(RateSchedule.cosine(0.2, 0.01, 4), Optimizer::sgd),
            Optimizer.grouped(
                    layout,
                    Optimizer.momentum(0.1, 0.5),
                    ParameterGroup.frozen("words", name -> name.startsWith("words")),
                    ParameterGroup.of(
                        "biases", name -> name.endsWith("bias"), Optimizer.adamW(adam)))
                .clipped(2));
    List<float[]> earlier = new ArrayList<>();
    try (TorchReplica replica = Exports.replica("transformer")) {
      for (Optimizer optimizer : optimizers) {
        replica.restore(List.of());
        float[] expected = parameters(replica);
        float[][] state = new float[optimizer.slots()][layout.size()];
        for (int i = 0; i < 4; i++) {
          try (ReplicaVector total = vectorOf(replica, random(layout.size(), i))) {
            replica.apply(total, 3, optimizer, i);
          }
          optimizer.apply(expected, random(layout.size(), i), 3, state, i);
        }
        List<ReplicaVector> snapshot = replica.snapshot(optimizer.slots());
        float[] actual = take(snapshot.getFirst());
        assertThat(actual).as(optimizer.description()).containsExactly(expected, within(2e-5f));
        for (int slot = 0; slot < state.length; slot++) {
          assertThat(take(snapshot.get(1 + slot))).containsExactly(state[slot], within(2e-5f));
        }
        assertThat(earlier)
            .as("control: the steps of another optimizer")
            .noneMatch(other -> Math.abs(other[900] - actual[900]) <= 2e-5f);
        earlier.add(expected);
      }
    }
  }

  @Test
  void a_restored_replica_continues_with_the_same_bits() throws Exception {
    for (String name : List.of("transformer", "convolutions")) {
      try (TorchReplica first = Exports.replica(name);
          TorchReplica second = Exports.replica(name)) {
        train(first, name, 0, 3);
        List<ReplicaVector> snapshot = first.snapshot(2);
        train(first, name, 3, 8);
        second.restore(snapshot);
        train(second, name, 3, 8);
        assertThat(parameters(second)).isEqualTo(parameters(first));

        second.restore(snapshot.subList(0, 1));
        train(second, name, 3, 8);
        assertThat(parameters(second)).as("control: no moments").isNotEqualTo(parameters(first));
        snapshot.forEach(ReplicaVector::close);
      }
    }
  }

  @Test
  void dropout_depends_on_the_step_alone() throws Exception {
    List<Tensors> batch = Exports.batches("transformer").getFirst();
    try (TorchReplica replica = Exports.replica("transformer")) {
      float[] first = take(replica.gradient(batch, step(1)).sum());
      assertThat(take(replica.gradient(batch, step(2)).sum())).isNotEqualTo(first);
      assertThat(take(replica.gradient(batch, step(1)).sum())).isEqualTo(first);
    }
  }

  @Test
  void a_vector_adds_and_rounds_ranges_through_any_memory() throws Exception {
    try (TorchReplica replica = Exports.replica("convolutions");
        Arena arena = Arena.ofConfined()) {
      float[] values = new float[replica.layout().size()];
      values[3] = 1.00390625f; // halfway between two values of bfloat16
      values[4] = 1.01171875f;
      ReplicaVector vector = vectorOf(replica, values);
      MemorySegment bucket = replica.allocateBucket(4, arena);
      vector.read(3, BFLOAT16, bucket);
      assertThat(bucket.toArray(ValueLayout.JAVA_SHORT)).containsExactly(0x3F80, 0x3F82);
      vector.write(7, BFLOAT16, bucket);
      vector.add(8, BFLOAT16, bucket);
      vector.add(0, FLOAT32, MemorySegment.ofArray(new float[] {5}));
      vector.round(3, 1);
      try (ReplicaVector other = vectorOf(replica, values)) {
        vector.add(other);
      }
      assertThat(take(vector))
          .startsWith(5, 0, 0, 2.00390625f, 2.0234375f, 0, 0, 1, 2.015625f, 1.015625f, 0);
      assertThatIllegalStateException().isThrownBy(() -> vector.read(0, FLOAT32, bucket));
    }
  }

  @Test
  void a_bad_batch_is_refused_with_its_cause_and_harms_no_later_one() throws Exception {
    TrainingExport export = Exports.export("transformer");
    List<Tensors> valid = Exports.batches("transformer").getFirst();
    long[] outside = {1, 2, 3, 31, 5, 6, 7, 8};
    try (TorchReplica replica = Exports.replica("transformer")) {
      float[] before = take(replica.gradient(valid, step(0)).sum());
      assertRefused(
          replica,
          List.of(valid.getFirst(), export.example(outside, new long[8])),
          "the index 31 is outside embedding");
      assertRefused(
          replica,
          List.of(export.example(new long[8], outside)),
          "the index 31 is outside the labels, which takes 0 to 30");
      assertRefused(replica, Collections.nCopies(7, valid.getFirst()), "1 to 6 rows, had 7");
      assertRefused(
          replica,
          List.of(valid.getFirst().with("tokens", Tensor.of(new int[8], 1, 8))),
          "tokens must be INT64[rows, 8], was int[1, 8]");
      assertThat(take(replica.gradient(valid, step(0)).sum())).isEqualTo(before);

      Replica.Gradient empty = replica.gradient(List.of(), step(0));
      assertThat(empty.loss()).isEqualTo(Loss.NONE);
      assertThat(take(empty.sum())).containsOnly(0);
    }
  }

  private static void assertRefused(TorchReplica replica, List<Tensors> batch, String message) {
    assertThatIllegalArgumentException()
        .isThrownBy(() -> replica.gradient(batch, step(0)))
        .withMessageContaining(message);
  }

  @Test
  void an_example_that_does_not_fit_is_refused_with_its_value() throws Exception {
    TrainingExport export = Exports.export("convolutions");
    int[] pixels = new int[108];
    pixels[5] = 256;
    assertThatIllegalArgumentException()
        .isThrownBy(() -> export.example(pixels, 1))
        .withMessage("pixels must fit the type UINT8, was 256 at index 5");
    assertThatIllegalArgumentException()
        .isThrownBy(() -> export.example(new byte[107], 1))
        .withMessageContaining("must have 108 values, had 107");
    assertThatIllegalArgumentException()
        .isThrownBy(() -> export.example(new byte[108], 1.5))
        .withMessageContaining("labels must fit the type INT64");
  }

  @Test
  void parameters_that_overflow_and_other_optimizers_are_refused() throws Exception {
    try (TorchReplica replica = Exports.replica("convolutions");
        ReplicaVector total = vectorOf(replica, random(replica.layout().size(), 1))) {
      assertThatIllegalArgumentException()
          .isThrownBy(() -> replica.check(Optimizer.adamW(AdamOptions.of(1, 0).withAmsGrad(true))))
          .withMessageContaining("without amsGrad");
      assertThatIllegalArgumentException()
          .isThrownBy(() -> replica.apply(total, 1e-30, Optimizer.sgd(1e30), 7))
          .withMessageContaining("NaN or infinite after step 7");
    }
  }

  @Test
  void a_folder_with_the_files_of_two_exports_is_refused(@TempDir Path folder) throws Exception {
    Files.copy(Exports.folder().resolve("gpt2/gradient.pt2"), folder.resolve("gradient.pt2"));
    Files.copy(Exports.folder().resolve("convolutions/update.pt2"), folder.resolve("update.pt2"));
    assertThatIllegalArgumentException()
        .isThrownBy(() -> TorchReplica.open(Exports.torch(), TrainingExport.read(folder)))
        .withMessageContaining("update.pt2 belongs to another export");
  }
}
