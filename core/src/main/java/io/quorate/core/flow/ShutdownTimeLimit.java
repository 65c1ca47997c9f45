package io.quorate.core.flow;

import io.quorate.core.Environment;
import java.util.Arrays;

/**
 * The time that a closing node waits for its last commands. The wait needs a limit, since the node
 * may be the last one of its group. The limit follows the time that commands have taken.
 * Thread-safe.
 */
public final class ShutdownTimeLimit {
  private static final long MIN_STEP_NANOS = 500_000_000;

  /** A renewal in progress, the deletion after it, and one in reserve. */
  private static final int COMMANDS = 3;

  private static final int STEPS = 4;

  /** The latest times. The shortest counts, since a command may have waited for an election. */
  private final long[] commandNanos = new long[3];

  private int next;

  private ShutdownTimeLimit() {}

  /** The instance of {@code environment}. */
  public static ShutdownTimeLimit of(Environment environment) {
    return environment.shared(ShutdownTimeLimit.class, ShutdownTimeLimit::new);
  }

  /** Records that a command was answered {@code nanos} after it was submitted. */
  public synchronized void answered(long nanos) {
    if (commandNanos[next] == 0) {
      Arrays.fill(commandNanos, nanos);
    }
    commandNanos[next] = Math.max(1, nanos);
    next = (next + 1) % commandNanos.length;
  }

  /** The limit for one component: at least half a second. */
  public synchronized long stepNanos() {
    // Allocates nothing, since a node also closes when its heap is full.
    long nanos = Math.min(commandNanos[0], Math.min(commandNanos[1], commandNanos[2]));
    return Math.max(MIN_STEP_NANOS, COMMANDS * nanos);
  }

  /** The limit for all components together: at least two seconds. */
  public long totalNanos() {
    return STEPS * stepNanos();
  }
}
