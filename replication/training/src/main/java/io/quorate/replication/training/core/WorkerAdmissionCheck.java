package io.quorate.replication.training.core;

import io.quorate.core.NodeId;
import io.quorate.replication.training.TrainingOptions;
import java.util.Map;
import java.util.Optional;
import java.util.TreeMap;

/** Decides whether a worker may join: its job, its model and its data must match. */
final class WorkerAdmissionCheck {
  private final String job;
  private final int parameters;

  /** The data of each admitted worker that has described its data. All are alike. */
  private final TreeMap<NodeId, String> data = new TreeMap<>();

  /**
   * The data whose pinned settings the job keeps; empty until a checkpoint or a worker names it.
   */
  private Optional<String> jobData = Optional.empty();

  /** The pinned settings that each joining worker has received. */
  private final Map<NodeId, Map<String, String>> announced = new TreeMap<>();

  /** The run that workers must name; 0 for none. */
  private long run;

  WorkerAdmissionCheck(TrainingOptions options, int parameters) {
    this.job = JobDescription.of(options);
    this.parameters = parameters;
  }

  void requireRun(long number) {
    run = number;
  }

  void resume(String checkpointData) {
    jobData = Optional.of(checkpointData);
  }

  /** Returns the data of the job. In a new job, the first proposal wins. */
  String propose(NodeId worker, String proposal) {
    if (!DataDescription.isOfRun(proposal, run)) {
      return proposal;
    }
    jobData = Optional.of(jobData.orElse(proposal));
    announced.put(worker, DataDescription.pinned(jobData.get()));
    return jobData.get();
  }

  /** The answer to a worker that must not join; empty if it may. */
  Optional<TrainingMessage> refusal(NodeId worker, TrainingMessage.Join join) {
    if (!DataDescription.isOfRun(join.description(), run)) {
      // The worker or this master will soon learn that its run is over.
      return Optional.of(new TrainingMessage.JoinAgain());
    }
    String itsData = DataDescription.of(join.description(), job);
    if (!join.description().equals(job) && itsData.isEmpty()) {
      String differences = "; differs in " + JobDescription.differences(join.description(), job);
      return rejection(
          worker, "knows another job: " + join.description() + "; expected " + job + differences);
    }
    if (join.parameters() != parameters) {
      return rejection(worker, "has " + join.parameters() + " parameters, expected " + parameters);
    }
    boolean informed =
        jobData
            .filter(its -> DataDescription.pinned(its).equals(announced.get(worker)))
            .isPresent();
    announced.remove(worker);
    if (!informed && !DataDescription.pinned(itsData).isEmpty()) {
      // The worker's proposal was lost, or the answer is outdated.
      return Optional.of(new TrainingMessage.JoinAgain());
    }
    String reason = otherData(worker, itsData);
    return reason.isEmpty() ? Optional.empty() : Optional.of(new TrainingMessage.OtherData(reason));
  }

  private static Optional<TrainingMessage> rejection(NodeId worker, String reason) {
    return Optional.of(new TrainingMessage.Rejected("worker " + worker + " " + reason));
  }

  /** The difference between the data of {@code worker} and that of the others; empty if none. */
  private String otherData(NodeId worker, String itsData) {
    for (Map.Entry<NodeId, String> other : data.entrySet()) {
      String differences = DataDescription.differences(itsData, other.getValue());
      if (!itsData.isEmpty() && !other.getKey().equals(worker) && !differences.isEmpty()) {
        return "worker "
            + worker
            + " has other data than worker "
            + other.getKey()
            + ", which joined before: "
            + differences
                .replace(" here", " at " + other.getKey())
                .replace(" there", " at " + worker);
      }
    }
    return "";
  }

  /** Records a worker, and returns the description of its data; empty if it has sent none. */
  String admit(NodeId worker, TrainingMessage.Join join) {
    String itsData = DataDescription.of(join.description(), job);
    if (!itsData.isEmpty()) {
      data.put(worker, itsData);
      jobData = Optional.of(itsData);
    }
    return itsData;
  }

  void remove(NodeId worker) {
    data.remove(worker);
  }
}
