package io.quorate.replication.checkpoint;

import io.quorate.core.Metrics;

/** The metrics of a store's saves, labelled with its directory. */
final class SaveFigures implements AutoCloseable {
  private static final String NEWEST = "checkpoint_newest_step";

  private final Metrics metrics;
  private final String[] labels;
  private final Metrics.Counter saved;
  private final Metrics.Counter failed;
  private volatile long newestStep;

  SaveFigures(Metrics metrics, String directory) {
    this.metrics = metrics;
    this.labels = new String[] {"directory", directory};
    metrics.describe("checkpoint_saves_total", "Checkpoints that were saved here.");
    metrics.describe("checkpoint_save_failures_total", "Checkpoints that could not be saved.");
    metrics.describe(NEWEST, "Step of the last checkpoint that was saved here since the start.");
    this.saved = metrics.counter("checkpoint_saves_total", labels);
    this.failed = metrics.counter("checkpoint_save_failures_total", labels);
    metrics.gauge(NEWEST, () -> newestStep, labels);
  }

  /** Records the end of a save, with {@code info}, or null if it has failed. */
  void ended(CheckpointInfo info) {
    if (info == null) {
      failed.increment();
    } else {
      newestStep = info.step();
      saved.increment();
    }
  }

  @Override
  public void close() {
    metrics.remove(NEWEST, labels);
  }
}
