package io.quorate.life;

/**
 * The promises that a simulated life checks.
 *
 * <p>{@link #HONESTY}, {@link #PROGRESS} and {@link #REST} are checked for every service, and its
 * invariant reports as {@link #DATA}. The other promises of {@link #DATA}, {@link #ORDER} and
 * {@link #WORK} need an {@link Application} that records its requests.
 *
 * <p>{@link #ORDER} includes that a watch misses no write after its call, and {@link #WORK} holds
 * even across a restore. {@link #AVAILABILITY} exempts bursts and up to two failures, and requires
 * that a node with a hung disk answers or loses its traffic.
 */
public enum Check {
  /**
   * Each acknowledged write is there, unless its disks were destroyed or a command named the loss.
   */
  DATA,
  /**
   * Strong reads are linearizable, a lock has one holder, and tokens and sequences never go back.
   */
  ORDER,
  /** Each message is handled, each daily run ends or is repeated, and shutdown hooks can work. */
  WORK,
  /** "Ready", "no problems", "yes" and exit code 0 are true, and the remedies of doctor work. */
  HONESTY,
  /** Once the faults end, each command ends and each node becomes ready. No task throws. */
  PROGRESS,
  /** Afterwards, disks, heaps, traffic and tasks are like those of a fresh cluster. */
  REST,
  /**
   * Once at most one of three or more nodes has been impaired for 15 s, the others stay ready and
   * 99 % of their probes succeed, even during operations. See {@link
   * LifeOptions#withAvailabilityCheck}.
   *
   * @since 0.2.0
   */
  AVAILABILITY;

  /** The error for a violation of this promise. */
  public AssertionError violated(String what) {
    return new Violation(this, what);
  }
}
