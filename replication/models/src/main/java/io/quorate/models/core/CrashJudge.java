package io.quorate.models.core;

import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import java.util.function.Predicate;
import java.util.stream.Collectors;

/**
 * Decides whether a version has more crash events than its fleet would have anyway, by a Poisson
 * test. Two outages of most replicas suffice if a stable version can take over. Pure, and not
 * thread-safe.
 *
 * <p>The test covers the events of the last ten minutes. It expects four events an hour in any
 * fleet, plus the rate of the replicas that did not run the version. So two events suffice in a
 * version's first 40 s, and five are needed after ten minutes. From then on, the limit of one in
 * 1,000 shrinks with the square of the trial's age, which bounds the errors of a split that stays
 * for weeks.
 *
 * <p>An outage is an event that ends most of at least three replicas, and counts for an hour. A
 * longer window would count an autoscaler that stops processes abruptly. A new driver begins this
 * count again.
 */
public final class CrashJudge {
  /** The events per nanosecond of a healthy fleet, as on spot instances: four in an hour. */
  private static final double FLEET_RATE = 4 / 3_600e9;

  /** The further events per nanosecond of each replica: one in 30 days. */
  private static final double REPLICA_RATE = 1 / (30 * 86_400e9);

  /** The probability below which a number of events is no coincidence, early in a trial. */
  private static final double COINCIDENCE = 1e-3;

  /** In a smaller fleet, most of the replicas may be a single machine. */
  private static final int SMALLEST_FLEET = 3;

  /**
   * The time for which an event that has ended most replicas counts. Callers retry a fatal input
   * within an hour, whereas an autoscaler rarely halves a fleet twice. The two further minutes
   * cover an hourly job.
   */
  private static final long OUTAGE_MEMORY_NANOS = 62 * 60_000_000_000L;

  /** The events with several ends, and the machine of each replica just before the event. */
  private final Map<CrashLog.Event, List<String>> fleets = new LinkedHashMap<>();

  private final CrashLog.Suspect suspect;
  private final long beganNanos;
  private long lastNanos;

  // These cover the time for which the log keeps events.
  private double expectedEvents;
  private double otherNanos;

  /**
   * The events per nanosecond of each other replica; is kept while too few remain to measure it.
   */
  private double otherRate;

  CrashJudge(String name, TrialId id, ReplicaLeaseTable leases) {
    this.suspect = new CrashLog.Suspect(name, id);
    this.beganNanos = leases.nowNanos();
    this.lastNanos = beganNanos;
    this.otherNanos =
        (double) leases.running().size()
            * Math.min(leases.ageNanos(), ReplicaLeaseTable.MEMORY_NANOS);
  }

  /** The fewest events that are a reason. Without a stable version, a mistake is an outage. */
  public static int fewestEvents(TrialId trial) {
    return trial.stable().isEmpty() ? 3 : 2;
  }

  /**
   * The reason to roll the version back; empty if there is none.
   *
   * @param isInWaves true while only chosen replicas may load the version
   */
  public Optional<String> objection(ReplicaLeaseTable leases, CrashLog log, boolean isInWaves) {
    measure(leases, log);
    List<CrashLog.Event> events = log.eventsOf(Optional.of(suspect));
    List<CrashLog.Event> outages = outages(events, leases);
    Predicate<String> hasOthers = machine -> servesElsewhere(leases, machine);
    if (!suspect.trial().stable().isEmpty()
        && causes(outages, hasOthers.or(machine -> servedElsewhere(outages, machine))) >= 2) {
      return Optional.of(describe(outages));
    }
    long causes = isInWaves ? events.size() : causes(events, hasOthers);
    // A trial may last for weeks. The limit shrinks, so that the errors of all windows stay
    // bounded.
    double windows =
        Math.max(1, (double) (leases.nowNanos() - beganNanos) / ReplicaLeaseTable.MEMORY_NANOS);
    if (causes < (isInWaves ? 2 : fewestEvents(suspect.trial()))
        || probabilityOfAtLeast(causes, expectedEvents) >= COINCIDENCE / windows / windows) {
      return Optional.empty();
    }
    return Optional.of(describe(events));
  }

  private static String describe(List<CrashLog.Event> events) {
    return events.stream().mapToInt(event -> event.ends.size()).sum()
        + " processes ended while they ran it, such as on "
        + events.get(0).ends.get(0).node();
  }

