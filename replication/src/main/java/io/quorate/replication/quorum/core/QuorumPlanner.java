package io.quorate.replication.quorum.core;

import io.quorate.core.NodeId;
import io.quorate.replication.quorum.Consistency;
import io.quorate.replication.quorum.QuorumOptions;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.SortedMap;
import java.util.TreeMap;
import java.util.function.Supplier;

/** Plans operations, and caches the few different plans. Owned by the loop. */
public final class QuorumPlanner implements CoordinatorCore.Planner {
  private static final int MAX_KNOWN = 1_024;

  private final Supplier<PlacementTopology> topology;
  private final Supplier<StatedZones> stated;
  private final QuorumSizes sizes;

  /** The configured zones; those of other nodes come from the placement. */
  private final Map<NodeId, String> knownZones;

  private final NodeId self;
  private final Map<Subject, Plan> known = new HashMap<>();

  /** The placement for which the cached plans were made. */
  private PlacementTopology placed;

  private StatedZones learned;
  private Map<NodeId, String> zones;

  /** The last subject and its plan, since the next one is usually the same. */
  private Subject last = new Subject(Consistency.ONE, List.of());

  private Plan lastPlan;

  /** The input of a plan. */
  private record Subject(Consistency level, List<List<NodeId>> sets) {
    /** Compares by identity: comparing names would cost more than the rest of planning. */
    boolean isTheVery(Subject other) {
      return level == other.level
          && sets.size() == 1
          && other.sets.size() == 1
          && sets.get(0) == other.sets.get(0);
    }
  }

  /** Creates plans for the current placement from {@code topology}. */
  public QuorumPlanner(
      Supplier<PlacementTopology> topology,
      Supplier<StatedZones> stated,
      QuorumOptions options,
      NodeId self) {
    this.stated = stated;
    this.topology = topology;
    this.sizes = QuorumSizes.of(options);
    this.knownZones = options.zones();
    this.self = self;
  }

  /** Returns whether there are several zones, and {@code node} may be in that of this node. */
  public boolean isNeighbour(NodeId node) {
    SortedMap<NodeId, String> now = new TreeMap<>(topology.get().zones(knownZones, stated.get()));
    String its = now.getOrDefault(node, "");
    return now.values().stream().distinct().count() > 1
        && (its.equals(now.getOrDefault(self, "")) || its.equals(Plan.UNKNOWN_ZONE));
  }

  @Override
  public Plan plan(Operation operation) {
    PlacementTopology now = topology.get();
    if (now != placed || stated.get() != learned) {
      learned = stated.get();
      known.clear();
      lastPlan = null;
      zones = now.zones(knownZones, learned);
      placed = now;
    }
    Subject subject = new Subject(operation.level, now.quorumSetsOf(operation.key.bytes()));
    if (lastPlan != null && subject.isTheVery(last)) {
      return lastPlan;
    }
    Plan plan = known.get(subject);
    if (plan == null) {
      if (known.size() == MAX_KNOWN) {
        known.clear();
      }
      plan = Plan.of(subject.level, subject.sets, sizes, self, zones);
      known.put(subject, plan);
    }
    last = subject;
    lastPlan = plan;
    return plan;
  }
}
