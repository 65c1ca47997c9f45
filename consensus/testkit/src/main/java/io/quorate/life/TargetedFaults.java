package io.quorate.life;

import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.random.RandomGenerator;

/**
 * Injects faults at specific moments of the application's work, which a random time would rarely
 * hit.
 */
final class TargetedFaults<S> {
  private static final int CRASHES = 3;
  private static final Duration TIMEOUT = Duration.ofSeconds(5);

  private final SimulatedSite<S> site;
  private final ActiveFaults<S> faults;

  TargetedFaults(SimulatedSite<S> site, ActiveFaults<S> faults) {
    this.site = site;
    this.faults = faults;
  }

  /** Pauses the next holder of a lease, or else the last one. Returns whether there was any. */
  boolean pauseHolder(RandomGenerator random) {
    Optional<SimulatedMachine<S>> holder =
        shortlyAfter(CallbackTracker.Moment.LEASE, random)
            .or(site.callbacks::lastHolder)
            .filter(SimulatedMachine::runs);
    holder.ifPresent(victim -> {
      site.eventLog.tell(victim + " has acquired a lease");
      faults.strike(Step.PAUSE, victim, random.nextLong(13_000, 25_000), random);
    });
    return holder.isPresent();
  }

  /** Returns whether any node was at work. */
  boolean crashAtWork(RandomGenerator random) {
    for (int done = 0; done < CRASHES; done++) {
      boolean delivery =
          site.callbacks.hasSeen(CallbackTracker.Moment.DELIVERY) && random.nextInt(4) > 0;
      Optional<SimulatedMachine<S>> victim =
          shortlyAfter(
              delivery ? CallbackTracker.Moment.DELIVERY : CallbackTracker.Moment.ANSWER, random);
      if (victim.isEmpty()) {
        return done > 0;
      }
      site.eventLog.tell(
          victim.get() + (delivery ? " has received a message" : " has answered a request"));
      faults.strike(Step.CRASH, victim.get(), random.nextLong(500, 2_000), random);
    }
    return true;
  }

  /** Runs until a node reaches {@code moment}, and then for up to a few round trips. */
  private Optional<SimulatedMachine<S>> shortlyAfter(
      CallbackTracker.Moment moment, RandomGenerator random) {
    if (!site.callbacks.hasSeen(moment)) {
      return Optional.empty();
    }
    List<SimulatedMachine<S>> reached = new ArrayList<>();
    site.callbacks.aim(moment, reached::add);
    long endNanos = site.simulation.nowNanos() + TIMEOUT.toNanos();
    site.simulation.runUntil(
        () -> !reached.isEmpty() || site.simulation.nowNanos() > endNanos, TIMEOUT.multipliedBy(2));
    double longestNanos = 1e6 * (5 + 3 * site.plan.roundTripMillis());
    site.simulation.run(
        Duration.ofNanos((long) (longestNanos / Math.pow(100, random.nextDouble()))));
    return reached.stream().findFirst();
  }
}
