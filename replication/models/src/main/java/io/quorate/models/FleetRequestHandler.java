package io.quorate.models;

import io.quorate.core.NodeId;
import io.quorate.core.RefusedException;
import io.quorate.core.cluster.ListedNode;
import io.quorate.core.transport.Address;
import io.quorate.models.core.RegistryReplicaState;
import io.quorate.models.core.ReplicaLeaseTable;
import io.quorate.models.core.RolloutWave;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.SortedMap;
import java.util.TreeMap;
import java.util.concurrent.CompletableFuture;
import java.util.function.Predicate;
import java.util.stream.Collectors;

/**
 * Answers the replicas and their callers during one term of the driver. A heartbeat is held until
 * there is an update for its replica, so a change reaches all replicas within a round trip. Owned
 * by the scope.
 */
final class FleetRequestHandler {
  /** Limits the heartbeats during a release to 500 a second. */
  private static final long NANOS_PER_REPLICA = 2_000_000L;

  /** The replicas that one caller gets. */
  private static final int SUBSET = 20;

  private static final int CONTACTS = 5;

  private record Held(
      Optional<RegistryMessage.Cursor> cursor, CompletableFuture<RegistryMessage> answer) {}

  private final ModelCatalogCopy copy;
  private final ReplicaLeaseTable leases;
  private final DownloadSourceMatcher sources = new DownloadSourceMatcher();
  private final Map<ReplicaLeaseTable.Lease, Held> held = new LinkedHashMap<>();
  private List<Address> contacts = List.of();

  FleetRequestHandler(ModelCatalogCopy copy, long nowNanos) {
    this.copy = copy;
    this.leases = new ReplicaLeaseTable(nowNanos);
  }

  ReplicaLeaseTable leases() {
    return leases;
  }

  void useMembers(List<ListedNode> members) {
    leases.useMembers(members.stream().map(ListedNode::id).collect(Collectors.toSet()));
    contacts =
        members.stream().flatMap(member -> member.address().stream()).limit(CONTACTS).toList();
  }

  CompletableFuture<RegistryMessage> answer(NodeId from, RegistryMessage request) {
    return switch (request) {
      case RegistryMessage.Heartbeat beat -> hold(from, beat);
      case RegistryMessage.Resolve resolve ->
          CompletableFuture.completedFuture(targets(from, resolve));
      case RegistryMessage.Leave(long process) -> {
        leases.leave(from, process);
        yield CompletableFuture.completedFuture(request);
      }
      case RegistryMessage.Orders _,
          RegistryMessage.Outcomes _,
          RegistryMessage.Stored _,
          RegistryMessage.FindOutcomes _,
          RegistryMessage.Found _,
          RegistryMessage.Redirect _,
          RegistryMessage.ReadCatalog _,
          RegistryMessage.Page _,
          RegistryMessage.ReadManifest _,
          RegistryMessage.ReadChunk _,
          RegistryMessage.Bytes _,
          RegistryMessage.Targets _ ->
          throw new RefusedException(request.getClass().getSimpleName() + " is no request");
    };
  }

  private CompletableFuture<RegistryMessage> hold(NodeId from, RegistryMessage.Heartbeat beat) {
    boolean isNew = leases.find(beat.process()).filter(known -> !known.isLost()).isEmpty();
    ReplicaLeaseTable.Lease lease = leases.renew(from, beat.process(), beat.state());
    Held next = new Held(beat.cursor(), new CompletableFuture<>());
    release(lease, List.of());
    held.put(lease, next);
    if (isNew || isBehind(next)) {
      release(lease, isNew ? contacts : List.of());
    }
    return next.answer;
  }

  private boolean isBehind(Held beat) {
    return beat.cursor.filter(cursor -> !cursor.equals(copy.cursor())).isPresent();
  }

  private void release(ReplicaLeaseTable.Lease lease, List<Address> members) {
    Held beat = held.remove(lease);
    if (beat != null) {
      beat.answer.complete(
          new RegistryMessage.Orders(
              beat.cursor.filter(any -> isBehind(beat)).map(copy::pageAfter),
              sources.of(lease, leases),
              members));
    }
  }

  private void releaseIf(Predicate<ReplicaLeaseTable.Lease> isDue) {
    held.keySet().stream().filter(isDue).toList().forEach(lease -> release(lease, List.of()));
  }

  void onCatalogChanged() {
    releaseIf(lease -> isBehind(held.get(lease)));
  }

  /**
   * Ends leases, begins transfers, and asks for new heartbeats: more often if {@code isReleasing}.
   */
  void tick(long nowNanos, boolean isReleasing) {
    leases.tick(nowNanos);
    long holdNanos =
        isReleasing
            ? Math.min(ReplicaLeaseTable.HOLD_NANOS, held.size() * NANOS_PER_REPLICA)
            : ReplicaLeaseTable.HOLD_NANOS;
    sources.match(leases).forEach(lease -> release(lease, List.of()));
    releaseIf(lease -> nowNanos - lease.heardNanos >= holdNanos);
  }

  /** Chooses by rendezvous hashing, so that callers spread evenly and keep their replicas. */
  private RegistryMessage.Targets targets(NodeId caller, RegistryMessage.Resolve resolve) {
    TreeMap<Double, RegistryMessage.Target> best = new TreeMap<>();
    for (ReplicaLeaseTable.Lease lease : leases.running()) {
      RegistryReplicaState state = lease.state;
      if (!state.target().isEmpty()
          && state.model(resolve.model()).filter(model -> !model.serving().isEmpty()).isPresent()) {
        double distance = state.zone().equals(resolve.zone()) ? 0 : 1;
        best.put(
            distance + RolloutWave.rank(lease.node, caller.value()),
            new RegistryMessage.Target(state.target(), state.zone()));
        if (best.size() > SUBSET) {
          best.pollLastEntry();
        }
      }
    }
    return new RegistryMessage.Targets(leases.isComplete(), List.copyOf(best.values()), contacts);
  }

  /** A model on each replica that serves it, and is in no survey because it is not a member. */
  SortedMap<NodeId, RegistryReplicaState.OfModel> clientsOf(String name) {
    SortedMap<NodeId, RegistryReplicaState.OfModel> clients = new TreeMap<>();
    for (ReplicaLeaseTable.Lease lease : leases.running()) {
      lease
          .state
          .model(name)
          .filter(model -> model.served() && !leases.isMember(lease.node))
          .ifPresent(model -> clients.put(lease.node, model));
    }
    return clients;
  }

  /** Returns whether no replica serves a model, although all have had time to report. */
  boolean isUnserved(String name) {
    return leases.isComplete()
        && leases.hasAllMembers()
        && leases.running().stream().noneMatch(lease -> lease.state.mayServe(name));
  }

  void close() {
    List.copyOf(held.values())
        .forEach(beat ->
            beat.answer.completeExceptionally(
                new RefusedException("this member is no longer the driver")));
    held.clear();
  }
}
