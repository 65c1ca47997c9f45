package io.quorate.core.pubsub.bus;

import io.quorate.core.Environment;
import io.quorate.core.Metrics;
import io.quorate.core.Registration;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.function.IntSupplier;

/**
 * The metrics of one bus. Buses of a node that have the same name share their metrics, which end
 * with the last of them. Thread-safe.
 */
final class BusMeters implements Registration {
  private static final String PENDING = "bus_pending_publishes";
  private static final String LOST = "bus_sessions_lost";
  private static final String FAILURES = "bus_subscriber_failures";
  private static final String GIVEN_UP = "bus_messages_given_up_total";

  /** The open buses of a node by name. */
  private static final class Buses {
    final Map<String, Set<BusMeters>> byName = new ConcurrentHashMap<>();
  }

  private final Metrics metrics;
  private final Buses buses;
  private final String name;
  private final IntSupplier pending;
  private final Metrics.Counter lost;
  private final Metrics.Counter failures;
  private final Metrics.Counter givenUp;

  /**
   * Opens the metrics of the bus called {@code name}.
   *
   * @param pending returns the number of messages that have no receipt yet
   */
  BusMeters(Environment environment, String name, IntSupplier pending) {
    this.metrics = environment.metrics();
    this.buses = environment.shared(Buses.class, Buses::new);
    this.name = name;
    this.pending = pending;
    metrics.describe(PENDING, "Published messages that the broker has not acknowledged yet.");
    metrics.describe(LOST, "Sessions that a bus has lost at its broker.");
    metrics.describe(FAILURES, "Exceptions thrown by subscribers.");
    metrics.describe(GIVEN_UP, "Messages skipped without a dead letter.");
    synchronized (buses) {
      Set<BusMeters> same =
          buses.byName.computeIfAbsent(name, first -> ConcurrentHashMap.newKeySet());
      same.add(this);
      metrics.gauge(PENDING, () -> pending(same), "bus", name);
      this.lost = metrics.counter(LOST, "bus", name);
      this.failures = metrics.counter(FAILURES, "bus", name);
      this.givenUp = metrics.counter(GIVEN_UP, "bus", name);
    }
  }

  private static long pending(Set<BusMeters> same) {
    return same.stream().mapToLong(bus -> bus.pending.getAsInt()).sum();
  }

  void countLostSession() {
    lost.increment();
  }

  void countFailure() {
    failures.increment();
  }

  void countGivenUp() {
    givenUp.increment();
  }

  @Override
  public void close() {
    synchronized (buses) {
      Set<BusMeters> same = buses.byName.get(name);
      if (same != null && same.remove(this) && same.isEmpty()) {
        buses.byName.remove(name);
        for (String meter : new String[] {PENDING, LOST, FAILURES, GIVEN_UP}) {
          metrics.remove(meter, "bus", name);
        }
      }
    }
  }
}
