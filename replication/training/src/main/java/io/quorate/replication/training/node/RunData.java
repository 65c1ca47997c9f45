package io.quorate.replication.training.node;

import io.quorate.core.Lifecycle;
import io.quorate.replication.training.BatchSource;
import io.quorate.replication.training.core.DataDescription;
import io.quorate.replication.training.core.RunInputs;
import java.io.IOException;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;

/** The batches of one node, and a factory for a worker that reads them. The calls may block. */
public record RunData<B>(BatchSource<B> batches, Workers<B> workers, Fitting fitting) {
  /** Access to the preprocessing of batches, whose class is private to the API package. */
  public interface Fitting {
    boolean isPreprocessed(BatchSource<?> batches);

    /** Empty for batches without preprocessing. */
    Optional<Map<String, String>> fit(BatchSource<?> batches, int shards);

    /** Returns batches without preprocessing as they are. */
    <C> BatchSource<C> apply(BatchSource<C> batches, Map<String, String> fitted);
  }

  /** Opens the worker that the application has configured, with other batches. */
  public interface Workers<B> {
    Lifecycle open(BatchSource<B> batches, long run, WorkerDriver.Leader master);
  }

  /** These batches as a run would record them. */
  RunInputs describe() {
    return new RunInputs(
        WorkerData.describe(batches), batches.listing(), batches.stepsPerEpoch(), Optional.empty());
  }

  /** The batches of the run with {@code inputs}, as far as this node can read them. */
  RunData<B> pinnedTo(RunInputs inputs) throws IOException {
    return new RunData<>(pinned(batches, inputs), workers, fitting);
  }

  <C> BatchSource<C> pinned(BatchSource<C> given, RunInputs inputs) throws IOException {
    BatchSource<C> pinned =
        inputs.pinned().isEmpty() && DataDescription.pinned(given.description()).isEmpty()
            ? given
            : Objects.requireNonNull(given.pinnedTo(inputs.pinned()), "pinnedTo returned null");
    return inputs.preprocessing().map(fitted -> fitting.apply(pinned, fitted)).orElse(pinned);
  }

  boolean isPreprocessed() {
    return fitting.isPreprocessed(batches);
  }

  Optional<Map<String, String>> fit(int shards) {
    return fitting.fit(batches, shards);
  }

  Lifecycle worker(long run, WorkerDriver.Leader master) {
    return workers.open(batches, run, master);
  }
}
