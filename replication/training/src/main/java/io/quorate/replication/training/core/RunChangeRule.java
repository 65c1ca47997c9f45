package io.quorate.replication.training.core;

import io.quorate.core.NodeId;
import io.quorate.core.catalog.Phase;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.stream.Stream;

/**
 * Decides whether the requests of a job's nodes begin its next attempt. Pure.
 *
 * <p>A request takes effect when all running nodes make it. A later run changes no recorded one, so
 * a majority of the participants begins it too, or any nodes once the last run has ended. One node
 * suffices only if it has no other node to agree with.
 */
public final class RunChangeRule {
  /**
   * The next attempt as one node wants it.
   *
   * @param laterRun the requested run; 0 for a change or a retry of the present one
   * @param arguments equal on all nodes that request the same change
   */
  public record Request(long laterRun, String arguments) {}

  /**
   * One node's knowledge of the job's nodes.
   *
   * @param requests includes the node's own
   * @param stopped the participants that are known to be down, or to have left the job
   */
  public record Survey(Map<NodeId, Request> requests, Set<NodeId> stopped, boolean isOnlyMember) {}

  /**
   * The fate of a request.
   *
   * @param starters the nodes that begin the attempt; empty if the request must wait
   * @param blockers the running nodes that do not make the request, if it must wait
   * @param supersededBy the lowest run of the other nodes if all await later ones; otherwise 0
   */
  public record Verdict(List<NodeId> starters, List<NodeId> blockers, long supersededBy) {}

  private RunChangeRule() {}

  /** Decides the request of {@code self} for the attempt after {@code state}. */
  public static Verdict decide(JobState state, NodeId self, Survey survey) {
    Map<NodeId, Request> requests = survey.requests;
    Request own = requests.get(self);
    List<NodeId> participants = state.nodes().participants();
    List<NodeId> running =
        Stream.concat(
                participants.stream().filter(node -> !survey.stopped.contains(node)),
                requests.keySet().stream())
            .distinct()
            .sorted()
            .toList();
    List<NodeId> agreeing =
        running.stream().filter(node -> own.equals(requests.get(node))).toList();
    List<NodeId> others = running.stream().filter(node -> !agreeing.contains(node)).toList();
    boolean isAlone =
        survey.isOnlyMember || (participants.equals(agreeing) && state.nodes().retired().isEmpty());
    boolean overrules =
        own.laterRun > 0
            && (state.phase() != Phase.ACTIVE || agreeing.size() > participants.size() / 2);
    if (state.attempt() == 0
        || ((agreeing.size() > 1 || isAlone) && (others.isEmpty() || overrules))) {
      return new Verdict(agreeing, List.of(), 0);
    }
    long lowest =
        running.stream()
            .filter(node -> !node.equals(self))
            .mapToLong(node -> requests.containsKey(node) ? requests.get(node).laterRun : 0)
            .min()
            .orElse(0);
    return new Verdict(List.of(), others, own.laterRun > 0 && lowest > own.laterRun ? lowest : 0);
  }
}
