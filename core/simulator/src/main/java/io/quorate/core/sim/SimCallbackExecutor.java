package io.quorate.core.sim;

import java.util.concurrent.Executor;

/**
 * Runs users' code of a simulated process. Survives an orderly close of the environment, as a
 * program's own code does, and ends with the process.
 */
final class SimCallbackExecutor implements Executor {
  /** A callback that blocks for longer loses the thread to the next ones. */
  private static final long TIMEOUT_NANOS = 10_000_000;

  private final SimEnvironment environment;

  /** Time at which the newest task is due. */
  private long lastNanos;

  SimCallbackExecutor(SimEnvironment environment) {
    this.environment = environment;
  }

  @Override
  public void execute(Runnable task) {
    if (task == null) {
      throw new NullPointerException("task");
    }
    Simulation simulation = environment.simulation();
    // Tasks run in the order given, each later than the one before.
    lastNanos = Math.max(lastNanos, simulation.stampNanos()) + simulation.dispatchNanos();
    simulation.enqueue(new Call(task), lastNanos);
  }

  private final class Call extends Event {
    private final Runnable task;

    Call(Runnable task) {
      super(Kind.WORK, null, environment.node());
      this.task = task;
    }

    @Override
    boolean isMoot() {
      return !environment.runsCallbacks();
    }

    @Override
    void happen() {
      long busyNanos = environment.simulation().runBlocking(environment, task);
      long freeNanos = environment.simulation().timeNanos() + Math.min(busyNanos, TIMEOUT_NANOS);
      lastNanos = Math.max(lastNanos, freeNanos);
    }
  }
}
