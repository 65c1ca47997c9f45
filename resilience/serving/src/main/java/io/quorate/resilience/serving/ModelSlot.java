package io.quorate.resilience.serving;

import io.quorate.resilience.Figure;
import io.quorate.resilience.Guard;
import io.quorate.resilience.Timer;
import java.time.Duration;
import java.util.List;
import java.util.Objects;
import java.util.Queue;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentLinkedQueue;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.function.LongSupplier;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * One version of a model that is being loaded, is loaded, or could not be loaded. Guarded by the
 * lock of {@link ModelTable}.
 */
final class ModelSlot<I, O> extends ModelMemoryAllocator.Share {
  /** The longest wait of a model for memory. */
  static final long LONGEST_WAIT_NANOS = 10_000_000_000L;

  private static final Duration LONGEST_CLOSE = Duration.ofMinutes(1);
  private static final Logger log = LoggerFactory.getLogger(ModelServer.class);

  record Key(String name, String version) {
    Key {
      Objects.requireNonNull(name, "name");
      Objects.requireNonNull(version, "version");
    }

    @Override
    public String toString() {
      return "model " + name + " " + version;
    }
  }

  final Key key;
  final ModelPopularity popularity;
  final CompletableFuture<Batcher<I, O>> ready = new CompletableFuture<>();
  Model<I, O> model;
  Batcher<I, O> batcher;

  /** Changes from or to 0 only under the lock, so that an idle model stays idle for its holder. */
  final AtomicInteger requests = new AtomicInteger();

  long failedNanos;

  /** The time that the loader took. */
  long loadNanos;

  /** The end of the last request. */
  long usedNanos;

  /** True if the model is to be closed after its last request. */
  boolean isUnloaded;

  boolean isFailed;

  /** True if the model may close idle ones before it is popular. */
  boolean isWanted;

  /** True if the application asked for the load, so that readiness depends on it. */
  volatile boolean isRequired;

  /** The identity of the files, read before they were loaded; empty if unknown. */
  volatile String fingerprint = "";

  /** Increases with each slot, so that a slow reload cannot replace a later one. */
  final long number;

  /** Completes when the model has been closed or could not be loaded. */
  final CompletableFuture<Void> ended = new CompletableFuture<>();

  /** Requests that wait for {@link #ready}. A future could not drop those that have expired. */
  private final Queue<Runnable> waiting = new ConcurrentLinkedQueue<>();

  ModelSlot(Key key, ModelPopularity popularity, long number) {
    this.popularity = popularity;
    this.number = number;
    this.key = key;
    ready.whenComplete((batcher, failure) -> runWaiting());
  }

  /**
   * Runs {@code request} once the load has ended, in the order of arrival. Needs no lock.
   *
   * @return withdraws the request
   */
  Runnable whenReady(Runnable request) {
    waiting.add(request);
    if (ready.isDone()) {
      runWaiting();
    }
    return () -> waiting.remove(request);
  }

  private void runWaiting() {
    for (Runnable request = waiting.poll(); request != null; request = waiting.poll()) {
      request.run();
    }
  }

  /**
   * Closes the model. Code that hangs is interrupted after a minute. Runs {@code closed} in any
   * case, so that a faulty model does not keep the others from being loaded.
   */
  void close(LongSupplier clock, Timer timer, Runnable closed) {
    // For code that ignores the interrupt.
    Runnable cancel = timer.schedule(LONGEST_CLOSE.toNanos(), closed);
    try {
      Guard.named(key.toString())
          .time(clock, timer)
          .timeout(LONGEST_CLOSE)
          .build()
          .run(model::close);
    } catch (RuntimeException | Error e) {
      log.warn("{} not closed", key, e);
    }
    cancel.run();
    closed.run();
  }

  /** Adds a request if the model has others; returns whether it did. Needs no lock. */
  boolean joinRequests() {
    return requests.getAndUpdate(now -> now > 0 ? now + 1 : now) > 0;
  }

  /** Removes a request unless it is the last one; returns whether it did. Needs no lock. */
  boolean leaveRequests() {
    return requests.getAndUpdate(now -> now > 1 ? now - 1 : now) > 1;
  }

  boolean isIdle() {
    return requests.get() == 0 && model != null;
  }

  /**
   * The time for which the model must stay idle before it may be evicted. Loading it again costs
   * more than a shorter pause saves, and two busy models would evict each other all the time.
   */
  long keptNanos(long nowNanos) {
    return Math.min(loadNanos, LONGEST_WAIT_NANOS / 2) - (nowNanos - usedNanos);
  }

  List<Figure> figures(String server) {
    return batcher.figures(
        "resilience.serving.model.", "name", server, "model", key.name(), "version", key.version());
  }
}
