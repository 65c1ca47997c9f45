package io.quorate.inference;

import java.util.Map;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.function.Predicate;

/**
 * Keeps one model's queue from using up the server's connections or its memory for requests.
 * Thread-safe. A small request, which holds none of that memory, takes no lock.
 *
 * <p>There are no fixed shares. Once a resource runs short, only the models that hold much more of
 * it than is left are refused.
 */
final class ModelAdmissionLimiter {
  /** The HTTP connections that a single model may use. */
  static final int SHARED_CONNECTIONS = 4_096;

  /** Further connections, for probes, refusals and models with short queues. */
  static final int SPARE_CONNECTIONS = 512;

  /** The admitted requests of one model, in all its versions. */
  private static final class Usage {
    /** Negative once the entry is being removed. */
    final AtomicInteger requests = new AtomicInteger();

    /** Guarded by the limiter. */
    long bytes;

    /** True from a refusal for memory until a request of the model returns some. */
    volatile boolean isOutOfMemory;
  }

  private final long budgetBytes;

  /** Tells whether a model other than the named one is loaded. */
  private final Predicate<String> hasNeighbour;

  /** Has no entry for a model without requests. */
  private final Map<String, Usage> byModel = new ConcurrentHashMap<>();

  private long admittedBytes;

  ModelAdmissionLimiter(long budgetBytes, Predicate<String> hasNeighbour) {
    this.hasNeighbour = hasNeighbour;
    this.budgetBytes = budgetBytes;
  }

  /**
   * Admits a decoded request, or refuses it with status 503.
   *
   * @param bytes the part of the budget that the request holds while it waits
   * @param peakBytes the memory that its upload and decoding took
   * @return must be run once, when the request has ended
   */
  Runnable admit(String model, long bytes, long peakBytes) {
    long spareBytes = budgetBytes / 10;
    if (peakBytes > spareBytes && hasNeighbour.test(model)) {
      // Leaves room to decode a similar request for another model.
      spareBytes = Math.min(peakBytes, budgetBytes / 4);
    }
    Usage usage = enter(model);
    if (bytes == 0) {
      return () -> leave(model, usage);
    }
    if (!take(usage, bytes, spareBytes)) {
      leave(model, usage);
      throw refusal(model, "memory");
    }
    return () -> {
      release(usage, bytes);
      leave(model, usage);
    };
  }

  private Usage enter(String model) {
    while (true) {
      Usage usage = byModel.get(model);
      usage = usage != null ? usage : byModel.computeIfAbsent(model, _ -> new Usage());
      if (usage.requests.getAndIncrement() >= 0) {
        return usage;
      }
      byModel.remove(model, usage);
    }
  }

  private void leave(String model, Usage usage) {
    if (usage.requests.decrementAndGet() == 0
        && usage.requests.compareAndSet(0, Integer.MIN_VALUE)) {
      byModel.remove(model, usage);
    }
  }

  private synchronized boolean take(Usage usage, long bytes, long spareBytes) {
    long leftBytes = budgetBytes - admittedBytes - bytes;
    if (leftBytes < spareBytes && usage.bytes > Math.max(0, leftBytes)) {
      usage.isOutOfMemory = true;
      return false;
    }
    usage.bytes += bytes;
    admittedBytes += bytes;
    return true;
  }

  private synchronized void release(Usage usage, long bytes) {
    admittedBytes -= bytes;
    usage.bytes -= bytes;
    usage.isOutOfMemory = false;
  }

  /** Refuses a large request before its upload, which would take the memory left for others. */
  void requireMemory(String model) {
    Usage usage = byModel.get(model);
    if (usage != null && usage.isOutOfMemory) {
      throw refusal(model, "memory");
    }
  }

  /** Refuses a request if its model has too many for the connections that are left. */
  void requireConnection(String model, int openConnections) {
    int left = SHARED_CONNECTIONS + SPARE_CONNECTIONS - openConnections;
    if (left < SPARE_CONNECTIONS && requests(model) > Math.max(0, 2 * left)) {
      throw refusal(model, "connections");
    }
  }

  private int requests(String model) {
    Usage usage = byModel.get(model);
    return usage == null ? 0 : usage.requests.get();
  }

  private static StatusException refusal(String model, String resource) {
    return new StatusException(
        503,
        "the server has no %s for further requests to model %s; try again later"
            .formatted(resource, model));
  }
}
