package io.quorate.replication.training.core;

import io.quorate.core.NodeId;
import io.quorate.replication.training.TrainingOptions;
import java.util.Map;
import java.util.Optional;
import java.util.TreeMap;

/** Decides whether a worker may join: its job, its model and its data must match. */
final class Admission {
  private final String job;
  private final int parameters;

  /** The data of each admitted worker that has described its data. All are alike. */
  private final TreeMap<NodeId, String> data = new TreeMap<>();

  Admission(TrainingOptions options, int parameters) {
    this.job = JobDescription.of(options);
    this.parameters = parameters;
  }

  /** The answer to a worker that must not join; empty if it may. */
  Optional<TrainingMessage> refusal(NodeId worker, TrainingMessage.Join join) {
    String itsData = DataDescription.of(join.description(), job);
    if (!join.description().equals(job) && itsData.isEmpty()) {
      String differences = "; differs in " + JobDescription.differences(join.description(), job);
      return rejection(
          worker, "knows another job: " + join.description() + "; expected " + job + differences);
    }
    if (join.parameters() != parameters) {
      return rejection(worker, "has " + join.parameters() + " parameters, expected " + parameters);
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
    }
    return itsData;
  }

  void remove(NodeId worker) {
    data.remove(worker);
  }
}
