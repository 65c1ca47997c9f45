package io.quorate.replication.training.core;

import io.quorate.core.NodeId;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.TreeMap;
import java.util.stream.Stream;

/**
 * The requests for a job's next attempt, and the inputs of its present one. Pure and immutable.
 *
 * <p>The arguments of one node are only a request. The request that the {@link RunChangeRule}
 * grants becomes the {@link Decision}, which any node then copies into the {@link JobState}. The
 * two records are separate because nodes of earlier releases refuse any other form of a {@code
 * JobState}.
 *
 * @param nodes have opened the job with a release that reads this record
 * @param requests for later runs; at most one for each node
 */
public record RunRecord(List<NodeId> nodes, List<Request> requests, Optional<Decision> decision) {
  public static final RunRecord NONE = new RunRecord(List.of(), List.of(), Optional.empty());

  /** A request for {@code run}, made while the job was in the attempt {@code after}. */
  public record Request(NodeId node, long run, long after) {}

  /**
   * An attempt that enough nodes have requested.
   *
   * @param starters the nodes that have requested it; empty once the job's state has the attempt
   * @param inputs empty if the attempt continues a run whose inputs were never recorded
   */
  public record Decision(
      long attempt, JobState.Plan plan, List<NodeId> starters, Optional<RunInputs> inputs) {}

  public RunRecord {
    nodes = nodes.stream().distinct().sorted().toList();
    requests = requests.stream().sorted(Comparator.comparing(Request::node)).toList();
  }

  /** {@code node} has opened the job, so any request of its earlier process is void. */
  public RunRecord open(NodeId node) {
    return new RunRecord(
            Stream.concat(nodes.stream(), Stream.of(node)).toList(), requests, decision)
        .withdraw(node);
  }

  public RunRecord withdraw(NodeId node) {
    return new RunRecord(
        nodes, requests.stream().filter(own -> !own.node.equals(node)).toList(), decision);
  }

  /** The nodes {@code gone} have left the cluster. */
  public RunRecord remove(List<NodeId> gone) {
    return new RunRecord(
        nodes.stream().filter(node -> !gone.contains(node)).toList(),
        requests.stream().filter(own -> !gone.contains(own.node)).toList(),
        decision);
  }

  /** {@code node} requests the later run of {@code plan}, and begins it if enough nodes have. */
  public RunRecord request(JobState state, NodeId node, JobState.Plan plan, RunInputs inputs) {
    List<Request> all = new ArrayList<>(withdraw(node).requests);
    all.add(new Request(node, plan.run(), state.attempt()));
    Map<NodeId, RunChangeRule.Request> wanted = new TreeMap<>();
    all.forEach(own -> wanted.put(own.node, new RunChangeRule.Request(own.run, "")));
    List<NodeId> starters =
        RunChangeRule.decide(state, node, new RunChangeRule.Survey(wanted, Set.of(), false))
            .starters();
    RunRecord requested = new RunRecord(nodes, all, decision);
    return starters.isEmpty()
        ? requested
        : requested.grant(state, starters, plan, Optional.of(inputs));
  }

  /** Decides that {@code starters} begin the attempt after {@code state}. */
  public RunRecord grant(
      JobState state, List<NodeId> starters, JobState.Plan plan, Optional<RunInputs> inputs) {
    return new RunRecord(
        nodes,
        requests.stream().filter(own -> own.run > plan.run()).toList(),
        Optional.of(new Decision(state.attempt() + 1, plan, starters, inputs)));
  }

  /** The decision that may still be missing from the job's state. */
  public Optional<Decision> pending() {
    return decision.filter(last -> !last.starters.isEmpty());
  }

  /** The job's state has reached the decided attempt. */
  public RunRecord begun() {
    return new RunRecord(
        nodes,
        requests,
        decision.map(last -> new Decision(last.attempt, last.plan, List.of(), last.inputs)));
  }

  /**
   * The inputs of {@code state}, which a retry keeps. Empty if a node of an earlier release has
   * begun the attempt, or the job was restored from a backup.
   */
  public Optional<RunInputs> inputsOf(JobState state) {
    return decision
        .filter(last ->
            last.attempt <= state.attempt()
                && last.plan.run() == state.plan().run()
                && last.plan.steps() == state.plan().steps())
        .flatMap(Decision::inputs);
  }

  /** Records the preprocessing in {@code fitted}, unless another node was first. */
  public RunRecord fit(JobState state, RunInputs fitted) {
    if (inputsOf(state).flatMap(RunInputs::preprocessing).isPresent()) {
      return this;
    }
    return new RunRecord(
        nodes,
        requests,
        Optional.of(new Decision(state.attempt(), state.plan(), List.of(), Optional.of(fitted))));
  }
}