  /** The events that have each ended most of the model's replicas. */
  private List<CrashLog.Event> outages(List<CrashLog.Event> recent, ReplicaLeaseTable leases) {
    recent.stream()
        .filter(event -> event.ends.size() > 1)
        .forEach(event -> fleets.computeIfAbsent(event, first -> machines(event, leases)));
    // A partition can outlast the log's memory of its event.
    fleets.keySet().forEach(event -> event.dropReturned(leases));
    fleets
        .keySet()
        .removeIf(
            event -> !event.isChargedTo(suspect) || event.ageNanos(leases) > OUTAGE_MEMORY_NANOS);
    return fleets.entrySet().stream()
        .filter(fleet -> fleet.getValue().size() >= SMALLEST_FLEET)
        .filter(fleet -> 2 * endedReplicas(fleet.getKey()) > fleet.getValue().size())
        .map(Map.Entry::getKey)
        .toList();
  }

  private List<String> machines(CrashLog.Event event, ReplicaLeaseTable leases) {
    return leases.all().stream()
        .filter(lease -> event.fallsWithin(lease) && lease.state.mayServe(suspect.name()))
        .map(lease -> lease.state.address().host())
        .toList();
  }

  /** An outage counts for an hour, during which the replicas of other machines may stop. */
  private boolean servedElsewhere(List<CrashLog.Event> outages, String machine) {
    return outages.stream()
        .flatMap(outage -> Objects.requireNonNull(fleets.get(outage)).stream())
        .anyMatch(other -> !other.equals(machine));
  }

  private long endedReplicas(CrashLog.Event event) {
    return event.ends.stream()
        .flatMap(end -> end.state().stream())
        .filter(state -> state.mayServe(suspect.name()))
        .count();
  }

  /**
   * A machine that has most of the events to itself is one cause, unless it is the only machine.
   */
  private long causes(List<CrashLog.Event> events, Predicate<String> hasOtherMachines) {
    Map<List<String>, Long> byMachines =
        events.stream()
            .collect(
                Collectors.groupingBy(
                    event -> event.ends.stream().map(CrashLog.End::machine).distinct().toList(),
                    Collectors.counting()));
    for (Map.Entry<List<String>, Long> group : byMachines.entrySet()) {
      if (group.getKey().size() == 1
          && 2 * group.getValue() > events.size()
          && hasOtherMachines.test(group.getKey().get(0))) {
        return events.size() - group.getValue() + 1;
      }
    }
    return events.size();
  }

  private boolean servesElsewhere(ReplicaLeaseTable leases, String machine) {
    return leases.running().stream()
        .filter(lease -> lease.state.mayServe(suspect.name()))
        .anyMatch(lease -> !lease.state.address().host().equals(machine));
  }

  private void measure(ReplicaLeaseTable leases, CrashLog log) {
    List<ReplicaLeaseTable.Lease> running = leases.running();
    long exposed = running.stream().filter(this::isExposed).count();
    double passedNanos = leases.nowNanos() - lastNanos;
    double kept = Math.exp(-passedNanos / ReplicaLeaseTable.MEMORY_NANOS);
    lastNanos = leases.nowNanos();
    otherNanos = kept * otherNanos + (running.size() - exposed) * passedNanos;
    if (2 * exposed <= running.size() && otherNanos > 0) {
      int others = log.eventsOf(Optional.empty()).size();
      otherRate = (others + Math.sqrt(others)) / otherNanos;
    }
    expectedEvents *= lastNanos - beganNanos > ReplicaLeaseTable.MEMORY_NANOS ? kept : 1;
    if (exposed > 0) {
      double rate = FLEET_RATE / running.size() + REPLICA_RATE + otherRate;
      expectedEvents += rate * exposed * passedNanos;
    }
  }

  private boolean isExposed(ReplicaLeaseTable.Lease lease) {
    return lease
        .state
        .trial(suspect.name(), suspect.trial())
        .filter(RegistryReplicaState.OfTrial::active)
        .isPresent();
  }

  /** The upper tail of the Poisson distribution. */
  private static double probabilityOfAtLeast(long count, double expected) {
    double fewer = 0;
    double logTerm = -expected;
    for (int i = 0; i < count; i++) {
      fewer += Math.exp(logTerm);
      logTerm += Math.log(expected / (i + 1));
    }
    return 1 - fewer;
  }
}
