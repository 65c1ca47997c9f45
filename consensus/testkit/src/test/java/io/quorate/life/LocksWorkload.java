package io.quorate.life;

import io.quorate.consensus.election.DistributedLock;
import io.quorate.core.NodeId;
import io.quorate.core.RefusedException;
import io.quorate.core.sim.SimNode;
import java.time.Duration;
import java.time.LocalTime;
import java.time.ZoneOffset;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.SortedSet;
import java.util.TreeMap;
import java.util.TreeSet;
import java.util.concurrent.CompletableFuture;
import java.util.function.Consumer;
import java.util.random.RandomGenerator;

/** Holds locks, writes under one of them in a shutdown hook, and runs daily jobs. */
final class LocksWorkload {
  /** The simulated wall clocks begin at this time of day. */
  private static final LocalTime START = LocalTime.of(8, 0);

  private static final List<Integer> JOB_SECONDS = List.of(10, 20, 40);

  private final Life life;
  private final Map<String, Rising> tokens = new TreeMap<>();
  private final Map<String, Holder> holders = new TreeMap<>();

  /**
   * The jobs that a process had joined well before their time, and that have not run to their end.
   */
  private final SortedSet<Integer> owedJobs = new TreeSet<>();

  private record Holder(SimNode<?> node, int incarnation, int era, DistributedLock.Held held) {
    boolean holds() {
      return node.isRunning() && node.incarnation() == incarnation && held.isHeld();
    }
  }

  LocksWorkload(Life life) {
    this.life = life;
  }

  /** Competes for the manager's lock, whose holder calls {@code manage} with the lock's end. */
  void open(Shop shop, Consumer<CompletableFuture<?>> manage) {
    Manager manager = new Manager(shop, manage);
    shop.cluster.environment().onClose(manager::onClose);
    shop.cluster.ready().thenRun(manager::compete);
    if (life.seed() % 4 == 0) {
      shop.cluster
          .coordination()
          .daily(
              "failing",
              START.plusSeconds(15),
              ZoneOffset.UTC,
              run -> {
                throw new IllegalStateException("this job always fails");
              });
    }
    for (int second : JOB_SECONDS) {
      shop.cluster
          .coordination()
          .daily(
              "job" + second, START.plusSeconds(second), ZoneOffset.UTC, run -> bill(shop, second));
    }
    shop.cluster
        .ready()
        .thenRun(() -> life.simulation().at(Duration.ofSeconds(1), this::noteJoined));
  }

  private void noteJoined() {
    if (life.isCalmSince(0)) {
      JOB_SECONDS.stream()
          .filter(job -> life.simulation().nowNanos() < (job - 2) * 1_000_000_000L)
          .forEach(owedJobs::add);
    }
  }

  /** A run that takes a while, and needs the stores at its end. */
  private void bill(Shop shop, int job) {
    life.simulation().takeTime(Duration.ofSeconds(2));
    shop.accounts.put("job" + job, "");
    life.effects.add("job" + job);
  }

  private final class Manager {
    private final Shop shop;
    private final Consumer<CompletableFuture<?>> manage;
    private DistributedLock.Held held;

    /** The last time at which the lock was seen to be held. */
    private long heldNanos;

    private boolean closing;

    Manager(Shop shop, Consumer<CompletableFuture<?>> manage) {
      this.shop = shop;
      this.manage = manage;
    }

    void compete() {

      Retry.until(
          shop.cluster.environment(),
          () ->
              closing
                  ? CompletableFuture.completedFuture(null)
                  : acquire(shop, "manager", Duration.ofHours(1))
                      .thenAccept(lock -> hold(lock.orElseThrow())));
    }

    private void hold(DistributedLock.Held lock) {
      held = lock;
      heldNanos = life.simulation().nowNanos();
      manage.accept(lock.lost());
      lock.lost().thenRun(() -> Retry.later(shop.cluster.environment(), 1_000, this::compete));
    }

    /**
     * In a calm cluster a holder keeps its lock, and the stores work, until this hook has ended.
     */
    CompletableFuture<?> onClose() {
      closing = true;
      if (held == null || !life.isCalmSince(heldNanos)) {
        return CompletableFuture.completedFuture(null);
      }
      NodeId node = shop.cluster.environment().self();
      if (!held.isHeld()) {
        life.fail(Check.WORK, "the shutdown hook of " + node + " ran after its lock was released");
      }
      RandomGenerator random = life.simulation().random("hooks");
      long millis = random.nextBoolean() ? 0 : random.nextLong(28_000);
      CompletableFuture<Void> worked = new CompletableFuture<>();
      Retry.later(shop.cluster.environment(), millis, () -> worked.complete(null));
      shop.cluster
          .environment()
          .ended()
          .thenRun(() ->
              worked.completeExceptionally(
                  new RefusedException(
                      "the node has closed before a hook of " + millis + " ms ended")));
      return worked
          .thenCompose(done -> shop.settings.put("last-words", ""))
          .whenComplete((version, failure) -> {
            if (life.isCalmSince(heldNanos) && (failure != null || !held.isHeld())) {
              life.fail(
                  Check.WORK,
                  "the shutdown hook of " + node + " could not write under its lock: " + failure);
            }
          });
    }
  }

  private CompletableFuture<Optional<DistributedLock.Held>> acquire(
      Shop shop, String name, Duration timeout) {
    long beganNanos = life.simulation().nowNanos();
    SimNode<?> node = life.simulation().node(shop.cluster.environment().self());
    return shop.cluster
        .coordination()
        .lock(name)
        .acquire(timeout)
        .thenApply(lock -> {
          lock.ifPresent(held ->
              acquired(name, new Holder(node, node.incarnation(), life.era(), held), beganNanos));
          return lock;
        });
  }

  private void acquired(String name, Holder holder, long beganNanos) {
    if (holder.holds()) {
      tokens
          .computeIfAbsent(name, first -> new Rising(life, "the token of lock " + name, false))
          .returned(holder.held().fencingToken(), beganNanos);
      Holder former = holders.put(name, holder);
      if (former != null
          && former.holds()
          && former.era() == holder.era()
          && holder.era() % 2 == 0) {
        life.fail(
            Check.ORDER,
            former.node().id() + " and " + holder.node().id() + " both hold lock " + name);
      }
    }
  }

  CompletableFuture<?> work(Shop shop) {
    return acquire(shop, "till", Duration.ZERO)
        .thenAccept(lock ->
            lock.ifPresent(held -> Retry.later(shop.cluster.environment(), 1_500, held::close)));
  }

  void check() {
    for (int job : owedJobs) {
      // The record of a job is not in a backup, and a forced recovery may lose it.
      if (life.era() == 0
          && life.simulation().nowNanos() > (job + 1) * 1_000_000_000L
          && !life.effects.contains("job" + job)) {
        throw Check.WORK.violated("the daily job of second " + job + " has not run");
      }
    }
  }
}
