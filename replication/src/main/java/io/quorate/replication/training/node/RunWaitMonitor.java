package io.quorate.replication.training.node;

import io.quorate.core.callback.Scope;
import io.quorate.replication.calls.StoreCallRunner;
import java.time.Duration;
import java.util.OptionalLong;
import java.util.function.BooleanSupplier;

/** Compares a node's wait for other nodes with the job's step timeout. Owned by the job's loop. */
final class RunWaitMonitor {
  private final Scope scope;
  private final JobLedger ledger;
  private final long timeoutNanos;

  /** The start of the present wait; empty while the node does not wait. */
  private volatile OptionalLong sinceNanos = OptionalLong.empty();

  RunWaitMonitor(Scope scope, JobLedger ledger, Duration stepTimeout) {
    this.scope = scope;
    this.ledger = ledger;
    this.timeoutNanos = StoreCallRunner.nanosOf(stepTimeout);
  }

  /** Records whether the node waits. A wait that continues keeps its start. */
  void waits(boolean isWaiting) {
    if (isWaiting != sinceNanos.isPresent()) {
      sinceNanos = isWaiting ? OptionalLong.of(scope.nowNanos()) : OptionalLong.empty();
    }
  }

  /** Returns whether the present wait has lasted for the timeout. Thread-safe. */
  boolean isOverdue() {
    return sinceNanos.stream().anyMatch(since -> scope.nowNanos() - since >= timeoutNanos);
  }

  /**
   * Runs {@code action} after a timeout without a new checkpoint, if {@code applies} still holds.
   */
  void whenStalled(BooleanSupplier applies, Runnable action) {
    long step = ledger.state().step();
    scope.later(
        timeoutNanos,
        () -> {
          if (applies.getAsBoolean() && ledger.state().step() == step) {
            action.run();
          } else if (applies.getAsBoolean()) {
            whenStalled(applies, action);
          }
        });
  }
}
