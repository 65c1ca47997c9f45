package io.quorate.examples.distance;

import io.quorate.core.NodeId;
import java.time.Duration;
import java.util.concurrent.CompletableFuture;
import java.util.function.BooleanSupplier;

/** The nodes of one measurement, in the simulator or in processes. Each runs a {@link Site}. */
interface World extends AutoCloseable {
  /** The longest wait for anything. */
  Duration LIMIT = Duration.ofMinutes(3);

  /** Starts a node, on its former files if it has any. */
  void start(NodeId node);

  void stop(NodeId node);

  /** Passes a command to {@link Site#perform}. */
  CompletableFuture<Long> begin(NodeId node, Site.Command command, long argument);

  /** Lets time pass until {@code condition} holds; throws after {@link #LIMIT}. */
  void until(BooleanSupplier condition);

  long nowNanos();

  /** The bytes that have been sent so far: at least all those between zones. */
  long sentBytes();

  default long call(NodeId node, Site.Command command, long argument) {
    CompletableFuture<Long> result = begin(node, command, argument);
    until(result::isDone);
    return result.join();
  }

  default void pause(Duration duration) {
    long startNanos = nowNanos();
    until(() -> nowNanos() - startNanos >= duration.toNanos());
  }

  @Override
  void close();
}
