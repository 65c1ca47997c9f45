package io.quorate.consensus.replica;

/** Receives the report that a read of the library is delayed. The read itself continues. */
public interface ReadDelayCallback {
  /** The time after which the read counts as delayed. */
  long timeoutNanos();

  /** Reports the delay, at most once. Runs on the loop of the group, and must not throw. */
  void delayed();
}
