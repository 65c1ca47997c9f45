package io.quorate.consensus.store.typed;

import io.quorate.core.Registration;
import java.util.ArrayDeque;
import java.util.LinkedHashMap;
import java.util.Map;
import java.util.Queue;
import java.util.function.Consumer;

/**
 * Limits the attempts of updates in each Raft group, so that a burst does not overload its leader.
 * An unavailable group delays no other. Owned by the updater's scope.
 */
final class AttemptLimiter {
  private static final int MAX_ATTEMPTS = 2_048;

  /** The groups that have attempts, by their identity. */
  private final Map<Object, Group> groups = new LinkedHashMap<>();

  private static final class Group {
    final Queue<Place> waiting = new ArrayDeque<>();

    /** At most {@link #MAX_ATTEMPTS}; exactly that many while an attempt waits. */
    int running;
  }

  /**
   * Calls {@code attempt} once {@code group} has room. The attempt must close its place later, not
   * during that call.
   */
  void enter(Object group, Consumer<Registration> attempt) {
    Group its = groups.computeIfAbsent(group, _ -> new Group());
    Place place = new Place(group, attempt);
    if (its.running < MAX_ATTEMPTS) {
      its.running++;
      attempt.accept(place);
    } else {
      its.waiting.add(place);
    }
  }

  private final class Place implements Registration {
    private final Object group;
    private final Consumer<Registration> attempt;
    private boolean isClosed;

    Place(Object group, Consumer<Registration> attempt) {
      this.group = group;
      this.attempt = attempt;
    }

    @Override
    public void close() {
      if (isClosed) {
        return;
      }
      isClosed = true;
      Group its = groups.get(group);
      Place next = its.waiting.poll();
      if (next != null) {
        next.attempt.accept(next);
      } else if (--its.running == 0) {
        groups.remove(group);
      }
    }
  }
}
