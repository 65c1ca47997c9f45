package io.quorate.life;

import io.quorate.cli.SimulatedCommandLine.Result;
import io.quorate.core.sim.SimDisk;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import java.util.random.RandomGenerator;
import java.util.regex.Pattern;
import java.util.stream.Stream;

/** Performs the operator's backups and restores. */
final class BackupSteps<S> {
  private static final Pattern UNREAD =
      Pattern.compile("(?:No report from|was saved without) ([^.]+)\\.");

  private final SimulatedSite<S> site;
  private final ActiveFaults<S> faults;
  private final OperatorConsole<S> console;
  private final SimulatedOperator<S> operator;

  /** The last archive; null if there is none. */
  private Archive archive;

  /**
   * An archive, which has the writes that were acknowledged before {@code beganNanos}.
   *
   * @param sources the members' disks at that time, except those that the command could not read
   */
  private record Archive(
      byte[] bytes, long beganNanos, long endedNanos, List<SimDisk> sources, boolean lacksNodes) {}

  BackupSteps(
      SimulatedSite<S> site,
      ActiveFaults<S> faults,
      OperatorConsole<S> console,
      SimulatedOperator<S> operator) {
    this.site = site;
    this.faults = faults;
    this.console = console;
    this.operator = operator;
  }

  /** Faults may defeat the first attempt, but a healthy cluster must be saved. */
  void backUp() {
    for (int attempt = 1; ; attempt++) {
      long beganNanos = site.simulation.nowNanos();
      Map<String, SimDisk> disks = new TreeMap<>();
      site.living().forEach(member -> disks.put(member.id.value(), member.node.copyOfDisk()));
      Result result = console.change("backup -");
      if (result.code() == 0) {
        List<String> unread = unreadNodes(result);
        unread.forEach(disks::remove);
        archive =
            new Archive(
                result.output(),
                beganNanos,
                site.simulation.nowNanos(),
                List.copyOf(disks.values()),
                !unread.isEmpty());
        site.life.losses.archived(archive.sources());
        site.eventLog.count(Step.BACKUP.title());
        rehearse();
        return;
      } else if (attempt == 3) {
        throw Check.PROGRESS.violated("a healthy cluster is not saved: " + result.text());
      }
      site.openStoresNamedBy(result.text());
      operator.remedies.cure();
    }
  }

  private static List<String> unreadNodes(Result backup) {
    return UNREAD
        .matcher(backup.text())
        .results()
        .flatMap(match -> Stream.of(match.group(1).split(", ")))
        .toList();
  }

  /** Restores the new archive into a second cluster, where the application examines it. */
  private void rehearse() {
    try (SimulatedSite<S> second = site.second(site.plan.seed(), SimulatedSite.names(3))) {
      second.loaded = false;
      second.burstRequests = site.burstRequests;
      second.advanceWallClocks(Duration.ofNanos(site.simulation.nowNanos()));
      second.members.forEach(member -> second.life.versions.put(member.id, site.version));
      second.life.losses.named(0);
      second.found();
      Result result = restore(new OperatorConsole<>(second), archive, "");
      if (result.code() != 0) {
        throw Check.HONESTY.violated("the restore fails: " + result.text());
      }
      second.check(
          second.members.subList(0, 1),
          restored -> site.application.checkRestored(restored, archive.beganNanos()));
      site.eventLog.count("restore into a second cluster");
    } catch (AssertionError e) {
      site.eventLog.tell("the operator restores the archive into a second cluster");
      throw e;
    }
  }

  /** Runs the command, and adds the flags that its refusals ask for. */
  private Result restore(OperatorConsole<S> target, Archive loaded, String flags) {
    long beganNanos = site.simulation.nowNanos();
    Result result = target.change("restore -" + flags + " --execute", loaded.bytes());
    if (target == console && result.code() == 0 && flags.contains("--replace")) {
      site.life.losses.reverted(loaded.endedNanos(), beganNanos);
    }
    for (String flag : List.of("--from-cluster=quorate", "--replace")) {
      if (result.code() != 0
          && !flags.contains(flag)
          && result.text().contains(flag.split("=", 2)[0])) {
        return restore(target, loaded, flags + " " + flag);
      }
    }
    return result;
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
      site.eventLog.tell("the operator restores the archive into the running cluster");

      site.loaded = false;
      site.within(120, () -> site.members.stream().allMatch(member -> member.openRequests() == 0));
      load(archive.beganNanos());
      // Readers that store their own position must read it again.
      operator.restarts.restartAll();
    }
  }

  /**
   * Begins a new cluster on the members' machines, and restores the last archive if there is one.
   */
  void rebuild() {
    site.eventLog.tell("the operator begins a new cluster with empty disks");
    site.eventLog.count("new cluster");
    faults.endAll();
    site.omitsStores = false;
    faults.disturb();
    site.loaded = false;
    site.life.losses.named(archive == null ? 0 : archive.beganNanos());
    site.program =
        new SimulatedMachine.Program<>(
            site.application, site.members.stream().map(member -> member.id).toList());
    List<SimulatedMachine<S>> all =
        site.machines.stream().filter(each -> !each.dead || site.members.contains(each)).toList();
    for (SimulatedMachine<S> machine : all) {
      machine.switchOff();
      machine.node.wipe();
      machine.dead = false;
      machine.program = site.program;
      site.life.versions.put(machine.id, site.version);
    }
    // No machine boots before the last packets of the former cluster have arrived.
    site.run(1_000);
    all.forEach(SimulatedMachine::start);
    site.found();
    if (archive != null) {
      load(archive.beganNanos());
    }
    // The new cluster must keep every write from now on.
    site.life.losses.healthy(site.simulation.nowNanos(), site.members.size());
    site.loaded = true;
  }

  private void load(long lostFromNanos) {
    Archive loaded = archive;
    if (loaded.lacksNodes()) {
      site.life.losses.soleCopiesLost(loaded.sources());
    }
    site.loaded = false;
    for (int attempt = 1; ; attempt++) {
      site.life.losses.named(lostFromNanos);
      Result result = restore(console, loaded, "");
      if (result.code() == 0) {
        break;
      } else if (attempt == 3) {
        throw Check.PROGRESS.violated("a healthy cluster is not restored: " + result.text());
      }
      site.openStoresNamedBy(result.text());
      operator.remedies.cure();
      // A restore needs stopped writers, and consumers may still handle the probes.
      site.run(3_000);
    }
    site.eventLog.count(Step.RESTORE.title());
    site.loaded = true;
  }
}
