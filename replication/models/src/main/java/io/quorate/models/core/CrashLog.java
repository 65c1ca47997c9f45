package io.quorate.models.core;

import io.quorate.core.NodeId;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.HashSet;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import java.util.OptionalLong;
import java.util.Set;
import java.util.function.Predicate;

/**
 * Groups the processes that have ended without an orderly stop into events, and charges each event
 * to at most one trial. Processes that end together share a cause, such as a lost machine. Pure,
 * and not thread-safe.
 */
public final class CrashLog {
  /** The last heartbeats of processes that end together differ by less than this time. */
  private static final long TOGETHER_NANOS = ReplicaLeaseTable.HOLD_NANOS + 1_000_000_000L;

  /**
   * A process that has ended.
   *
   * @param machine the host name or address of its machine
   * @param state its last report; empty if this driver has received none
   */
  record End(NodeId node, long process, String machine, Optional<RegistryReplicaState> state) {}

  /** The trial of one model. */
  record Suspect(String name, TrialId trial) {}

  /** The wall-clock time that orders a trial, and the last time at which it was running. */
  private record Age(long beganMillis, long seenNanos) {}

  /** Ends that share a moment. */
  public static final class Event {
    final List<End> ends = new ArrayList<>();

    /** The first of the last heartbeats; empty for ends that this driver has not seen. */
    private final OptionalLong nanos;

    private final long noticedNanos;
    private Optional<Suspect> suspect = Optional.empty();

    private Event(OptionalLong nanos, long noticedNanos) {
      this.nanos = nanos;
      this.noticedNanos = noticedNanos;
    }

    boolean isChargedTo(Suspect trial) {
      return suspect.equals(Optional.of(trial));
    }

    long ageNanos(ReplicaLeaseTable leases) {
      return leases.nowNanos() - noticedNanos;
    }

    /** Drops the processes that have returned, since only their connection was interrupted. */
    void dropReturned(ReplicaLeaseTable leases) {
      ends.removeIf(end -> isRunning(leases, end.process));
    }

    /** Returns whether the process was running at this event; false if the time is unknown. */
    boolean fallsWithin(ReplicaLeaseTable.Lease lease) {
      return nanos.isPresent()
          && lease.beganNanos - nanos.getAsLong() <= 0
          && nanos.getAsLong() - lease.heardNanos <= TOGETHER_NANOS;
    }

    /** A process that began after an event has not ended by the same cause. */
    private boolean covers(ReplicaLeaseTable.Lease lease) {
      return nanos.isPresent()
          && Math.abs(lease.heardNanos - nanos.getAsLong()) <= TOGETHER_NANOS
          && lease.beganNanos - nanos.getAsLong() <= 0;
    }
  }

  private final List<Event> events = new ArrayList<>();

  /** The processes that belong to an event, or did so while a replica still reports them. */
  private final Set<Long> recorded = new HashSet<>();

  /** The trials that are running or have just ended. Their crashes are noticed seconds later. */
  private final Map<Suspect, Age> suspects = new LinkedHashMap<>();

  /** The events that are charged to {@code suspect}; for an empty one, those charged to none. */
  List<Event> eventsOf(Optional<Suspect> suspect) {
    return events.stream().filter(event -> event.suspect.equals(suspect)).toList();
  }

  /** Records new ends, and drops old ones. */
  public void update(ReplicaLeaseTable leases, List<ModelEntry> entries) {
    updateSuspects(entries, leases.nowNanos());
    Set<Long> reported = new HashSet<>();
    for (ReplicaLeaseTable.Lease lease : leases.all()) {
      if (lease.hasEnded() && reported.add(lease.process) && recorded.add(lease.process)) {
        Event event =
            find(each -> each.covers(lease), OptionalLong.of(lease.heardNanos), leases.nowNanos());
        add(event, lease, lease.process, RegistryReplicaState.OfTrial::active);
      }
    }
    for (ReplicaLeaseTable.Lease lease : leases.all()) {
      for (long process : lease.state.markedProcesses()) {
        reported.add(process);
        recordMark(leases, lease, process);
      }
    }
    entries.forEach(entry -> recordPilots(leases, entry, reported));
    recorded.retainAll(reported);
    events.forEach(event -> event.dropReturned(leases));
    events.removeIf(
        event -> event.ends.isEmpty() || event.ageNanos(leases) > ReplicaLeaseTable.MEMORY_NANOS);
  }

