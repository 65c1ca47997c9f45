package io.quorate.replication.parameters.node;

import io.quorate.core.EventLoop;
import io.quorate.core.NodeId;
import io.quorate.core.RefusedException;
import io.quorate.core.future.FailureInspector;
import io.quorate.replication.parameters.core.ParameterJobSettings;
import io.quorate.replication.parameters.core.ParameterRequest;
import io.quorate.replication.parameters.core.ParameterResponse;
import io.quorate.replication.parameters.core.SnapshotId;
import java.io.IOException;
import java.io.OutputStream;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Executor;

/**
 * Writes all rows of a table as of a snapshot, page by page. Owned by its event loop; the user's
 * stream is written on another thread.
 */
final class RowExport {
  /** Attempts for one page, each after a new plan, since its rows may be moving. */
  private static final int ATTEMPTS = 1_000;

  private final ParameterJobSettings job;
  private final int table;
  private final SnapshotId snapshot;
  private final EventLoop loop;
  private final ParameterMessenger messenger;
  private final PlanLookup plans;
  private final Executor thread;
  private final OutputStream out;
  private final CompletableFuture<Long> done = new CompletableFuture<>();
  private RowCsvCodec.Output lines;
  private int slot;
  private long from = Long.MIN_VALUE;
  private long rows;
  private int failures;

  RowExport(
      ParameterJobSettings job,
      int table,
      SnapshotId snapshot,
      EventLoop loop,
      ParameterMessenger messenger,
      PlanLookup plans,
      Executor thread,
      OutputStream out) {
    this.job = job;
    this.table = table;
    this.snapshot = snapshot;
    this.loop = loop;
    this.messenger = messenger;
    this.plans = plans;
    this.thread = thread;
    this.out = out;
  }

  /** Starts the export; completes with the number of rows. */
  CompletableFuture<Long> begin() {
    write(() -> lines = new RowCsvCodec.Output(out, job.table(table).width));
    return done;
  }

  private void next() {
    if (slot == job.slots) {
      write(lines::flush, () -> done.complete(rows));
      return;
    }
    Optional<NodeId> source =
        plans.routes().isOpen() ? plans.routes().plan.sources().get(slot) : Optional.empty();
    if (source.isEmpty()) {
      again("nobody has slot " + slot);
      return;
    }
    messenger
        .ask(source.get(), new ParameterRequest.Scan(snapshot, table, slot, from))
        .whenComplete((answer, failure) -> {
          if (answer instanceof ParameterResponse.Scanned page) {
            failures = 0;
            write(() -> lines.write(page.keys(), page.values()));
            rows += page.keys().length;
            slot += page.last() ? 1 : 0;
            from = page.last() ? Long.MIN_VALUE : page.next();
          } else {
            again(
                source.get() + ": " + (failure == null ? answer : FailureInspector.cause(failure)));
          }
        });
  }

  private void again(String reason) {
    if (++failures == ATTEMPTS) {
      done.completeExceptionally(
          new RefusedException("rows of version " + snapshot + " cannot be read: " + reason));
    } else {
      plans.refresh().thenRun(this::next);
    }
  }

  private interface Part {
    void write() throws IOException;
  }

  /** Writes on the other thread, then continues with the next page. */
  private void write(Part part) {
    write(part, () -> loop.execute(this::next));
  }

  private void write(Part part, Runnable then) {
    thread.execute(() -> {
      try {
        part.write();
        then.run();
      } catch (IOException | RuntimeException | Error e) {
        // The user's stream has failed.
        done.completeExceptionally(e);
      }
    });
  }
}
