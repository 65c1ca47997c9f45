package io.quorate.kafka;

import io.quorate.core.Environment;
import java.util.HashSet;
import java.util.Set;

/**
 * Names of the buses that are open in one environment. Executors are named after their bus, and two
 * buses must not share an executor. Thread-safe.
 */
final class BusNameAllocator {
  private final Set<String> taken = new HashSet<>();

  /** The names of {@code environment}. */
  static BusNameAllocator of(Environment environment) {
    return environment.shared(BusNameAllocator.class, BusNameAllocator::new);
  }

  /** Returns {@code wish}, or {@code wish} with the lowest free number from 2. */
  synchronized String take(String wish) {
    String name = wish;
    for (int number = 2; !taken.add(name); number++) {
      name = wish + "-" + number;
    }
    return name;
  }

  synchronized void release(String name) {
    taken.remove(name);
  }
}
