package io.quorate.replication.replica;

import io.quorate.core.Environment;
import io.quorate.core.EventLoop;
import io.quorate.core.argument.Text;
import io.quorate.core.lifecycle.Scope;
import io.quorate.core.storage.StorageException;
import io.quorate.replication.Tag;
import io.quorate.replication.clock.Incarnation;
import io.quorate.replication.clock.TagClock;
import io.quorate.replication.local.LocalOptions;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Executor;
import java.util.random.RandomGenerator;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * The identity of this replica, and its clock: keeps on disk that no tag is given twice. Belongs to
 * the event loop; its file is written on a blocking executor.
 */
public final class Identity implements Repair.DiskRecord, AutoCloseable {
  private static final Logger log = LoggerFactory.getLogger(Identity.class);
  /** The lead of the ceiling over the clock; small beside the drift that peers believe. */
  private static final long AHEAD_MILLIS = 5_000;

  private static final long CHECK_NANOS = 1_000_000_000L;

  /** A disk that takes longer to raise the ceiling is stalled, and no longer delays writes. */
  private static final long MAX_WAKING_NANOS = 200_000_000;

  private final Environment environment;
  private final Scope scope;
  private final Executor disk;
  private final Incarnation incarnation;
  private final RandomGenerator random;
  private final TagClock clock;
  private final Repair.DiskState diskState;
  private final DirectoryGenerationFile generations;
  private long actor;
  private long ceiling;
  private boolean isCeilingKept;

  /** True if the clock has rested since the last acknowledged write. */
  private boolean hasRested;

  /** Completes when the first ceiling after a rest is on disk. */
  private CompletableFuture<Void> woken = CompletableFuture.completedFuture(null);

  private Identity(
      Environment environment,
      Scope scope,
      Executor disk,
      Incarnation incarnation,
      String directory,
      long actor,
      long maxDriftMillis) {
    this.environment = environment;
    this.scope = scope;
    this.disk = disk;
    this.incarnation = incarnation;
    this.random = environment.random(directory + "-actor");
    this.actor = actor;
    this.ceiling = incarnation.ceiling();
    this.diskState =
        incarnation.isOldCopy()
            ? Repair.DiskState.OLD_COPY
            : incarnation.caughtUp() ? Repair.DiskState.CAUGHT_UP : Repair.DiskState.NEW;
    this.clock =
        new TagClock(
            environment.clock(),
            environment.self(),
            incarnation.epoch(),
            floorOf(incarnation, environment.clock().wallMillis()),
            maxDriftMillis);
    clock.raiseCeiling(ceiling);
    this.generations =
        new DirectoryGenerationFile(environment.storage(), directory, environment.self(), this::onDisk);
    generations.load(diskState, incarnation.epoch());
  }

  /**
   * Continues above the last ceiling only if the wall clock is behind the time at which that
   * ceiling was stored. The ceiling lies in the future, so after each quick restart the writes of
   * this node would otherwise win over later writes of other nodes.
   */
  private static long floorOf(Incarnation incarnation, long wallMillis) {
    return wallMillis < Tag.millisOf(incarnation.floor()) - AHEAD_MILLIS ? incarnation.floor() : 0;
  }

  /** Begins a new incarnation in the store's directory; the future completes on {@code loop}. */
  public static CompletableFuture<Identity> begin(
      Environment environment, EventLoop loop, LocalOptions options, long maxDriftMillis) {
    String directory = options.directory();
    boolean isForced = options.durability() == LocalOptions.Durability.FORCED;
    Executor disk = environment.blockingExecutor(Text.nameOfPath(directory) + "-identity");
    Scope scope = new Scope(loop, environment.clock(), "the identity of the replica");
    return scope
        .<Identity>blocking(
            disk,
            () -> {
              long aheadMillis = environment.clock().wallMillis() + AHEAD_MILLIS;
              Incarnation incarnation =
                  Incarnation.begin(
                      environment.storage(),
                      directory,
                      environment.self(),
                      environment.clock(),
                      environment.random(directory + "-epoch"),
                      Tag.timeOf(aheadMillis),
                      aheadMillis + maxDriftMillis);
              long actor = incarnation.actor(isForced);
              return new Identity(
                  environment,
                  scope,
                  disk,
                  incarnation,
                  directory,
                  actor,
                  maxDriftMillis);
            })
        .thenApply(
            identity -> {
              scope.every(CHECK_NANOS, identity::raiseIfUsed);
              return identity;
            });
  }

