package io.quorate.models.core;

import io.quorate.core.NodeId;
import io.quorate.core.transport.Address;
import java.util.List;
import java.util.Optional;
import java.util.SortedMap;
import java.util.stream.Stream;

/**
 * The state that a replica reports to the driver. An absent text is empty.
 *
 * @param address the replica's address for other nodes
 * @param target its address for callers, while it is ready for them
 * @param holds the versions whose files it has, as {@code NAME/VERSION}
 */
public record RegistryReplicaState(
    String zone,
    Address address,
    String target,
    List<String> holds,
    List<Want> wants,
    SortedMap<String, OfModel> models) {
  /**
   * A request for a source of files.
   *
   * @param ticket is new for each attempt
   * @param failed the sources that have failed lately
   */
  public record Want(long ticket, String files, List<NodeId> failed) {}

  /**
   * The calls with which a replica can try a candidate. The order is sent, and the best is first.
   */
  public enum Calls {
    RECENT,
    EARLIER,
    NONE
  }

  /** One model on the replica. */
  public record OfModel(
      boolean served, String serving, Calls calls, String problem, List<OfTrial> trials) {}

  /** The progress of a version on trial. The order is sent. */
  public enum Stage {
    PENDING,
    LOADED,
    FAILED,
    INCOMPATIBLE;

    public boolean isFailure() {
      return this == FAILED || this == INCOMPATIBLE;
    }
  }

  /**
   * One trial on the replica.
   *
   * @param reason explains a stage that is a failure; in other stages, it quotes a failed call
   * @param active true if the version's code has run in the last seconds
   * @param crashes the earlier processes of this node that ended while that code ran
   */
  public record OfTrial(
      TrialId id,
      Stage stage,
      String reason,
      boolean active,
      TrialTally tally,
      List<Long> crashes) {}

  public Optional<OfModel> model(String name) {
    return Optional.ofNullable(models.get(name));
  }

  public Optional<OfTrial> trial(String name, TrialId id) {
    for (OfTrial trial : model(name).map(OfModel::trials).orElse(List.of())) {
      if (trial.id().equals(id)) {
        return Optional.of(trial);
      }
    }
    return Optional.empty();
  }

  /** The earlier processes of this node that ended while a version on trial was running. */
  List<Long> markedProcesses() {
    List<Long> processes = List.of();
    for (OfModel model : models.values()) {
      for (OfTrial trial : model.trials()) {
        if (!trial.crashes().isEmpty()) {
          processes = Stream.concat(processes.stream(), trial.crashes().stream()).toList();
        }
      }
    }
    return processes;
  }

  /** A replica that does not know the model yet may have to serve it. */
  public boolean mayServe(String name) {
    return model(name).map(OfModel::served).orElse(true);
  }
}
