package io.quorate.life;

import java.time.Duration;
import java.util.List;
import java.util.Optional;
import java.util.SplittableRandom;
import java.util.random.RandomGenerator;
import java.util.regex.Pattern;

/**
 * Performs the steps of a plan. The operator uses only the real commands, and trusts their output.
 */
final class SimulatedOperator<S> {
  private static final List<Step> COMMANDS =
      List.of(Step.ADD, Step.REPLACE, Step.REMOVE, Step.BACKUP, Step.RESTORE);

  /** The time in which repair compares every pair of replicas. */
  private static final long REPAIR_NANOS = 10_000_000_000L;

  final DoctorRemedySteps<S> remedies;
  final ReconfigurationSteps<S> changes;
  final BackupSteps<S> backups;
  final RestartSteps<S> restarts;
  private final SimulatedSite<S> site;
  private final ActiveFaults<S> faults;
  private final OperatorConsole<S> console;
  private final DiskFaultSteps<S> diskFaults;
  private final TargetedFaults<S> targetedFaults;
  private final LastingFaults<S> conditions;
  private final AvailabilityChecker<S> availability;

  /** The machine with the last disk error, which leaves first; null if there is none. */
  private SimulatedMachine<S> suspect;

  SimulatedOperator(SimulatedSite<S> site) {
    this.site = site;
    this.faults = new ActiveFaults<>(site);
    this.console = new OperatorConsole<>(site);
    this.remedies = new DoctorRemedySteps<>(site, faults, console, this);
    this.changes = new ReconfigurationSteps<>(site, faults, console, this);
    this.backups = new BackupSteps<>(site, faults, console, this);
    this.restarts = new RestartSteps<>(site, faults, console, remedies);
    this.diskFaults = new DiskFaultSteps<>(site, faults, this);
    this.targetedFaults = new TargetedFaults<>(site, faults);
    this.conditions = new LastingFaults<>(site, faults);
    this.availability = new AvailabilityChecker<>(site, faults);
  }

  /** Starts the cluster and its load. */
  void start() {
    site.loaded = false;
    site.found();
    if (site.plan.has(Step.NEXT_DAY)) {
      // A new job must have stored its beginning, or it would wait for the day after.
      site.run(2_000);
      if (site.callbacks.includeDailyJobs()) {
        site.eventLog.tell("the wall clocks advance by a day");
        site.eventLog.count(Step.NEXT_DAY.title());
        site.advanceWallClocks(Duration.ofDays(1));
      }
    }
    site.loaded = true;
    if (site.plan.options().availabilityChecked()) {
      availability.start();
    }
    site.simulation.every(Duration.ofSeconds(1), this::noteReplication);
    site.run(3_000);
  }

  /** A forced recovery excuses no write that a calm cluster has had time to replicate. */
  private void noteReplication() {
    long sinceNanos = site.simulation.nowNanos() - 3_000_000_000L;
    if (faults.areAbsent() && faults.areSteadySince(sinceNanos) && !site.isOverloaded()) {
      site.life.losses.replicated(sinceNanos);
      if (faults.areSteadySince(sinceNanos - REPAIR_NANOS)) {
        site.life.losses.repaired(sinceNanos - REPAIR_NANOS);
      }
    }
  }

  void perform(SimulationPlan.Move move) {
    RandomGenerator random = new SplittableRandom(move.dice());
    long pauseMillis = random.nextBoolean() ? 0 : random.nextLong(6_000);
    if (perform(move.step(), random)) {
      site.eventLog.count(move.step().title());
    }
    site.run(pauseMillis);
  }

  /** Returns whether the step has occurred and has not been counted yet. */
  private boolean perform(Step step, RandomGenerator random) {
    switch (step) {
      case WIPED_DISK, DEAD_MACHINE ->
          diskFaults.destroy(
              SimulatedSite.pick(site.living(), 1, random), step == Step.DEAD_MACHINE);
      case DISASTER -> diskFaults.disaster(random);
      case BURST -> faults.burst(random);
      case REPLACE_INITIAL_MEMBERS -> changes.replaceInitialMembers();
      case ROLLING_RESTART, UPDATE -> restarts.roll(step == Step.UPDATE, random);
      case RESTART_ALL -> restarts.restartAll();
      case DOCTOR -> remedies.examine();
      case SECOND_CLUSTER, FOREIGN_DIRECTORY ->
          diskFaults.foreignNode(step == Step.SECOND_CLUSTER, random);
      case OLD_DIRECTORY -> diskFaults.oldDirectory(random);
      case OLD_SNAPSHOT -> diskFaults.oldSnapshot(random);
      case ORDERLY_STOPS -> diskFaults.stopInOrder(random);
      case GROWTH -> changes.growTo(random.nextInt(3, 6));
      case FAILED_SYNC -> suspect = conditions.failSync(random);
      default -> {
        return attempt(step, random);
      }
    }
    return true;
  }

