package io.quorate.replication.training.node;

import io.quorate.core.Environment;
import io.quorate.core.NodeId;
import io.quorate.core.catalog.Phase;
import io.quorate.core.lifecycle.Scope;
import io.quorate.replication.calls.StoreCallRunner;
import io.quorate.replication.training.core.JobState;
import java.time.Duration;
import java.util.Optional;
import java.util.OptionalLong;
import java.util.function.BooleanSupplier;

/**
 * Compares a node's wait for other nodes with the job's step timeout. Only the time in which the
 * run takes no step counts. The record shows only checkpoints, so a waiting node reads the steps
 * from the master's report. Owned by the job's loop.
 */
final class RunWaitMonitor {
  private static final int POLLS_PER_TIMEOUT = 10;
  private static final long MIN_POLL_NANOS = 1_000_000_000L;

  private final Scope scope;
  private final JobLedger ledger;
  private final RunRequestPoll reports;
  private final long timeoutNanos;
  private final long pollNanos;

  /** The start of the present wait, or the last step during it; empty without a wait. */
  private volatile OptionalLong sinceNanos = OptionalLong.empty();

  /** The step that the master has reported last. It falls if a new master repeats steps. */
  private long step;

  private boolean isPolling;

  RunWaitMonitor(Environment environment, Scope scope, JobLedger ledger, Duration stepTimeout) {
    this.scope = scope;
    this.ledger = ledger;
    this.reports = new RunRequestPoll(environment, scope, ledger.job());
    this.timeoutNanos = StoreCallRunner.nanosOf(stepTimeout);
    this.pollNanos = Math.max(MIN_POLL_NANOS, timeoutNanos / POLLS_PER_TIMEOUT);
  }

  /** Records whether the node waits. A wait that continues keeps its start. */
  void waits(boolean isWaiting) {
    if (isWaiting != sinceNanos.isPresent()) {
      sinceNanos = isWaiting ? OptionalLong.of(scope.nowNanos()) : OptionalLong.empty();
      step = ledger.state().step();
    }
    if (!isPolling) {
      pollLater();
    }
  }

  private void pollLater() {
    isPolling = sinceNanos.isPresent();
    if (isPolling) {
      scope.later(pollNanos, this::poll);
    }
  }

  private void poll() {
    JobState state = ledger.state();
    Optional<NodeId> master = state.master().node();
    if (sinceNanos.isEmpty() || state.phase() != Phase.ACTIVE || master.isEmpty()) {
      pollLater();
      return;
    }
    scope.then(
        reports.stepOn(master.get()),
        (reported, failure) -> {
          if (failure == null && reported > 0 && reported != step && sinceNanos.isPresent()) {
            step = reported;
            sinceNanos = OptionalLong.of(scope.nowNanos());
          }
          pollLater();
        });
  }

  /** Returns whether the node has waited for the timeout without a step of the run. Thread-safe. */
  boolean isOverdue() {
    return remainingNanos() <= 0;
  }

  private long remainingNanos() {
    long nowNanos = scope.nowNanos();
    return timeoutNanos - (nowNanos - sinceNanos.orElse(nowNanos));
  }

  /** Runs {@code action} after a timeout without a step, if {@code applies} still holds. */
  void whenStalled(BooleanSupplier applies, Runnable action) {
    checkAfter(timeoutNanos, applies, action);
  }

  private void checkAfter(long nanos, BooleanSupplier applies, Runnable action) {
    long saved = ledger.state().step();
    scope.later(
        nanos,
        () -> {
          if (!applies.getAsBoolean()) {
            return;
          }
          if (ledger.state().step() != saved) {
            whenStalled(applies, action);
          } else if (isOverdue()) {
            action.run();
          } else {
            checkAfter(remainingNanos(), applies, action);
          }
        });
  }
}
