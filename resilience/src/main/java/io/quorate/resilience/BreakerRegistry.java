package io.quorate.resilience;

import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.concurrent.ConcurrentSkipListMap;
import java.util.function.LongSupplier;

/**
 * Circuit breakers by name: for a host, a tenant, a model. Safe for use by many threads; looking
 * one up takes no lock.
 *
 * <p>Bounded whatever names come in. When full, the closed breaker that has gone longest without
 * being looked up, give or take one round, makes room. An open breaker is dropped only after ten
 * minutes without calls, when the next call would close it anyway. If all are open, further names
 * share one breaker, until there is room.
 */
public final class BreakerRegistry implements Measured {
  /**
   * A registry at one moment.
   *
   * @param evicted breakers that have made room
   * @param overflows lookups that were given the shared breaker
   */
  public record Stats(int size, long evicted, long overflows) {}

  private static final String NAME = "breakers";

  private final String name;
  private final BoundedNameRegistry<CircuitBreaker> breakers;
  private final Map<String, CircuitBreaker> registered = new ConcurrentSkipListMap<>();

  /** Of breakers to come. Written with the lock of {@code breakers} held. */
  private volatile CircuitBreakerOptions options;

  private BreakerRegistry(
      String name,
      CircuitBreakerOptions options,
      int maxBreakers,
      LongSupplier clock,
      Timer timer,
      long seed,
      Listener listener) {
    this.name = Checks.name(name);
    Checks.range("maxBreakers", maxBreakers, 1, 10_000_000);
    this.options = Objects.requireNonNull(options, "options");
    Objects.requireNonNull(clock, "clock");
    Listener contained = ContainedListener.of(listener);
    this.breakers =
        new BoundedNameRegistry<>(
            "circuit breaker",
            maxBreakers,
            key ->
                new CircuitBreaker(
                    key, this.options, clock, timer, Mix.mix(seed + key.hashCode()), contained),
            CircuitBreaker::isIdle);
  }

  /** A registry on the machine's clock, of at most 10,000 breakers. */
  public static BreakerRegistry create(CircuitBreakerOptions options) {
    return with(options).build();
  }

  /** Begins a registry whose breakers all have {@code options}. */
  public static Builder with(CircuitBreakerOptions options) {
    return new Builder(options);
  }

  /** A registry whose breakers all have {@code options}, {@code clock} and {@code listener}. */
  public static BreakerRegistry create(
      CircuitBreakerOptions options,
      int maxBreakers,
      LongSupplier clock,
      long seed,
      Listener listener) {
    return new BreakerRegistry(NAME, options, maxBreakers, clock, null, seed, listener);
  }

  /** The breaker called {@code name}: the same one for as long as it is kept. */
  public CircuitBreaker breaker(String name) {
    CircuitBreaker own = registered.get(Objects.requireNonNull(name, "name"));
    return own == null ? breakers.get(name) : own;
  }

  /**
   * Makes an existing breaker, such as that of a guard, the one for its name. It is never evicted,
   * keeps its options, and reports its figures through its owner.
   *
   * @return false, without a change, if another breaker has been registered for that name
   * @since 0.4.0
   */
  public boolean register(CircuitBreaker breaker) {
    CircuitBreaker present = registered.putIfAbsent(breaker.name(), breaker);
    return present == null || present == breaker;
  }

  /** All breakers there are now, by name, the shared one included if it has been used. */
  public List<CircuitBreaker> breakers() {
    List<CircuitBreaker> all = created();
    all.addAll(registered.values());
    all.sort(Comparator.comparing(CircuitBreaker::name));
    return all;
  }

  private List<CircuitBreaker> created() {
    List<CircuitBreaker> all = breakers.all();
    all.removeIf(breaker -> registered.containsKey(breaker.name()));
    all.sort(Comparator.comparing(CircuitBreaker::name));
    return all;
  }

  /** Changes the options of the breakers that it creates; see {@link CircuitBreaker#setOptions}. */
  public void setOptions(CircuitBreakerOptions options) {
    Objects.requireNonNull(options, "options");
    breakers.change(() -> this.options = options, breaker -> breaker.setOptions(options));
  }

  /** Those of the registry and of all its breakers. */
  @Override
  public List<Figure> figures() {
    List<Figure> figures = new ArrayList<>();
    figures.add(Figure.gauge("resilience.registry.breakers", breakers::size, "name", name));
    figures.add(Figure.counter("resilience.registry.evicted", breakers::evicted, "name", name));
    figures.add(
        Figure.counter("resilience.registry.overflows", breakers::overflows, "name", name));
    created().forEach(breaker -> figures.addAll(breaker.figures()));
    return figures;
  }

  public Stats stats() {
    return new Stats(breakers.size(), breakers.evicted(), breakers.overflows());
  }

  /** A registry so far. Not safe for use by many threads. */
  public static final class Builder {
    private final CircuitBreakerOptions options;
    private String name = NAME;
    private int maxBreakers = 10_000;
    private LongSupplier clock = RealTime.clock();
    private Timer timer = RealTime.timer();
    private long seed = RealTime.seed();
    private Listener listener = Listener.none();

    private Builder(CircuitBreakerOptions options) {
      this.options = Objects.requireNonNull(options, "options");
    }

    /** Tells the figures of several registries apart; {@code breakers} if not given. */
    public Builder name(String name) {
      this.name = Checks.name(name);
      return this;
    }

    /** Where the registry is full: 1 to 10,000,000; 10,000 if not given. */
    public Builder maxBreakers(int maxBreakers) {
      this.maxBreakers = maxBreakers;
      return this;
    }

    /** Another clock than the machine's; the timer stays. For tests that set the time by hand. */
    public Builder clock(LongSupplier clock) {
      this.clock = Objects.requireNonNull(clock, "clock");
      return this;
    }

    /** Another clock and timer than the machine's. */
    public Builder time(LongSupplier clock, Timer timer) {
      this.clock = Objects.requireNonNull(clock, "clock");
      this.timer = Objects.requireNonNull(timer, "timer");
      return this;
    }

    /** Decides the jitter of the open times. */
    public Builder seed(long seed) {
      this.seed = seed;
      return this;
    }

    /** Is told of the transitions of all breakers. */
    public Builder listener(Listener listener) {
      this.listener = Objects.requireNonNull(listener, "listener");
      return this;
    }

    public BreakerRegistry build() {
      return new BreakerRegistry(name, options, maxBreakers, clock, timer, seed, listener);
    }
  }
}
