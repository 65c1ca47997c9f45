package io.quorate.life;

import io.quorate.cli.SimulatedCommandLine.Result;
import java.util.List;
import java.util.random.RandomGenerator;

/** The operator's backups and restores. */
final class Backups<S> {
  private final Site<S> site;
  private final Faults<S> faults;
  private final Console<S> console;
  private final Operator<S> operator;

  /** The last archive; null if there is none. */
  private Archive archive;

  /** An archive, which has all writes that were acknowledged before {@code beganNanos}. */
  private record Archive(byte[] bytes, long beganNanos, boolean lacksNodes) {}

  Backups(Site<S> site, Faults<S> faults, Console<S> console, Operator<S> operator) {
    this.site = site;
    this.faults = faults;
    this.console = console;
    this.operator = operator;
  }

  /** Faults may defeat the first attempt, but a healthy cluster must be saved. */
  void backUp() {
    for (int attempt = 1; ; attempt++) {
      long beganNanos = site.simulation.nowNanos();
      Result result = console.change("backup -");
      if (result.code() == 0) {
        archive =
            new Archive(result.output(), beganNanos, result.text().contains("The archive lacks"));
        site.story.count(Step.BACKUP.title());
        return;
      } else if (attempt == 3) {
        throw Check.PROGRESS.violated("a healthy cluster is not saved: " + result.text());
      }
      operator.treatment.cure();
    }
  }

  /** Restores the last archive, into the running cluster or into a new one. */
  void restore(RandomGenerator random) {
    if (archive == null) {
      backUp();
      site.run(random.nextLong(3_000));
    }
    if (random.nextBoolean()) {
      rebuild();
    } else {
      // Keys go back to their earlier values, and other keys stay.
      site.story.tell("the operator restores the archive into the running cluster");
      site.life.merged = true;
      load(Long.MAX_VALUE);
    }
  }

  /**
   * Begins a new cluster on the members' machines, and restores the last archive if there is one.
   */
  void rebuild() {
    site.story.tell("the operator begins a new cluster with empty disks");
    faults.endAll();
    faults.disturb();
    site.loaded = false;
    site.life.losses.named(archive == null ? 0 : archive.beganNanos());
    site.program =
        new Machine.Program<>(
            site.application, site.members.stream().map(member -> member.id).toList());
    List<Machine<S>> all =
        site.machines.stream().filter(each -> !each.dead || site.members.contains(each)).toList();
    for (Machine<S> machine : all) {
      machine.switchOff();
      machine.node.wipe();
      machine.dead = false;
      machine.program = site.program;
      site.life.versions.put(machine.id, site.version);
    }
    // No machine boots before the last packets of the former cluster have arrived.
    site.run(1_000);
    all.forEach(Machine::start);
    site.found();
    if (archive != null) {
      if (archive.lacksNodes()) {
        site.life.losses.soleCopiesLost();
      }
      load(archive.beganNanos());
    }
    // The new cluster owes every write from now on.
    site.life.losses.healthy(site.simulation.nowNanos(), site.members.size());
    site.loaded = true;
  }

  private void load(long lostFromNanos) {
    Archive loaded = archive;
    site.loaded = false;
    for (int attempt = 1; ; attempt++) {
      site.life.losses.named(lostFromNanos);
      Result result = console.change("restore - --execute", loaded.bytes());
      if (result.code() != 0 && result.text().contains("--from-cluster") && lostFromNanos > 0) {
        // The operator knows that the archive is from the predecessor of this cluster.
        result = console.change("restore - --from-cluster=quorate --execute", loaded.bytes());
      }
      if (result.code() == 0) {
        break;
      } else if (attempt == 3) {
        throw Check.PROGRESS.violated("a healthy cluster is not restored: " + result.text());
      }
      operator.treatment.cure();
    }
    site.story.count(Step.RESTORE.title());
    site.loaded = true;
  }
}
