package io.quorate.examples.readme.settings;

import io.quorate.replication.training.TrainingJob;

/** A job that has been opened on a cluster of one node. */
@SuppressWarnings("this-escape") // The fields use only the superclass, which is complete.
public abstract class RunningJob extends Training {
  protected final TrainingJob job =
      TrainingJob.open(cluster, options, master.initial(new float[2]).run(1).steps(5), worker);
}
