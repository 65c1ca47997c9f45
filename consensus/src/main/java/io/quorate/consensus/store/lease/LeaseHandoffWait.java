package io.quorate.consensus.store.lease;

import io.quorate.consensus.store.Kept;
import io.quorate.consensus.store.access.CallingThread;
import io.quorate.consensus.store.access.StoreService;
import io.quorate.core.Environment;
import io.quorate.core.callback.BlockingWaitGuard;
import io.quorate.core.flow.ShutdownTimeLimit;
import io.quorate.core.lifecycle.Scope;
import java.util.concurrent.CompletableFuture;

/** Lets a closing node wait until other processes can take over its leases. */
public final class LeaseHandoffWait {
  private LeaseHandoffWait() {}

  /** Completes when {@code kept}, a closed value or null, has been deleted. */
  public static CompletableFuture<Void> of(Kept kept) {
    return kept instanceof LeaseRenewal value
        ? value.released()
        : CompletableFuture.completedFuture(null);
  }

  /** Runs {@code action} on an event loop when {@code kept} is closed or lost. */
  public static void whenStopped(Kept kept, Runnable action) {
    if (kept instanceof LeaseRenewal value) {
      value.stopped().whenComplete((stopped, never) -> action.run());
    }
  }

  /** Finds out at once whether {@code kept}, which may be null, still exists. */
  public static void check(Kept kept) {
    if (kept instanceof LeaseRenewal value) {
      value.renewNow();
    }
  }

  /**
   * Lets {@code kept} expire, instead of deleting it, if the node closes or cannot renew it: for
   * locks whose work continues regardless.
   */
  public static void leaveToExpire(Kept kept) {
    if (kept instanceof LeaseRenewal value) {
      value.leaveAtClose();
      value.leaveAtLoss();
    }
  }

  /**
   * Makes closing wait for the holder of {@code kept}, a lock or permits that {@code thread} has
   * requested.
   */
  public static void awaitHolder(Kept kept, String name, CallingThread thread) {
    if (kept instanceof LeaseRenewal value) {
      value.owner().holders().add(value, name, thread);
    }
  }

  /** Waits for {@code done} as {@link #limit} does, if the calling thread may wait. */
  public static void await(Environment environment, CompletableFuture<Void> done) {
    if (!done.isDone() && BlockingWaitGuard.areAllowed(environment)) {
      BlockingWaitGuard.await(done, ShutdownTimeLimit.of(environment).stepNanos());
    }
  }

  /** Completes with {@code done}, or after the time that {@link ShutdownTimeLimit} allows. */
  public static CompletableFuture<Void> limit(
      Environment environment, CompletableFuture<Void> done) {
    return limit(environment, done, ShutdownTimeLimit.of(environment).stepNanos());
  }

  /** Completes with {@code done}, or after {@code nanos}. */
  static CompletableFuture<Void> limit(
      Environment environment, CompletableFuture<Void> done, long nanos) {
    CompletableFuture<Void> ended = done.copy();
    new Scope(environment.eventLoop(StoreService.LOOP), environment.clock(), "handover")
        .finishAfter(nanos, () -> ended.complete(null));
    return ended;
  }
}
