package io.quorate.consensus.raft;

import java.io.IOException;
import java.io.InputStream;
import java.util.OptionalLong;

/**
 * The replicated state of an application. Every node applies the same commands in the same order
 * and must come to the same state: no clocks, no chance, no hash order, nothing from outside.
 *
 * <p>All methods are called by one thread at a time, away from event loops. A {@link
 * RuntimeException} of {@link #apply} is an answer, for the same state and command bring it about
 * on every node: the caller's future fails with {@link CommandFailedException}, the group goes on,
 * and what had been changed before stays changed. All else may have happened to this node alone: an
 * {@link Error}, a {@link io.quorate.core.storage.StorageException}, a command that its codec
 * cannot read, whatever {@link #restore} and {@link #timePassed} throw. Then this node stops
 * applying commands until it restarts from its last snapshot. It keeps its log and its vote, and
 * lets others lead.
 *
 * @param <C> commands
 * @param <R> results
 */
public interface StateMachine<C, R> {
  /**
   * Carries out {@code command}.
   *
   * @return the result, which may be null; kept until its session has confirmed it, so it must not
   *     change afterwards
   */
  R apply(Applied at, C command);

  /**
   * Captures the state as it is now, without copying it if possible: commands wait meanwhile. What
   * is returned is written by another thread while later commands are applied. If this throws there
   * is no snapshot, and the log grows until there is one.
   */
  Frozen freeze();

  /** Replaces the state by what {@link Frozen#writeTo} has written, all of {@code in}. */
  void restore(InputStream in) throws IOException;

  /** Called after {@link #restore} with the position of the last command in the restored state. */
  default void restored(Applied at) {}

  /**
   * Answers a question that a process outside the group has asked by {@link RaftClient#ask};
   * changes nothing. An exception is reported to the caller.
   *
   * @param question as that process wrote it
   */
  default byte[] answer(byte[] question) {
    throw new UnsupportedOperationException(getClass().getName() + " does not support queries");
  }

  /** Log time has come to {@code at}'s; called before anything is applied at that time. */
  default void timePassed(Applied at) {}

  /** The log time at which {@link #timePassed} should be called even if no command comes. */
  default OptionalLong nextDeadlineMillis() {
    return OptionalLong.empty();
  }
}
