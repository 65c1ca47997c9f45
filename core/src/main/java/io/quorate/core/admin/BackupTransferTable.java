package io.quorate.core.admin;

import io.quorate.core.Environment;
import io.quorate.core.MemoryBudget;
import io.quorate.core.NodeId;
import io.quorate.core.RefusedException;
import io.quorate.core.callback.BlockingWaitGuard;
import io.quorate.core.lifecycle.ClosingStage;
import io.quorate.core.lifecycle.Scope;
import java.io.IOException;
import java.io.InputStream;
import java.util.ArrayList;
import java.util.List;
import java.util.SortedMap;
import java.util.TreeMap;
import java.util.concurrent.CompletableFuture;
import java.util.function.BooleanSupplier;
import java.util.function.Function;
import java.util.function.Supplier;
import java.util.random.RandomGenerator;

/**
 * The backups and restores in progress on a node. The operator continues a transfer with the
 * actions {@code read}, {@code write}, {@code finish}, {@code touch} and {@code cancel}, and the
 * field {@code transfer}. A secured backup takes no thread until its first {@code read}. Owned by
 * the loop.
 *
 * <p>The first answer has the field {@code window}: the bytes that the operator may have in flight.
 * Reads and writes that overlap are numbered from 0 in the field {@code sequence}. A gap in these
 * numbers ends the transfer, since a lost chunk must not be skipped. A transfer holds two chunks
 * besides its window.
 */
final class BackupTransferTable {
  private static final int MAX_RUNNING = 8;
  private static final int MAX_OPEN = 10_000;

  /** Fills 100 Mbit/s over 300 ms. */
  private static final long MAX_WINDOW_BYTES = 4 << 20;

  /** Keeps a window below the transport's limit on the bytes that wait for one peer. */
  private static final int PART_OF_BUDGET = 32;

  /** The time without a request after which a transfer frees its thread and its frozen state. */
  private static final long IDLE_NANOS = 120_000_000_000L;

  private final Environment environment;
  private final Scope scope;
  private final SortedMap<Long, Transfer> open = new TreeMap<>();

  /** Null until the first transfer. */
  private RandomGenerator ids;

  private final class Transfer {
    final long id = ids.nextLong();
    final NodeId operator;
    final ChunkPipe pipe = new ChunkPipe();
    final CompletableFuture<Report> result = new CompletableFuture<>();

    /** The data of a backup that has not begun to write; otherwise null. */
    Recoverable.Snapshot secured;

    long usedNanos = scope.nowNanos();

    /** The number that the next numbered request must have. */
    long sequence;

    /** For each request that waits for the component, reports whether its operator has left. */
    final List<BooleanSupplier> waiting = new ArrayList<>();

    Transfer(NodeId operator) {
      this.operator = operator;
    }

    Report handle() {
      long bytes = MemoryBudget.of(environment).limitBytes() / PART_OF_BUDGET;
      return Report.of("transfer", id).with("window", Math.min(MAX_WINDOW_BYTES, bytes));
    }

    CompletableFuture<Report> end() {
      return result.whenComplete(this::remove);
    }

    void remove(Report answer, Throwable failure) {
      scope.execute(() -> open.remove(id));
    }

    void cancel(String reason) {
      open.remove(id);
      pipe.fail(new IOException(reason));
      if (secured != null) {
        Recoverable.Snapshot unused = secured;
        secured = null;
        unused.release();
      }
    }

    void expire() {
      waiting.removeIf(BooleanSupplier::getAsBoolean);
      long leftNanos = IDLE_NANOS - (waiting.isEmpty() ? scope.nowNanos() - usedNanos : 0);
      if (leftNanos <= 0) {
        cancel("the operator has stopped the transfer");
      } else if (open.containsKey(id)) {
        scope.later(leftNanos, this::expire);
      }
    }
  }

  BackupTransferTable(Environment environment, Scope scope) {
    this.environment = environment;
    this.scope = scope;
  }

  static boolean continues(String action) {
    return List.of("read", "write", "finish", "touch", "cancel").contains(action);
  }

  /** The expected bytes of the answer to a read that may overlap others; otherwise 0. */
  static int answerBytes(String action, Report request) {
    return action.equals("read") && request.has("sequence") ? ChunkPipe.CHUNK_BYTES : 0;
  }

  /** Returns whether {@link #begin} handles {@code action}, instead of the component's actions. */
  static boolean begins(String action, Operable component) {
    return List.of("backup", "restore").contains(action)
        || List.of("secure", "count", "compare", "clear", "replace").contains(action)
            && component.recoverable().isPresent();
  }

  CompletableFuture<Report> begin(
      NodeId operator, String action, Operable component, Report arguments) {
    if (action.equals("backup")) {
      requireThread();
      return CompletableFuture.completedFuture(
          write(open(operator), out -> component.backup(out, arguments)));
    } else if (action.equals("restore")) {
      return read(
          operator, in -> component.restore(in, arguments).thenApply(BackupTransferTable::items));
    }
    Recoverable data = component.recoverable().orElseThrow();
    return switch (action) {
      case "secure" ->
          call(() -> data.secure(arguments))
              .thenApplyAsync(snapshot -> keep(operator, snapshot), scope);
      case "count" -> call(() -> data.count(arguments)).thenApply(BackupTransferTable::items);
      case "compare" ->
          read(
              operator, in -> data.compare(in, arguments).thenApply(BackupTransferTable::describe));
      case "clear" -> call(() -> data.clear(arguments).thenApply(done -> Report.EMPTY));
      case "replace" ->
          read(operator, in -> data.replace(in, arguments).thenApply(BackupTransferTable::items));
      default -> throw new AssertionError(action);
    };
  }

