package io.quorate.replication.training.core;

import io.quorate.core.NodeId;
import io.quorate.replication.training.Loss;

/**
 * The result of one shard in one step.
 *
 * @param gradient as encoded
 * @param residual the codec's encoded residual; empty if the worker did not submit it
 */
public record ShardResult(
    int shard,
    NodeId worker,
    Loss loss,
    int crc,
    ByteArraySlice gradient,
    ByteArraySlice residual) {
  /** A result whose gradient is not here. */
  static ShardResult header(int shard, NodeId worker, Loss loss, int crc) {
    ByteArraySlice none = ByteArraySlice.of(new byte[0]);
    return new ShardResult(shard, worker, loss, crc, none, none);
  }

  /** The size of the submitted data in bytes. */
  int bytes() {
    return gradient.length() + residual.length();
  }
}
