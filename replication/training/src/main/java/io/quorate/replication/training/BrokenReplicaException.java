package io.quorate.replication.training;

import java.io.Serial;

/**
 * A {@link Replica} can no longer compute, for example because its GPU has failed. Its worker
 * leaves the job, and the other workers continue. The command {@code doctor} shows the message to
 * every peer, so it should quote no training data.
 *
 * @since 0.5.0
 */
public final class BrokenReplicaException extends IllegalStateException {
  @Serial private static final long serialVersionUID = 1;

  public BrokenReplicaException(String message, Throwable cause) {
    super(message, cause);
  }
}
