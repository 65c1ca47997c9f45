package io.quorate.consensus.replica;

/** Learns that a read takes long. The read continues until the time-out of its group. */
public interface ReadDelayListener {
  /** The time after which the read counts as delayed. */
  long patienceNanos();

  /** Reports the delay, at most once. Runs on the loop of the group, and must not throw. */
  void delayed();
}
