package io.quorate.replication.training.node;

import io.quorate.replication.training.SyncPolicy;
import io.quorate.replication.training.TrainingOptions;
import io.quorate.replication.training.core.JobState;
import io.quorate.replication.training.core.RunInputs;
import java.util.Optional;

/**
 * The arguments with which one node has opened a job.
 *
 * @param lastRun the highest run that the node accepts in place of its own: a repetition of it
 * @param epochs replaces the steps of {@code plan}, unless it is 0
 */
public record RunArguments(TrainingOptions options, JobState.Plan plan, long lastRun, int epochs) {
  boolean accepts(JobState state) {
    return state.attempt() > 0 && state.plan().run() >= plan.run() && state.plan().run() <= lastRun;
  }

  /** The steps that these arguments mean for the data of {@code inputs}. */
  long steps(RunInputs inputs) {
    if (epochs == 0) {
      return plan.steps();
    }
    long local = options.sync() instanceof SyncPolicy.LocalSgd sgd ? sgd.localSteps() : 1;
    return Math.max(1, (Math.multiplyExact(inputs.stepsPerEpoch(), epochs) + local - 1) / local);
  }

  /** The plan of a new run after {@code state}. A job with tables keeps counting its steps. */
  JobState.Plan newRun(JobState state, RunInputs own) {
    long before = epochs > 0 && state.master().tables() ? state.step() : 0;
    return with(plan.run(), before + steps(own));
  }

  /**
   * Returns whether an unnumbered run has other steps than requested. A numbered run keeps its own,
   * since a restart may compute them from a table that has grown.
   */
  boolean hasOtherSteps(JobState state, Optional<RunInputs> recorded) {
    long wanted =
        recorded.map(this::steps).orElse(epochs > 0 ? state.plan().steps() : plan.steps());
    return plan.run() == 0 && wanted != state.plan().steps();
  }

  /** The requested length of an unnumbered run, which does not depend on the node's data. */
  String length() {
    return epochs > 0 ? epochs + " epochs" : plan.steps() + " steps";
  }

  JobState.Plan with(long run, long steps) {
    return new JobState.Plan(run, steps, plan.settings());
  }
}
