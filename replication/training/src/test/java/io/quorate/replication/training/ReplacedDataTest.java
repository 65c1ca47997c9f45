package io.quorate.replication.training;

import static org.assertj.core.api.Assertions.assertThat;

import io.quorate.core.Environment;
import io.quorate.core.NodeId;
import io.quorate.core.sim.Simulation;
import io.quorate.replication.checkpoint.CheckpointOptions;
import io.quorate.replication.checkpoint.CheckpointStore;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;

/** The data files of a job are replaced while the job is stopped. */
class ReplacedDataTest {
  private static final TrainingOptions OPTIONS = TrainingOptions.of("job", "v1", 2, 1);

  private final Simulation sim = Simulation.seeded(6);
  private final Environment a = sim.node(NodeId.of("a"), environment -> environment).service();
  private final Environment b = sim.node(NodeId.of("b"), environment -> environment).service();
  private final List<String> replaced = new ArrayList<>();

  private record Data(String description) implements BatchSource<Integer> {
    @Override
    public Integer batch(long epoch, long step, int shard, int shards) {
      return shard;
    }

    @Override
    public long stepsPerEpoch() {
      return 10;
    }
  }

  private void train(long steps, String data, TrainingOptions options) {
    CheckpointStore checkpoints = CheckpointStore.open(a, CheckpointOptions.in("checkpoints"));
    TrainingMaster master =
        TrainingMaster.builder(a, options, Optimizer.sgd(1))
            .initial(new float[1])
            .steps(steps)
            .checkpoints(checkpoints)
            .acceptOtherSettings()
            .listener(
                new TrainingListener() {
                  @Override
                  public void onDataReplaced(String difference) {
                    replaced.add(difference);
                  }
                })
            .open();
    GradientFunction<Integer> function = (parameters, batch, sum, context) -> new Loss(1, 1);
    TrainingWorker worker =
        TrainingWorker.builder(b, options, function, new Data(data))
            .parameters(1)
            .master(a.self())
            .open();
    assertThat(sim.await(master.report(), Duration.ofSeconds(30)).steps()).isEqualTo(steps);
    worker.close();
    master.close();
    checkpoints.close();
  }

  @AfterEach
  void close() {
    sim.close();
  }

  @Test
  void a_resumed_job_continues_and_reports_the_difference_once() {
    train(10, "files=10 examples=1000", OPTIONS);
    train(20, "files=10 examples=1000", OPTIONS);
    train(30, "", OPTIONS);
    assertThat(replaced).isEmpty();

    train(40, "files=12 examples=1000", OPTIONS);
    assertThat(replaced).containsExactly("files=10 before, files=12 now");

    train(50, "files=12 examples=1000", OPTIONS);
    assertThat(replaced).hasSize(1);
  }

  @Test
  void it_does_so_with_other_settings_too() {
    train(10, "files=10", OPTIONS);
    train(20, "files=9", TrainingOptions.of("job", "v1", 4, 1));

    assertThat(replaced).containsExactly("files=10 before, files=9 now");
  }
}
