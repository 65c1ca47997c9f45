package io.quorate.consensus.store.lease;

import io.quorate.consensus.store.access.StoreService;
import io.quorate.core.Environment;
import io.quorate.core.lifecycle.Scope;
import java.util.LinkedHashMap;
import java.util.LinkedHashSet;
import java.util.SequencedMap;
import java.util.SequencedSet;

/**
 * Spreads a burst of requests for many different locks over time, so that the store can answer some
 * of them in time. At most {@link #MAX_STARTING} callers of a process are in their first second.
 * Older callers do not count, since they may wait for a holder for any time.
 *
 * <p>Thread-safe. Callers are started on the loop of the stores.
 */
final class AcquisitionPacer {
  static final int MAX_STARTING = 4_096;
  private static final long STARTING_NANOS = 1_000_000_000;

  private final Scope scope;

  /** The start of each caller that counts, oldest first. */
  private final SequencedMap<Runnable, Long> starting = new LinkedHashMap<>();

  private final SequencedSet<Runnable> delayed = new LinkedHashSet<>();
  private boolean isTimerSet;

  private AcquisitionPacer(Environment environment) {
    this.scope = new Scope(environment.eventLoop(StoreService.LOOP), environment.clock(), "locks");
  }

  static AcquisitionPacer of(Environment environment) {
    return environment.shared(AcquisitionPacer.class, () -> new AcquisitionPacer(environment));
  }

  /** Returns true if the caller may start now. Otherwise runs {@code start} when it may. */
  synchronized boolean tryStart(Runnable start) {
    if (delayed.isEmpty() && hasRoom()) {
      starting.put(start, scope.nowNanos());
      return true;
    }
    delayed.add(start);
    startDelayed();
    return false;
  }

  /** Removes a caller that has ended. */
  synchronized void leave(Runnable start) {
    delayed.remove(start);
    starting.remove(start);
    startDelayed();
  }

  private boolean hasRoom() {
    if (starting.size() == MAX_STARTING && nanosUntilRoom() <= 0) {
      starting.pollFirstEntry();
    }
    return starting.size() < MAX_STARTING;
  }

  private long nanosUntilRoom() {
    return starting.firstEntry().getValue() + STARTING_NANOS - scope.nowNanos();
  }

  private void startDelayed() {
    while (!delayed.isEmpty() && hasRoom()) {
      Runnable next = delayed.removeFirst();
      starting.put(next, scope.nowNanos());
      scope.execute(next);
    }
    if (!delayed.isEmpty() && !isTimerSet) {
      isTimerSet = true;
      scope.schedule(Math.max(0, nanosUntilRoom()), this::onTimer);
    }
  }

  private synchronized void onTimer() {
    isTimerSet = false;
    startDelayed();
  }
}
