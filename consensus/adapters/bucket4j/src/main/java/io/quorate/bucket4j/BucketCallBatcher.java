package io.quorate.bucket4j;

import io.github.bucket4j.distributed.remote.CommandResult;
import io.github.bucket4j.distributed.remote.MultiResult;
import io.github.bucket4j.distributed.remote.RemoteCommand;
import io.github.bucket4j.distributed.remote.Request;
import io.github.bucket4j.distributed.remote.commands.MultiCommand;
import io.quorate.core.Environment;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Executor;
import java.util.concurrent.RejectedExecutionException;
import java.util.concurrent.ThreadLocalRandom;
import java.util.concurrent.TimeUnit;

/**
 * Batches the calls for a key that arrive while an earlier batch is being written. If each call
 * wrote by itself, all but one would fail and repeat, and n calls would cost n * n / 2 writes.
 * Thread-safe.
 */
final class BucketCallBatcher {
  private static final long MAX_PAUSE_NANOS = 200_000_000;

  /** Executes a request on the stored bucket. */
  interface Store {
    CompletableFuture<CommandResult<MultiResult>> execute(String key, Request<MultiResult> request);
  }

  private record Call<T>(Request<T> request, CompletableFuture<CommandResult<T>> answer) {
    @SuppressWarnings("unchecked") // Results have the order of the commands.
    void complete(CommandResult<?> result) {
      answer.complete((CommandResult<T>) result);
    }
  }

  private final Store store;
  private final Environment environment;

  /** The next batch of each key for which a batch is in progress. Guarded by itself. */
  private final Map<String, List<Call<?>>> waiting = new HashMap<>();

  BucketCallBatcher(Store store, Environment environment) {
    this.store = store;
    this.environment = environment;
  }

  /** Adds a call to the next batch. It is left out if its future is done by then. */
  <T> CompletableFuture<CommandResult<T>> add(String key, Request<T> request) {
    Call<T> call = new Call<>(request, new CompletableFuture<>());
    synchronized (waiting) {
      List<Call<?>> next = waiting.putIfAbsent(key, new ArrayList<>());
      if (next != null) {
        next.add(call);
        return call.answer;
      }
    }
    execute(key, List.of(call));
    return call.answer;
  }

  private void execute(String key, List<Call<?>> calls) {
    long beganNanos = environment.clock().monotonicNanos();
    CompletableFuture.completedFuture(calls)
        .thenCompose(all -> store.execute(key, joined(all)))
        .whenComplete((result, failure) -> {
          for (int i = 0; i < calls.size(); i++) {
            answer(calls.get(i), i, result, failure);
          }
          pause(environment.clock().monotonicNanos() - beganNanos).execute(() -> executeNext(key));
        });
  }

  /**
   * Waits for up to the duration of the last batch. Without this, the leader of the group writes
   * batch after batch, and the writes of other nodes always come too late. The timer is not that of
   * the environment, since calls must be answered even if it closes.
   */
  private Executor pause(long batchNanos) {
    long nanos = ThreadLocalRandom.current().nextLong(1 + Math.min(batchNanos, MAX_PAUSE_NANOS));
    return CompletableFuture.delayedExecutor(nanos, TimeUnit.NANOSECONDS, this::callBack);
  }

  private static Request<MultiResult> joined(List<Call<?>> calls) {
    List<RemoteCommand<?>> commands = new ArrayList<>();
    calls.forEach(call -> commands.add(call.request.getCommand()));
    Request<?> last = calls.get(calls.size() - 1).request;
    return new Request<>(
        new MultiCommand(commands),
        last.getBackwardCompatibilityVersion(),
        last.getClientSideTime(),
        last.getExpirationStrategy());
  }

  private void answer(Call<?> call, int index, CommandResult<MultiResult> all, Throwable failure) {
    if (failure != null) {
      callBack(() -> call.answer.completeExceptionally(failure));
    } else {
      callBack(() -> call.complete(all.isError() ? all : all.getData().getResults().get(index)));
    }
  }

  /** Runs code of a caller, which may block without delaying other callers. */
  void callBack(Runnable task) {
    try {
      environment.callbackExecutor().execute(task);
    } catch (RejectedExecutionException e) {
      // The environment has closed, and the caller still needs its answer.
      task.run();
    }
  }

  private void executeNext(String key) {
    List<Call<?>> next;
    synchronized (waiting) {
      next = waiting.remove(key);
      next.removeIf(call -> call.answer.isDone());
      if (next.isEmpty()) {
        return;
      }
      waiting.put(key, new ArrayList<>());
    }
    execute(key, next);
  }
}
