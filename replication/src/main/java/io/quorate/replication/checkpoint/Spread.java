package io.quorate.replication.checkpoint;

import io.quorate.core.NodeId;
import io.quorate.replication.calls.Zones;
import java.util.Collection;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.stream.Stream;

/**
 * The rules by which the copies of a checkpoint survive the loss of a zone. They apply if this node
 * has a zone and the options ask for at least two copies. Owned by the event loop.
 */
final class Spread implements AutoCloseable {
  /** With fewer zones, a save must succeed while the only other zone is lost. */
  private static final int MIN_ZONES = 3;

  private final NodeId self;
  private final List<NodeId> peers;
  private final Zones zones;
  private final boolean applies;

  Spread(NodeId self, CheckpointOptions options, Zones zones) {
    this.self = self;
    this.peers = options.peers();
    this.zones = zones;
    this.applies = zones.isStated() && options.copies() > 1;
  }

  /** Asks the peers whose zones are unknown. Never fails. */
  CompletableFuture<?> learn() {
    return zones.ask(peers.stream().filter(peer -> applies && zones.of(peer).isEmpty()).toList());
  }

  /** Returns whether one of {@code nodes} is known to be in another zone than this node. */
  boolean isElsewhere(Collection<NodeId> nodes) {
    return applies
        && nodes.stream()
            .map(zones::of)
            .anyMatch(zone -> zone.isPresent() && !zone.equals(zones.of(self)));
  }

  /** Returns whether a save fails without a copy in another zone. */
  boolean isRequired() {
    return applies
        && Stream.concat(Stream.of(self), peers.stream())
                .flatMap(node -> zones.of(node).stream())
                .distinct()
                .count()
            >= MIN_ZONES;
  }

  /**
   * Returns whether each saved checkpoint has a copy outside {@code absent}: they form one zone.
   */
  boolean survives(Collection<NodeId> absent) {
    List<Optional<String>> lost = absent.stream().map(zones::of).distinct().toList();
    return isRequired() && lost.size() == 1 && lost.get(0).isPresent();
  }

  @Override
  public void close() {
    zones.close();
  }
}
