package io.quorate.replication.parameters;

import io.quorate.replication.parameters.core.ParameterJobSettings;
import io.quorate.replication.parameters.node.RowClient;
import io.quorate.replication.parameters.node.SlotGradientEncoder;
import io.quorate.replication.training.Loss;
import io.quorate.replication.training.StagedGradient;
import io.quorate.replication.training.StepContext;
import java.util.concurrent.CompletableFuture;

/**
 * Fetches the rows of a batch before its gradients are computed, and submits the gradients of the
 * rows afterwards.
 */
final class RowGradientStages<B> implements StagedGradient<B> {
  private final ParameterJobSettings job;
  private final RowClient client;
  private final RowGradientFunction<B> function;

  RowGradientStages(ParameterJobSettings job, RowClient client, RowGradientFunction<B> function) {
    this.job = job;
    this.client = client;
    this.function = function;
  }

  @Override
  public CompletableFuture<Stage> begin(B batch, StepContext context) {
    RowKeys keys = new RowKeys(job);
    function.keys(batch, keys);
    Rows rows = new Rows(job, keys);
    RowClient.Computation work =
        new RowClient.Computation(context.step(), context.shard(), context.cancelled());
    return client
        .fetch(rows.keys, rows.values, work)
        .thenApply(done -> new RowStage(batch, context, rows, work));
  }

  private final class RowStage implements Stage {
    private final B batch;
    private final StepContext context;
    private final Rows rows;
    private final RowClient.Computation work;
    private SlotGradientEncoder gradients;
    private double weight;

    RowStage(B batch, StepContext context, Rows rows, RowClient.Computation work) {
      this.work = work;
      this.batch = batch;
      this.context = context;
      this.rows = rows;
    }

    @Override
    public Loss compute(float[] parameters, float[] gradientSum) throws Exception {
      Loss loss = function.compute(parameters, batch, rows, gradientSum, context);
      weight = loss.weight();
      gradients = new SlotGradientEncoder(job, rows.keys, rows.sums);
      return loss;
    }

    @Override
    public CompletableFuture<Void> settle() {
      return client.add(gradients, work, weight);
    }
  }
}
