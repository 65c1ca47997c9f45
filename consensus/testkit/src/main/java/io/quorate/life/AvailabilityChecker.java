package io.quorate.life;

import io.quorate.core.future.FailureInspector;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.random.RandomGenerator;

/** Checks {@link Check#AVAILABILITY}: a stable majority keeps its traffic, and answers it. */
final class AvailabilityChecker<S> {
  private static final long SETTLING_NANOS = 15_000_000_000L;

  /**
   * A simulation run has about a hundred probes, too few to distinguish fewer failures from a rate
   * of 1 %.
   */
  private static final int MIN_FAILURES = 3;

  private final SimulatedSite<S> site;
  private final ActiveFaults<S> faults;
  private final RandomGenerator random;

  /** The last time at which some key may have had no majority. */
  private long unstableNanos;

  private int answered;
  private final List<String> failures = new ArrayList<>();

  AvailabilityChecker(SimulatedSite<S> site, ActiveFaults<S> faults) {
    this.site = site;
    this.faults = faults;
    this.random = site.simulation.random("availability");
  }

  void start() {
    site.simulation.every(Duration.ofSeconds(1), this::examine);
  }

  private boolean isSound(SimulatedMachine<S> machine) {
    return machine.isIntact()
        && !faults.affect(machine)
        && (machine.serves() || machine.uptimeNanos() > SETTLING_NANOS);
  }

  /** With three replicas, every key has a majority only if at most one member is impaired. */
  private boolean isStableSince(long nanos) {
    long impaired = site.members.stream().filter(member -> !isSound(member)).count();
    if (impaired > (site.members.size() < 3 ? 0 : 1)
        || !site.loaded
        || site.life.losses.exceedTolerance()) {
      unstableNanos = site.simulation.nowNanos();
    }
    return unstableNanos < nanos - SETTLING_NANOS && faults.areSteadySince(nanos - SETTLING_NANOS);
  }

  private void examine() {
    long nowNanos = site.simulation.nowNanos();
    List<SimulatedMachine<S>> staying =
        site.members.stream()
            .filter(member -> isSound(member) && !site.leaving.contains(member))
            .toList();
    if (!isStableSince(nowNanos) || staying.isEmpty()) {
      return;
    }
    boolean none = site.members.stream().noneMatch(SimulatedMachine::takesTraffic);
    for (SimulatedMachine<S> machine : staying) {
      if (none || machine.readiness().hasLostTraffic()) {
        site.life.fail(
            Check.AVAILABILITY,
            "a majority has run for 15 s, but "
                + (none ? "no node is ready; " : "")
                + machine
                + " is not ready: "
                + machine.readiness().reason());
      }
    }
    SimulatedMachine<S> asked = SimulatedSite.pick(staying, random);
    // A store that an update adds cannot serve until the other nodes have opened it.
    boolean ahead = site.life.version(asked.id) > site.settledVersion;
    if (asked.takesTraffic() && !ahead && !site.isOverloaded()) {
      probe(asked, nowNanos);
    }
  }

  private void probe(SimulatedMachine<S> asked, long beganNanos) {
    asked
        .call(service -> site.application.probe(service, random).thenRun(() -> {}))
        .whenComplete((done, failure) -> {
          if (isStableSince(beganNanos)
              && asked.serves()
              && !site.leaving.contains(asked)
              && !site.isOverloaded()) {
            answered++;
            site.eventLog.count(failure == null ? "probe succeeded" : "probe failed");
            if (failure != null) {
              failures.add(
                  "at "
                      + beganNanos / 1_000_000_000
                      + " s on "
                      + asked
                      + ": "
                      + FailureInspector.reason(failure));
            }
          }
        });
  }

  void requireAnswers() {
    if (failures.size() >= MIN_FAILURES && 100 * failures.size() > answered) {
      throw Check.AVAILABILITY.violated(
          failures.size()
              + " of "
              + answered
              + " probes failed although a majority had run for 15 s, the first "
              + failures.get(0));
    }
  }
}
