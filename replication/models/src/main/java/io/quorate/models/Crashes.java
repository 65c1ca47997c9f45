package io.quorate.models;

import io.quorate.core.NodeId;
import java.util.ArrayList;
import java.util.HashSet;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.SortedSet;
import java.util.TreeSet;

/**
 * Compares the crashes of processes that ran a version with those of all other processes. Pure, and
 * not thread-safe.
 */
final class Crashes {
  /** The crashes per nanosecond that even a healthy replica has: one in 30 days. */
  private static final double USUAL_RATE = 1 / (30 * 86_400e9);

  /** The probability below which a number of crashes is no coincidence. */
  private static final double COINCIDENCE = 1e-3;

  private final String name;
  private final TrialId id;

  // The running time of both groups of processes, which fades as the roster drops old crashes.
  private double exposedNanos;
  private double otherNanos;
  private long lastNanos;

  /**
   * The crashes per nanosecond of the others; is kept while too few others remain to measure it.
   */
  private double otherRate;

  Crashes(String name, TrialId id, Roster roster) {
    this.name = name;
    this.id = id;
    this.lastNanos = roster.nowNanos();
    this.otherNanos =
        (double) roster.running().size() * Math.min(roster.ageNanos(), Roster.MEMORY_NANOS);
  }

  /**
   * The reason to roll the version back; empty if there is none.
   *
   * @param pilots count even if this driver has never heard of them
   * @param fewest the fewest crashes that are a reason
   */
  Optional<String> objection(Roster roster, List<Wave.Pilot> pilots, int fewest) {
    List<Roster.Lease> running = roster.running();
    measure(roster, running);
    // One sick machine says little about a version, unless no other machine has tried it.
    boolean countsRepeats =
        !pilots.isEmpty()
            || running.stream().filter(lease -> lease.state.mayServe(name)).count() <= 1;
    Map<Long, String> causes = new LinkedHashMap<>();
    SortedSet<NodeId> nodes = new TreeSet<>();
    for (Roster.Lease lease : roster.all()) {
      List<Long> ended =
          new ArrayList<>(
              lease.state.trial(name, id).map(ReplicaState.OfTrial::crashes).orElse(List.of()));
      if (lease.hasCrashed() && isExposed(lease)) {
        ended.add(lease.process);
      }
      for (long process : ended) {
        nodes.add(lease.node);
        causes.put(
            process, countsRepeats ? "process " + process : "machine " + lease.state.address());
      }
    }
    for (Wave.Pilot pilot : pilots) {
      if (roster.find(pilot.process()).map(Roster.Lease::hasCrashed).orElse(roster.isComplete())) {
        nodes.add(pilot.node());
        causes.put(pilot.process(), "process " + pilot.process());
      }
    }
    if (causes.size() < fewest) {
      return Optional.empty();
    }
    mergeOutages(roster, causes);
    int count = new HashSet<>(causes.values()).size();
    if (count < fewest
        || probabilityOfAtLeast(count, (USUAL_RATE + otherRate) * exposedNanos) >= COINCIDENCE) {
      return Optional.empty();
    }
    causes
        .keySet()
        .forEach(process -> roster.find(process).ifPresent(lease -> lease.isExplained = true));
    return Optional.of(
        causes.size() + " processes ended while they ran it, such as on " + nodes.first());
  }

  private boolean isExposed(Roster.Lease lease) {
    return lease.state.trial(name, id).filter(ReplicaState.OfTrial::active).isPresent();
  }

  private void measure(Roster roster, List<Roster.Lease> running) {
    double passedNanos = roster.nowNanos() - lastNanos;
    double kept = Math.exp(-passedNanos / Roster.MEMORY_NANOS);
    long exposed = running.stream().filter(this::isExposed).count();
    lastNanos = roster.nowNanos();
    exposedNanos = kept * exposedNanos + exposed * passedNanos;
    otherNanos = kept * otherNanos + (running.size() - exposed) * passedNanos;
    if (2 * exposed <= running.size() && otherNanos > 0) {
      // Crashes at one time, as in an outage of a zone, do not show a steady rate.
      long others =
          roster.all().stream()
              .filter(lease -> lease.hasCrashed() && !lease.isExplained && !isExposed(lease))
              .map(lease -> lease.heardNanos / 1_000_000_000L)
              .distinct()
              .count();
      otherRate = (others + Math.sqrt(others)) / otherNanos;
    }
  }

  /** Counts a zone once if most of its replicas became unreachable together. */
  private static void mergeOutages(Roster roster, Map<Long, String> causes) {
    long togetherNanos = Roster.LEASE_NANOS / 3;
    Set<Long> merged = new HashSet<>();
    for (Roster.Lease first : roster.all()) {
      if (first.fate == Roster.Fate.UNREACHABLE
          && causes.containsKey(first.process)
          && !merged.contains(first.process)) {
        List<Roster.Lease> zone =
            roster.all().stream()
                .filter(
                    lease ->
                        lease.state.zone().equals(first.state.zone())
                            && lease.heardNanos - first.heardNanos >= -togetherNanos)
                .toList();
        List<Long> silent =
            zone.stream()
                .filter(
                    lease ->
                        lease.fate != Roster.Fate.REPLACED
                            && lease.heardNanos - first.heardNanos <= togetherNanos
                            && roster.nowNanos() - lease.heardNanos > togetherNanos / 2)
                .map(lease -> lease.process)
                .toList();
        if (2 * silent.size() > zone.size()) {
          merged.addAll(silent);
          silent.forEach(process -> causes.replace(process, "outage " + first.process));
        }
      }
    }
  }

  /** The upper tail of the Poisson distribution. */
  private static double probabilityOfAtLeast(int count, double expected) {
    double fewer = 0;
    double logTerm = -expected;
    for (int i = 0; i < count; i++) {
      fewer += Math.exp(logTerm);
      logTerm += Math.log(expected / (i + 1));
    }
    return 1 - fewer;
  }
}
