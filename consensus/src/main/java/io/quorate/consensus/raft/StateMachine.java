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
 * and earlier changes stay. The replicas compare which commands threw. One that differs from the
 * majority serves no reads until it has restored a snapshot of the majority.
 *
 * <p>Other failures may affect this node alone: an {@link Error}, a {@link
 * io.quorate.core.storage.StorageException}, a command that its codec cannot read, and exceptions
 * of {@link #restore} and {@link #timePassed}. This node then stops applying commands until it
 * restarts from its last snapshot. It keeps its log and its vote, and lets others lead.
 *
 * <p>{@code StateMachineCheck} in the cluster test kit tests an implementation.
 *
 * <p>Replicas compare which commands threw. The exception of such a command waits for that
 * comparison, as do results that were forwarded in one batch with it.
 *
 * <p>A node refuses to open a store's data as topics, but cannot tell users' state machines apart.
 * A node without data accepts any kind.
 *
 * <p>A replica that differs logs an error, fails {@code /ready} and transfers its leadership. It
 * learns of the difference about one round trip later, or when a tie or a partition ends. If two
 * replicas disagree while the third is down, the answers that wait fail, and {@code /health},
 * {@code doctor} and the log report the tie. Start or replace the third node, with the code whose
 * outcome should count. Only the leader's callers get the original exception as the cause of their
 * failure.
 *
 * <p>A machine that keeps its state in its own database, and skips the indexes that it has applied,
 * does not throw again in a replay. It would count as diverged, so it must return its rejections as
 * results.
 *
 * <p>The name of the class is not stored, so it may change. If the first format of its snapshots
 * has no version, begin the second with a value that the first cannot begin with, such as a
 * negative count. Equal states must give equal snapshots, which {@code quorate verify} compares.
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
   * Captures the state as it is now; commands wait meanwhile. Another thread writes the result
   * while later commands are applied, so it must share nothing that they change: copy mutable
   * state, or keep it in immutable structures. If this throws, the log grows until a later snapshot
   * succeeds.
   */
  Frozen freeze();

  /**
   * Replaces the whole state by the bytes that {@link Frozen#writeTo} has written. The state may
   * not be empty, so clear it first.
   */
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
