package io.quorate.consensus.replica;

/**
 * A command whose result may be needed even after the usual time-out, for example to release a lock
 * that the command has acquired.
 */
public interface LateResultCommand {
  /** The additional time to wait for the result if the command may be in the log; 0 for none. */
  long extraNanos();

  /** Returns whether the command renews or releases a lease, and is never refused for overload. */
  boolean isOfLease();

  /**
   * Returns whether the command renews a lease, and passes the commands that wait at its sender. A
   * release must not, since the lock may guard those commands.
   */
  boolean isUrgent();
}
