package io.quorate.consensus.raft.core;

import io.quorate.consensus.memory.LongRowQueue;
import io.quorate.consensus.raft.core.Effect.Persist;
import io.quorate.consensus.raft.core.Effect.Send;
import io.quorate.core.NodeId;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;

/**
 * Collects the effects of a step and knows what is durable.
 *
 * <p>A node's outputs must never rest on what a crash could undo. Every message therefore names the
 * persist that must be durable before it leaves: none for what a leader replicates (it counts
 * itself only when its own disk has answered), the last change of term or vote for votes and signs
 * of life, and the last change of anything for the acknowledgement of entries.
 */
public final class Outbox {
  /** The index up to which a persist makes the log durable; falls if the log is truncated. */
  private static final int LAST_INDEX = 0;

  private static final int ISSUED_NANOS = 1;

  /** Enough for a leader that replicates to four peers. */
  private static final int USUAL_EFFECTS = 6;

  /** The effects of this step; null if there is none. The first {@link #early} need no persist. */
  private List<Effect> effects;

  private int early;

  /** The persists that are not durable yet; the last one has the number {@link #lastPersist}. */
  private final LongRowQueue inFlight = new LongRowQueue(2);

  private long lastPersist;
  private long statePersist;
  private long storedPersist;
  private long storedIndex;

  private boolean stateChanged;
  private SnapshotMark reset;
  private long fromIndex;
  private List<RaftEntry> entries = List.of();

  Outbox(long storedIndex) {
    this.storedIndex = storedIndex;
  }

  /** The highest index up to which the log of this node is durable. */
  long storedIndex() {
    return storedIndex;
  }

  /** Returns whether the current term and vote are durable. */
  boolean stateStored() {
    return !stateChanged && storedPersist >= statePersist;
  }

  /** The time that the oldest persist in progress has been waiting; 0 if there is none. */
  long waitingNanos(long nowNanos) {
    return inFlight.isEmpty() ? 0 : nowNanos - inFlight.get(0, ISSUED_NANOS);
  }

  void add(Effect effect) {
    effects().add(effect);
  }

  private void addEarly(Effect effect) {
    effects().add(early++, effect);
  }

  private List<Effect> effects() {
    if (effects == null) {
      effects = new ArrayList<>(USUAL_EFFECTS);
    }
    return effects;
  }

  /** The message that this step has sent last without waiting for its persist, or null. */
  Message lastSent() {
    return early > 0 && effects.get(early - 1) instanceof Send send ? send.message() : null;
  }

  /** For what rests on nothing that this node has to remember. */
  void sendNow(NodeId to, Message message) {
    addEarly(new Send(to, message, 0));
  }

  /** For what rests on the term and the vote. */
  void sendAfterState(NodeId to, Message message) {
    if (stateChanged) {
      add(new Send(to, message, lastPersist + 1));
    } else {
      addEarly(new Send(to, message, statePersist));
    }
  }

  /** For what rests on the log. */
  void sendAfterAll(NodeId to, Message message) {
    if (changed()) {
      add(new Send(to, message, lastPersist + 1));
    } else {
      addEarly(new Send(to, message, lastPersist));
    }
  }

  void stateChanged() {
    stateChanged = true;
  }

  /** Entries now in the log from {@code index} on. */
  void appended(long index, List<RaftEntry> added) {
    if (fromIndex == 0) {
      fromIndex = index;
      entries = added;
    } else if (fromIndex + entries.size() == index) {
      entries = new ArrayList<>(entries);
      entries.addAll(added);
    } else {
      throw new IllegalStateException("append at " + index + " beside one at " + fromIndex);
    }
  }

  /** The log no longer has {@code index} and what is behind it. */
  void truncatedFrom(long index) {
    storedIndex = Math.min(storedIndex, index - 1);
    for (int row = 0; row < inFlight.size(); row++) {
      inFlight.set(row, LAST_INDEX, Math.min(inFlight.get(row, LAST_INDEX), index - 1));
    }
  }

  /** The log begins anew behind a durable snapshot. */
  void reset(SnapshotMark mark) {
    truncatedFrom(1);
    storedIndex = mark.index();
    reset = mark;
  }

  /** The log up to {@code index} is covered by a durable snapshot. */
  void covered(long index) {
    storedIndex = Math.max(storedIndex, index);
  }

  /** All persists up to {@code number} are durable. */
  void stored(long number) {
    storedPersist = Math.max(storedPersist, number);
    while (!inFlight.isEmpty() && lastPersist - inFlight.size() < number) {
      storedIndex = Math.max(storedIndex, inFlight.get(0, LAST_INDEX));
      inFlight.removeFirst(1);
    }
  }

  /** The effects since the last call: what may leave at once, the persist, what rests on it. */
  List<Effect> drain(RaftCoreState state) {
    if (effects == null && !changed()) {
      return List.of();
    }
    if (changed()) {
      lastPersist++;
      if (stateChanged) {
        statePersist = lastPersist;
      }
      addEarly(
          new Persist(
              lastPersist,
              state.term,
              Optional.ofNullable(state.vote),
              Optional.ofNullable(reset),
              fromIndex,
              entries));
      long lastIndex = fromIndex == 0 ? 0 : fromIndex + entries.size() - 1;
      inFlight.add(lastIndex, state.nowNanos);
    }
    List<Effect> drained = effects;
    effects = null;
    early = 0;
    stateChanged = false;
    reset = null;
    fromIndex = 0;
    entries = List.of();
    return drained;
  }

  private boolean changed() {
    return stateChanged || reset != null || fromIndex != 0;
  }
}
