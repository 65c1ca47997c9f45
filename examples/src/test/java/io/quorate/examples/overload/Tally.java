package io.quorate.examples.overload;

import io.quorate.core.OperationException;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.function.Consumer;
import java.util.function.IntFunction;

/** Calls that were begun at a steady rate, without waiting for any. */
record Tally(List<CompletableFuture<?>> calls) {
  static Tally offer(
      int perSecond,
      int seconds,
      IntFunction<CompletableFuture<?>> call,
      Consumer<Duration> pause) {
    List<CompletableFuture<?>> calls = new ArrayList<>();
    while (calls.size() < perSecond * seconds) {
      calls.add(call.apply(calls.size()));
      pause.accept(Duration.ofSeconds(1).dividedBy(perSecond));
    }
    return new Tally(calls);
  }

  long succeeded() {
    return calls.stream().filter(call -> call.isDone() && !call.isCompletedExceptionally()).count();
  }

  /** The calls that have neither succeeded nor been refused. */
  long unknown() {
    return calls.stream()
        .filter(call ->
            call.handle((result, e) -> e != null && !OperationException.hadNoEffect(e))
                .getNow(true))
        .count();
  }

  @Override
  public String toString() {
    return succeeded() + " of " + calls.size() + " succeeded, " + unknown() + " unknown";
  }
}