  /** As {@link #perform(Step, RandomGenerator)}, for steps that do not apply to every cluster. */
  private boolean attempt(Step step, RandomGenerator random) {
    return switch (step) {
      case NEW_DISKS -> restarts.replaceDisks();
      case PAUSED_HOLDER -> targetedFaults.pauseHolder(random);
      case CRASH_AT_WORK -> targetedFaults.crashAtWork(random);
      case DEAD_MINORITY -> diskFaults.deadMinority(random);
      case LARGE_DATA -> conditions.largeData(random);
      case FILLED_DISKS -> conditions.fillDisks(random);
      case UNOPENED_STORES -> restarts.omitStores(random);
      case STAGING_COPY -> diskFaults.stagingCopy(random);
      case DROP -> drop(random);
      case HUNG_DISK -> hangDisk(random);
      case RENEWED_MACHINES -> renewMachines(random);
      case NEW_DISK_AFTER_PARTITION -> restarts.replaceDiskAfterPartition(random);
      case NEXT_DAY -> false; // Performed by start.
      default -> {
        begin(step, random);
        yield false;
      }
    };
  }

  private boolean hangDisk(RandomGenerator random) {
    remedies.cure();
    conditions.hangDisk(random);
    return true;
  }

  /** Returns whether the cluster is large enough to do without a node. */
  private boolean renewMachines(RandomGenerator random) {
    remedies.cure();
    if (site.members.size() < 3) {
      return false;
    }
    if (!site.omitsStores) {
      restarts.omitStores(random);
    }
    for (SimulatedMachine<S> old : SimulatedSite.pick(site.members, 3, random)) {
      if (site.members.contains(old)) {
        site.eventLog.tell("the operator stops " + old + " for good");
        faults.disturb();
        old.stop();
        changes.replace(old);
      }
    }
    return true;
  }

  /** Drops a store during a fault. Returns whether the service has one that it does not need. */
  private boolean drop(RandomGenerator random) {
    if (site.members.stream().noneMatch(SimulatedMachine::hasOptionalStores)) {
      return false;
    }
    // A dead member would keep the name in use.
    remedies.cure();
    restarts.omitStores(random);
    Optional<String> entry = site.application.abandonOptional();
    if (entry.isEmpty()) {
      return false;
    }
    faults.begin(SimulatedSite.pick(List.of(Step.POWER_FAILURE, Step.PARTITION), random), random);
    Pattern dropped = Pattern.compile(Pattern.quote(entry.get()) + " +dropped");
    for (int attempt = 1; ; attempt++) {
      String answer = console.change("drop " + entry.get() + " --patience=30s --execute").text();
      faults.endAll();
      site.run(3_000);
      if (dropped.matcher(console.ask("catalog").text()).find()) {
        return true;
      } else if (attempt == 3) {
        throw Check.PROGRESS.violated(entry.get() + " is not dropped: " + answer);
      }
    }
  }

  private SimulatedMachine<S> nextToLeave(RandomGenerator random) {
    return site.members.contains(suspect) ? suspect : SimulatedSite.pick(site.members, random);
  }

  /** Performs a step that is counted when it takes effect. */
  private void begin(Step step, RandomGenerator random) {
    switch (step) {
      case ADD -> changes.add();
      case REPLACE -> changes.replace(nextToLeave(random));
      case REMOVE -> changes.remove(nextToLeave(random));
      case BACKUP -> backups.backUp();
      case RESTORE -> backups.restore(random);
      case REPEATED_COMMAND, CANCELLED_COMMAND -> {
        console.repeat = step == Step.REPEATED_COMMAND;
        // Commands take from a millisecond to many seconds.
        console.cancelAfterMicros =
            console.repeat ? 0 : (long) Math.pow(10, random.nextDouble(3, 6));
        begin(SimulatedSite.pick(COMMANDS, random), random);
      }
      default -> faults.begin(step, random);
    }
  }

  /** Waits for the faults to end, and repairs the cluster. */
  void finish() {
    site.within(20, () -> !faults.arePassing());
    if (site.eventLog.occurrences().containsKey(Step.NEXT_DAY.title())) {
      // A daily job reads the clock every 30 s.
      site.within(40, () -> site.simulation.nowNanos() > 40_000_000_000L);
    }
    remedies.cure();
    // The application's checks read all stores.
    if (site.openOptionalStores()) {
      remedies.cure();
    }
    changes.checkList();
    availability.requireAnswers();
  }
}
