package io.quorate.replication.replica;

import io.quorate.core.EventLoop;
import io.quorate.core.RefusedException;
import io.quorate.core.future.FutureCombinators;
import io.quorate.replication.local.store.Cell;
import io.quorate.replication.local.store.Key;
import io.quorate.replication.local.store.LocalStore;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Keeps repair from waiting for the last writes before a disk became full, which stay pending until
 * there is room. Owned by the table's event loop.
 */
record PendingWriteGuard(CellTable table, EventLoop loop, Repair.DiskRecord disk) {
  private static final Logger log = LoggerFactory.getLogger(Repair.class);
  private static final long CHECK_NANOS = 1_000_000_000;

  /** Completes once {@code sequence} is durable, and fails if the disk is full or broken. */
  CompletableFuture<Void> durable(long sequence) {
    CompletableFuture<Void> durable = new CompletableFuture<>();
    table.store().whenDurable(sequence, () -> durable.complete(null));
    ifStuck(
        durable,
        () ->
            durable.completeExceptionally(
                new RefusedException("the disk of this node is full or has failed")));
    return durable;
  }

  /**
   * Reads a cell for a peer. A cell that a full disk cannot store is sent too, because it may
   * replace or include an acknowledged write that no other node has. A restart would lose that cell
   * here, so the node first retires its actor. If that fails, the read waits for the disk.
   */
  CompletableFuture<Optional<Cell>> read(Key key) {
    LocalStore store = table.store();
    CompletableFuture<Optional<Cell>> cell = table.read(key);
    if (!cell.isDone()) {
      store.whenFound(
          key,
          () -> {
            if (store.sequenceOf(key) > store.durableSequence()) {
              ifStuck(cell, () -> readPending(key, cell));
            }
          });
    }
    return cell;
  }

  private void readPending(Key key, CompletableFuture<Optional<Cell>> cell) {
    disk.retireActor()
        .whenComplete((retired, failure) -> {
          if (failure == null) {
            FutureCombinators.pipe(table.store().read(key), cell);
          } else {
            log.debug("actor not retired, repair waits for the disk", failure);
          }
        });
  }

  private void ifStuck(CompletableFuture<?> wait, Runnable action) {
    if (!wait.isDone()) {
      EventLoop.Timer timer =
          loop.schedule(
              CHECK_NANOS,
              () -> {
                if (table.store().isWritable()) {
                  ifStuck(wait, action);
                } else {
                  action.run();
                }
              });
      wait.whenComplete((result, failure) -> timer.cancel());
    }
  }
}
