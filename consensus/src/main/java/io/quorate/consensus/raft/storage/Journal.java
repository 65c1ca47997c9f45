package io.quorate.consensus.raft.storage;

import io.quorate.consensus.raft.core.Effect;
import java.util.List;
import java.util.concurrent.CompletableFuture;

/** The memory of one group: units in the order in which they were written. Owned by its loop. */
public interface Journal {
  /** The number of the oldest unit; one more than {@link #lastUnit} if there is none. */
  long firstUnit();

  /** Reads the units from number {@code unit} on: at most {@code maxBytes}, but at least one. */
  CompletableFuture<List<byte[]>> read(long unit, long maxBytes);

  /** The heap that the units or their positions take. */
  long memoryBytes();

  /** Called once all units have been read, before the first append. */
  default void recovered() {}

  /** Begins the work that must precede the append of {@code unit}; in the order of appends. */
  default void prepare(Effect.Persist unit) {}

  /** Returns whether the next unit may be appended; if not, {@link Durable#ready} follows. */
  default boolean isReady(Effect.Persist unit) {
    return true;
  }

  /** Returns whether the units under way are more than the disk keeps up with. */
  default boolean isBehind() {
    return false;
  }

  /**
   * Appends a unit; {@link Durable} tells when it is on disk.
   *
   * @return its number; each is one more than the last
   * @throws io.quorate.core.RefusedException if there is no room for it now; nothing was changed
   */
  long append(Effect.Persist unit);

  /**
   * Returns whether the disk has no room for another file, so that nothing should be begun that can
   * wait. Appends use up the last file meanwhile, and are refused after that. The same throughout
   * each turn of the loop: what is begun meanwhile is taken.
   */
  default boolean isFull() {
    return false;
  }

  /** The number of the unit appended last; 0 if there is none. */
  long lastUnit();

  /** Forgets the units before number {@code unit}. */
  void dropBefore(long unit);

  /** Learns how far the journal is durable. Called on the group's loop. */
  interface Durable {
    /** All units up to number {@code unit} are durable. */
    void durable(long unit);

    /** Further units are {@linkplain Journal#isReady ready}. */
    default void ready() {}

    /** The journal has stopped for good. */
    void failed(RuntimeException cause);
  }
}
