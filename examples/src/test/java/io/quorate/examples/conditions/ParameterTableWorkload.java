package io.quorate.examples.conditions;

import io.quorate.core.Environment;
import io.quorate.core.NodeId;
import io.quorate.replication.checkpoint.CheckpointOptions;
import io.quorate.replication.checkpoint.CheckpointStore;
import io.quorate.replication.parameters.ParameterOptions;
import io.quorate.replication.parameters.ParameterStore;
import io.quorate.replication.parameters.ParameterTable;
import io.quorate.replication.parameters.RowGradientFunction;
import io.quorate.replication.parameters.RowKeys;
import io.quorate.replication.parameters.RowOptimizer;
import io.quorate.replication.parameters.Rows;
import io.quorate.replication.training.Loss;
import io.quorate.replication.training.StagedGradient;
import io.quorate.replication.training.StepContext;
import io.quorate.replication.training.TrainingWorker;
import java.util.Optional;

/** Trains the rows of a {@link ParameterTable} in turn. Each row counts its own updates. */
final class ParameterTableWorkload extends JobWorkload {
  private static final int ROWS = 4;
  private static final ParameterTable TABLE =
      ParameterTable.of("items", 4).withOptimizer(RowOptimizer.sgd(1)).withInitialScale(0);

  private long term;

  ParameterTableWorkload(Cluster cluster) {
    super(cluster);
  }

  @Override
  void start() {
    cluster.start(cluster.members(), this::open);
  }

  private Environment open(Environment node) {
    NodeId lead = cluster.lastMember();
    ParameterStore tables =
        ParameterStore.open(node, JOB, ParameterOptions.of(TABLE), () -> Optional.of(lead));
    if (node.self().equals(lead)) {
      term++;
      CheckpointStore files = CheckpointStore.open(node, CheckpointOptions.in("checkpoints"));
      openMaster(node, term, tables.lead(term, files));
    } else {
      StagedGradient<Long> gradient = tables.gradients(new Model());
      TrainingWorker.staged(node, JOB, gradient, BATCHES).parameters(1).master(lead).open();
    }
    return node;
  }

  /** The trip of a dense step, one to fetch rows, and two to deliver gradients to both copies. */
  @Override
  Optional<Cost> cost() {
    return Optional.of(new Cost(0, 4, COMPUTING));
  }

  private final class Model implements RowGradientFunction<Long> {
    @Override
    public void keys(Long step, RowKeys keys) {
      keys.add(TABLE, step % ROWS);
    }

    @Override
    public Loss compute(
        float[] parameters, Long step, Rows rows, float[] gradientSum, StepContext context) {
      int offset = rows.offset(TABLE, 0);
      float value = rows.values(TABLE)[offset];
      cluster.requireSafe(
          Math.round(value) == -(step / ROWS), "step " + step + " reads a row with " + value);
      rows.gradientSums(TABLE)[offset] += 1;
      return ParameterTableWorkload.this.compute(parameters, step, gradientSum);
    }
  }
}
