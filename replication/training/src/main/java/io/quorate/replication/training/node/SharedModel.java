package io.quorate.replication.training.node;

import java.util.Map;
import java.util.Optional;
import java.util.TreeMap;
import java.util.concurrent.CompletableFuture;

/**
 * The parameters of one version of the state, as this worker has them. Counts the lanes that use
 * the parameters. When no lane does, the array may be reused for the next version. Belongs to the
 * worker's event loop.
 */
final class SharedModel {
  private final long term;
  private final long version;
  private final float[] values;
  private final CompletableFuture<float[]> arrived;
  private int users;

  /** The roster by which the parameters arrive; 0 if they come straight from the master. */
  private int roster;

  /** The segments that this worker passes on, by their first index, until all have arrived. */
  private final Map<Integer, CompletableFuture<Void>> relayed = new TreeMap<>();

  /**
   * Parameters that are on their way into {@code values}.
   *
   * @param arrived completes when nothing more will be written there
   */
  SharedModel(long term, long version, float[] values, CompletableFuture<float[]> arrived) {
    this.term = term;
    this.version = version;
    this.values = values;
    this.arrived = arrived;
  }

  /** The placeholder of a worker that has not fetched a model yet; never free. */
  static SharedModel none() {
    return new SharedModel(-1, -1, new float[0], new CompletableFuture<>());
  }

  /** Returns whether these are the parameters of that version, or will be. */
  boolean isOf(long term, long version) {
    return this.term == term && this.version == version && !arrived.isCompletedExceptionally();
  }

  /** Returns whether these are the parameters of a later version in the same term. */
  boolean isAfter(long term, long version) {
    return this.term == term && this.version > version;
  }

  void arriveBy(int roster) {
    this.roster = roster;
  }

  /**
   * Completes once the segment at {@code from} is in {@link #values}. Empty if the parameters
   * arrive by another roster, under which two workers could wait for each other.
   */
  Optional<CompletableFuture<?>> segment(int roster, int from) {
    if (arrived.isDone()) {
      return Optional.of(arrived);
    }
    return roster == this.roster
        ? Optional.of(CompletableFuture.anyOf(relayed(from), arrived))
        : Optional.empty();
  }

  CompletableFuture<Void> relayed(int from) {
    return relayed.computeIfAbsent(from, unused -> new CompletableFuture<>());
  }

  CompletableFuture<float[]> arrived() {
    return arrived;
  }

  float[] values() {
    return values;
  }

  void use() {
    users++;
  }

  void release() {
    users--;
  }

  /** Returns whether no lane or transfer reads or writes {@link #values}. */
  boolean isFree() {
    return users == 0 && arrived.isDone();
  }
}
