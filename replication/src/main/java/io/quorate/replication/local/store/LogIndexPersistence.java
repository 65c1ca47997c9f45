package io.quorate.replication.local.store;

import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Executor;
import java.util.function.Predicate;

/**
 * Saves an {@link LogKeyIndex}, so that a start reads only the end of the log. The index can be
 * rebuilt from the log, so a damaged or missing copy only slows the start.
 */
interface LogIndexPersistence {
  /** A position in the log: where the next group begins, and its sequence. */
  record Position(int segment, int offset, long sequence) {}

  /**
   * Fills the empty index with its last saved state. Blocks.
   *
   * @param isReachable whether the log can be read from a position on; if not, the state is useless
   * @return the position from which on the log has to be read; empty, with an empty index, if no
   *     state can be used
   */
  Optional<Position> load(Predicate<Position> isReachable);

  /** Returns whether recent changes take so much memory that the index should be saved. */
  boolean isDue();

  /**
   * Captures the present state. Later changes do not matter, since the log has them.
   *
   * @param position the present end of the log
   * @return completes on the loop with the work that saves the state, to be run by {@link #writer}
   *     once everything up to now is durable
   */
  CompletableFuture<Runnable> capture(Position position);

  /** Makes the next start read the whole log, since the saved state is damaged. */
  void discard();

  /** The executor that writes the files of the index. */
  Executor writer();

  /** Releases the files. */
  void close();
}
