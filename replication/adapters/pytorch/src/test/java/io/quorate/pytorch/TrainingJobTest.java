package io.quorate.pytorch;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.quorate.core.sim.SimNode;
import io.quorate.replication.training.BatchSource;
import io.quorate.replication.training.TrainingException;
import io.quorate.replication.training.TrainingReport;
import io.quorate.replication.training.TrainingWorker;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Path;
import java.time.Duration;
import java.util.concurrent.atomic.AtomicInteger;
import org.junit.jupiter.api.Test;

/** Networks that several workers train, on virtual time. */
class TrainingJobTest {
  private static TrainingReport undisturbed(TorchModel<Quadrants> model) {
    try (SimulatedTraining<Quadrants> job =
        new SimulatedTraining<>(model, Quadrants.batches(), 1, 1)) {
      return job.finish();
    }
  }

  @Test
  void a_convolutional_network_ends_in_the_same_bits_whoever_crashes() {
    try (TorchModel<Quadrants> model =
        Quadrants.convolutional(() -> Quadrants.convolutional(0.3))) {
      assertCrashesChangeNothing(model);
    }
  }

  @Test
  void a_transformer_ends_in_the_same_bits_whoever_crashes() {
    try (TorchModel<Quadrants> model = Quadrants.transformer()) {
      assertCrashesChangeNothing(model);
    }
  }

  private static void assertCrashesChangeNothing(TorchModel<Quadrants> model) {
    TrainingReport expected = undisturbed(model);
    try (SimulatedTraining<Quadrants> job =
        new SimulatedTraining<>(model, Quadrants.batches(), 4, 2)) {
      assertThat(job.crash(20).finish().digest()).isEqualTo(expected.digest());
      assertThat(job.steps.get(SimulatedTraining.STEPS - 1L).loss().mean())
          .as("loss")
          .isLessThan(job.steps.get(0L).loss().mean() / 2);
    }
  }

  @Test
  void a_worker_that_leaves_makes_no_example_repeat() {
    try (TorchModel<Quadrants> model = Quadrants.convolutional();
        SimulatedTraining<Quadrants> job =
            new SimulatedTraining<>(model, Quadrants.batches(), 3, 3)) {
      job.run(Duration.ofMillis(400));
      job.workers.get(1).stop();
      TrainingReport report = job.finish();

      assertThat(job.steps).hasSize(SimulatedTraining.STEPS);
      // Shards have 8, 12, 16 and 20 examples.
      assertThat(job.steps.values()).allMatch(step -> step.loss().weight() == 56);
      assertThat(report.digest()).isEqualTo(undisturbed(model).digest());
    }
  }

  @Test
  void a_nan_in_one_shard_never_reaches_the_model() {
    AtomicInteger spoiled = new AtomicInteger();
    BatchSource<Quadrants> batches = Quadrants.batches();
    BatchSource<Quadrants> spoiling =
        new BatchSource<>() {
          @Override
          public Quadrants batch(long epoch, long step, int shard, int shards) {
            Quadrants batch = batches.batch(epoch, step, shard, shards);
            if (step == 7 && shard == 1 && spoiled.getAndIncrement() == 0) {
              batch.pixels()[0] = Float.NaN;
            }
            return batch;
          }

          @Override
          public long stepsPerEpoch() {
            return batches.stepsPerEpoch();
          }
        };
    try (TorchModel<Quadrants> model = Quadrants.convolutional();
        SimulatedTraining<Quadrants> job = new SimulatedTraining<>(model, spoiling, 2, 4)) {
      assertThat(job.finish().digest()).isEqualTo(undisturbed(model).digest());
      assertThat(job.failures)
          .singleElement()
          .asString()
          .contains("step 7, shard 1")
          .contains("NaN");
    }
  }

  @Test
  void a_worker_whose_cpu_rounds_differently_is_refused_by_the_exact_name() throws Exception {
    try (TorchModel<Quadrants> model = Quadrants.convolutional()) {
      String here = model.exactName("v1");
      assertThat(nameOnCpuWith("")).isEqualTo(here);
      String elsewhere = nameOnCpuWith("default");
      assertThat(elsewhere).startsWith(model.name("v1")).isNotEqualTo(here);

      try (SimulatedTraining<Quadrants> job =
          new SimulatedTraining<>(model, Quadrants.batches(), 0, 5)) {
        SimNode<TrainingWorker> other =
            job.addWorker(SimulatedTraining.options(elsewhere), Quadrants.batches());
        job.run(Duration.ofSeconds(1));
        assertThat(other.service().ended()).isCompletedExceptionally();
        assertThatThrownBy(() -> other.service().ended().join())
            .hasCauseInstanceOf(TrainingException.class)
            .hasMessageContaining(elsewhere);
      }
    }
  }

  /** The exact name in a process whose PyTorch uses fewer features of the CPU. */
  private static String nameOnCpuWith(String capability) throws IOException, InterruptedException {
    ProcessBuilder builder =
        new ProcessBuilder(
            Path.of(System.getProperty("java.home"), "bin", "java").toString(),
            "-XX:TieredStopAtLevel=1",
            "-cp",
            System.getProperty("java.class.path"),
            NameProgram.class.getName());
    if (!capability.isEmpty()) {
      builder.environment().put("ATEN_CPU_CAPABILITY", capability);
      builder.environment().put("ONEDNN_MAX_CPU_ISA", "SSE41");
    }
    Process process = builder.redirectError(ProcessBuilder.Redirect.INHERIT).start();
    try {
      return new String(process.getInputStream().readAllBytes(), StandardCharsets.UTF_8).strip();
    } finally {
      process.destroyForcibly().waitFor();
    }
  }

  /** Prints the exact name of a network. */
  static final class NameProgram {
    private NameProgram() {}

    public static void main(String[] args) {
      try (TorchModel<Quadrants> model = Quadrants.convolutional()) {
        System.out.println(model.exactName("v1"));
      }
    }
  }
}
