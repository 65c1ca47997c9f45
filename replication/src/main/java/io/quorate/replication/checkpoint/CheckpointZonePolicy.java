package io.quorate.replication.checkpoint;

import io.quorate.core.NodeId;
import io.quorate.core.RefusedException;
import io.quorate.replication.calls.PeerZoneExchange;
import java.util.Collection;
import java.util.Comparator;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.TreeMap;
import java.util.concurrent.CompletableFuture;
import java.util.function.Supplier;
import java.util.stream.Stream;

/**
 * The rules by which the copies of a checkpoint survive the loss of a zone. They apply if this node
 * has a zone and the options ask for at least two copies. Owned by the event loop.
 */
final class CheckpointZonePolicy implements AutoCloseable {
  /** With fewer zones, a save must succeed while the only other zone is lost. */
  private static final int MIN_ZONES = 3;

  private final NodeId self;
  private final Supplier<CheckpointPeerSet> keepers;
  private final PeerZoneExchange zones;

  CheckpointZonePolicy(NodeId self, Supplier<CheckpointPeerSet> keepers, PeerZoneExchange zones) {
    this.self = self;
    this.keepers = keepers;
    this.zones = zones;
  }

  private boolean applies() {
    return zones.isStated() && keepers.get().copies() > 1;
  }

  /** Takes the zones from the list of a cluster. */
  void remember(Map<NodeId, String> listed) {
    zones.remember(listed);
  }

  /** Asks the peers whose zones are unknown. Never fails. */
  CompletableFuture<?> learn() {
    return zones.ask(
        keepers.get().peers().stream()
            .filter(peer -> applies() && zones.of(peer).isEmpty())
            .toList());
  }

  /** Orders {@code nodes} so that each is in the zone with the fewest holders and earlier nodes. */
  List<NodeId> inTurn(Collection<NodeId> nodes, Collection<NodeId> holders) {
    Map<String, Integer> counts = new TreeMap<>();
    Map<NodeId, Integer> ranks = new TreeMap<>();
    Stream.concat(holders.stream(), nodes.stream())
        .forEach(node -> ranks.put(node, counts.merge(zones.of(node).orElse(""), 1, Integer::sum)));
    // At equal rank, the zone of the first holder saves a transfer over a long link.
    Optional<String> home = holders.stream().findFirst().flatMap(zones::of);
    Comparator<NodeId> byRank = Comparator.comparing(ranks::get);
    return nodes.stream()
        .sorted(byRank.thenComparing(node -> !zones.of(node).equals(home)))
        .toList();
  }

  /** Returns whether all {@code holders} are in one zone, and {@code node} is in another. */
  boolean isWidenedBy(NodeId node, Collection<NodeId> holders) {
    List<Optional<String>> held = holders.stream().map(zones::of).distinct().toList();
    return applies()
        && held.size() == 1
        && held.get(0).isPresent()
        && zones.of(node).isPresent()
        && !zones.of(node).equals(held.get(0));
  }

  /** Returns whether one of {@code nodes} is known to be in another zone than this node. */
  boolean isElsewhere(Collection<NodeId> nodes) {
    return applies()
        && nodes.stream()
            .map(zones::of)
            .anyMatch(zone -> zone.isPresent() && !zone.equals(zones.of(self)));
  }

  /** Returns whether a save fails without a copy in another zone. */
  boolean isRequired() {
    return applies()
        && Stream.concat(Stream.of(self), keepers.get().peers().stream())
                .flatMap(node -> zones.of(node).stream())
                .distinct()
                .count()
            >= MIN_ZONES;
  }

  /**
   * Returns whether each saved checkpoint has a copy outside {@code absent}: they form one zone.
   */
  private boolean survives(Collection<NodeId> absent) {
    List<Optional<String>> lost = absent.stream().map(zones::of).distinct().toList();
    return isRequired() && lost.size() == 1 && lost.get(0).isPresent();
  }

  @Override
  public void close() {
    zones.close();
  }

  /** Throws unless this node and {@code answered} include a holder of every checkpoint. */
  void requireWitnesses(Collection<NodeId> answered) {
    CheckpointPeerSet now = keepers.get();
    List<NodeId> absent = now.peers().stream().filter(peer -> !answered.contains(peer)).toList();
    int present = now.peers().size() - absent.size();
    if (present < now.witnesses() && !survives(absent)) {
      throw new RefusedException(
          (present + 1)
              + " nodes answered, "
              + (now.witnesses() + 1)
              + " are needed to know the newest checkpoint");
    }
  }
}
