package io.quorate.replication.training;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.quorate.core.Environment;
import io.quorate.core.NodeId;
import io.quorate.core.sim.Simulation;
import java.time.Duration;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;

/** Masters and workers that start on a node on which another one has just ended. */
class StartAgainTest {
  private static final TrainingOptions OPTIONS = TrainingOptions.of("job", "v1", 2, 1);

  private final Simulation sim = Simulation.seeded(4);
  private final Environment a = sim.node(NodeId.of("a"), environment -> environment).service();
  private final Environment b = sim.node(NodeId.of("b"), environment -> environment).service();

  private record Shards() implements BatchSource<Integer> {
    @Override
    public Integer batch(long epoch, long step, int shard, int shards) {
      return shard;
    }

    @Override
    public long stepsPerEpoch() {
      return 10;
    }
  }

  private static TrainingMaster master(Environment node) {
    return TrainingMaster.builder(node, OPTIONS, Optimizer.sgd(1))
        .initial(new float[1])
        .steps(10)
        .open();
  }

  private static TrainingWorker worker(Environment node, Environment master) {
    GradientFunction<Integer> function = (parameters, batch, sum, context) -> new Loss(1, 1);
    return TrainingWorker.builder(node, OPTIONS, function, new Shards())
        .parameters(1)
        .master(master.self())
        .open();
  }

  private <T> T await(CompletableFuture<T> future) {
    return sim.await(future, Duration.ofSeconds(30));
  }

  @AfterEach
  void close() {
    sim.close();
  }

  @Test
  void a_job_can_be_run_again_right_after_its_master_and_worker_were_closed() {
    for (int run = 0; run < 3; run++) {
      TrainingMaster master = master(a);
      TrainingWorker worker = worker(b, a);

      assertThat(await(master.report()).steps()).isEqualTo(10);
      worker.close();
      master.close();
    }
  }

  @Test
  void a_node_becomes_master_although_its_worker_still_takes_leave_of_a_dead_one() {
    TrainingMaster former = master(a);
    TrainingWorker worker = worker(b, a);
    await(former.report());
    sim.network().isolate(a.self());

    worker.close();
    TrainingMaster master = master(b);
    sim.run(Duration.ofSeconds(5));
    sim.network().heal();
    former.close();
    worker(a, b);

    assertThat(await(master.report()).steps()).isEqualTo(10);
  }

  @Test
  void a_worker_whose_job_is_over_makes_room_for_the_next_one() {
    TrainingMaster master = master(a);
    TrainingWorker first = worker(b, a);
    await(master.report());
    await(first.ended());

    TrainingWorker second = worker(b, a);

    assertThatThrownBy(() -> worker(b, a))
        .isInstanceOf(IllegalStateException.class)
        .hasMessageContaining("node b has another master or worker of this job");
    List.of(first, second).forEach(TrainingWorker::close);
  }
}
