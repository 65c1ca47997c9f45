package io.quorate.consensus.store.lease;

import io.quorate.consensus.store.Kept;
import io.quorate.consensus.store.access.StoreService;
import io.quorate.core.Environment;
import io.quorate.core.callback.Scope;
import io.quorate.core.callback.Waits;
import io.quorate.core.flow.RoundTrip;
import java.util.concurrent.CompletableFuture;

/** Waits of a closing node until other processes can take over. */
public final class Handover {
  /** The node may be the last one of a group, which then cannot delete anything any more. */
  private static final long MIN_LIMIT_NANOS = 500_000_000;

  /** A closing environment waits for two seconds. */
  private static final long MAX_LIMIT_NANOS = 1_500_000_000;

  /** A renewal in progress, the deletion after it, and one in reserve. */
  private static final int COMMANDS = 3;

  /** The time that this node's leases take to be written. */
  private final RoundTrip roundTrip = new RoundTrip(MIN_LIMIT_NANOS);

  private Handover() {}

  /** Records that a lease was written {@code nanos} after its command was submitted. */
  static void written(Environment environment, long nanos) {
    Handover shared = environment.shared(Handover.class, Handover::new);
    synchronized (shared) {
      shared.roundTrip.answered(nanos);
    }
  }

  private static long limitNanos(Environment environment) {
    Handover shared = environment.shared(Handover.class, Handover::new);
    synchronized (shared) {
      long nanos = COMMANDS * shared.roundTrip.smoothedNanos();
      return Math.max(MIN_LIMIT_NANOS, Math.min(MAX_LIMIT_NANOS, nanos));
    }
  }

  /** Completes when {@code kept}, a closed value or null, has been deleted. */
  public static CompletableFuture<Void> of(Kept kept) {
    return kept instanceof LeaseRenewal value
        ? value.released()
        : CompletableFuture.completedFuture(null);
  }

  /** Finds out at once whether {@code kept}, which may be null, still exists. */
  public static void check(Kept kept) {
    if (kept instanceof LeaseRenewal value) {
      value.renewNow();
    }
  }

  /**
   * Lets {@code kept} expire if the node closes: for locks whose work may outlast the node's last
   * seconds.
   */
  public static void leaveAtClose(Kept kept) {
    if (kept instanceof LeaseRenewal value) {
      value.leaveAtClose();
    }
  }

  /** Waits for {@code done} as {@link #limit} does, if the calling thread may wait. */
  public static void await(Environment environment, CompletableFuture<Void> done) {
    if (!done.isDone() && Waits.areAllowed(environment)) {
      Waits.await(done, limitNanos(environment));
    }
  }

  /** Completes with {@code done}, or after 0.5 to 1.5 s, depending on the round trip. */
  public static CompletableFuture<Void> limit(
      Environment environment, CompletableFuture<Void> done) {
    CompletableFuture<Void> ended = done.copy();
    new Scope(environment.eventLoop(StoreService.LOOP), environment.clock(), "handover")
        .finishAfter(limitNanos(environment), () -> ended.complete(null));
    return ended;
  }
}
