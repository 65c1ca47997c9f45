package io.quorate.resilience;

import java.time.Duration;

/**
 * A call was refused here, before it was sent: it has had no effect and never will. Refusals do
 * not count for a circuit breaker. They are retried only if the target of a {@link Picker} has
 * refused: the call then goes to another target, and the balancer avoids the first.
 *
 * <p>Made to be cheap: no stack trace, and the message is put together when it is asked for. Once
 * serialised, a refusal keeps its words alone.
 */
public abstract sealed class RejectedException extends GuardException {
  private RejectedException(String message) {
    super(message, false);
  }

  /**
   * A refusal by a limit of the application's own. Guards treat it like one of this library.
   *
   * @param limit what is exhausted, for the message
   */
  public static RejectedException limitExceeded(String limit) {
    return new LimitExceeded(limit);
  }

  /** A refusal of work whose answer would come too late. {@code callee} appears in the message. */
  public static RejectedException deadlineExceeded(String callee) {
    return new DeadlineExceeded(callee);
  }

  /** Always false: the call was not sent. */
  @Override
  public final boolean mayHaveTakenEffect() {
    return false;
  }

  /** In how long another try may be let in, as far as is known now; 0 if it is not. */
  public long retryAfterNanos() {
    return 0;
  }

  /** The same as a duration. */
  public final Duration retryAfter() {
    return Duration.ofNanos(retryAfterNanos());
  }

  /** A circuit breaker is open, or half-open with all its probes out. */
  public static final class CircuitOpen extends RejectedException {
    /** Null once serialised. */
    private final transient CircuitBreaker breaker;

    CircuitOpen(CircuitBreaker breaker) {
      super(null);
      this.breaker = breaker;
    }

    private CircuitOpen(CircuitOpen written) {
      super(written.getMessage());
      this.breaker = null;
    }

    boolean isOf(CircuitBreaker other) {
      return breaker == other;
    }

    private Object writeReplace() {
      return new CircuitOpen(this);
    }

    @Override
    public String getMessage() {
      return breaker == null
          ? super.getMessage()
          : "circuit breaker " + breaker.name() + " is open";
    }

    @Override
    public long retryAfterNanos() {
      return breaker == null ? 0 : breaker.openForNanos();
    }
  }

  /** A limit on concurrency or rate is reached, or the callee is being spared. */
  public static final class LimitExceeded extends RejectedException {
    /** Null once serialised, and if the limit is none of this library's. */
    private final transient Limiter limiter;

    LimitExceeded(Limiter limiter) {
      super(null);
      this.limiter = limiter;
    }

    /** {@code limit} is none that could be asked later. */
    LimitExceeded(String limit) {
      super("limit reached: " + limit);
      this.limiter = null;
    }

    private LimitExceeded(LimitExceeded written) {
      super(written.getMessage());
      this.limiter = null;
    }

    private Object writeReplace() {
      return new LimitExceeded(this);
    }

    @Override
    public String getMessage() {
      return limiter == null ? super.getMessage() : "limit reached: " + limiter;
    }

    @Override
    public long retryAfterNanos() {
      return limiter == null ? 0 : limiter.retryAfterNanos();
    }
  }

  /** The deadline had passed before the call was sent. */
  public static final class DeadlineExceeded extends RejectedException {
    private final String name;

    DeadlineExceeded(String name) {
      super(null);
      this.name = name;
    }

    @Override
    public String getMessage() {
      return "deadline passed before " + name + " was called";
    }
  }

  /** There is no target to send the call to. */
  public static final class NoTarget extends RejectedException {
    private final String name;

    NoTarget(String name) {
      super(null);
      this.name = name;
    }

    @Override
    public String getMessage() {
      return "no target is available for "
          + name
          + ": there are no replicas, or all of them are drained or have weight 0";
    }
  }
}
