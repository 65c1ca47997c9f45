package io.quorate.consensus.raft.apply;

import io.quorate.core.OperationException;

/** Receives the outcome of one proposal at the leader. Called exactly once, on any thread. */
public interface ProposalCallback<R> {
  /** The command is applied; {@code result} is null for entries without one. */
  void applied(long index, R result);

  /** This attempt has failed; another one may succeed. */
  void failed(OperationException cause);

  /** The command has ended without a result. */
  default void ended(OperationException cause) {
    failed(cause);
  }
}
