package io.quorate.life;

import io.quorate.core.NodeId;
import io.quorate.core.sim.SimDisk;
import java.util.ArrayList;
import java.util.Collections;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeSet;
import java.util.random.RandomGenerator;

/** Injects the loss of disks, and starts nodes with the wrong files. */
final class DiskFaultSteps<S> {
  private static final String STAGING = "staging-";

  /** The time in which idle replicas purge their tombstones. */
  private static final long PURGE_MILLIS = 100_000;

  private final SimulatedSite<S> site;
  private final ActiveFaults<S> faults;
  private final SimulatedOperator<S> operator;

  DiskFaultSteps(SimulatedSite<S> site, ActiveFaults<S> faults, SimulatedOperator<S> operator) {
    this.site = site;
    this.faults = faults;
    this.operator = operator;
  }

  /** Destroys the disks of the initial members, of a zone, or of a majority. */
  void disaster(RandomGenerator random) {
    List<SimulatedMachine<S>> living = site.living();
    String zone = SimulatedSite.pick(living, random).zone;
    List<SimulatedMachine<S>> initialMembers =
        living.stream().filter(this::isInitialMember).toList();
    int choice = random.nextInt(3);
    destroy(
        choice == 0 && !initialMembers.isEmpty() && initialMembers.size() < living.size()
            ? initialMembers
            : choice == 1 && !zone.isEmpty()
                ? living.stream().filter(machine -> machine.zone.equals(zone)).toList()
                : SimulatedSite.pick(living, living.size() / 2 + 1, random),
        random.nextInt(3) == 0);
  }

  /** Destroys one machine, if a majority stays. Returns whether it did. */
  boolean deadMinority(RandomGenerator random) {
    operator.remedies.cure();
    if (site.members.size() < 3) {
      return false;
    }
    destroy(SimulatedSite.pick(site.living(), 1, random), true);
    return true;
  }

  /**
   * Stops all members but one in order, and destroys the disk of that one. No write may be lost,
   * and the operator accepts no forced recovery after the loss of one disk.
   */
  void stopInOrder(RandomGenerator random) {
    operator.remedies.cure();
    operator.changes.growTo(3);
    operator.remedies.cure();
    SimulatedMachine<S> last =
        random.nextInt(3) > 0
            ? site.living().getFirst()
            : SimulatedSite.pick(site.living(), random);
    List<SimulatedMachine<S>> others = new ArrayList<>(site.living());
    others.remove(last);
    Collections.shuffle(others, random);
    long beganNanos = site.simulation.nowNanos();
    for (SimulatedMachine<S> machine : others) {
      site.eventLog.tell("the operator stops " + machine + " in order");
      faults.disturb();
      machine.stop();
      for (int left = random.nextInt(10, 40); left > 0; left--) {
        site.request();
        site.run(100);
      }
    }
    site.life.losses.requireTwoCopies(site.disks(), beganNanos);
    others.forEach(SimulatedMachine::start);
    destroy(List.of(last), false);
    operator.remedies.cure();
  }

  private boolean isInitialMember(SimulatedMachine<S> machine) {
    return site.program.initialMembers().contains(machine.id);
  }

  /** Destroys disks. Their machines return empty, unless they are gone {@code forGood}. */
  void destroy(List<SimulatedMachine<S>> victims, boolean forGood) {
    site.eventLog.tell(victims + (forGood ? " are gone for good" : " lose their disks"));
    faults.disturb();
    for (SimulatedMachine<S> victim : victims) {
      victim.node.wipe();
      victim.blank = true;
      victim.dead |= forGood;
      site.life.losses.diskDestroyed(site.disks());
    }
    if (site.living().stream().allMatch(machine -> machine.blank)) {
      // No disk is left that could tell the initial members of their cluster.
      operator.backups.rebuild();
    } else if (site.life.losses.exceedTolerance()
        || site.living().stream().filter(this::isInitialMember).allMatch(victims::contains)) {
      // Empty initial members that reach no member cannot know that their cluster exists.
      operator.remedies.cure();
    }
  }

  /** Starts a member from an earlier copy of its disk, or lets a removed node return. */
  void oldDirectory(RandomGenerator random) {
    List<SimulatedMachine<S>> removed = List.copyOf(operator.changes.discarded.keySet());
    if (!removed.isEmpty() && random.nextBoolean()) {
      SimulatedMachine<S> ghost = SimulatedSite.pick(removed, random);
      site.eventLog.tell("the removed node " + ghost + " starts with its old directory");
      ghost.node.replaceDisk(operator.changes.discarded.get(ghost));
      ghost.dead = false;
      ghost.start();
      site.run(random.nextLong(3_000, 15_000));
      ghost.switchOff();
      ghost.dead = true;
      return;
    }
    // Without a second copy, no node could notice that the directory is old.
    rollBack(3, random, () -> site.run(random.nextLong(1_000, 10_000)));
  }

  /** With more machines than replicas, no peer holds all keys of the restored machine. */
  void oldSnapshot(RandomGenerator random) {
    rollBack(
        5,
        random,
        () -> {
          site.run(random.nextLong(10_000, 20_000));
          site.loaded = false;
          site.run(PURGE_MILLIS);
          site.loaded = true;
        });
  }

