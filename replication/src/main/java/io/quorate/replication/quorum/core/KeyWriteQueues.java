package io.quorate.replication.quorum.core;

import io.quorate.replication.Tag;
import io.quorate.replication.local.store.Key;
import java.util.ArrayDeque;
import java.util.LinkedHashMap;
import java.util.Map;
import java.util.Queue;

/**
 * Gives the writes of one key at a coordinator their versions in the order of their starts. Their
 * reads and their writes still overlap. For use by one thread.
 */
final class KeyWriteQueues {
  private final Map<Key, KeyQueue> queues = new LinkedHashMap<>();

  /** Writes that have waited for an earlier write, and may now take their versions. */
  private final Queue<Operation> due = new ArrayDeque<>();

  /** The writes of a key that some replica may not hold yet. */
  static final class KeyQueue {
    private final Queue<Operation> withoutVersion = new ArrayDeque<>(1);
    private Tag newest = Tag.NONE;
    private int open;

    /** Returns whether all writes before {@code write} have their versions, or have ended. */
    boolean isNext(Operation write) {
      return write.equals(withoutVersion.peek());
    }

    /** The version that the next write must exceed. */
    Tag newest() {
      return newest;
    }
  }

  void add(Operation write) {
    write.queue = queues.computeIfAbsent(write.key, key -> new KeyQueue());
    write.queue.open++;
    write.queue.withoutVersion.add(write);
  }

  /** Records the version of the next write of its key. */
  void versioned(Operation write, Tag version) {
    write.queue.newest = version;
    endTurn(write);
  }

  /** Forgets an operation that has ended, which may be a read. */
  void remove(Operation operation) {
    if (operation.queue == null) {
      return;
    }
    if (operation.phase == Operation.Phase.ASK) {
      endTurn(operation);
    }
    if (--operation.queue.open == 0) {
      queues.remove(operation.key);
    }
    operation.queue = null;
  }

  private void endTurn(Operation write) {
    Queue<Operation> waiting = write.queue.withoutVersion;
    boolean wasNext = write.queue.isNext(write);
    waiting.remove(write);
    if (wasNext && !waiting.isEmpty()) {
      due.add(waiting.element());
    }
  }

  /** Takes a write whose turn has come and that has not ended; null if there is none. */
  Operation takeDue() {
    Operation next = due.poll();
    while (next != null && (next.queue == null || next.phase != Operation.Phase.ASK)) {
      next = due.poll();
    }
    return next;
  }
}
