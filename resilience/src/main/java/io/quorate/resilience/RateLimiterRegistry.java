package io.quorate.resilience;

import java.time.Duration;
import java.util.List;
import java.util.Objects;
import java.util.concurrent.atomic.AtomicReference;
import java.util.function.LongSupplier;

/**
 * Rate limiters by key: one for each tenant, user or address, all with the same rate. Thread-safe;
 * a lookup takes no lock.
 *
 * <pre>{@code
 * RateLimiterRegistry tenants = RateLimiterRegistry.perSecond("tenants", 10_000);
 * tenants.limiter(tenant).acquire(prompt.tokens());
 * }</pre>
 *
 * <p>The number of limiters is bounded. At the limit, a limiter in its initial state is evicted,
 * which changes nothing for its key; so look the limiter up for each call. If there is none,
 * further keys share one limiter until there is room. A limiter whose own rate was changed is never
 * evicted.
 */
public final class RateLimiterRegistry implements Measured {
  /**
   * The state of a registry at one moment.
   *
   * @param evicted number of evicted limiters
   * @param overflows number of lookups that returned the shared limiter
   */
  public record Stats(int size, long evicted, long overflows) {}

  private final String name;
  private final BoundedNameRegistry<RateLimiter> limiters;

  /** Holds the rate of new limiters; not used for calls. */
  private final RateLimiter model;

  private RateLimiterRegistry(String name, int maxKeys, RateLimiter model) {
    this.name = Checks.name(name);
    Checks.range("maxKeys", maxKeys, 1, 10_000_000);
    this.model = model;
    this.limiters =
        new BoundedNameRegistry<>(
            "rate limiter",
            maxKeys,
            model::another,
            limiter -> limiter.isIdle() && limiter.hasCommonRate());
  }

  /**
   * Allows {@code permits} per second for each key, with the burst of {@link
   * RateLimiter#perSecond}.
   */
  public static RateLimiterRegistry perSecond(String name, int permits) {
    return new RateLimiterRegistry(name, 10_000, RateLimiter.perSecond(name, permits));
  }

  /**
   * Allows {@code permits} per {@code period} for each key, and up to {@code burst} at one moment.
   *
   * @param maxKeys the largest number of limiters; 1 to 10,000,000
   */
  public static RateLimiterRegistry of(
      String name, long permits, Duration period, int burst, int maxKeys, LongSupplier clock) {
    Objects.requireNonNull(clock, "clock");
    RateLimiter model = RateLimiter.of(name, permits, period, burst, clock);
    return new RateLimiterRegistry(name, maxKeys, model);
  }

  /** Returns the limiter of {@code key}. Blank keys, of users without a name, share one. */
  public RateLimiter limiter(String key) {
    Objects.requireNonNull(key, "key");
    return limiters.get(key.isBlank() ? "(blank)" : key);
  }

  /** Changes the rate of all keys, except those whose own rate was changed. */
  public void setRate(long permits, Duration period) {
    AtomicReference<RateLimiter> before = new AtomicReference<>();
    limiters.change(
        () -> {
          before.set(model.another(name));
          model.setRate(permits, period);
        },
        limiter -> limiter.followModel(before.get()));
  }

  public Stats stats() {
    return new Stats(limiters.size(), limiters.evicted(), limiters.overflows());
  }

  /** The metrics of the registry only; a metrics library may not cope with one per key. */
  @Override
  public List<Figure> figures() {
    return List.of(
        Figure.gauge("resilience.registry.limiters", limiters::size, "name", name),
        Figure.counter("resilience.registry.evicted", limiters::evicted, "name", name),
        Figure.counter("resilience.registry.overflows", limiters::overflows, "name", name));
  }
}
