package io.quorate.replication.eventual;

import io.quorate.replication.local.store.Key;
import java.util.ArrayDeque;
import java.util.Deque;
import java.util.Map;
import java.util.TreeMap;

/**
 * Runs tasks for the same key one after the other, while their work runs outside the event loop.
 * Owned by the loop.
 */
final class PerKeyTaskQueue {
  /** The tasks that wait behind the running one. */
  private final Map<Key, Deque<Turn>> waiting = new TreeMap<>();

  /** The work to do. */
  @FunctionalInterface
  interface Turn {
    /** Starts the work; {@code end} must be run once, on the loop, when the next task may start. */
    void begin(Runnable end);
  }

  void take(Key key, Turn turn) {
    Deque<Turn> behind = waiting.get(key);
    if (behind != null) {
      behind.add(turn);
      return;
    }
    waiting.put(key, new ArrayDeque<>());
    begin(key, turn);
  }

  private void begin(Key key, Turn turn) {
    boolean[] ended = {false};
    turn.begin(() -> {
      if (!ended[0]) {
        ended[0] = true;
        next(key);
      }
    });
  }

  private void next(Key key) {
    Turn next = waiting.get(key).poll();
    if (next == null) {
      waiting.remove(key);
    } else {
      begin(key, next);
    }
  }
}