  /** A release that is under way is younger than any split or probation. */
  private void updateSuspects(List<ModelEntry> entries, long nowNanos) {
    for (ModelEntry entry : entries) {
      for (TrialId trial : entry.trials().keySet()) {
        boolean isUnderWay =
            !entry.isMain(trial.version()) && !entry.release().orElseThrow().isSettled();
        long beganMillis = isUnderWay ? Long.MAX_VALUE : entry.releasedMillis();
        suspects.put(new Suspect(entry.name(), trial), new Age(beganMillis, nowNanos));
      }
    }
    suspects.values().removeIf(age -> nowNanos - age.seenNanos > ReplicaLeaseTable.MEMORY_NANOS);
  }

  /** A mark on disk is exact, while a process can end before it has reported its activity. */
  private void recordMark(ReplicaLeaseTable leases, ReplicaLeaseTable.Lease lease, long process) {
    Predicate<RegistryReplicaState.OfTrial> isMarked = trial -> trial.crashes().contains(process);
    if (recorded.add(process)) {
      // Marks have no time, so those of different nodes are assumed to share their moment.
      Event event =
          find(
              each ->
                  each.nanos.isEmpty()
                      && each.ends.stream().noneMatch(end -> end.node.equals(lease.node)),
              OptionalLong.empty(),
              leases.nowNanos());
      add(event, lease, process, isMarked);
    } else {
      events.stream()
          .filter(event -> event.ends.stream().anyMatch(end -> end.process == process))
          .forEach(event -> charge(event, lease, isMarked));
    }
  }

  /** Pilots try a candidate one after another, so the loss of each is an event of its own. */
  private void recordPilots(ReplicaLeaseTable leases, ModelEntry entry, Set<Long> reported) {
    for (RolloutWave.Pilot pilot :
        entry.release().map(now -> now.wave().pilots()).orElse(List.of())) {
      Optional<Suspect> suspect = entry.candidateTrial().map(id -> new Suspect(entry.name(), id));
      if (leases
          .find(pilot.process())
          .map(ReplicaLeaseTable.Lease::isLost)
          .orElse(leases.isComplete())) {
        reported.add(pilot.process());
        if (recorded.add(pilot.process())) {
          Event event = find(any -> false, OptionalLong.empty(), leases.nowNanos());
          event.ends.add(
              new End(pilot.node(), pilot.process(), pilot.node().value(), Optional.empty()));
        }
        events.stream()
            .filter(event -> event.suspect.isEmpty())
            .filter(event -> event.ends.stream().anyMatch(end -> end.process == pilot.process()))
            .forEach(event -> event.suspect = suspect);
      }
    }
  }

  private Event find(Predicate<Event> fits, OptionalLong nanos, long nowNanos) {
    Optional<Event> known = events.stream().filter(fits).findFirst();
    if (known.isEmpty()) {
      events.add(new Event(nanos, nowNanos));
    }
    return known.orElse(events.get(events.size() - 1));
  }

  private void add(
      Event event,
      ReplicaLeaseTable.Lease lease,
      long process,
      Predicate<RegistryReplicaState.OfTrial> wasRunning) {
    Optional<RegistryReplicaState> state =
        Optional.of(lease.state).filter(any -> lease.process == process);
    event.ends.add(new End(lease.node, process, lease.state.address().host(), state));
    charge(event, lease, wasRunning);
  }

  /** Charges the youngest trial that was running in any process of the event. */
  private void charge(
      Event event,
      ReplicaLeaseTable.Lease lease,
      Predicate<RegistryReplicaState.OfTrial> wasRunning) {
    event.suspect =
        suspects.keySet().stream()
            .filter(each ->
                event.isChargedTo(each)
                    || lease.state.trial(each.name, each.trial).filter(wasRunning).isPresent())
            .max(
                Comparator.comparingLong(
                    each -> Objects.requireNonNull(suspects.get(each)).beganMillis));
  }

  private static boolean isRunning(ReplicaLeaseTable leases, long process) {
    return leases.find(process).filter(ReplicaLeaseTable.Lease::isRunning).isPresent();
  }
}
