package io.quorate.replication.checkpoint;

import io.quorate.core.Metrics;

/** The metrics of a store's saves, labelled with its directory. */
final class CheckpointSaveMetrics implements AutoCloseable {
  private static final String NEWEST = "checkpoint_newest_step";

  private final Metrics metrics;
  private final String[] labels;
  private final Metrics.Counter saved;
  private final Metrics.Counter failed;

  /** The saved checkpoint with the largest id; null before the first. Saves end in any order. */
  private volatile CheckpointInfo newest;

  CheckpointSaveMetrics(Metrics metrics, String directory) {
    this.metrics = metrics;
    this.labels = new String[] {"directory", directory};
    metrics.describe("checkpoint_saves_total", "Checkpoints that were saved here.");
    metrics.describe("checkpoint_save_failures_total", "Checkpoints that could not be saved.");
    metrics.describe(NEWEST, "Step of the newest checkpoint that was saved here since the start.");
    this.saved = metrics.counter("checkpoint_saves_total", labels);
    this.failed = metrics.counter("checkpoint_save_failures_total", labels);
    metrics.gauge(NEWEST, () -> newest == null ? 0 : newest.step(), labels);
  }

  /** Records the end of a save, with {@code info}, or null if it has failed. */
  void ended(CheckpointInfo info) {
    if (info == null) {
      failed.increment();
    } else {
      if (newest == null || info.id().compareTo(newest.id()) > 0) {
        newest = info;
      }
      saved.increment();
    }
  }

  @Override
  public void close() {
    metrics.remove(NEWEST, labels);
  }
}
