package io.quorate.cli;

import static org.assertj.core.api.Assertions.assertThat;

import io.quorate.core.Environment;
import io.quorate.replication.training.BatchSource;
import io.quorate.replication.training.BrokenReplicaException;
import io.quorate.replication.training.GradientFunction;
import io.quorate.replication.training.Loss;
import io.quorate.replication.training.Optimizer;
import io.quorate.replication.training.ParameterLayout;
import io.quorate.replication.training.Replica;
import io.quorate.replication.training.TrainingJob;
import io.quorate.replication.training.TrainingMaster;
import io.quorate.replication.training.TrainingOptions;
import io.quorate.replication.training.TrainingWorker;
import java.time.Duration;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/** The command line shows the progress of a job, and the cause of its failure. */
@Tag("slow")
class JobTableTest {
  private static final TrainingOptions JOB = TrainingOptions.of("ranker", "v1", 1, 1);
  private static final BatchSource<Long> STEPS =
      new BatchSource<>() {
        @Override
        public Long batch(long epoch, long step, int shard, int shards) {
          return step;
        }

        @Override
        public long stepsPerEpoch() {
          return 250;
        }
      };

  @Test
  void status_and_doctor_follow_a_job_on_two_of_three_nodes() {
    try (Simulated cluster = new Simulated(1, 3)) {
      GradientFunction<Long> gradient =
          (model, step, sum, context) -> {
            cluster.simulation.takeTime(Duration.ofSeconds(1));
            if (step == 30) {
              throw new IllegalStateException("row 17 has no label");
            }
            return new Loss(1, 1);
          };
      for (int number = 1; number <= 2; number++) {
        Environment node = cluster.node(number).environment();
        TrainingJob.open(
            cluster.on(number).cluster(),
            JOB,
            TrainingMaster.builder(node, JOB, Optimizer.sgd(1))
                .initial(new float[1])
                .steps(250)
                .run(7),
            TrainingWorker.builder(node, JOB, gradient, STEPS).parameters(1));
      }

      cluster.run(15);
      assertThat(cluster.quorate("status").text())
          .containsPattern("ranker 7 running [1-9][0-9]? of 250 n1, n2 -");
      assertThat(cluster.quorate("doctor").text()).doesNotContain("ranker");

      cluster.run(45);
      assertThat(cluster.quorate("status").text())
          .contains("ranker 7 failed", "step 30", "Exception")
          .doesNotContain("row 17");
      assertThat(cluster.quorate("doctor").out())
          .containsOnlyOnce("training job ranker has failed")
          .contains("IllegalStateException; its message")
          .doesNotContain("row 17");

      Environment early = cluster.node(1).environment();
      TrainingJob.open(
          cluster.on(1).cluster(),
          JOB,
          TrainingMaster.builder(early, JOB, Optimizer.sgd(1)).initial(new float[1]).run(8),
          TrainingWorker.builder(early, JOB, gradient, STEPS).parameters(1));
      cluster.run(35);
      assertThat(cluster.quorate("status").text()).contains("n1 waits for run 8");
      assertThat(cluster.quorate("doctor").out()).contains("node n1 waits", "requests run 8");
    }
  }

  @Test
  void doctor_names_the_broken_replica_of_a_job_that_the_others_have_finished() {
    try (Simulated cluster = new Simulated(1, 3)) {
      TrainingOptions options = TrainingOptions.of("ranker", "v1", 3, 1);
      for (int number = 1; number <= 3; number++) {
        boolean breaks = number == 2;
        GradientFunction<Long> gradient =
            (model, step, sum, context) -> {
              cluster.simulation.takeTime(Duration.ofSeconds(1));
              if (breaks) {
                throw new BrokenReplicaException("GPU 0 does not respond", null);
              }
              return new Loss(1, 1);
            };
        Environment node = cluster.node(number).environment();
        Replica<Long> replica =
            Replica.onArrays(ParameterLayout.of("w", 1), new float[1], gradient);
        TrainingJob.open(
            cluster.on(number).cluster(),
            options,
            TrainingMaster.builder(node, options, Optimizer.sgd(1)).run(1).steps(5),
            TrainingWorker.builder(node, options, replica, STEPS));
      }
      cluster.run(30);

      assertThat(cluster.quorate("status").text()).contains("finished");
      assertThat(cluster.quorate("doctor").out())
          .contains("node n2 has left training job ranker", "GPU 0 does not respond");
    }
  }
}
