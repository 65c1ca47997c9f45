package io.quorate.replication.cluster;

import io.quorate.core.RefusedException;

/**
 * Every node that could have a checkpoint has answered, and none has it.
 *
 * @since 0.3.0
 */
public final class CheckpointLostException extends RefusedException {
  public CheckpointLostException(String message) {
    super(message);
  }
}
