package io.quorate.replication.quorum.node;

import io.quorate.core.Environment;
import io.quorate.core.NodeId;
import io.quorate.core.codec.ByteReader;
import io.quorate.core.codec.ByteWriter;
import io.quorate.core.lifecycle.Scope;
import io.quorate.replication.calls.PeerZoneExchange;
import io.quorate.replication.cluster.BackgroundFailureLogger;
import io.quorate.replication.cluster.PeerFactFile;
import io.quorate.replication.quorum.core.StatedZones;
import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.TreeMap;
import java.util.TreeSet;
import java.util.concurrent.CompletableFuture;
import java.util.function.Supplier;

/**
 * Learns the zones of all nodes of the placement, and keeps them in the file {@code zones}: a count
 * (varint), then each node and its zone (texts). Owned by the event loop.
 */
final class PersistentZoneMap {
  private static final long ROUND_NANOS = 1_000_000_000L;

  /** Each answer carries all zones that its sender knows, so a few questions suffice. */
  private static final int QUESTIONS = 16;

  private final Scope scope;
  private final NodeId self;
  private final PeerZoneExchange zones;
  private final PeerFactFile file;
  private final Supplier<List<NodeId>> nodes;

  /** Null after a change. */
  private StatedZones stated;

  private boolean isWritePlanned;
  private boolean asking;
  private int turn;

  /** Begins with the content of the file, {@code kept}. */
  PersistentZoneMap(
      Environment environment,
      Scope scope,
      PeerZoneExchange zones,
      String directory,
      Map<NodeId, String> kept,
      Supplier<List<NodeId>> nodes) {
    this.scope = scope;
    this.self = environment.self();
    this.zones = zones;
    this.file = new PeerFactFile(environment, scope, directory, "zones");
    this.nodes = nodes;
    zones.remember(kept);
    zones.onChange(this::changed);
    if (zones.isStated()) {
      if (kept.containsKey(self) && !zones.of(self).equals(Optional.of(kept.get(self)))) {
        // The others remember the former zone of this node.
        scope.then(zones.ask(nodes.get()), (answers, neverFails) -> changed());
      }
      learn();
      scope.every(ROUND_NANOS, this::learn);
    }
  }

  /** Reads the file in {@code directory}. */
  static CompletableFuture<Map<NodeId, String>> read(
      Environment environment, Scope scope, String directory) {
    return new PeerFactFile(environment, scope, directory, "zones")
        .read(PersistentZoneMap::decode)
        .thenApply(kept -> kept.orElseGet(TreeMap::new));
  }

  private static Map<NodeId, String> decode(ByteReader in) {
    Map<NodeId, String> kept = new TreeMap<>();
    for (int left = in.count(2, "zones"); left > 0; left--) {
      kept.put(NodeId.of(in.text()), in.text());
    }
    return kept;
  }

  /** The same object until the zones or the nodes change. */
  StatedZones stated() {
    if (stated == null) {
      Set<NodeId> unknown = new TreeSet<>(zones.isStated() ? missing() : List.of());
      unknown.removeIf(zones::hasNone);
      stated = new StatedZones(new TreeMap<>(zones.all()), unknown);
    }
    return stated;
  }

  private List<NodeId> missing() {
    return nodes.get().stream().filter(node -> zones.of(node).isEmpty()).toList();
  }

  void placementChanged() {
    stated = null;
    learn();
  }

  private void learn() {
    List<NodeId> missing = new ArrayList<>(zones.isStated() ? missing() : List.of());
    if (asking || missing.isEmpty()) {
      return;
    }
    Collections.rotate(missing, -QUESTIONS * turn++);
    asking = true;
    scope.then(
        zones.ask(missing.subList(0, Math.min(QUESTIONS, missing.size()))),
        (answers, neverFails) -> {
          asking = false;
          stated = null;
        });
  }

  private void changed() {
    stated = null;
    if (!isWritePlanned) {
      isWritePlanned = true;
      scope.execute(this::write);
    }
  }

  private void write() {
    isWritePlanned = false;
    ByteWriter out = new ByteWriter().varint(zones.all().size());
    zones.all().forEach((node, zone) -> out.text(node.value()).text(zone));
    BackgroundFailureLogger.watch(scope, "store zones", file.write(out));
  }
}
