package io.quorate.consensus.store.lease;

import io.quorate.consensus.store.access.CallingThread;
import io.quorate.core.Environment;
import io.quorate.core.callback.BlockingWaitGuard;
import io.quorate.core.future.FutureCombinators;
import java.util.LinkedHashMap;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * The locks and permits of one store that callers have acquired, and must close themselves. Closing
 * never releases them: it waits for their holders, and lets the remaining ones expire. Thread-safe.
 */
final class LeaseHolders {
  private static final Logger log = LoggerFactory.getLogger(LeaseHolders.class);

  /** A holder that watches for the loss gets this part of the undisturbed time to react. */
  private static final int REACTION_PART = 5;

  private final Environment environment;

  /** Guarded by this. */
  private final Map<LeaseRenewal, Holder> holders = new LinkedHashMap<>();

  private record Holder(String name, CallingThread thread) {}

  LeaseHolders(Environment environment) {
    this.environment = environment;
  }

  /** Counts {@code lease}, which {@code thread} has requested, until it is closed or lost. */
  void add(LeaseRenewal lease, String name, CallingThread thread) {
    lease.leaveAtClose();
    synchronized (this) {
      holders.put(lease, new Holder(name, thread));
    }
    lease.stopped().whenComplete((done, never) -> remove(lease));
  }

  private synchronized void remove(LeaseRenewal lease) {
    holders.remove(lease);
  }

  /**
   * Completes when {@code work} has ended, and then the holders. These are asked to stop after
   * {@code undisturbedNanos}, but not before the end of the work, which may need their locks. A
   * holder that watches for the loss has then been notified, and is awaited only briefly.
   */
  CompletableFuture<Void> drainAfter(CompletableFuture<Void> work, long undisturbedNanos) {
    long stopNanos = environment.clock().monotonicNanos() + undisturbedNanos;
    CallingThread closing = CallingThread.current();
    // A thread that blocks until the end cannot close its own locks.
    boolean blocks = BlockingWaitGuard.areAllowed(environment);
    return work.thenCompose(ended ->
        FutureCombinators.all(
            open().entrySet().stream()
                .filter(each -> !(blocks && each.getValue().thread().equals(closing)))
                .map(each -> drain(each.getKey(), stopNanos, undisturbedNanos / REACTION_PART))
                .toList()));
  }

  private CompletableFuture<Void> drain(LeaseRenewal lease, long stopNanos, long reactionNanos) {
    long leftNanos = Math.max(0, stopNanos - environment.clock().monotonicNanos());
    return LeaseHandoffWait.limit(environment, lease.stopped(), leftNanos)
        .thenCompose(due -> {
          lease.requestStop();
          return lease.isLossWatched()
              ? LeaseHandoffWait.limit(environment, lease.stopped(), reactionNanos)
              : lease.stopped();
        });
  }

  /** Notifies the remaining holders that their leases are no longer renewed. */
  void abandon() {
    open()
        .forEach((lease, holder) -> {
          if (!lease.isDeletedAtClose()) {
            lease.requestStop();
            log.warn(
                "store closes before a holder, whose lease is left to expire name={} ttl={}",
                holder.name(),
                lease.ttl());
          }
        });
  }

  private synchronized Map<LeaseRenewal, Holder> open() {
    return new LinkedHashMap<>(holders);
  }
}
