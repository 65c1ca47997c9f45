package io.quorate.replication.parameters.core;

import io.quorate.core.NodeId;
import io.quorate.partitioning.Member;
import io.quorate.partitioning.Partitioner;
import java.util.ArrayList;
import java.util.BitSet;
import java.util.Collections;
import java.util.Comparator;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.TreeMap;
import java.util.TreeSet;
import java.util.stream.IntStream;
import java.util.stream.Stream;

/**
 * Assigns slots to nodes in one term, as a pure state machine. Servers repeatedly report the slots
 * that they have, and receive the plan in reply, so lost messages do not matter.
 *
 * <p>A term begins with the rows of a snapshot. Steps can be taken once the available servers have
 * all slots of the snapshot on their disks, and each slot is at its owner. From then on, an
 * unreachable server loses its slots to others, and returns as a new server. New owners copy a slot
 * only from an owner with complete data, never from one that may have missed a contribution. If no
 * complete copy is left, the job cannot continue in this term, and the rows are reset to the newest
 * checkpoint.
 */
public final class SlotLeaderCore {
  private static final class Server {
    final long ticket;
    long heardNanos;
    RowServerStatus status = RowServerStatus.ASKING;

    /** True if the server has reported its slots under its present ticket. */
    boolean follows;

    /** True if the server joined after the present placement, so it has missed contributions. */
    boolean isLate;

    /** The epoch in which the server became an owner of each slot after the job had begun. */
    final long[] gained;

    /** The epoch in which the server last lost each slot to another owner. */
    final long[] retired;

    Server(long ticket, int slots) {
      this.ticket = ticket;
      this.gained = new long[slots];
      this.retired = new long[slots];
    }

    boolean has(int slot) {
      return status.complete().get(slot) && gained[slot] <= status.epoch();
    }
  }

  /** Time to hear from all live servers before the first placement. */
  private static final long GATHERING_NANOS = 300_000_000;

  /** Silence after which a server is pinged; servers report three times as often. */
  private static final long QUIET_NANOS = 300_000_000;

  /** Higher than all terms that servers knew at the first placement; see {@link #term}. */
  private long term;

  private final ParameterJobSettings job;
  private final int slots;
  private final int copies;
  private final int servers;
  private final int snapshotEvery;
  private final long silenceNanos;
  private final TreeMap<NodeId, Server> known = new TreeMap<>();
  private Optional<SnapshotId> base = Optional.empty();
  private long beganNanos;
  private long lastTicket;

  /** The highest term that servers followed or have snapshots of; used until {@link #hasTerm}. */
  private long highestTerm = -1;

  private boolean hasTerm;

  /** The reasons that nodes reported for the loss of their rows. */
  private final Map<NodeId, String> reasons = new TreeMap<>();

  /** The zones that servers have stated. The copies of a slot are in distinct ones. */
  private final Map<NodeId, String> zones = new TreeMap<>();

  private Optional<Partitioner<NodeId>> placement = Optional.empty();

  /** The owners of each slot, and the encoded placement; cached, since both are needed often. */
  private final List<List<NodeId>> owners = new ArrayList<>();

  private byte[] encoded = {};
  private boolean running;
  private String problem = "";
  private SnapshotId published = SnapshotId.BEGIN;
  private SnapshotId previous = SnapshotId.BEGIN;
  private List<SnapshotId> kept = List.of();

  /** Versions that are being exported, with one entry for each export. */
  private final List<SnapshotId> held = new ArrayList<>();

  /**
   * Creates the leader of {@code term}.
   *
   * @param firstTicket different at each start, since servers still know the tickets of earlier
   *     leaders
   * @param servers the number of servers required before the first step
   */
  public SlotLeaderCore(
      long term,
      long firstTicket,
      ParameterJobSettings job,
      int copies,
      int servers,
      int snapshotEvery,
      long silenceNanos) {
    this.term = term;
    this.lastTicket = firstTicket;
    this.job = job;
    this.slots = job.slots;
    this.copies = copies;
    this.servers = servers;
    this.snapshotEvery = snapshotEvery;
    this.silenceNanos = silenceNanos;
  }

  /**
   * Starts from {@code base}.
   *
   * @param kept the snapshots of all checkpoints
   */
  public void begin(SnapshotId base, List<SnapshotId> kept, long nowNanos) {
    this.base = Optional.of(base);
    this.published = base;
    this.previous = base;
    this.kept = List.copyOf(kept);
    this.beganNanos = nowNanos;
  }

