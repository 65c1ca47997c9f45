package io.quorate.resilience.balance;

/**
 * Increases the weight of a member gradually after it has joined or returned to service. Guarded by
 * the lock of the {@link Roster}, unless stated otherwise.
 */
final class SlowStart {
  /** A replica begins its slow start with this share of its weight. */
  private static final double FIRST_RAMP = 0.1;

  /**
   * A ramp that limits a replica to the share of its weight, however idle it is. A replica that
   * rejects all requests as invalid would otherwise attract nearly all calls.
   */
  private static final double OWN_SHARE_ONLY = Math.nextDown(1.0);

  /** The ramp of a replica that has rejected calls and answered none. */
  private static final double UNPROVEN = 0.25;

  private final long slowStartNanos;
  private volatile boolean everUsed;

  SlowStart(long slowStartNanos) {
    this.slowStartNanos = slowStartNanos;
  }

  /** The length of a full ramp. */
  long nanos() {
    return slowStartNanos;
  }

  /** Returns whether there has ever been an available member. Any thread. */
  boolean wasEverUsed() {
    return everUsed;
  }

  /** Begins the ramp of a new member. */
  void begin(Member<?> member, long nowNanos) {
    startRamp(member, slowStartNanos, nowNanos);
  }

  /** The share of its weight that {@code member} has now. */
  double ramp(Member<?> member, long nowNanos) {
    if (!member.ramping) {
      return member.isUnproven ? UNPROVEN : member.isMostlyFruitless ? OWN_SHARE_ONLY : 1;
    }
    double progress = (double) (nowNanos - member.rampFromNanos) / member.rampNanos;
    return Math.max(FIRST_RAMP, Math.min(1, progress));
  }

  private static void startRamp(Member<?> member, long rampNanos, long nowNanos) {
    member.ramping = rampNanos > 0;
    member.rampFromNanos = nowNanos;
    member.rampNanos = rampNanos;
  }

  /** Begins a ramp that lasts as long as the absence of {@code member}, up to a slow start. */
  void comeBack(Member<?> member, long nowNanos) {
    long awayNanos = Math.max(0, nowNanos - member.awaySinceNanos);
    startRamp(member, Math.min(awayNanos, slowStartNanos), nowNanos);
  }

  /** Returns whether {@code member} is in service. */
  static boolean isIn(Member<?> member) {
    return member.healthy && !member.ejected && !member.draining;
  }

  /** Runs {@code action}, and records whether {@code member} has left or returned as a result. */
  void update(Member<?> member, long nowNanos, Runnable action) {
    boolean before = isIn(member);
    boolean wasDown = !member.healthy || member.draining;
    action.run();
    if (wasDown && member.healthy && !member.draining && member.ejected) {
      // Probably restarted or repaired, so its earlier failures are no reason to wait.
      member.pause.cutShort(nowNanos);
    }
    if (before && !isIn(member)) {
      member.awaySinceNanos = nowNanos;
    } else if (!before && isIn(member)) {
      comeBack(member, nowNanos);
    }
    noteUse(member);
  }

  /** The absence of a member counts as a loss after its first use, and fully after its ramp. */
  void noteUse(Member<?> member) {
    if (isIn(member)) {
      member.used = true;
      member.established |= !member.ramping;
      everUsed = true;
    }
  }
}