  /** Returns one of at least {@code members} machines to its state before {@code meanwhile}. */
  private void rollBack(int members, RandomGenerator random, Runnable meanwhile) {
    operator.changes.growTo(members);
    operator.remedies.cure();
    SimulatedMachine<S> victim = SimulatedSite.pick(site.living(), random);
    SimDisk copy = victim.node.copyOfDisk();
    long replicatedNanos = site.life.losses.replicatedNanos();
    long copiedNanos = site.simulation.nowNanos();
    meanwhile.run();
    long millis = (site.simulation.nowNanos() - copiedNanos) / 1_000_000;
    site.eventLog.tell(victim + " starts from a copy of its disk that is " + millis + " ms old");
    faults.disturb();
    victim.node.replaceDisk(copy);
    site.life.losses.rolledBack(replicatedNanos);
    site.life.losses.diskDestroyed(site.disks());
  }

  /**
   * Runs a member's machine for a while with the directory of another cluster, which has the same
   * names. Neither cluster's data may change.
   *
   * @param alone whether the machine also has the settings of the other cluster, its only initial
   *     member
   */
  void foreignNode(boolean alone, RandomGenerator random) {
    SimulatedMachine<S> host = SimulatedSite.pick(site.living(), random);
    List<NodeId> initialMembers = new ArrayList<>(List.of(host.id));
    site.members.stream()
        .filter(other -> other != host)
        .limit(alone ? 0 : 2)
        .forEach(other -> initialMembers.add(other.id));
    try (SimulatedSite<S> staging = site.second(~site.plan.seed(), initialMembers)) {
      staging.found();
      for (int i = 0; i < 40; i++) {
        staging.request();
        staging.run(25);
      }
      staging.loaded = false;
      staging.run(1_000);
      SimulatedMachine<S> twin = staging.members.get(0);
      twin.stop();
      faults.disturb();
      host.stop();
      SimDisk own = host.node.copyOfDisk();
      site.eventLog.tell(
          host
              + (alone
                  ? " runs a second cluster with the same names"
                  : " starts with the directory of another cluster"));

      host.program =
          new SimulatedMachine.Program<>(
              guest(staging.life.effects), alone ? initialMembers : site.program.initialMembers());
      host.node.replaceDisk(twin.node.disk());
      host.start();
      site.run(random.nextLong(3_000, 15_000));
      host.switchOff();
      twin.node.replaceDisk(host.node.disk());
      giveBack(host, own);
      checkUnchanged(staging);
    }
  }

  /** The application of another cluster. Its checks are not read. */
  private Application<S> guest(Set<String> effects) {
    Life life = new Life(site.simulation, ~site.plan.seed(), 1);
    life.effects = effects;
    return site.applications.apply(life);
  }

  /**
   * Stops some initial members, and sends requests to copies of their directories at another site,
   * whose settings name only that site's hosts. The cluster must not get these writes. Returns
   * whether it did.
   */
  boolean stagingCopy(RandomGenerator random) {
    if (site.members.stream().allMatch(this::isInitialMember)) {
      // Only the directory has the address of a later member.
      operator.changes.add();
    }
    operator.remedies.cure();
    List<SimulatedMachine<S>> initialMembers =
        site.living().stream().filter(this::isInitialMember).toList();
    if (initialMembers.isEmpty()) {
      return false;
    }
    List<SimulatedMachine<S>> hosts =
        random.nextBoolean()
            ? initialMembers
            : SimulatedSite.pick(initialMembers, 1 + random.nextInt(initialMembers.size()), random);
    faults.disturb();
    hosts.forEach(SimulatedMachine::beginStop);
    hosts.forEach(SimulatedMachine::stop);
    site.eventLog.tell(
        "copies of the directories of " + hosts + " run with the settings of staging");
    SimulatedMachine.Program<S> staging =
        new SimulatedMachine.Program<>(
            guest(new TreeSet<>()), site.program.initialMembers(), STAGING);
    Map<SimulatedMachine<S>, SimDisk> originals = new LinkedHashMap<>();
    for (SimulatedMachine<S> host : hosts) {
      originals.put(host, host.node.copyOfDisk());
      host.program = staging;
      host.node.moveTo(STAGING + host);
      host.start();
    }
    for (int i = 0; i < 60; i++) {
      SimulatedMachine<S> host = SimulatedSite.pick(hosts, random);
      if (host.runs()) {
        host.work(random);
      }
      site.run(250);
    }
    hosts.forEach(SimulatedMachine::switchOff);
    hosts.forEach(host -> host.node.moveTo(host.id.value()));
    // The originals must not get the last packets between the copies.
    site.run(1_000);
    originals.forEach(this::giveBack);
    return true;
  }

  private void giveBack(SimulatedMachine<S> host, SimDisk own) {
    site.eventLog.tell(host + " gets its own directory back");
    faults.disturb();
    host.node.replaceDisk(own);
    host.program = site.program;
    host.start();
  }

  private void checkUnchanged(SimulatedSite<S> staging) {
    try {
      staging.found();
      staging.checkData();
    } catch (AssertionError e) {
      throw Check.DATA.violated(
          "the other cluster is damaged: " + Violation.of(e, Check.DATA).getMessage());
    }
  }
}
