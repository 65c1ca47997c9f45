package io.quorate.core.sim;

/**
 * Enforces that one thread at a time runs a simulation. Another thread may continue between two
 * runs. A second thread that schedules tasks would make runs of one seed differ, or lose its tasks.
 */
final class SimThreadGuard {
  private volatile Thread owner = Thread.currentThread();

  /**
   * True if the owner has only scheduled tasks so far, as the driver does, but also an intruder.
   */
  private volatile boolean unproven;

  /** Nested calls of the owner. */
  private volatile int depth;

  private volatile IllegalStateException breach;

  /** Makes the calling thread the owner until {@link #leave}. */
  void enter() {
    require();
    unproven = false;
    depth = depth + 1;
  }

  void leave() {
    depth = depth - 1;
  }

  /**
   * Refuses other threads while one is running the simulation. Between two runs, a wrong thread is
   * detected only later, when another thread continues.
   *
   * @throws IllegalStateException if the calling thread is another one; the simulation fails too,
   *     since such an exception is easily lost
   */
  void require() {
    Thread caller = Thread.currentThread();
    if (caller == owner) {
      return;
    }
    if (depth > 0) {
      breach = breachBy(caller);
      throw breach;
    }
    if (unproven) {
      breach = breachBy(owner);
    }
    owner = caller;
    unproven = true;
  }

  private static IllegalStateException breachBy(Thread intruder) {
    return new IllegalStateException(
        "thread "
            + intruder.getName()
            + " is not the simulation's: simulated services use the executors of their"
            + " environment, not threads or pools of their own");
  }

  /** Returns whether the calling thread drives the simulation. */
  boolean isOwner() {
    return Thread.currentThread() == owner;
  }

  /** The violation by another thread; null if none. */
  IllegalStateException breach() {
    return breach;
  }
}
