package io.quorate.replication.training.core;

import io.quorate.replication.training.GradientFunction;
import java.util.Optional;

/**
 * The facts about a worker's model that its name does not cover. They travel as settings in the
 * {@link DataDescription}, which workers and checkpoints of 0.3.0 lack, and then match any value.
 *
 * @param frozen a digest of the values that training does not change; empty if unknown
 * @param repeats true if the parameters contain a tensor twice
 * @param tensors their lengths, in the form of {@link TensorLengthCodec}; empty if unknown
 */
public record ModelTraits(String frozen, boolean repeats, String tensors) {
  public static final ModelTraits NONE = new ModelTraits("", false, "");
  private static final String TENSORS = "job.tensors=";
  private static final String FROZEN = "job.frozen=";
  private static final String REPEATS = "job.repeats=";

  /** Leaves room for the job and its data in a message, and suffices for 300 unlike tensors. */
  private static final int MAX_TENSOR_CHARS = 2_200;

  public ModelTraits {
    if (!frozen.matches("\\w{0,64}")) {
      throw new IllegalArgumentException(
          "the frozen digest must be at most 64 letters and digits, was " + frozen);
    }
  }

  /** The traits that {@code function} states. */
  public static ModelTraits of(GradientFunction<?> function) {
    String tensors = TensorLengthCodec.encode(function.tensorLengths());
    return new ModelTraits(
        function.frozenDigest(),
        function.repeatsParameters(),
        tensors.length() > MAX_TENSOR_CHARS ? "" : tensors);
  }

  /** The traits in the description of a worker or a checkpoint. */
  public static ModelTraits in(String description) {
    return new ModelTraits(
        DataDescription.setting(description, FROZEN)
            .filter(its -> its.matches("\\w{0,64}"))
            .orElse(""),
        DataDescription.setting(description, REPEATS).isPresent(),
        DataDescription.setting(description, TENSORS).orElse(""));
  }

  /** Appends these traits to the description of some data. */
  public String addTo(String data) {
    return (data
            + (frozen.isEmpty() ? "" : " " + FROZEN + frozen)
            + (repeats ? " " + REPEATS + 1 : "")
            + (tensors.isEmpty() ? "" : " " + TENSORS + tensors))
        .strip();
  }

  /**
   * The reason why a worker with these traits must not join; empty if it may.
   *
   * @param run the traits with which the run has trained so far
   * @param isFresh true if the run resumes no checkpoint, so that its layout may still change
   * @param optimizer the description of the job's optimizer
   */
  public Optional<String> refusal(ModelTraits run, boolean isFresh, String optimizer) {
    if (!frozen.isEmpty() && !run.frozen.isEmpty() && !frozen.equals(run.frozen)) {
      return Optional.of(
          "has other frozen values than the run: "
              + frozen
              + ", expected "
              + run.frozen
              + "; give it the run's network, or begin a new run");
    }
    // The other optimizers give both copies of a tensor the update of a single one.
    boolean tellsCopiesApart = optimizer.contains("clipped norm=") || optimizer.contains("groups ");
    return repeats && isFresh && tellsCopiesApart
        ? Optional.of(
            "counts tied weights twice, which falsifies clipping and groups of parameters: call"
                + " withStrictLayout() on its model")
        : Optional.empty();
  }
}
