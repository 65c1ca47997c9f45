package io.quorate.replication.quorum.node;

import io.quorate.core.NodeId;
import io.quorate.core.future.FailureInspector;
import io.quorate.core.lifecycle.Scope;
import io.quorate.partitioning.Member;
import io.quorate.replication.calls.PeerZoneExchange;
import io.quorate.replication.quorum.Placement;
import io.quorate.replication.quorum.PlacementChange;
import io.quorate.replication.quorum.PlacementState;
import io.quorate.replication.quorum.core.PartitionerBackedPlacement;
import java.util.Collections;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.OptionalLong;
import java.util.function.Supplier;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Compares the placement with the zones that the nodes state, on the first node of the placement.
 * Moves the keys if the placement can follow the zones, and otherwise warns if the loss of one zone
 * would make keys unavailable. Owned by the event loop.
 */
final class ZonePlacementMonitor {
  private static final Logger log = LoggerFactory.getLogger(ZonePlacementMonitor.class);
  private static final long INTERVAL_NANOS = 30_000_000_000L;

  /** With fewer zones, no placement survives the loss of each. */
  private static final int MIN_ZONES = 3;

  private final Scope scope;
  private final NodeId self;
  private final PeerZoneExchange zones;
  private final Supplier<PlacementState> state;

  /** Empty if the placement is fixed. */
  private final Optional<PlacementChangeHandler> changes;

  /** The placement and the zones of the last search for exposed keys. */
  private List<Object> examined = List.of();

  /** The state from which this node last began a move, and the target of that move. */
  private long movedEpoch;

  private Optional<Placement> movedTo = Optional.empty();

  ZonePlacementMonitor(
      Scope scope,
      NodeId self,
      PeerZoneExchange zones,
      Supplier<PlacementState> state,
      Optional<PlacementChangeHandler> changes) {
    this.scope = scope;
    this.self = self;
    this.zones = zones;
    this.state = state;
    this.changes = changes;
  }

  void begin() {
    if (zones.isStated()) {
      scope.every(INTERVAL_NANOS, this::compare);
    }
  }

  /**
   * Returns {@code placement} with the stated zones. It stays the same while the zone of a member
   * is unknown, so that keys move only once. It also stays the same if it has zones of another
   * kind, such as racks within a stated region.
   */
  static Placement inZones(Placement placement, Map<NodeId, String> stated) {
    if (!(placement instanceof PartitionerBackedPlacement parts)) {
      return placement;
    }
    List<Member<NodeId>> before = parts.partitioner().members();
    List<Member<NodeId>> after =
        before.stream()
            .map(member -> member.withZone(stated.getOrDefault(member.node(), member.zone())))
            .toList();
    // A single zone, as in one data centre, is no reason to move keys.
    boolean begins =
        before.stream().allMatch(member -> member.zone().isEmpty())
            && stated.values().stream().distinct().count() > 1;
    boolean follows =
        begins || before.stream().anyMatch(its -> its.zone().equals(stated.get(its.node())));
    if (!follows || after.equals(before) || after.stream().anyMatch(m -> m.zone().isEmpty())) {
      return placement;
    }
    return parts.derive(parts.partitioner().withMembers(after).after());
  }

  private void compare() {
    PlacementState now = state.get();
    if (!now.isMoving() && now.nodes().get(0).equals(self)) {
      scope.then(
          zones.ask(now.nodes()),
          (stated, neverFails) -> {
            if (stated.size() == now.nodes().size() && state.get().epoch() == now.epoch()) {
              follow(now, stated);
            }
          });
    }
  }

  private void follow(PlacementState now, Map<NodeId, String> stated) {
    Placement next = changes.isEmpty() ? now.current() : inZones(now.current(), stated);
    // A later epoch with the same target means that an operator has cancelled the move.
    if (next == now.current() || movedTo.equals(Optional.of(next)) && now.epoch() > movedEpoch) {
      warnIfExposed(now.current(), stated);
      return;
    }
    movedEpoch = now.epoch();
    movedTo = Optional.of(next);
    log.info("spreading replicas over zones zones={}", stated);
    scope.then(
        changes.get().change(OptionalLong.of(now.epoch()), PlacementChange.to(next), any -> {}),
        (settled, failure) -> {
          if (failure != null) {
            log.warn(
                "replicas not spread over zones yet reason={}",
                FailureInspector.cause(failure).getMessage());
          }
        });
  }

  private void warnIfExposed(Placement placement, Map<NodeId, String> stated) {
    List<Object> subject = List.of(placement, stated);
    if (stated.values().stream().distinct().count() < MIN_ZONES || subject.equals(examined)) {
      return;
    }
    examined = subject;
    for (List<NodeId> set : placement.sets()) {
      List<String> its = set.stream().map(stated::get).toList();
      for (String zone : its) {
        if (set.size() >= MIN_ZONES && 2 * Collections.frequency(its, zone) >= set.size()) {
          log.warn(
              "keys are unavailable if one zone is lost; use a partitioner whose members have these"
                  + " zones, or open the store with a PlacementRegister zone={} replicas={}",
              zone,
              set);
          return;
        }
      }
    }
  }
}
