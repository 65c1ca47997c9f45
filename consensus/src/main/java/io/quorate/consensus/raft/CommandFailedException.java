package io.quorate.consensus.raft;

import io.quorate.core.IndeterminateException;

/**
 * Thrown if the state machine threw while it applied the command, on every node alike. The command
 * is not repeated, and its changes up to the exception stay in place.
 *
 * <p>The cause is the original exception if this node was the leader at that moment; otherwise only
 * the message describes it. Return a result for rejections that callers must tell apart.
 */
public final class CommandFailedException extends IndeterminateException {
  public CommandFailedException(String message, Throwable cause) {
    super(message, cause);
  }
}
