package io.quorate.core.sim;

import java.time.Duration;
import java.util.concurrent.CompletableFuture;
import java.util.function.Consumer;
import java.util.function.Function;
import java.util.function.Supplier;

/**
 * Makes users' code fail at random, as listeners, codecs, loaders and state machines do: it throws
 * exceptions and errors, returns null, is slow, or blocks for seconds of virtual time. Wrap the
 * code that is passed to the library; then only the results of that code may suffer.
 *
 * <p>The failures depend on the seed, the calls, and {@code use}. Where all replicas must see the
 * same failure, as in state machines, decide by the command instead: {@link #strikes}.
 */
public final class Misbehaviour {
  private static final Duration SLOW = Duration.ofMillis(20);
  private static final Duration BLOCKED = Duration.ofSeconds(3);

  /** Failures that happen instead of, or before, the wrapped call. */
  private enum Kind {
    EXCEPTION,
    ERROR,
    NULL,
    SLOW,
    BLOCKED
  }

  private final Simulation simulation;
  private final SeededRandom chance;
  private final double share;
  private boolean over;

  /** Thrown on purpose, so that tests can tell planned failures from others. */
  public static final class Planned extends RuntimeException {
    private Planned(String use) {
      super("users' code misbehaves: " + use);
    }
  }

  /** As {@link Planned}, for callers that catch only exceptions. */
  public static final class PlannedError extends Error {
    private PlannedError(String use) {
      super("users' code misbehaves: " + use);
    }
  }

  private final String use;

  /**
   * Makes code fail in a {@code share} of its calls.
   *
   * @param use distinguishes this code from other code of the same simulation
   * @param share 0 to 1
   */
  public Misbehaviour(Simulation simulation, String use, double share) {
    if (!(share >= 0 && share <= 1)) {
      throw new IllegalArgumentException("share must be 0 to 1, was " + share);
    }
    this.simulation = simulation;
    this.use = use;
    this.share = share;
    this.chance = simulation.random("misbehaviour", use);
  }

  /** Stops all failures, for the final phase of a test in which all operations must succeed. */
  public void end() {
    over = true;
  }

  /** Returns whether the call identified by {@code key} fails: the same at every node and time. */
  public boolean strikes(long key) {
    return !over && SeededRandom.of(simulation.seed() ^ key, "strike/" + use).chance(share);
  }

  public <T> Consumer<T> consumer(Consumer<? super T> code) {
    return value -> {
      misbehave();
      code.accept(value);
    };
  }

  public <T> Supplier<T> supplier(Supplier<? extends T> code) {
    return () -> misbehave() ? null : code.get();
  }

  public <T, R> Function<T, R> function(Function<? super T, ? extends R> code) {
    return value -> misbehave() ? null : code.apply(value);
  }

  /** Wraps asynchronous code: some futures never complete. */
  public <T, R> Function<T, CompletableFuture<R>> later(
      Function<? super T, CompletableFuture<R>> code) {
    return value -> {
      if (misbehave()) {
        return chance.nextBoolean() ? null : new CompletableFuture<>();
      }
      return code.apply(value);
    };
  }

  public Runnable runnable(Runnable code) {
    return () -> {
      misbehave();
      code.run();
    };
  }

  /**
   * Fails now, at random: for code that is not wrapped.
   *
   * @return whether to return null
   */
  public boolean misbehave() {
    if (over || !chance.chance(share)) {
      return false;
    }
    Kind kind = Kind.values()[chance.nextInt(Kind.values().length)];
    simulation.probes().hit("misbehaviour." + kind);
    switch (kind) {
      case EXCEPTION -> throw new Planned(use);
      case ERROR -> throw new PlannedError(use);
      case SLOW -> simulation.takeTime(SLOW);
      case BLOCKED -> simulation.takeTime(BLOCKED);
      case NULL -> {
        return true;
      }
      default -> throw new AssertionError("unhandled " + kind);
    }
    return false;
  }
}
