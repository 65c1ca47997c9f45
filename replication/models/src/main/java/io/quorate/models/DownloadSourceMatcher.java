package io.quorate.models;

import io.quorate.core.NodeId;
import io.quorate.models.core.RegistryReplicaState;
import io.quorate.models.core.ReplicaLeaseTable;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.HashMap;
import java.util.HashSet;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.stream.Collectors;

/**
 * Matches replicas that want files with holders in their zone. A holder serves two replicas at a
 * time, so the number of holders triples with each round. Only the first copy of a zone comes from
 * outside. Pure, and not thread-safe.
 */
final class DownloadSourceMatcher {
  private static final int UPLOADS = 2;

  private record Ticket(ReplicaLeaseTable.Lease lease, RegistryReplicaState.Want want) {
    Place place() {
      return new Place(lease.state.zone(), want.files());
    }
  }

  private record Place(String zone, String files) {}

  /**
   * The holder for each running transfer. A member that reads the checkpoints is its own holder.
   */
  private final Map<Ticket, ReplicaLeaseTable.Lease> transfers = new LinkedHashMap<>();

  /** Begins the transfers that have a free holder, and returns their receivers. */
  List<ReplicaLeaseTable.Lease> match(ReplicaLeaseTable leases) {
    transfers
        .keySet()
        .removeIf(ticket ->
            !ticket.lease.isRunning() || !ticket.lease.state.wants().contains(ticket.want));
    List<ReplicaLeaseTable.Lease> running =
        leases.running().stream().filter(lease -> lease.isConnected).toList();
    List<Ticket> waiting =
        running.stream()
            .flatMap(lease -> lease.state.wants().stream().map(want -> new Ticket(lease, want)))
            .filter(ticket -> !transfers.containsKey(ticket))
            .sorted(Comparator.comparing(ticket -> !leases.isMember(ticket.lease.node)))
            .toList();
    Map<ReplicaLeaseTable.Lease, Integer> uploads = new HashMap<>();
    transfers.values().forEach(holder -> uploads.merge(holder, 1, Integer::sum));
    Set<Place> supplied =
        transfers.keySet().stream()
            .map(Ticket::place)
            .collect(Collectors.toCollection(HashSet::new));
    Map<String, List<ReplicaLeaseTable.Lease>> holders = new HashMap<>();
    List<ReplicaLeaseTable.Lease> matched = new ArrayList<>();
    for (Ticket ticket : waiting) {
      List<ReplicaLeaseTable.Lease> all =
          holders.computeIfAbsent(
              ticket.want.files(),
              files ->
                  running.stream().filter(lease -> lease.state.holds().contains(files)).toList());
      choices(ticket, all, supplied.contains(ticket.place()), leases).stream()
          .filter(holder -> uploads.getOrDefault(holder, 0) < UPLOADS)
          .min(
              Comparator.comparing(
                      (ReplicaLeaseTable.Lease holder) -> uploads.getOrDefault(holder, 0))
                  .thenComparing(holder -> leases.isMember(holder.node)))
          .ifPresent(holder -> {
            transfers.put(ticket, holder);
            uploads.merge(holder, 1, Integer::sum);
            supplied.add(ticket.place());
            matched.add(ticket.lease);
          });
    }
    return matched;
  }

  private static List<ReplicaLeaseTable.Lease> choices(
      Ticket ticket,
      List<ReplicaLeaseTable.Lease> holders,
      boolean isZoneSupplied,
      ReplicaLeaseTable leases) {
    List<NodeId> failed = ticket.want.failed();
    // A network may not let replicas reach each other, but they all reach the members.
    List<ReplicaLeaseTable.Lease> untried =
        holders.stream()
            .filter(holder -> holder != ticket.lease && !failed.contains(holder.node))
            .filter(holder -> failed.size() < 2 || leases.isMember(holder.node))
            .toList();
    List<ReplicaLeaseTable.Lease> usable =
        untried.isEmpty()
            ? holders.stream().filter(holder -> holder != ticket.lease).toList()
            : untried;
    List<ReplicaLeaseTable.Lease> near =
        usable.stream()
            .filter(holder -> holder.state.zone().equals(ticket.lease.state.zone()))
            .toList();
    if (!near.isEmpty() || (isZoneSupplied && failed.isEmpty())) {
      return near;
    }
    return leases.isMember(ticket.lease.node) ? List.of(ticket.lease) : usable;
  }

  /** The sources of a replica's running transfers. */
  List<RegistryMessage.Source> of(ReplicaLeaseTable.Lease lease, ReplicaLeaseTable leases) {
    List<RegistryMessage.Source> sources = new ArrayList<>();
    for (RegistryReplicaState.Want want : lease.state.wants()) {
      ReplicaLeaseTable.Lease holder = transfers.get(new Ticket(lease, want));
      if (holder != null) {
        sources.add(
            new RegistryMessage.Source(
                want.ticket(),
                new RegistryMessage.Contact(holder.node, holder.state.address()),
                leases.isMember(holder.node)));
      }
    }
    return sources;
  }
}