  private static Report items(long count) {
    return Report.of("items", count);
  }

  private static Report describe(Recoverable.Comparison comparison) {
    return Report.of("equal", comparison.equal())
        .with("changed", comparison.changed())
        .with("missing", comparison.missing())
        .with("displaced", comparison.displaced());
  }

  private <T> CompletableFuture<T> call(Supplier<CompletableFuture<T>> method) {
    return scope.blocking(environment.callbackExecutor(), method::get).thenCompose(next -> next);
  }

  private Report keep(NodeId operator, Recoverable.Snapshot snapshot) {
    if (open.size() >= MAX_OPEN) {
      snapshot.release();
      throw new RefusedException(MAX_OPEN + " backups wait on this node");
    }
    Transfer transfer = open(operator);
    transfer.secured = snapshot;
    return transfer.handle().with("description", snapshot.description());
  }

  private Report write(Transfer transfer, Recoverable.Snapshot snapshot) {
    ChunkPipe.Output out =
        transfer.pipe.new Output(() -> BlockingWaitGuard.areAllowed(environment));
    CompletableFuture<Long> written = call(() -> snapshot.writeTo(out));
    scope.then(written, (count, failure) -> snapshot.release());
    return run(
        transfer,
        written.thenCompose(count -> out.end().thenApply(taken -> saved(count, snapshot))));
  }

  private static Report saved(long count, Recoverable.Snapshot snapshot) {
    List<String> unread = snapshot.unreadNodes().stream().map(NodeId::value).toList();
    return unread.isEmpty() ? items(count) : items(count).with("unread", unread);
  }

  private CompletableFuture<Report> read(
      NodeId operator, Function<InputStream, CompletableFuture<Report>> reader) {
    requireThread();
    Transfer transfer = open(operator);
    ChunkPipe.Input in = transfer.pipe.new Input();
    CompletableFuture<Report> result =
        call(() ->
            BlockingWaitGuard.areAllowed(environment)
                ? reader.apply(in)
                : in.gather()
                    .thenComposeAsync(all -> reader.apply(in), environment.callbackExecutor()));
    return CompletableFuture.completedFuture(run(transfer, result));
  }

  private void requireThread() {
    if (open.values().stream().filter(each -> each.secured == null).count() >= MAX_RUNNING) {
      throw new RefusedException(MAX_RUNNING + " backups or restores are in progress on this node");
    }
  }

  private Transfer open(NodeId operator) {
    if (ids == null) {
      ids = environment.random("admin");
      ClosingStage.COMPONENTS.add(environment, () -> scope.call(this::cancelAll));
    }

    Transfer transfer = new Transfer(operator);
    open.put(transfer.id, transfer);
    transfer.expire();
    return transfer;
  }

  private CompletableFuture<Void> cancelAll() {
    List.copyOf(open.values()).forEach(transfer -> transfer.cancel("the node closes"));
    return CompletableFuture.completedFuture(null);
  }

  private Report run(Transfer transfer, CompletableFuture<Report> work) {
    scope.then(
        work,
        (result, failure) -> {
          if (failure == null) {
            transfer.result.complete(result);
            transfer.pipe.fail(new IOException("the component has reached the end of its data"));
          } else {
            transfer.result.completeExceptionally(failure);
            transfer.pipe.fail(failure);
          }
        });
    return transfer.handle();
  }

  CompletableFuture<Report> resume(
      NodeId operator, String action, Report request, BooleanSupplier cancelled) {
    Transfer transfer = open.get(request.number("transfer"));
    if (transfer == null || !transfer.operator.equals(operator)) {
      throw new RefusedException("the transfer has ended, or the node has restarted");
    }
    if (request.has("sequence") && request.number("sequence") != transfer.sequence++) {
      String reason = "an earlier request of the transfer was lost";
      transfer.cancel(reason);
      throw new RefusedException(reason);
    }
    CompletableFuture<Report> answer = step(transfer, action, request);
    transfer.waiting.add(cancelled);
    scope.then(
        answer,
        (result, failure) -> {
          transfer.waiting.remove(cancelled);
          transfer.usedNanos = scope.nowNanos();
        });
    return answer;
  }

  private CompletableFuture<Report> step(Transfer transfer, String action, Report request) {
    switch (action) {
      case "read" -> {
        if (transfer.secured != null) {
          requireThread();
          write(transfer, transfer.secured);
          transfer.secured = null;
        }
        return transfer
            .pipe
            .take()
            .thenCompose(chunk ->
                chunk.length == 0
                    ? transfer.end()
                    : CompletableFuture.completedFuture(Report.of("chunk", chunk)));
      }
      case "write" -> {
        return transfer.pipe.give(request.bytes("chunk")).thenApply(taken -> Report.EMPTY);
      }
      case "finish" -> {
        // A component that knows the end of its format never asks for the end of the stream.
        return transfer
            .pipe
            .give(new byte[0])
            .exceptionally(notAsked -> null)
            .thenCompose(taken -> transfer.end());
      }
      case "cancel" -> transfer.cancel("the operator has cancelled the transfer");
      default -> {}
    }
    return CompletableFuture.completedFuture(Report.EMPTY);
  }
}
