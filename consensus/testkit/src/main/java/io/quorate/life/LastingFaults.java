package io.quorate.life;

import io.quorate.core.sim.SimNetwork;
import java.time.Duration;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.random.RandomGenerator;

/**
 * Injects adverse conditions that persist during the operator's next commands. Each method returns
 * whether its condition applies.
 */
final class LastingFaults<S> {
  /** Little data on slow links stands for much data on fast ones: a full copy takes 24 s. */
  private static final int LARGE_BYTES = 30_000_000;

  private static final long SLOW_BITS_PER_SECOND = 10_000_000;
  private static final long FAST_BITS_PER_SECOND = 100_000_000_000L;
  private static final int FREE_BYTES = 6 << 20;
  private static final Duration HANG = Duration.ofMinutes(1);

  private final SimulatedSite<S> site;
  private final ActiveFaults<S> faults;

  LastingFaults(SimulatedSite<S> site, ActiveFaults<S> faults) {
    this.site = site;
    this.faults = faults;
  }

  boolean largeData(RandomGenerator random) {
    long bytes = grow(LARGE_BYTES, random);
    if (bytes == 0) {
      return false;
    }
    site.eventLog.tell(
        "the service has stored " + bytes / 1_000 + " kB, and the links have 10 Mbit/s");
    SimNetwork network = site.simulation.network().bandwidth(SLOW_BITS_PER_SECOND);
    faults.hold(Step.LARGE_DATA, List.of(), () -> network.bandwidth(FAST_BITS_PER_SECOND));
    // Availability is judged only in a cluster that has been stable for this long.
    site.run(15_000);
    return true;
  }

  boolean fillDisks(RandomGenerator random) {
    if (grow(1, random) == 0) {
      return false;
    }
    List<SimulatedMachine<S>> victims = site.living();
    victims.forEach(victim -> victim.node.disk().freeBytes(FREE_BYTES));
    faults.hold(
        Step.FULL_DISK,
        victims,
        () -> victims.forEach(victim -> victim.node.disk().restoreCapacity()));
    long bytes = grow(3L * FREE_BYTES, random);
    site.eventLog.tell(
        "the service has filled the disks of " + victims + " with " + bytes / 1_000 + " kB");
    return true;
  }

  /** Stores data until a write fails or the limit is reached, and returns the number of bytes. */
  private long grow(long limitBytes, RandomGenerator random) {
    long bytes = 0;
    while (bytes < limitBytes && !site.serving().isEmpty()) {
      CompletableFuture<Integer> write =
          SimulatedSite.pick(site.serving(), random)
              .call(service -> site.application.grow(service, random));
      if (!site.within(10, write::isDone)
          || write.isCompletedExceptionally()
          || write.join() <= 0) {
        break;
      }
      bytes += write.join();
    }
    return bytes;
  }

  /** Lets a disk hang. Its node must answer requests, or stop asking for them. */
  void hangDisk(RandomGenerator random) {
    SimulatedMachine<S> any = SimulatedSite.pick(site.living(), random);
    SimulatedMachine<S> victim =
        Optional.of(any)
            .filter(SimulatedMachine::runs)
            .flatMap(asked -> asked.cluster().coordination().node().status().leader())
            .filter(leader -> random.nextBoolean())
            .map(leader -> site.named(leader.value()))
            .orElse(any);
    long endNanos = site.simulation.nowNanos() + HANG.toNanos();
    site.eventLog.tell("the disk of " + victim + " hangs for " + HANG.toSeconds() + " s");
    victim.node.disk().stall(HANG);
    Runnable end = faults.hold(Step.HUNG_DISK, List.of(victim), () -> {});
    site.run(25_000);
    List<SimulatedMachine<S>> others =
        site.serving().stream().filter(other -> other != victim).toList();
    if (site.plan.options().availabilityChecked() && victim.takesTraffic() && !others.isEmpty()) {
      Optional<String> outage = site.outage(List.of(victim), 8);
      if (outage.isPresent()
          && victim.takesTraffic()
          && site.outage(others, 8).isEmpty()
          && site.simulation.nowNanos() < endNanos) {
        throw Check.AVAILABILITY.violated(
            "a node with a hung disk keeps its traffic, while others serve: " + outage.get());
      }
    }
    site.run(Math.max(0, endNanos - site.simulation.nowNanos()) / 1_000_000 + 1_000);
    end.run();
  }

  /** Returns the machine whose disk has failed. */
  SimulatedMachine<S> failSync(RandomGenerator random) {
    SimulatedMachine<S> victim = SimulatedSite.pick(site.living(), random);
    long millis = random.nextLong(3_000, 8_000);
    site.simulation.at(
        Duration.ofMillis(millis - 1_000),
        () -> {
          site.eventLog.tell("the next sync on " + victim + " fails");
          victim.node.disk().failNextSync();
          victim.noteDiskError();
        });
    faults.strike(Step.PARTITION, victim, millis, random);
    return victim;
  }
}
