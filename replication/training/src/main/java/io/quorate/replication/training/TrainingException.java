package io.quorate.replication.training;

/**
 * A training job cannot go on, or a worker cannot take part in it. Names the cause and, for failed
 * work, the worker, step and shard. Steps up to the newest checkpoint have taken effect: a master
 * that is restarted continues from there.
 */
public final class TrainingException extends RuntimeException {
  /** For a reason that has no cause of its own. */
  public TrainingException(String message) {
    super(message);
  }

  /** For a reason that {@code cause} tells more of. */
  public TrainingException(String message, Throwable cause) {
    super(message, cause);
  }
}
