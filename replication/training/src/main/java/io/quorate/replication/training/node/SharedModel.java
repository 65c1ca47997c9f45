package io.quorate.replication.training.node;

import java.util.List;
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

  /** The optimizer's state of this version; empty if this worker is no replica. */
  private final float[][] slots;

  /** The waves of the slice that this worker passes on; each completes after the earlier ones. */
  private List<CompletableFuture<?>> waves = List.of();

  /**
   * Parameters that are on their way into {@code values}.
   *
   * @param arrived completes when nothing more will be written there
   */
  SharedModel(
      long term,
      long version,
      float[] values,
      float[][] slots,
      CompletableFuture<float[]> arrived) {
    this.slots = slots;
    this.term = term;
    this.version = version;
    this.values = values;
    this.arrived = arrived;
  }

  /** The placeholder of a worker that has not fetched a model yet; never free. */
  static SharedModel none() {
    return new SharedModel(-1, -1, new float[0], new float[0][], new CompletableFuture<>());
  }

  /** The array of this node's master; never free. */
  static SharedModel borrowed(long term, long version, float[] values) {
    SharedModel model =
        new SharedModel(
            term, version, values, new float[0][], CompletableFuture.completedFuture(values));
    model.use();
    return model;
  }

  /** Returns whether these are the parameters of that version, or will be. */
  boolean isOf(long term, long version) {
    return this.term == term && this.version == version && !arrived.isCompletedExceptionally();
  }

  boolean isAfter(long other) {
    return version > other;
  }

  void relayAfter(List<CompletableFuture<?>> ownWaves) {
    waves = ownWaves;
  }

  /** Completes once this worker's slice is in {@link #values} up to that wave. */
  CompletableFuture<?> wave(int index) {
    return waves.isEmpty() ? arrived : waves.get(index);
  }

  float[][] slots() {
    return slots;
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