  public TagClock clock() {
    return clock;
  }

  /** Which start of the node this is. */
  public long epoch() {
    return incarnation.epoch();
  }

  @Override
  public Repair.DiskState diskState() {
    return diskState;
  }

  /**
   * The number under which this node changes mergeable values: that of the start since which this
   * disk holds all changes that the node has made.
   */
  public long actor() {
    return actor;
  }

  @Override
  public void forgetActor() {
    actor = Incarnation.newNumber(environment.clock(), random);
    disk.execute(
        () -> {
          try {
            incarnation.forgetActor();
          } catch (StorageException e) {
            log.error("actor id not retired, later changes of this node may be ignored", e);
          }
        });
  }

  @Override
  public CompletableFuture<Void> retireActor() {
    return onDisk(incarnation::forgetActor);
  }

  @Override
  public DirectoryGenerationFile generations() {
    return generations;
  }

  @Override
  public CompletableFuture<Void> becomeOldCopy() {
    return onDisk(incarnation::becomeOldCopy);
  }

  private CompletableFuture<Void> onDisk(Runnable task) {
    return scope.blocking(
        disk,
        () -> {
          task.run();
          return null;
        });
  }

  @Override
  public void markCaughtUp() {
    disk.execute(
        () -> {
          try {
            incarnation.markCaughtUp();
          } catch (StorageException e) {
            // The next start will catch up again, which is safe.
            log.warn("sync state not recorded, the replica will sync again after a restart", e);
          }
        });
  }

  @Override
  public boolean withholdsFloor() {
    return incarnation.withheldFloor();
  }

  @Override
  public void withholdFloor(boolean withholds) {
    disk.execute(
        () -> {
          try {
            incarnation.withholdFloor(withholds);
          } catch (StorageException e) {
            log.error("accepted loss not recorded, do not restart before all replicas have synced", e);
          }
        });
  }

  /** An idle store does not write its ceiling, which is already above all of its tags. */
  private void raiseIfUsed() {
    if (clock.takeUse() || isCeilingKept) {
      raise();
    } else {
      hasRested = true;
      clock.rest();
    }
  }

  private void wake() {
    if (raise()) {
      CompletableFuture<Void> stored = new CompletableFuture<>();
      woken = stored;
      // The executor runs its tasks in order.
      disk.execute(() -> scope.finish(() -> stored.complete(null)));
      scope.finishAfter(MAX_WAKING_NANOS, () -> stored.complete(null));
    }
  }

  /**
   * Acknowledges a write with a tag of the present once the ceiling on disk is above that tag: at
   * once, except for the first writes after a rest.
   */
  public void whenBelowCeiling(Runnable acknowledge) {
    if (hasRested) {
      hasRested = false;
      wake();
    }
    if (woken.isDone()) {
      acknowledge.run();
    } else {
      woken.whenComplete((done, never) -> scope.finish(acknowledge));
    }
  }

  /** Returns whether the ceiling is so near that a higher one is being written. */
  private boolean raise() {
    long reading =
        Math.max(Tag.timeOf(clock.wallMillis()), clock.reading());
    if (Tag.millisOf(reading) + AHEAD_MILLIS / 2 < Tag.millisOf(ceiling)) {
      return false;
    }
    long next = Tag.timeOf(Tag.millisOf(reading) + AHEAD_MILLIS);
    disk.execute(
        () -> {
          try {
            incarnation.raise(next);
          } catch (StorageException e) {
            scope.execute(() -> keepCeiling(e));
            return;
          }
          scope.execute(
              () -> {
                isCeilingKept = false;
                ceiling = Math.max(ceiling, next);
                clock.raiseCeiling(ceiling);
              });
        });
    return true;
  }

  /** Tags follow the monotonic clock until the ceiling can be raised. */
  private void keepCeiling(StorageException problem) {
    if (!isCeilingKept) {
      isCeilingKept = true;
      log.warn("cannot raise the ceiling of the clock, retrying every second", problem);
    }
  }

  @Override
  public void close() {
    scope.close();
  }
}
