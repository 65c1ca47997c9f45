package io.quorate.replication.training;

import static org.assertj.core.api.Assertions.assertThat;

import io.quorate.core.NodeId;
import io.quorate.core.sim.SimNode;
import io.quorate.core.sim.Simulation;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;

/**
 * Workers of one job must have the same data; otherwise examples are lost and others count twice.
 */
class OtherDataTest {
  private static final TrainingOptions OPTIONS =
      TrainingOptions.of("job", "line-1", 8, 42)
          .withLimits(
              new TrainingOptions.Limits(Duration.ofSeconds(30), Duration.ofMillis(500), 10, 3));

  /** The data of a worker with a given description. */
  private record Data(String description) implements BatchSource<List<float[]>> {
    @Override
    public List<float[]> batch(long epoch, long step, int shard, int shards) {
      return SimulatedJob.BATCHES.batch(epoch, step, shard, shards);
    }

    @Override
    public long stepsPerEpoch() {
      return SimulatedJob.BATCHES.stepsPerEpoch();
    }
  }

  private final Simulation sim = Simulation.seeded(3);
  private final List<String> refused = new ArrayList<>();

  private TrainingMaster master() {
    return sim.node(
            SimulatedJob.MASTER,
            env ->
                TrainingMaster.builder(env, OPTIONS, Optimizer.sgd(0.01))
                    .initial(new float[SimulatedJob.PARAMETERS])
                    .listener(
                        new TrainingListener() {
                          @Override
                          public void onRefused(NodeId worker, String reason) {
                            refused.add(worker + ": " + reason);
                          }
                        })
                    .open())
        .service();
  }

  private SimNode<TrainingWorker> worker(String name, String data) {
    SimNode<TrainingWorker> node =
        sim.node(
            NodeId.of(name),
            env -> {
              env.transport().setPeer(SimulatedJob.MASTER, SimNode.addressOf(SimulatedJob.MASTER));
              return TrainingWorker.builder(env, OPTIONS, SimulatedJob::gradient, new Data(data))
                  .parameters(SimulatedJob.PARAMETERS)
                  .master(SimulatedJob.MASTER)
                  .open();
            });
    sim.run(Duration.ofMillis(300));
    return node;
  }

  @AfterEach
  void close() {
    sim.close();
  }

  @Test
  void a_worker_with_other_data_is_refused_with_the_difference() {
    TrainingMaster master = master();
    worker("w1", "files=10 examples=1000 seed=1");

    SimNode<TrainingWorker> other = worker("w2", "files=9 examples=1000 seed=1");

    String difference =
        "worker w2 has other data than worker w1, which joined before: files=9 at w2, files=10 at"
            + " w1";
    assertThat(other.service().ended())
        .failsWithin(Duration.ZERO)
        .withThrowableThat()
        .withCauseInstanceOf(TrainingException.class)
        .withMessageContaining(difference);
    assertThat(refused).containsExactly("w2: " + difference);
    assertThat(master.report()).isNotDone();
  }

  @Test
  void workers_that_name_no_data_or_further_settings_take_part() {
    master();
    worker("w1", "files=10");

    assertThat(worker("w2", "").service().ended()).isNotDone();
    assertThat(worker("w3", "files=10 hash=77").service().ended()).isNotDone();
    assertThat(refused).isEmpty();
  }

  @Test
  void once_the_others_have_gone_their_data_does_not_count() {
    master();
    worker("w1", "files=9").stop();
    sim.run(Duration.ofSeconds(1));

    assertThat(worker("w2", "files=10").service().ended()).isNotDone();
    assertThat(refused).isEmpty();
  }
}
