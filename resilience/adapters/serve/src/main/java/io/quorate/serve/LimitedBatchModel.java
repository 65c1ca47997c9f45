package io.quorate.serve;

import io.quorate.resilience.serving.ForwardingModel;
import io.quorate.resilience.serving.Model;

/** A model whose batches keep within the size that the operator has set. */
final class LimitedBatchModel<I, O> extends ForwardingModel<I, O> {
  private final int rows;

  LimitedBatchModel(Model<I, O> model, int rows) {
    super(model);
    this.rows = rows;
  }

  @Override
  public int chooseBatchRows(int configured) {
    // A model raises a size that equals the default, since it cannot tell that the size was set.
    return Math.min(rows, super.chooseBatchRows(rows));
  }
}
