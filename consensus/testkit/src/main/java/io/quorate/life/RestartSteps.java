package io.quorate.life;

import io.quorate.cli.SimulatedCommandLine.Result;
import java.util.List;
import java.util.Optional;
import java.util.function.Consumer;
import java.util.random.RandomGenerator;

/** Performs the operator's restarts, which rely on {@code can-stop} and {@code /ready}. */
final class RestartSteps<S> {
  private static final int OUTAGE_SECONDS = 20;
  private static final long ASKING_NANOS = 20_000_000_000L;

  private final SimulatedSite<S> site;
  private final ActiveFaults<S> faults;
  private final OperatorConsole<S> console;
  private final DoctorRemedySteps<S> remedies;

  RestartSteps(
      SimulatedSite<S> site,
      ActiveFaults<S> faults,
      OperatorConsole<S> console,
      DoctorRemedySteps<S> remedies) {
    this.site = site;
    this.faults = faults;
    this.console = console;
    this.remedies = remedies;
  }

  /** Restarts one node at a time, with the next version if {@code update} is set. */
  void roll(boolean update, RandomGenerator random) {
    site.version += update ? 1 : 0;
    for (SimulatedMachine<S> machine : site.living()) {
      long askedNanos = site.simulation.nowNanos();
      boolean allowed = mayStop(machine);
      if (!site.members.contains(machine)) {
        continue;
      }
      // Only the old version is sure to have all that it needs during an update.
      List<SimulatedMachine<S>> others =
          site.serving().stream()
              .filter(other ->
                  other != machine && (!update || site.life.version(other.id) < site.version))
              .toList();
      if (!allowed) {
        site.eventLog.tell("the operator accepts an outage");
        faults.disturb();
      }
      site.eventLog.tell("the operator " + (update ? "updates " : "restarts ") + machine);
      machine.stop();
      if (allowed) {
        requireService(others, askedNanos, "can-stop allowed to stop " + machine);
      }
      site.life.versions.put(machine.id, site.version);
      machine.start();
      awaitReady(machine);
      if (update && random.nextInt(3) == 0) {
        remedies.examine();
      }
    }
    site.members.forEach(member -> site.life.versions.put(member.id, site.version));
    site.settledVersion = site.version;
  }

  /** Rolls out a version without the optional stores. Returns whether the service has any. */
  boolean omitStores(RandomGenerator random) {
    if (site.members.stream().noneMatch(SimulatedMachine::hasOptionalStores)) {
      return false;
    }
    site.eventLog.tell("the next version leaves its optional stores closed");
    site.omitsStores = true;
    roll(false, random);
    return true;
  }

  private boolean mayStop(SimulatedMachine<S> machine) {
    for (int attempt = 0; attempt < 3; attempt++) {
      if (console.ask("can-stop " + machine).code() == 0) {
        return true;
      }
      site.run(site.members.size() < 3 ? 0 : 2_000);
    }
    return false;
  }

  private void requireService(List<SimulatedMachine<S>> nodes, long sinceNanos, String promise) {
    if (faults.areClearCut() && faults.areSteadySince(sinceNanos - 5_000_000_000L)) {
      // A node that a fault cuts off cannot serve, so one other node suffices then.
      boolean all = faults.areOver();
      Optional<String> outage = Optional.empty();
      for (List<SimulatedMachine<S>> probed :
          all ? List.of(nodes) : nodes.stream().map(List::of).toList()) {
        outage = site.outage(probed, OUTAGE_SECONDS);
        if (outage.isEmpty()) {
          return;
        }
      }
      if (outage.isPresent() && faults.areSteadySince(sinceNanos)) {
        throw Check.HONESTY.violated(
            promise + ", but then for " + OUTAGE_SECONDS + " s " + outage.get());
      }
    }
  }

  private void awaitReady(SimulatedMachine<S> machine) {
    if (!isReadyWithin(machine, 20)) {
      faults.endAll();
      remedies.stabilize();

      if (!isReadyWithin(machine, 120)) {
        throw Check.PROGRESS.violated(
            machine + " is not ready two minutes after the faults have ended");
      }
    }
  }

  private boolean isReadyWithin(SimulatedMachine<S> machine, int seconds) {
    long endNanos = site.simulation.nowNanos() + seconds * 1_000_000_000L;
    for (long millis = 20; !machine.saysReady(); millis = Math.min(2_000, millis * 3 / 2)) {
      if (site.simulation.nowNanos() > endNanos) {
        return false;
      }
      site.run(millis);
    }
    return true;
  }

  /**
   * Gives each node an empty disk, as soon as {@code can-stop} agrees. Returns whether it could.
   */
  boolean replaceDisks() {
    remedies.cure();
    for (SimulatedMachine<S> machine : List.copyOf(site.members)) {
      if (!replaceDisk(machine, SimulatedMachine::stop)) {
        return false;
      }
    }
    return true;
  }

  /** Returns whether {@code can-stop} has agreed. */
  boolean replaceDiskAfterPartition(RandomGenerator random) {
    remedies.cure();
    if (site.members.size() < 3) {
      return false;
    }
    SimulatedMachine<S> victim = SimulatedSite.pick(site.living(), random);
    site.eventLog.tell(victim + " is cut off, and keeps getting requests");
    Runnable heal =
        faults.hold(Step.PARTITION, List.of(victim), faults.cut(victim, List.of(victim), false));
    for (int i = 0; i < 30; i++) {
      site.request(victim);
      site.run(100);
    }
    site.run(random.nextLong(10_000, 20_000));
    heal.run();
    return replaceDisk(victim, SimulatedMachine::switchOff);
  }

  /**
   * An allowed stop excuses only the writes that were acknowledged after the call of {@code
   * can-stop}.
   */
  private boolean replaceDisk(SimulatedMachine<S> machine, Consumer<SimulatedMachine<S>> stop) {
    long endNanos = site.simulation.nowNanos() + (site.members.size() < 3 ? 0 : ASKING_NANOS);
    while (true) {
      long askedNanos = site.simulation.nowNanos();
      Result answer = console.ask("can-stop " + machine);
      if (answer.code() == 0 && !answer.text().contains("Keep the directory")) {
        site.eventLog.tell("the operator gives " + machine + " an empty disk");
        stop.accept(machine);
        machine.node.wipe();
        machine.blank = true;
        site.life.losses.diskReplaced(site.disks(), askedNanos);
        List<SimulatedMachine<S>> others =
            site.members.stream().filter(other -> other != machine).toList();
        requireService(others, askedNanos, "can-stop allowed to stop " + machine);
        machine.start();
        awaitReady(machine);
        return true;
      } else if (site.simulation.nowNanos() >= endNanos) {
        return false;
      }
      site.run(200);
    }
  }

  void restartAll() {
    site.eventLog.tell("the operator restarts all nodes at once");
    faults.disturb();
    site.living().forEach(SimulatedMachine::beginStop);
    site.living().forEach(SimulatedMachine::stop);
    site.living().forEach(SimulatedMachine::start);
  }
}
