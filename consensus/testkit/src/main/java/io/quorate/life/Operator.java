package io.quorate.life;

import java.util.List;
import java.util.SplittableRandom;
import java.util.function.Function;
import java.util.random.RandomGenerator;

/** Performs the steps of a plan. The operator uses only the real commands, and believes them. */
final class Operator<S> {
  private static final List<Step> COMMANDS =
      List.of(Step.ADD, Step.REPLACE, Step.REMOVE, Step.BACKUP, Step.RESTORE);

  final Treatment<S> treatment;
  final NodeChanges<S> changes;
  final Backups<S> backups;
  private final Site<S> site;
  private final Faults<S> faults;
  private final Console<S> console;
  private final Restarts<S> restarts;
  private final Mishaps<S> mishaps;

  Operator(Site<S> site, Function<Life, ? extends Application<S>> applications) {
    this.site = site;
    this.faults = new Faults<>(site);
    this.console = new Console<>(site);
    this.treatment = new Treatment<>(site, faults, console, this);
    this.changes = new NodeChanges<>(site, faults, console, this);
    this.backups = new Backups<>(site, faults, console, this);
    this.restarts = new Restarts<>(site, faults, console, treatment);
    this.mishaps = new Mishaps<>(site, faults, this, applications);
  }

  void perform(Plan.Move move) {
    RandomGenerator random = new SplittableRandom(move.dice());
    long pauseMillis = random.nextBoolean() ? 0 : random.nextLong(6_000);
    if (perform(move.step(), random)) {
      site.story.count(move.step().title());
    }
    site.run(pauseMillis);
  }

  /** Returns whether the step has occurred and has not been counted yet. */
  private boolean perform(Step step, RandomGenerator random) {
    switch (step) {
      case WIPED_DISK, DEAD_MACHINE ->
          mishaps.destroy(Site.pick(site.living(), 1, random), step == Step.DEAD_MACHINE);
      case DISASTER -> mishaps.disaster(random);
      case BURST -> faults.burst(random);
      case REPLACE_FOUNDERS -> changes.replaceFounders();
      case ROLLING_RESTART, UPDATE -> restarts.roll(step == Step.UPDATE, random);
      case RESTART_ALL -> restarts.restartAll();
      case DOCTOR -> treatment.examine();
      case SECOND_CLUSTER, FOREIGN_DIRECTORY ->
          mishaps.foreignNode(step == Step.SECOND_CLUSTER, random);
      case OLD_DIRECTORY -> mishaps.oldDirectory(random);
      case NEW_DISKS -> {
        return restarts.replaceDisks();
      }
      default -> {
        begin(step, random);
        return false;
      }
    }
    return true;
  }

  /** Performs a step that is counted when it takes effect. */
  private void begin(Step step, RandomGenerator random) {
    switch (step) {
      case ADD -> changes.add();
      case REPLACE -> changes.replace(Site.pick(site.members, random));
      case REMOVE -> changes.remove(Site.pick(site.members, random));
      case BACKUP -> backups.backUp();
      case RESTORE -> backups.restore(random);
      case REPEATED_COMMAND, CANCELLED_COMMAND -> {
        console.repeat = step == Step.REPEATED_COMMAND;
        // Commands take from a millisecond to many seconds.
        console.cancelAfterMicros =
            console.repeat ? 0 : (long) Math.pow(10, random.nextDouble(3, 6));
        begin(Site.pick(COMMANDS, random), random);
      }
      default -> faults.begin(step, random);
    }
  }

  /** Lets the faults run their course, and cures the cluster. */
  void finish() {
    site.within(10, faults::areOver);
    treatment.cure();
    changes.checkList();
  }
}
