package io.quorate.life;

import io.quorate.core.sim.NetworkOptions;
import io.quorate.core.sim.SimNetwork;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.random.RandomGenerator;

/**
 * The faults that are active or scheduled. Each fault ends by itself, or when the operator repairs
 * it.
 */
final class ActiveFaults<S> {
  private final SimulatedSite<S> site;
  private final SimNetwork network;
  private final List<Fault> faults = new ArrayList<>();

  /** The last time at which a fault began or ended. */
  private long changedNanos;

  private final class Fault {
    final Step step;
    List<SimulatedMachine<S>> victims = List.of();

    /** True if only the operator ends the fault. */
    boolean lasting;

    /** Ends the fault; null until it has begun. */
    Runnable end;

    Fault(Step step) {
      this.step = step;
    }
  }

  ActiveFaults(SimulatedSite<S> site) {
    this.site = site;
    this.network = site.simulation.network();
  }

  /** Schedules a fault of the kind {@code step} on some living members. */
  void begin(Step step, RandomGenerator random) {
    long delayMillis = random.nextBoolean() ? random.nextLong(200) : random.nextLong(3_000);
    long millis =
        switch (random.nextInt(5)) {
          case 0 -> random.nextLong(100, 1_000);
          case 1 -> random.nextLong(20_000, 60_000);
          default -> random.nextLong(1_000, 15_000);
        };
    Fault fault = new Fault(step);
    faults.add(fault);
    site.simulation.at(
        Duration.ofMillis(delayMillis),
        () -> {
          if (faults.contains(fault) && !site.living().isEmpty()) {
            List<SimulatedMachine<S>> victims = victims(random);
            site.eventLog.count(step.title());
            site.eventLog.tell(
                step.title() + " on " + victims + " for up to " + millis / 100 / 10.0 + " s");
            fault.victims = victims;
            fault.end = cause(step, victims, random);
            disturb();
          }
          site.simulation.at(Duration.ofMillis(millis), () -> end(fault));
        });
  }

  /**
   * Records a fault that has begun, and lasts until the operator repairs it or runs the returned
   * action.
   */
  Runnable hold(Step step, List<SimulatedMachine<S>> victims, Runnable end) {
    Fault fault = new Fault(step);
    fault.victims = victims;
    fault.lasting = true;
    fault.end = end;
    faults.add(fault);
    disturb();
    return () -> end(fault);
  }

  /**
   * Causes a fault on {@code victim} at once, and runs the simulation until the fault has ended.
   */
  void strike(Step step, SimulatedMachine<S> victim, long millis, RandomGenerator random) {
    site.eventLog.tell(step.title() + " on " + victim + " for " + millis / 100 / 10.0 + " s");
    Runnable end = hold(step, List.of(victim), cause(step, List.of(victim), random));
    site.run(millis);
    end.run();
  }

  /** One machine, a zone, some machines, or all. */
  private List<SimulatedMachine<S>> victims(RandomGenerator random) {
    List<SimulatedMachine<S>> living = site.living();
    SimulatedMachine<S> one = SimulatedSite.pick(living, random);
    return switch (random.nextInt(8)) {
      case 0 -> living;
      case 1 -> living.stream().filter(machine -> machine.zone.equals(one.zone)).toList();
      case 2 -> SimulatedSite.pick(living, random.nextInt(living.size()) + 1, random);
      default -> List.of(one);
    };
  }

  /** Begins a fault, and returns its end. */
  private Runnable cause(Step step, List<SimulatedMachine<S>> victims, RandomGenerator random) {
    List<Runnable> ends = new ArrayList<>();
    boolean oneWay = random.nextInt(5) == 0;
    for (SimulatedMachine<S> victim : victims) {
      ends.add(
          switch (step) {
            case CRASH -> down(victim, victim.node::kill);
            case POWER_FAILURE -> down(victim, victim.node::crash);
            case PAUSE -> pause(victim);
            case PARTITION -> cut(victim, victims, oneWay);
            case PACKET_LOSS -> lose(victim, random.nextDouble(0.01, 0.15));
            case SLOW_DISK -> slow(victim, random.nextLong(20, 4_000));
            case FULL_DISK -> fill(victim);
            case READ_ONLY_DISK -> protect(victim);
            default -> throw new AssertionError("unhandled fault " + step);
          });
    }
    return () -> ends.forEach(Runnable::run);
  }

  private Runnable down(SimulatedMachine<S> victim, Runnable end) {
    // A command on the files of a stopped node is not a process of the service.
    if (victim.runs()) {
      end.run();
    }
    victim.outages++;
    return () -> {
      victim.outages--;
      victim.supervise();
    };
  }

