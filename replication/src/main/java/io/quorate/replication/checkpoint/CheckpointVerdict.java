package io.quorate.replication.checkpoint;

import io.quorate.core.storage.StorageException;

/**
 * The result of reading a checkpoint. Only damaged checkpoints are ever moved or replaced: one that
 * cannot be read now may become readable again.
 *
 * @param state the state of the checkpoint
 * @param problem the error; empty if the checkpoint is valid
 */
record CheckpointVerdict(State state, String problem) {
  static final CheckpointVerdict GOOD = new CheckpointVerdict(State.GOOD, "");

  enum State {
    /** All bytes match the manifest. */
    GOOD,
    /** Some bytes differ from those written. */
    DAMAGED,
    /** A shard is missing, but may be restored. */
    INCOMPLETE,
    /**
     * The files exist and cannot be read: because of permissions, a failing device, or a newer
     * release.
     */
    UNREADABLE,
    /** The checkpoint was deleted meanwhile. */
    GONE
  }

  static CheckpointVerdict of(StorageException problem) {
    State state =
        switch (problem.problem()) {
          case DAMAGED -> State.DAMAGED;
          case MISSING -> State.INCOMPLETE;
          default -> State.UNREADABLE;
        };
    return new CheckpointVerdict(state, String.valueOf(problem.getMessage()));
  }

  boolean isGood() {
    return state == State.GOOD;
  }

  /** Returns whether a complete copy may replace the checkpoint. */
  boolean isReplaceable() {
    return state == State.DAMAGED || state == State.INCOMPLETE;
  }
}