  /** Returns whether the servers have all rows of a checkpoint after {@code snapshot}. */
  public boolean hasRowsAfter(SnapshotId snapshot) {
    return kept.stream().anyMatch(later -> later.compareTo(snapshot) > 0 && isCovered(later));
  }

  /**
   * Starts from an {@code older} snapshot, since the initial rows are lost. Call this only while
   * the leader {@link #lacksRows}.
   */
  public void fallBackTo(SnapshotId older) {
    begin(older, Stream.concat(kept.stream(), Stream.of(older)).distinct().toList(), beganNanos);
    // New tickets make the servers drop any rows that they have loaded for the former snapshot.
    known.clear();
  }

  /** Records that a checkpoint contains {@code snapshot}. */
  public void published(SnapshotId snapshot) {
    previous = published;
    published = snapshot;
  }

  /** The newest snapshot in a checkpoint. */
  public SnapshotId published() {
    return published;
  }

  /** Makes servers keep this version until it is {@linkplain #release released}. */
  public void hold(SnapshotId snapshot) {
    held.add(snapshot);
  }

  public void release(SnapshotId snapshot) {
    held.remove(snapshot);
  }

  public void kept(List<SnapshotId> snapshots) {
    kept = List.copyOf(snapshots);
  }

  /**
   * The term of this leader's snapshots. This is the requested term, unless servers have snapshots
   * of that term or a later one. A second run, or a master restarted with its former term, must not
   * mistake those snapshots for its own.
   */
  public long term() {
    return term;
  }

  /** Returns whether the term is final, so that servers may receive the plan. */
  public boolean hasTerm() {
    return hasTerm;
  }

  public boolean isRunning() {
    return running;
  }

  public String problem() {
    return problem;
  }

  /** The nodes that have slots, or should have some. */
  public Set<NodeId> members() {
    Set<NodeId> members = new TreeSet<>();
    placement.ifPresent(now -> now.members().forEach(member -> members.add(member.node())));
    return members;
  }

  /** The request to a member for its part of a snapshot. */
  public ParameterRequest.Snapshot question(SnapshotId snapshot, NodeId member) {
    Server server = known.get(member);
    return new ParameterRequest.Snapshot(
        snapshot, server == null ? 0 : server.ticket, placement.map(Partitioner::epoch).orElse(0L));
  }

  /** The reason why the job cannot take its first step yet, for messages. */
  public String waitingFor() {
    if (base.isEmpty()) {
      return "the newest checkpoint";
    }
    if (placement.isPresent()) {
      return "nodes " + members() + " to bring back their rows";
    }
    List<NodeId> present = present();
    return present.size() < servers
        ? servers + " nodes with rows, " + present.size() + " are here: " + present
        : "rows of " + base.orElseThrow() + ", which are not all on " + present;
  }

  /** Returns whether enough servers are available, but some initial rows are missing. */
  public boolean lacksRows() {
    return placement.isEmpty()
        && present().size() >= servers
        && base.isPresent()
        && !isCovered(base.get());
  }

  /** Handles the report of a node; returns the plan for it. */
  public SlotAssignmentPlan hello(NodeId from, RowServerStatus status, long nowNanos) {
    if (!status.serves()) {
      return plan(Optional.empty());
    }
    Server server = known.get(from);
    boolean follows =
        hasTerm && server != null && status.term() == term && status.ticket() == server.ticket;
    if (!hasTerm) {
      highestTerm = Math.max(highestTerm, status.term());
      status
          .snapshots()
          .keySet()
          .forEach(snapshot -> highestTerm = Math.max(highestTerm, snapshot.term()));
    }
    if (server != null && server.follows && !follows) {
      // The node has restarted and lost its slots.
      known.remove(from);
      tick(nowNanos);
      server = null;
    }
    if (server == null) {
      server = new Server(++lastTicket, slots);
      server.isLate = running;
      known.put(from, server);
    }
    server.follows = follows;
    if (follows) {
      reasons.remove(from);
    }
    server.heardNanos = nowNanos;
    // The slots from before its removal are obsolete; its snapshots are still valid.
    server.status =
        follows
            ? status
            : new RowServerStatus(
                true,
                status.leaving(),
                term,
                server.ticket,
                0,
                new BitSet(),
                status.snapshots(),
                status.placement());
    tick(nowNanos);
    return plan(Optional.of(server));
  }

  /** Records the zones of servers. Rows move accordingly once they have settled. */
  public void inZones(Map<NodeId, String> stated) {
    zones.putAll(stated);
  }

  /** Servers that have been unreachable for a while, and are not removed yet. */
  public List<NodeId> quiet(long nowNanos) {
    return known.entrySet().stream()
        .filter(entry -> nowNanos - entry.getValue().heardNanos > QUIET_NANOS)
        .map(entry -> entry.getKey())
        .toList();
  }

