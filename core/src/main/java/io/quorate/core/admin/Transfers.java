package io.quorate.core.admin;

import io.quorate.core.Environment;
import io.quorate.core.NodeId;
import io.quorate.core.RefusedException;
import io.quorate.core.callback.ClosingStage;
import io.quorate.core.callback.Scope;
import io.quorate.core.callback.Waits;
import java.io.IOException;
import java.util.ArrayList;
import java.util.List;
import java.util.SortedMap;
import java.util.TreeMap;
import java.util.concurrent.CompletableFuture;
import java.util.function.BooleanSupplier;
import java.util.function.Supplier;
import java.util.random.RandomGenerator;

/**
 * The backups and restores in progress on a node. Each holds two chunks at most. The operator
 * continues one with the actions {@code read}, {@code write}, {@code finish}, {@code touch} and
 * {@code cancel}, and the field {@code transfer}. Owned by the loop.
 */
final class Transfers {
  private static final int MAX_OPEN = 8;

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
    final Pipe pipe = new Pipe();
    final CompletableFuture<Long> items = new CompletableFuture<>();
    long usedNanos = scope.nowNanos();

    /** Tells for each request that waits for the component whether its operator has left. */
    final List<BooleanSupplier> waiting = new ArrayList<>();

    Transfer(NodeId operator) {
      this.operator = operator;
    }

    CompletableFuture<Report> end() {
      return items.thenApply(count -> Report.of("items", count)).whenComplete(this::remove);
    }

    void remove(Report result, Throwable failure) {
      scope.execute(() -> open.remove(id));
    }

    void cancel(String reason) {
      open.remove(id);
      pipe.fail(new IOException(reason));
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

  Transfers(Environment environment, Scope scope) {
    this.environment = environment;
    this.scope = scope;
  }

  static boolean continues(String action) {
    return List.of("read", "write", "finish", "touch", "cancel").contains(action);
  }

  CompletableFuture<Report> beginBackup(NodeId operator, Operable component, Report arguments) {
    Transfer transfer = open(operator);
    Pipe.Output out = transfer.pipe.new Output(() -> Waits.areAllowed(environment));
    return run(
        transfer,
        () ->
            component
                .backup(out, arguments)
                .thenCompose(items -> out.end().thenApply(taken -> items)));
  }

  CompletableFuture<Report> beginRestore(NodeId operator, Operable component, Report arguments) {
    Transfer transfer = open(operator);
    Pipe.Input in = transfer.pipe.new Input();
    return run(
        transfer,
        () ->
            Waits.areAllowed(environment)
                ? component.restore(in, arguments)
                : in.gather()
                    .thenComposeAsync(
                        all -> component.restore(in, arguments), environment.callbackExecutor()));
  }

  private Transfer open(NodeId operator) {
    if (ids == null) {
      ids = environment.random("admin");
      ClosingStage.COMPONENTS.add(environment, () -> scope.call(this::cancelAll));
    }
    if (open.size() >= MAX_OPEN) {
      throw new RefusedException(MAX_OPEN + " backups or restores are in progress on this node");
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

  private CompletableFuture<Report> run(Transfer transfer, Supplier<CompletableFuture<Long>> work) {
    scope.then(
        scope.blocking(environment.callbackExecutor(), work::get).thenCompose(next -> next),
        (items, failure) -> {
          if (failure == null) {
            transfer.items.complete(items);
            transfer.pipe.fail(new IOException("the component has reached the end of its data"));
          } else {
            transfer.items.completeExceptionally(failure);
            transfer.pipe.fail(failure);
          }
        });
    return CompletableFuture.completedFuture(Report.of("transfer", transfer.id));
  }

  CompletableFuture<Report> resume(
      NodeId operator, String action, Report request, BooleanSupplier cancelled) {
    Transfer transfer = open.get(request.number("transfer"));
    if (transfer == null || !transfer.operator.equals(operator)) {
      throw new RefusedException("the transfer has ended, or the node has restarted");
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
        return transfer
            .pipe
            .take()
            .thenCompose(
                chunk ->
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
