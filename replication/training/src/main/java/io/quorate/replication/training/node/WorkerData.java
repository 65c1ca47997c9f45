package io.quorate.replication.training.node;

import io.quorate.replication.training.BatchSource;
import io.quorate.replication.training.core.DataDescription;
import io.quorate.replication.training.core.ModelTraits;
import java.io.IOException;
import java.util.Objects;

/** The batches of all lanes of a worker, with the pinned settings of its job. Thread-safe. */
final class WorkerData<B> implements BatchSource<B> {
  private static final int MAX_DESCRIPTION_CHARS = 1_000;

  private final BatchSource<B> given;
  private final long run;
  private final ModelTraits traits;
  private final String description;
  private volatile BatchSource<B> prepared;
  private volatile BatchSource<B> current;

  WorkerData(BatchSource<B> given, long run, ModelTraits traits) {
    this.run = run;
    this.traits = traits;
    this.given = given;
    this.description = DataDescription.withRun(traits.addTo(describe(given)), run);
    this.prepared = given;
    this.current = given;
  }

  static String describe(BatchSource<?> batches) {
    String text = Objects.requireNonNull(batches.description(), "description of the batches");
    if (text.length() > MAX_DESCRIPTION_CHARS) {
      throw new IllegalArgumentException(
          "the description of the batches must have at most "
              + MAX_DESCRIPTION_CHARS
              + " characters, had "
              + text.length());
    }
    return text;
  }

  /**
   * Opens the data with the pinned settings of {@code jobData}, and describes the result. Blocks.
   */
  String prepare(String jobData) throws IOException {
    prepared =
        Objects.requireNonNull(
            given.pinnedTo(DataDescription.pinned(jobData)), "pinnedTo returned null");
    return DataDescription.withRun(traits.addTo(describe(prepared)), run);
  }

  /** Switches to the prepared data. Call this only once a master has accepted its description. */
  void commit() {
    current = prepared;
  }

  /** The description of the batches as the application has opened them. */
  @Override
  public String description() {
    return description;
  }

  @Override
  public B batch(long epoch, long step, int shard, int shards) {
    return current.batch(epoch, step, shard, shards);
  }

  @Override
  public long stepsPerEpoch() {
    return current.stepsPerEpoch();
  }
}
