package io.quorate.life;

import io.quorate.core.callback.CallbackObserver;
import java.util.EnumMap;
import java.util.EnumSet;
import java.util.Locale;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.SortedMap;
import java.util.TreeMap;
import java.util.function.Consumer;
import java.util.regex.Pattern;

/**
 * Tracks the calls of the application's callbacks in one simulation run, and the moments that
 * faults target.
 */
final class CallbackTracker<S> {
  /** A callback that fails so often and never succeeds is broken, whatever the faults. */
  private static final int MAX_FAILURES = 20;

  private static final Pattern LIBRARY =
      Pattern.compile("io\\.quorate\\.(core|consensus|replication|models)\\.");

  /** An event on a node, after which the application is most vulnerable. */
  enum Moment {
    LEASE,
    DELIVERY,
    ANSWER
  }

  private final Life life;
  private final SimulationEventLog eventLog;
  private final Set<Moment> seen = EnumSet.noneOf(Moment.class);
  private final Map<Moment, Consumer<SimulatedMachine<S>>> aims = new EnumMap<>(Moment.class);
  private final SortedMap<String, String> lastFailures = new TreeMap<>();
  private boolean dailyJobs;

  /** The machine that has acquired a lease last; null if none has. */
  private SimulatedMachine<S> holder;

  CallbackTracker(Life life, SimulationEventLog eventLog) {
    this.life = life;
    this.eventLog = eventLog;
  }

  CallbackObserver observerOf(SimulatedMachine<S> machine) {
    return new CallbackObserver() {
      @Override
      public void supplied(CallbackObserver.Kind kind, String name) {
        dailyJobs |= kind == CallbackObserver.Kind.DAILY_JOB;
        eventLog.count(title(kind, name) + CoverageGaps.RETURNED, 0);
      }

      @Override
      public void returned(CallbackObserver.Kind kind, String name) {
        eventLog.count(title(kind, name) + CoverageGaps.RETURNED);
        if (kind == CallbackObserver.Kind.SUBSCRIBER) {
          reached(Moment.DELIVERY, machine);
        }
      }

      @Override
      public void threw(CallbackObserver.Kind kind, String name, String reason) {
        eventLog.count(title(kind, name) + CoverageGaps.THREW);
        lastFailures.put(title(kind, name), reason);
      }

      @Override
      public <E> Consumer<E> observe(String name, Consumer<E> listener) {
        if (LIBRARY.matcher(listener.getClass().getName()).lookingAt()) {
          return listener;
        }
        supplied(CallbackObserver.Kind.LISTENER, name);
        return event -> {
          try {
            listener.accept(event);
          } catch (RuntimeException | AssertionError e) {
            threw(CallbackObserver.Kind.LISTENER, name, e.toString());
            throw e;
          }
          returned(CallbackObserver.Kind.LISTENER, name);
        };
      }

      @Override
      public void waitRefused(IllegalStateException refusal) {
        life.fail(Violation.of(refusal, Check.PROGRESS));
      }

      @Override
      public void leaseAcquired() {
        holder = machine;
        reached(Moment.LEASE, machine);
      }
    };
  }

  private static String title(CallbackObserver.Kind kind, String name) {
    return kind.name().toLowerCase(Locale.ROOT).replace('_', ' ') + " \"" + name + "\"";
  }

  void reached(Moment moment, SimulatedMachine<S> machine) {
    seen.add(moment);
    Optional.ofNullable(aims.remove(moment)).ifPresent(strike -> strike.accept(machine));
  }

  /** Passes the next machine that reaches {@code moment} to {@code strike}, within its task. */
  void aim(Moment moment, Consumer<SimulatedMachine<S>> strike) {
    aims.put(moment, strike);
  }

  boolean hasSeen(Moment moment) {
    return seen.contains(moment);
  }

  Optional<SimulatedMachine<S>> lastHolder() {
    return Optional.ofNullable(holder);
  }

  boolean includeDailyJobs() {
    return dailyJobs;
  }

  /** Fails if a callback has only ever thrown. */
  void requireSuccess() {
    lastFailures.forEach((title, reason) -> {
      int failures = eventLog.occurrences().get(title + CoverageGaps.THREW);
      if (failures >= MAX_FAILURES
          && eventLog.occurrences().get(title + CoverageGaps.RETURNED) == 0) {
        throw Check.WORK.violated(
            "the " + title + " has failed in all " + failures + " calls: " + reason);
      }
    });
  }
}
