package io.quorate.examples.calls;

import io.quorate.replication.parameters.RowGradientFunction;
import io.quorate.replication.parameters.RowKeys;
import io.quorate.replication.parameters.Rows;
import io.quorate.replication.training.BatchSource;
import io.quorate.replication.training.Loss;
import io.quorate.replication.training.StepContext;

/** A model whose gradient is zero, so that training leaves imported rows as they are. */
final class IdleModel implements RowGradientFunction<Long>, BatchSource<Long> {
  @Override
  public Long batch(long epoch, long step, int shard, int shards) {
    return 1_000L;
  }

  @Override
  public long stepsPerEpoch() {
    return 1;
  }

  @Override
  public void keys(Long key, RowKeys keys) {
    keys.add(Node.TABLE, key.longValue());
  }

  @Override
  public Loss compute(float[] parameters, Long key, Rows rows, float[] sum, StepContext context) {
    return new Loss(0, 1);
  }
}
