package io.quorate.consensus.store.lease;

import io.quorate.consensus.store.Kept;
import io.quorate.consensus.store.access.StoreService;
import io.quorate.core.Environment;
import io.quorate.core.callback.Scope;
import io.quorate.core.callback.Waits;
import java.util.concurrent.CompletableFuture;

/** Waits of a closing node until other processes can take over. */
public final class Handover {
  /** The node may be the last one of a group, which then cannot delete anything any more. */
  private static final long LIMIT_NANOS = 500_000_000;

  private Handover() {}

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

  /** Waits up to half a second for {@code done}, if the calling thread may wait. */
  public static void await(Environment environment, CompletableFuture<Void> done) {
    if (!done.isDone() && Waits.areAllowed(environment)) {
      Waits.await(done, LIMIT_NANOS);
    }
  }

  /** Completes with {@code done}, or after half a second. */
  public static CompletableFuture<Void> limit(
      Environment environment, CompletableFuture<Void> done) {
    CompletableFuture<Void> ended = done.copy();
    new Scope(environment.eventLoop(StoreService.LOOP), environment.clock(), "handover")
        .finishAfter(LIMIT_NANOS, () -> ended.complete(null));
    return ended;
  }
}
