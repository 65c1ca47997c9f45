package io.quorate.replication.training.core;

import static org.assertj.core.api.Assertions.assertThat;

import io.quorate.core.NodeId;
import io.quorate.replication.training.Optimizer;
import io.quorate.replication.training.SimulatedJob;
import io.quorate.replication.training.TrainingOptions;
import java.util.List;
import java.util.Optional;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/** A master of two workers, whose model is too small to add the gradients themselves. */
class BufferLimitTest {
  @ParameterizedTest
  @CsvSource({"1, 1", "2, 0"})
  void the_master_warns_once_if_it_lacks_room_for_a_result_of_each(int results, int warnings) {
    TrainingOptions options = TrainingOptions.of("job", "v1", 2, 1);
    long resultBytes = (long) Float.BYTES * SimulatedJob.PARAMETERS;
    Optimizer optimizer = Optimizer.sgd(0.01);
    TrainingState state =
        TrainingState.outline(options, optimizer, new float[SimulatedJob.PARAMETERS]).filled();
    MasterSettings settings =
        new MasterSettings(
            1,
            options,
            100,
            100,
            MasterSettings.Saves.NEVER,
            results * resultBytes,
            true,
            ShardSumTree.of(options, true),
            Optional.empty());
    CoreRig rig = new CoreRig(1, options, state, optimizer, new MasterCore(settings, state, 0));
    List<NodeId> workers = List.of(NodeId.of("a"), NodeId.of("b"));
    workers.forEach(rig::join);

    for (int step = 0; step < 10; step++) {
      for (NodeId worker : workers) {
        rig.work(worker, rig.poll(worker, 0).orElseThrow());
        List<MasterCore.Accumulate> added = rig.events(MasterCore.Accumulate.class);
        rig.core.step(new MasterCore.UsedUp(List.of(added.get(added.size() - 1).result())));
      }
    }

    assertThat(rig.events(MasterCore.BufferLimited.class))
        .hasSize(warnings)
        .allMatch(limited -> limited.neededBytes() == 2 * resultBytes);
  }
}
