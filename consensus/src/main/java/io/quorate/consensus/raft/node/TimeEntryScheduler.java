package io.quorate.consensus.raft.node;

/**
 * Schedules the empty entries that a leader appends while the state machine has a timer. A new
 * leader continues from the log time of the last entry, so without these entries each election
 * would restart the timers of an idle group. Owned by the group's loop.
 */
final class TimeEntryScheduler {
  /** An election delays a timer by at most one such step of its remaining time. */
  private static final int STEPS = 20;

  private static final long MIN_STEP_MILLIS = 1_000;
  private static final long MAX_STEP_MILLIS = 600_000;

  /** On a full disk, entries are written only for timers that are due within this time. */
  private static final long SOON_MILLIS = 3_600_000;

  /** The log time of this node's last election. */
  private long electedMillis;

  void elected(long logMillis) {
    electedMillis = logMillis;
  }

  /**
   * Returns the log time of the next entry; {@code Long.MAX_VALUE} for none.
   *
   * @param timerMillis the log time of the next timer; {@code Long.MAX_VALUE} for none
   * @param lastMillis the log time of the last entry
   */
  long nextMillis(long timerMillis, long lastMillis, boolean diskFull) {
    long leftMillis = timerMillis - lastMillis;
    if (timerMillis == Long.MAX_VALUE || (diskFull && leftMillis > SOON_MILLIS)) {
      return timerMillis;
    }
    // A new leader takes small steps, since leaders may be changing often.
    long step = Math.min(leftMillis / STEPS, lastMillis - electedMillis);
    return Math.min(
        timerMillis, lastMillis + Math.max(MIN_STEP_MILLIS, Math.min(step, MAX_STEP_MILLIS)));
  }
}