  /** Removes {@code node} at once, since its process has ended. */
  public void gone(NodeId node, long nowNanos) {
    known.remove(node);
    tick(nowNanos);
  }

  /** Records that {@code node} has lost its rows for {@code reason}. */
  public void gaveUp(NodeId node, String reason, long nowNanos) {
    reasons.put(node, reason);
    gone(node, nowNanos);
  }

  public void tick(long nowNanos) {
    known.values().removeIf(server -> nowNanos - server.heardNanos > silenceNanos);
    if (running) {
      change();
    } else {
      form(nowNanos);
    }
  }

  private void form(long nowNanos) {
    if (base.isEmpty() || nowNanos - beganNanos < GATHERING_NANOS) {
      return;
    }
    List<NodeId> present = present();
    if (present.size() < servers || !isCovered(base.get())) {
      place(Optional.empty());
      return;
    }
    if (!hasTerm) {
      term = Math.max(term, highestTerm + 1);
      hasTerm = true;
    }
    if (!isPlacedOn(present)) {
      place(Optional.of(placementOf(present)));
    }
    running = isSettled();
  }

  private void change() {
    Set<NodeId> dead = members();
    dead.removeAll(known.keySet());
    findLost(dead);
    // A further change would give a slot to nodes that have missed contributions since its copy.
    if (!running || IntStream.range(0, slots).anyMatch(slot -> !isAtAnOwner(slot))) {
      return;
    }
    List<NodeId> present = present();
    if (!dead.isEmpty()) {
      change(
          placement.orElseThrow().members().stream()
              .filter(member -> !dead.contains(member.node()))
              .toList());
    } else if (isSettled() && !present.isEmpty() && !isPlacedOn(present)) {
      change(withZones(present));
    }
  }

  private List<Member<NodeId>> withZones(List<NodeId> nodes) {
    return nodes.stream()
        .map(node -> Member.of(node, node.value()).withZone(zones.getOrDefault(node, "")))
        .toList();
  }

  /** Returns whether the placement has exactly the sorted {@code nodes}, in their zones. */
  private boolean isPlacedOn(List<NodeId> nodes) {
    List<Member<NodeId>> members = placement.map(Partitioner::members).orElse(List.of());
    return placement.isPresent()
        && members.size() == nodes.size()
        && members.stream()
            .allMatch(member ->
                Collections.binarySearch(nodes, member.node()) >= 0
                    && member.zone().equals(zones.getOrDefault(member.node(), "")));
  }

  private void change(List<Member<NodeId>> members) {
    Partitioner<NodeId> before = placement.orElseThrow();
    place(Optional.of(before.withMembers(members).after()));
    known.values().forEach(server -> server.isLate = false);
    for (int s = 0; s < slots; s++) {
      List<NodeId> gaining = new ArrayList<>(owners(s));
      gaining.removeAll(before.ownersOfHash(job.hashOf(s)));
      for (NodeId node : gaining) {
        known.get(node).gained[s] = placement.get().epoch();
      }
      for (NodeId node : before.ownersOfHash(job.hashOf(s))) {
        if (known.containsKey(node) && !owners(s).contains(node)) {
          known.get(node).retired[s] = placement.get().epoch();
        }
      }
    }
  }

  private boolean isAtAnOwner(int slot) {
    return owners(slot).stream().anyMatch(node -> has(node, slot));
  }

  /**
   * Finds the slots without a complete copy. The copy of a former owner counts while one of its
   * successors lives, since that node has all later contributions.
   */
  private void findLost(Set<NodeId> dead) {
    List<Integer> lost = new ArrayList<>();
    for (int s = 0; s < slots; s++) {
      if (!isAtAnOwner(s) && (!hasSuccessor(s) || source(s).isEmpty())) {
        lost.add(s);
      }
    }
    if (!lost.isEmpty()) {
      Map<NodeId, String> stated = new TreeMap<>(reasons);
      stated.keySet().retainAll(dead);
      problem =
          "rows of "
              + lost.size()
              + " of "
              + slots
              + " slots are gone with "
              + dead
              + (stated.isEmpty() ? "" : " " + stated)
              + ": resume from the newest checkpoint with a new master";
      // A term that only serves lookups restores the rows of that checkpoint again.
      base = Optional.of(published);
      running = false;
      known.clear();
    }
  }

  private boolean hasSuccessor(int slot) {
    return owners(slot).stream()
        .map(known::get)
        .anyMatch(server -> server != null && !server.isLate);
  }

