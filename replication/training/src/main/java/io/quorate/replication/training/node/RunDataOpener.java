package io.quorate.replication.training.node;

import io.quorate.core.catalog.Phase;
import io.quorate.core.future.FailureInspector;
import io.quorate.replication.training.TrainingException;
import io.quorate.replication.training.core.DataDescription;
import io.quorate.replication.training.core.JobState;
import io.quorate.replication.training.core.RunInputs;
import io.quorate.replication.training.core.RunRecord;
import java.io.IOException;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;

/**
 * Opens one node's data for a recorded run, and finds how the node's data and settings differ from
 * the record. Owned by the job's loop.
 */
final class RunDataOpener {
  /**
   * This node's view of a run's data.
   *
   * @param difference the reason why the node cannot take part; empty if it can
   */
  record Opened(RunData<?> data, Optional<RunInputs> inputs, String difference) {}

  private final DataReader reader;
  private final JobLedger ledger;
  private final RunArguments arguments;
  private final RunData<?> data;
  private RunInputs own;

  RunDataOpener(DataReader reader, JobLedger ledger, JobFactory factory) {
    this.reader = reader;
    this.ledger = ledger;
    this.arguments = factory.arguments();
    this.data = factory.data();
  }

  /** Describes the node's own data. Must complete before any other method is called. */
  CompletableFuture<Void> describe() {
    return reader
        .scope()
        .<RunInputs>blocking(reader.executor(), data::describe)
        .thenAccept(described -> own = described);
  }

  /** The node's own data, regardless of any run. */
  RunInputs own() {
    return own;
  }

  /** Opens the data as the run of {@code state} has recorded it. */
  CompletableFuture<Opened> open(JobState state) {
    Optional<RunInputs> recorded = ledger.run().inputsOf(state);
    if (state.phase() == Phase.SUCCEEDED) {
      return CompletableFuture.completedFuture(new Opened(data, Optional.of(own), ""));
    }
    String settings =
        state.plan().settings().equals(arguments.plan().settings())
            ? ""
            : "the settings "
                + arguments.plan().settings()
                + ", but the run has "
                + state.plan().settings();
    if (recorded.isEmpty() || state.step() >= state.plan().steps()) {
      return CompletableFuture.completedFuture(new Opened(data, recorded, settings));
    }
    return reader
        .read(() -> pin(recorded.get(), settings))
        .exceptionally(failure -> {
          throw new TrainingException(
              "the data of the job, with "
                  + DataDescription.pinned(recorded.get().data())
                  + ", cannot be opened: "
                  + FailureInspector.text(FailureInspector.cause(failure)),
              FailureInspector.cause(failure));
        });
  }

  private Opened pin(RunInputs recorded, String settings) throws IOException {
    RunData<?> pinned = data.pinnedTo(recorded);
    RunInputs found = pinned.describe();
    String difference =
        recorded.data().isEmpty() || found.data().isEmpty()
            ? ""
            : DataDescription.differences(recorded.data(), found.data());
    return difference.isEmpty()
        ? new Opened(pinned, Optional.of(recorded), settings)
        : new Opened(
            pinned,
            Optional.of(found),
            "other data than the run: " + difference.replace(" there", " in the run"));
  }

  /** Returns the plan that this node requests for the run of {@code state}. */
  JobState.Plan planOf(JobState state, Opened opened) {
    // The epochs of an unnumbered run must still mean its steps on the replaced data.
    Optional<RunInputs> counted = opened.inputs.filter(any -> state.plan().run() == 0);
    return arguments.with(
        state.plan().run(), counted.map(arguments::steps).orElse(state.plan().steps()));
  }

  /** Returns the inputs that this node requests for the run of {@code now}. */
  static Optional<RunInputs> inputsOf(RunRecord run, JobState now, Opened opened) {
    // The parameters continue, so their inputs must keep their scale.
    Optional<Map<String, String>> fitted =
        run.inputsOf(now)
            .flatMap(RunInputs::preprocessing)
            .filter(any -> now.checkpoint().isPresent());
    return opened.inputs.map(next -> next.withPreprocessing(fitted));
  }
}
