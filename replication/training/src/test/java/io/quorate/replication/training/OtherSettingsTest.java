package io.quorate.replication.training;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.quorate.core.Environment;
import io.quorate.core.NodeId;
import io.quorate.core.sim.SimNode;
import io.quorate.core.sim.Simulation;
import io.quorate.replication.checkpoint.CheckpointOptions;
import io.quorate.replication.checkpoint.CheckpointStore;
import java.time.Duration;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import org.junit.jupiter.api.Test;

/** A job can resume from a checkpoint with other settings, if configured to. */
class OtherSettingsTest {
  private static final TrainingOptions SAVED =
      TrainingOptions.of("job", "line-1", 8, 42).withCodec(GradientCodec.topK(0.2));
  private static final Optimizer MOMENTUM = Optimizer.momentum(0.01, 0.9);

  private static TrainingMaster start(
      Environment env, TrainingOptions options, Optimizer optimizer, boolean accept, long steps) {
    MasterBuilder plan =
        TrainingMaster.builder(env, options, optimizer)
            .initial(new float[SimulatedJob.PARAMETERS])
            .steps(steps)
            .checkpoints(CheckpointStore.open(env, CheckpointOptions.in("saved")));
    return (accept ? plan.acceptOtherSettings() : plan).open();
  }

  /** Trains 20 steps with the saved settings, then up to 30 with {@code options}. */
  private static TrainingReport goOn(TrainingOptions options, Optimizer optimizer, boolean accept) {
    try (Simulation sim = Simulation.seeded(1)) {
      NodeId id = SimulatedJob.MASTER;
      boolean[] first = {true};
      SimNode<TrainingMaster> master =
          sim.node(
              id,
              env ->
                  first[0]
                      ? start(env, SAVED, MOMENTUM, false, 20)
                      : start(env, options, optimizer, accept, 30));
      SimNode<TrainingWorker> worker =
          sim.node(
              NodeId.of("w"),
              env -> {
                env.transport().setPeer(id, SimNode.addressOf(id));
                return TrainingWorker.builder(
                        env,
                        first[0] ? SAVED : options,
                        SimulatedJob::gradient,
                        SimulatedJob.BATCHES)
                    .parameters(SimulatedJob.PARAMETERS)
                    .master(id)
                    .open();
              });
      finish(sim, master);
      first[0] = false;
      master.crash();
      worker.crash();
      master.restart();
      worker.restart();
      return finish(sim, master);
    }
  }

  private static TrainingReport finish(Simulation sim, SimNode<TrainingMaster> master) {
    CompletableFuture<TrainingReport> report = master.service().report();
    sim.runUntil(report::isDone, Duration.ofSeconds(60));
    return report.join();
  }

  @Test
  void a_refusal_names_each_setting_that_differs_and_the_way_out() {
    TrainingOptions other = TrainingOptions.of("job", "line-1", 16, 42);

    assertThatThrownBy(() -> goOn(other, Optimizer.momentum(0.02, 0.9), false))
        .hasRootCauseInstanceOf(TrainingException.class)
        .hasStackTraceContaining("shards=8 there, shards=16 here")
        .hasStackTraceContaining("codec=top-k")
        .hasStackTraceContaining("optimizer momentum rate=0.01 momentum=0.9 there")
        .hasStackTraceContaining("acceptOtherSettings()")
        .hasMessageNotContaining("seed=42 there");
  }

  @Test
  void it_goes_on_with_another_rate_optimizer_codec_policy_or_number_of_shards() {
    TrainingOptions plain = TrainingOptions.of("job", "line-1", 8, 42);
    List<TrainingOptions> others =
        List.of(
            SAVED,
            plain,
            plain.withCodec(GradientCodec.oneBit()),
            TrainingOptions.of("job", "line-1", 3, 7).withCodec(GradientCodec.topK(0.2)),
            plain.withSync(new SyncPolicy.Async()),
            plain.withSync(new SyncPolicy.LocalSgd(2, 0.01)));

    for (TrainingOptions options : others) {
      TrainingReport report = goOn(options, Optimizer.sgd(0.001), true);

      assertThat(report.steps()).as("%s", options).isEqualTo(30);
      assertThat(report.parameters()[6]).as("%s", options).isBetween(3f, 9f);
    }
  }

  @Test
  void another_model_is_refused_all_the_same() {
    TrainingOptions other = TrainingOptions.of("job", "line-2", 8, 42);

    assertThatThrownBy(() -> goOn(other, MOMENTUM, true))
        .hasStackTraceContaining("model=line-1 there, model=line-2 here");
  }
}
