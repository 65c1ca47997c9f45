package io.quorate.inference;

import java.util.Objects;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Future;
import java.util.concurrent.atomic.AtomicLong;
import java.util.concurrent.atomic.AtomicReference;
import java.util.function.Supplier;

/**
 * The memory and the computation that one call of an {@link InferenceService} holds. Thread-safe.
 *
 * @since 0.2.0
 */
public final class InferenceCall {
  /** Smaller requests are always admitted, so that large uploads cannot starve them. */
  static final int FREE_BYTES = 8192;

  final String user;

  /** The version that this request is for, once that is known. */
  volatile InferenceMetrics.Target target = InferenceMetrics.Target.NONE;

  /** The receipt of the answer, once that is known; empty if it has none. */
  volatile String receipt = "";

  /** The memory that all requests of the server may still take. */
  private final AtomicLong budget;

  /** The part of the budget that this request holds; negative once it is released. */
  private final AtomicLong held = new AtomicLong();

  private final AtomicLong used = new AtomicLong();

  /** The model's work, which ends if the client goes away. */
  private volatile Future<?> work = CompletableFuture.completedFuture(null);

  /** Ends the request's admission to its model; null before the admission and after its end. */
  private final AtomicReference<Runnable> admission = new AtomicReference<>();

  InferenceCall(String user, AtomicLong budget) {
    this.user = Objects.requireNonNull(user, "user");
    this.budget = budget;
  }

  /** Creates an exception that {@link InferenceService#failed} reports with this HTTP status. */
  public static RuntimeException refusal(int status, String message) {
    return new StatusException(status, message);
  }

  /** Takes memory from the server's budget, or throws an exception that means status 503. */
  public void reserve(long bytes) {
    if (used.addAndGet(bytes) <= FREE_BYTES) {
      return;
    }
    if (budget.addAndGet(-bytes) < 0 || held.getAndUpdate(now -> now < 0 ? now : now + bytes) < 0) {
      budget.addAndGet(bytes);
      throw new StatusException(
          503, "the server has no memory for further large requests; try again later");
    }
  }

  /**
   * Runs a decoder, and then returns the memory that was reserved before it. Only the tensors stay
   * in memory while a request waits for its model.
   */
  public <T> T decode(Supplier<T> decoder) {
    long encodedBytes = held.get();
    T decoded = decoder.get();
    if (held.getAndUpdate(now -> now < 0 ? now : now - encodedBytes) >= 0) {
      budget.addAndGet(encodedBytes);
    }
    return decoded;
  }

  /** Returns whether the client has gone, or has its response. */
  boolean isReleased() {
    return held.get() < 0;
  }

  /** Counts this decoded request for its model until it is released, or refuses it. */
  void admit(ModelAdmissionLimiter limiter, String model) {
    admission.set(limiter.admit(model, Math.max(0, held.get()), used.get()));
    if (isReleased()) {
      endAdmission();
    }
  }

  private void endAdmission() {
    Runnable end = admission.getAndSet(null);
    if (end != null) {
      end.run();
    }
  }

  void cancelOnRelease(Future<?> work) {
    this.work = work;
    if (isReleased()) {
      work.cancel(false);
    }
  }

  /** Returns the memory and cancels unfinished work. May be called twice. */
  public void release() {
    long bytes = held.getAndSet(-1);
    if (bytes > 0) {
      budget.addAndGet(bytes);
    }
    endAdmission();
    work.cancel(false);
  }
}
