package io.quorate.consensus.raft.node;

import io.quorate.consensus.raft.RaftOptions;
import io.quorate.consensus.raft.client.ClientService;
import io.quorate.consensus.raft.client.NodeQueryClient;
import io.quorate.core.Environment;
import io.quorate.core.NodeId;
import io.quorate.core.lifecycle.Scope;
import java.util.Collection;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.SortedSet;
import java.util.TreeSet;

/**
 * Moves the leadership of this node's groups to the {@linkplain RaftOptions#leaderZone preferred
 * zone}. Runs only on nodes outside that zone, and sends nothing while they lead no group. Owned by
 * the host's loop.
 */
final class LeaderZoneMonitor {
  private static final long ROUND_NANOS = 2_000_000_000L;

  /** A group accepts no writes during a transfer, so one that has failed is not repeated soon. */
  private static final long PAUSE_NANOS = 30_000_000_000L;

  private final Scope scope;
  private final String zone;
  private final NodeQueryClient queries;
  private final Collection<RaftDriver<?, ?>> groups;

  /** The groups with an attempt in progress, or with a recent one that has failed. */
  private final Set<String> busy = new TreeSet<>();

  /** Rotates the successors, so that the nodes of the zone share the groups. */
  private int turn;

  private LeaderZoneMonitor(
      Scope scope, Environment environment, String zone, Collection<RaftDriver<?, ?>> groups) {
    this.scope = scope;
    this.zone = zone;
    this.queries = new NodeQueryClient(environment);
    this.groups = groups;
  }

  /** Runs until {@code scope} closes; {@code groups} is a live view of the node's groups. */
  static void start(
      Scope scope,
      Environment environment,
      RaftOptions options,
      Collection<RaftDriver<?, ?>> groups) {
    if (options.leaderZone().isPresent() && !options.leaderZone().equals(environment.zone())) {
      scope.every(
          ROUND_NANOS,
          new LeaderZoneMonitor(scope, environment, options.leaderZone().get(), groups)::round);
    }
  }

  private void round() {
    List<RaftDriver<?, ?>> led =
        groups.stream()
            .filter(group -> group.state().leads() && !busy.contains(group.group()))
            .toList();
    SortedSet<NodeId> voters = new TreeSet<>();
    led.forEach(group -> voters.addAll(group.state().log().configuration().voters()));
    if (!voters.isEmpty()) {
      scope.then(queries.zones(voters), (zones, never) -> led.forEach(group -> move(group, zones)));
    }
  }

  private void move(RaftDriver<?, ?> group, Map<NodeId, String> zones) {
    List<NodeId> candidates =
        group.state().log().configuration().voters().stream()
            .filter(voter -> zone.equals(zones.get(voter)))
            .toList();
    if (candidates.isEmpty() || !group.state().leads() || !busy.add(group.group())) {
      return;
    }
    NodeId successor = candidates.get(Math.floorMod(turn++, candidates.size()));
    scope.then(
        queries.canSucceed(ClientService.idOf(group.group()), successor),
        (able, never) -> {
          if (able) {
            group
                .calls()
                .transfer(
                    Optional.of(successor),
                    moved ->
                        scope.later(moved ? 0 : PAUSE_NANOS, () -> busy.remove(group.group())));
          } else {
            busy.remove(group.group());
          }
        });
  }
}
