package io.quorate.replication.training;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.quorate.core.NodeId;
import io.quorate.core.sim.SimNode;
import java.time.Duration;
import java.util.List;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.MethodSource;

/** One machine fails at once in all its work, while the healthy workers are busy. */
class BrokenWorkerTest {
  private static final TrainingOptions PLAIN =
      TrainingOptions.of("job", "line-1", 8, 42)
          .withLimits(
              new TrainingOptions.Limits(Duration.ofSeconds(30), Duration.ofMillis(500), 10, 3));

  private static final GradientFunction<List<float[]>> THROWS =
      (model, batch, sum, context) -> {
        throw new IllegalStateException("the device is lost");
      };

  private static final GradientFunction<List<float[]>> RETURNS_NAN =
      (model, batch, sum, context) -> {
        sum[0] = Float.NaN;
        return new Loss(1, 1);
      };

  static Stream<TrainingOptions> policies() {
    return Stream.of(
        PLAIN,
        PLAIN.withCodec(GradientCodec.topK(0.25)),
        PLAIN.withSync(new SyncPolicy.LocalSgd(5, 0.01)),
        PLAIN.withSync(new SyncPolicy.BoundedStaleness(2)));
  }

  private static SimulatedJob withTwoHealthyWorkers(TrainingOptions options) {
    SimulatedJob job = new SimulatedJob(5, options, 2);
    job.slow(0, Duration.ofMillis(20));
    job.slow(1, Duration.ofMillis(20));
    return job;
  }

  private static void addWorker(SimulatedJob job, GradientFunction<List<float[]>> function) {
    job.sim.node(
        NodeId.of("broken"),
        node -> {
          node.transport().setPeer(SimulatedJob.MASTER, SimNode.addressOf(SimulatedJob.MASTER));
          return TrainingWorker.builder(node, job.options, function, SimulatedJob.BATCHES)
              .parameters(SimulatedJob.PARAMETERS)
              .master(SimulatedJob.MASTER)
              .parallelism(2)
              .open();
        });
  }

  @ParameterizedTest
  @MethodSource("policies")
  void the_others_finish_the_job_and_the_broken_worker_is_tried_rarely(TrainingOptions options) {
    String expected;
    try (SimulatedJob job = withTwoHealthyWorkers(options)) {
      expected = job.finish().digest();
    }
    for (GradientFunction<List<float[]>> broken : List.of(THROWS, RETURNS_NAN)) {
      try (SimulatedJob job = withTwoHealthyWorkers(options)) {
        addWorker(job, broken);

        TrainingReport report = job.finish();

        assertThat(report.steps()).isEqualTo(SimulatedJob.STEPS);
        if (options.sync().isLockStep()) {
          assertThat(report.digest()).isEqualTo(expected);
        }
        assertThat(job.events)
            .filteredOn(event -> event.startsWith("failure broken"))
            .hasSizeBetween(1, 20);
      }
    }
  }

  @Test
  void a_worker_gets_its_share_again_after_a_passing_failure() {
    AtomicInteger calls = new AtomicInteger();
    try (SimulatedJob job = withTwoHealthyWorkers(PLAIN)) {
      addWorker(
          job,
          (model, batch, sum, context) ->
              calls.incrementAndGet() == 1
                  ? THROWS.compute(model, batch, sum, context)
                  : SimulatedJob.gradient(model, batch, sum, context));

      job.finish();

      assertThat(calls).hasValueGreaterThan((int) SimulatedJob.STEPS * PLAIN.shards() / 3);
    }
  }

  @ParameterizedTest
  @MethodSource("policies")
  void eight_attempts_outlast_an_outage_of_a_minute_at_all_workers(TrainingOptions options) {
    AtomicBoolean down = new AtomicBoolean(true);
    GradientFunction<List<float[]>> reader =
        (model, batch, sum, context) ->
            down.get()
                ? THROWS.compute(model, batch, sum, context)
                : SimulatedJob.gradient(model, batch, sum, context);
    TrainingOptions.Limits patient =
        new TrainingOptions.Limits(Duration.ofMinutes(10), Duration.ofSeconds(2), 100, 8);
    try (SimulatedJob job = new SimulatedJob(5, options.withLimits(patient), 3, reader)) {
      job.sim.run(Duration.ofMinutes(1));
      down.set(false);

      assertThat(job.finish().steps()).isEqualTo(SimulatedJob.STEPS);
    }
  }

  @ParameterizedTest
  @MethodSource("policies")
  void a_time_out_between_attempts_names_the_failure(TrainingOptions options) {
    TrainingOptions.Limits endless =
        new TrainingOptions.Limits(Duration.ofSeconds(20), Duration.ofSeconds(2), 100, 1_000);
    try (SimulatedJob job = new SimulatedJob(5, options.withLimits(endless), 2, THROWS)) {
      assertThatThrownBy(job::finish).hasMessageContaining("the device is lost");
    }
  }

  @Test
  void a_suspended_worker_repeats_the_work_if_all_others_hang() {
    AtomicInteger calls = new AtomicInteger();
    try (SimulatedJob job = new SimulatedJob(5, PLAIN, 1)) {
      job.slow(0, Duration.ofHours(1));
      addWorker(
          job,
          (model, batch, sum, context) ->
              calls.incrementAndGet() == 1
                  ? THROWS.compute(model, batch, sum, context)
                  : SimulatedJob.gradient(model, batch, sum, context));

      assertThat(job.finish().steps()).isEqualTo(SimulatedJob.STEPS);
    }
  }
}
