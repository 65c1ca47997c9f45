package io.quorate.models;

import io.quorate.core.NodeId;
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
final class Sources {
  private static final int UPLOADS = 2;

  private record Ticket(Roster.Lease lease, ReplicaState.Want want) {
    Place place() {
      return new Place(lease.state.zone(), want.files());
    }
  }

  private record Place(String zone, String files) {}

  /**
   * The holder for each running transfer. A member that reads the checkpoints is its own holder.
   */
  private final Map<Ticket, Roster.Lease> transfers = new LinkedHashMap<>();

  /** Begins the transfers that have a free holder, and returns their receivers. */
  List<Roster.Lease> match(Roster roster) {
    transfers
        .keySet()
        .removeIf(
            ticket ->
                !ticket.lease.isRunning() || !ticket.lease.state.wants().contains(ticket.want));
    List<Roster.Lease> running =
        roster.running().stream().filter(lease -> lease.isConnected).toList();
    List<Ticket> waiting =
        running.stream()
            .flatMap(lease -> lease.state.wants().stream().map(want -> new Ticket(lease, want)))
            .filter(ticket -> !transfers.containsKey(ticket))
            .sorted(Comparator.comparing(ticket -> !roster.isMember(ticket.lease.node)))
            .toList();
    Map<Roster.Lease, Integer> uploads = new HashMap<>();
    transfers.values().forEach(holder -> uploads.merge(holder, 1, Integer::sum));
    Set<Place> supplied =
        transfers.keySet().stream()
            .map(Ticket::place)
            .collect(Collectors.toCollection(HashSet::new));
    Map<String, List<Roster.Lease>> holders = new HashMap<>();
    List<Roster.Lease> matched = new ArrayList<>();
    for (Ticket ticket : waiting) {
      List<Roster.Lease> all =
          holders.computeIfAbsent(
              ticket.want.files(),
              files ->
                  running.stream().filter(lease -> lease.state.holds().contains(files)).toList());
      choices(ticket, all, supplied.contains(ticket.place()), roster).stream()
          .filter(holder -> uploads.getOrDefault(holder, 0) < UPLOADS)
          .min(
              Comparator.comparing((Roster.Lease holder) -> uploads.getOrDefault(holder, 0))
                  .thenComparing(holder -> roster.isMember(holder.node)))
          .ifPresent(
              holder -> {
                transfers.put(ticket, holder);
                uploads.merge(holder, 1, Integer::sum);
                supplied.add(ticket.place());
                matched.add(ticket.lease);
              });
    }
    return matched;
  }

  private static List<Roster.Lease> choices(
      Ticket ticket, List<Roster.Lease> holders, boolean isZoneSupplied, Roster roster) {
    List<NodeId> failed = ticket.want.failed();
    // A network may not let replicas reach each other, but they all reach the members.
    List<Roster.Lease> untried =
        holders.stream()
            .filter(holder -> holder != ticket.lease && !failed.contains(holder.node))
            .filter(holder -> failed.size() < 2 || roster.isMember(holder.node))
            .toList();
    List<Roster.Lease> usable =
        untried.isEmpty()
            ? holders.stream().filter(holder -> holder != ticket.lease).toList()
            : untried;
    List<Roster.Lease> near =
        usable.stream()
            .filter(holder -> holder.state.zone().equals(ticket.lease.state.zone()))
            .toList();
    if (!near.isEmpty() || (isZoneSupplied && failed.isEmpty())) {
      return near;
    }
    return roster.isMember(ticket.lease.node) ? List.of(ticket.lease) : usable;
  }

  /** The sources of a replica's running transfers. */
  List<Message.Source> of(Roster.Lease lease, Roster roster) {
    List<Message.Source> sources = new ArrayList<>();
    for (ReplicaState.Want want : lease.state.wants()) {
      Roster.Lease holder = transfers.get(new Ticket(lease, want));
      if (holder != null) {
        sources.add(
            new Message.Source(
                want.ticket(),
                new Message.Contact(holder.node, holder.state.address()),
                roster.isMember(holder.node)));
      }
    }
    return sources;
  }
}