  private Runnable pause(SimulatedMachine<S> victim) {
    victim.node.pause(Duration.ofMinutes(1));
    return victim.node::resume;
  }

  /** Separates the victims from the other machines, or from each other if there are no others. */
  Runnable cut(SimulatedMachine<S> victim, List<SimulatedMachine<S>> side, boolean oneWay) {
    boolean all = side.containsAll(site.living());
    List<SimulatedMachine<S>> others =
        site.machines.stream()
            .filter(other -> other != victim && (all || !side.contains(other)))
            .toList();
    for (SimulatedMachine<S> other : others) {
      network.block(victim.id, other.id);
      if (!oneWay) {
        network.block(other.id, victim.id);
      }
    }
    return () ->
        others.forEach(other -> {
          network.unblock(victim.id, other.id);
          network.unblock(other.id, victim.id);
        });
  }

  private Runnable lose(SimulatedMachine<S> victim, double share) {
    setLinks(victim, network.options().withLoss(share));
    return () -> setLinks(victim, network.options());
  }

  private void setLinks(SimulatedMachine<S> victim, NetworkOptions options) {
    for (SimulatedMachine<S> other : site.machines) {
      if (other != victim) {
        network.options(victim.id, other.id, options);
        network.options(other.id, victim.id, options);
      }
    }
  }

  private Runnable slow(SimulatedMachine<S> victim, long stallMillis) {
    victim.node.disk().stall(Duration.ofMillis(stallMillis));
    victim.node.disk().syncBytesPerSecond(2_000_000);
    return () -> victim.node.disk().syncBytesPerSecond(0);
  }

  private Runnable fill(SimulatedMachine<S> victim) {
    victim.node.disk().freeBytes(1 << 20);
    return victim.node.disk()::restoreCapacity;
  }

  private Runnable protect(SimulatedMachine<S> victim) {
    victim.node.disk().readOnly(true);
    return () -> {
      victim.noteDiskError();
      victim.node.disk().readOnly(false);
    };
  }

  /** Sends many requests within a few seconds, to one node or to all. */
  void burst(RandomGenerator random) {
    int requests = random.nextInt(50, 250);
    long millis = random.nextLong(200, 4_000);
    SimulatedMachine<S> target = SimulatedSite.pick(site.members, random);
    Runnable request = random.nextBoolean() ? site::request : () -> site.request(target);
    site.burstNanos = site.simulation.nowNanos();
    site.burstRequests += requests;
    site.eventLog.tell("a burst of " + requests + " requests in " + millis + " ms");
    for (int i = 0; i < requests; i++) {
      site.simulation.at(Duration.ofMillis(random.nextLong(millis)), request);
    }
  }

  /** Notes an event after which the cluster may be unavailable for a while. */
  void disturb() {
    changedNanos = site.simulation.nowNanos();
    site.life.calmSinceNanos = Long.MAX_VALUE;
  }

  private void end(Fault fault) {
    if (faults.remove(fault) && fault.end != null) {
      fault.end.run();
      disturb();
    }
  }

  /** Ends the faults of all kinds but {@code staying}. */
  void endAll(Step... staying) {
    List<Fault> ending =
        faults.stream().filter(fault -> !List.of(staying).contains(fault.step)).toList();
    if (ending.stream().anyMatch(fault -> fault.end != null)) {
      site.eventLog.tell(
          ending.size() == faults.size() ? "all faults end" : "all other faults end");
    }
    ending.forEach(this::end);
  }

  /** Returns whether a fault is pending that ends by itself. */
  boolean arePassing() {
    return faults.stream().anyMatch(fault -> !fault.lasting);
  }

  /** Returns whether no fault is pending, and all members serve with their data. */
  boolean areAbsent() {
    return areOver()
        && site.members.stream().allMatch(member -> member.isIntact() && member.serves());
  }

  boolean include(Step step) {
    return faults.stream().anyMatch(fault -> fault.step == step);
  }

  boolean affect(SimulatedMachine<S> machine) {
    return faults.stream().anyMatch(fault -> fault.victims.contains(machine));
  }

  boolean areOver() {
    return faults.isEmpty();
  }

  /** Returns whether no fault has begun or ended since {@code nanos}. */
  boolean areSteadySince(long nanos) {
    return changedNanos <= nanos;
  }

  /** Returns whether the faults in force have a certain effect, unlike the loss of some packets. */
  boolean areClearCut() {
    return faults.stream()
        .noneMatch(fault -> fault.step == Step.PACKET_LOSS || fault.step == Step.SLOW_DISK);
  }
}