  /** The servers that accept rows, by id. */
  public List<NodeId> present() {
    return known.entrySet().stream()
        .filter(entry -> !entry.getValue().status.leaving())
        .map(entry -> entry.getKey())
        .toList();
  }

  private Partitioner<NodeId> placementOf(List<NodeId> present) {
    // The previous placement, so that few rows have to move.
    Optional<Partitioner<NodeId>> former =
        placement.or(() ->
            known.values().stream()
                .map(server -> SlotPlacement.decode(server.status.placement()))
                .flatMap(Optional::stream)
                .max(Comparator.comparingLong(Partitioner::epoch)));
    return SlotPlacement.of(withZones(present), slots, copies, former);
  }

  /** The initial slots that no server has, for each server that would own some of them. */
  public Map<NodeId, BitSet> missingSlots() {
    BitSet covered = coveredSlots(base.orElseThrow());
    Partitioner<NodeId> next = placementOf(present());
    Map<NodeId, BitSet> missing = new TreeMap<>();
    for (int s = covered.nextClearBit(0); s < slots; s = covered.nextClearBit(s + 1)) {
      for (NodeId owner : next.ownersOfHash(job.hashOf(s))) {
        missing.computeIfAbsent(owner, _ -> new BitSet()).set(s);
      }
    }
    return missing;
  }

  private boolean isCovered(SnapshotId snapshot) {
    return snapshot.equals(SnapshotId.BEGIN) || coveredSlots(snapshot).cardinality() == slots;
  }

  private BitSet coveredSlots(SnapshotId snapshot) {
    BitSet all = new BitSet();
    for (Server server : known.values()) {
      all.or(server.status.complete());
      all.or(server.status.snapshots().getOrDefault(snapshot, new BitSet()));
    }
    return all;
  }

  private boolean isSettled() {
    for (int s = 0; s < slots; s++) {
      for (NodeId owner : owners(s)) {
        if (!has(owner, s)) {
          return false;
        }
      }
    }
    return true;
  }

  private void place(Optional<Partitioner<NodeId>> next) {
    placement = next;
    encoded = next.map(Partitioner::encode).orElseGet(() -> new byte[0]);
    owners.clear();
    for (int s = 0; s < slots && next.isPresent(); s++) {
      owners.add(next.get().ownersOfHash(job.hashOf(s)));
    }
  }

  private List<NodeId> owners(int slot) {
    return owners.get(slot);
  }

  private boolean has(NodeId node, int slot) {
    Server server = known.get(node);
    return server != null && server.has(slot);
  }

  /**
   * The node with a complete copy of a slot: an owner, or else the previous owner, which hands it
   * over.
   */
  private Optional<NodeId> source(int slot) {
    Optional<NodeId> owner = owners(slot).stream().filter(node -> has(node, slot)).findFirst();
    return owner
        .or(() ->
            known.keySet().stream()
                .filter(node -> has(node, slot))
                .max(Comparator.comparingLong(node -> known.get(node).retired[slot])))
        .or(() ->
            running
                ? Optional.empty()
                : known.entrySet().stream()
                    .filter(entry -> onDisk(entry.getValue(), slot))
                    .map(entry -> entry.getKey())
                    .findFirst());
  }

  private boolean onDisk(Server server, int slot) {
    return server.status.snapshots().getOrDefault(base.get(), new BitSet()).get(slot);
  }

  private SnapshotId oldestServed() {
    return Stream.concat(held.stream(), Stream.of(previous))
        .min(Comparator.naturalOrder())
        .orElseThrow();
  }

  private SlotAssignmentPlan plan(Optional<Server> asker) {
    BitSet gained = new BitSet();
    for (int s = 0; s < slots && asker.isPresent(); s++) {
      gained.set(s, asker.get().gained[s] > asker.get().status.epoch());
    }
    List<Optional<NodeId>> sources = new ArrayList<>();
    for (int s = 0; s < slots && placement.isPresent(); s++) {
      // A former owner's copy lacks the contributions that a late server has missed.
      boolean waits = asker.filter(server -> server.isLate).isPresent() && !isAtAnOwner(s);
      sources.add(waits ? Optional.empty() : source(s));
    }
    return new SlotAssignmentPlan(
        term,
        asker.map(server -> server.ticket).orElse(0L),
        running,
        placement.isPresent() && isSettled(),
        base.orElse(SnapshotId.BEGIN),
        published,
        oldestServed(),
        kept,
        snapshotEvery,
        problem,
        encoded,
        asker.map(server -> server.status.epoch()).orElse(0L),
        gained,
        sources);
  }
}
