package io.quorate.replication.training.node;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.quorate.core.NodeId;
import io.quorate.core.sim.SimNode;
import io.quorate.core.sim.Simulation;
import io.quorate.replication.checkpoint.CheckpointOptions;
import io.quorate.replication.checkpoint.CheckpointStore;
import io.quorate.replication.checkpoint.SaveProgress;
import io.quorate.replication.training.Optimizer;
import io.quorate.replication.training.SyncPolicy;
import io.quorate.replication.training.TrainingException;
import io.quorate.replication.training.TrainingOptions;
import io.quorate.replication.training.core.TrainingState;
import java.time.Duration;
import java.util.Map;
import java.util.TreeMap;
import java.util.concurrent.CompletableFuture;
import org.junit.jupiter.api.Test;

/** Tests which checkpoints a successor accepts from its predecessor, and which it refuses. */
class StateShardCodecTest {
  private static final Optimizer MOMENTUM = Optimizer.momentum(0.01, 0.9);

  private static TrainingState zeros(int parameters) {
    return new TrainingState(
        0, new float[parameters], new float[1][parameters], new float[0][], new long[0]);
  }

  @Test
  void a_checkpoint_brings_everything_back_clocks_too() {
    TrainingOptions free =
        TrainingOptions.of("job", "line-1", 3, 42).withSync(new SyncPolicy.BoundedStaleness(2));
    TrainingState state =
        new TrainingState(
            9, new float[] {1, 2}, new float[][] {{3, 4}}, new float[0][], new long[] {4, 3, 2});
    TrainingState like = TrainingState.outline(free, MOMENTUM, new float[2]).filled();

    assertThat(saveAndRead(free, state, free, like).join()).isEqualTo(state);
  }

  @Test
  void a_checkpoint_of_another_job_model_or_length_is_refused_with_both_named() {
    TrainingOptions other = TrainingOptions.of("job", "line-2", 8, 42);
    TrainingOptions plain = TrainingOptions.of("job", "line-1", 8, 42);
    TrainingState state = zeros(2);

    assertThatThrownBy(saveAndRead(other, state, plain, state)::join)
        .hasRootCauseInstanceOf(TrainingException.class)
        .hasStackTraceContaining("is of another job")
        .hasStackTraceContaining("line-2")
        .hasStackTraceContaining("line-1");
    TrainingState longer = zeros(3);
    assertThatThrownBy(saveAndRead(plain, state, plain, longer)::join)
        .hasStackTraceContaining("has 2 entries in parameters, expected 3");
  }

  @Test
  void a_checkpoint_that_says_more_than_this_release_knows_is_refused() {
    TrainingOptions plain = TrainingOptions.of("job", "line-1", 8, 42);
    TrainingState state = zeros(2);
    Map<String, String> later = new TreeMap<>(StateShardCodec.metadata(plain, MOMENTUM));
    later.put("format", "2");

    assertThatThrownBy(saveAndRead(later, state, plain, state)::join)
        .hasRootCauseInstanceOf(TrainingException.class)
        .hasStackTraceContaining("format=2")
        .hasStackTraceContaining("expected {job=job model=line-1");
  }

  private static CompletableFuture<TrainingState> saveAndRead(
      TrainingOptions saved, TrainingState state, TrainingOptions read, TrainingState like) {
    return saveAndRead(StateShardCodec.metadata(saved, MOMENTUM), state, read, like);
  }

  private static CompletableFuture<TrainingState> saveAndRead(
      Map<String, String> metadata, TrainingState state, TrainingOptions read, TrainingState like) {
    try (Simulation sim = Simulation.seeded(1)) {
      SimNode<CheckpointStore> node =
          sim.node(NodeId.of("n"), env -> CheckpointStore.open(env, CheckpointOptions.in("saved")));
      CheckpointStore store = node.service();
      CompletableFuture<TrainingState> back =
          store
              .save(9, metadata, StateShardCodec.shards(state, ""), SaveProgress.NONE)
              .thenCompose(info ->
                  StateShardCodec.read(
                      store, info, StateShardCodec.metadata(read, MOMENTUM), false, like));
      sim.runUntil(back::isDone, Duration.ofSeconds(10));
      return back;
    }
  }
}
