package io.quorate.life;

import io.quorate.replication.training.BatchSource;

/** Training data whose batch is the number of its step. */
final class StepNumberBatches implements BatchSource<Long> {
  @Override
  public Long batch(long epoch, long step, int shard, int shards) {
    return step;
  }

  @Override
  public long stepsPerEpoch() {
    return 1_000_000;
  }
}
