package io.quorate.resilience.balance;

import io.quorate.resilience.balance.LoadBalancer.Listener;
import io.quorate.resilience.judge.TargetName;
import java.util.ArrayList;
import java.util.Collection;
import java.util.LinkedHashMap;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Executor;
import java.util.concurrent.locks.ReentrantLock;
import java.util.function.Consumer;
import java.util.function.Function;
import java.util.function.LongConsumer;
import java.util.function.LongSupplier;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * The members of a balancer and what is known of their health: the slow half of it. Every change is
 * made under one lock and publishes a new {@link Fleet} for the picks. Listeners are told after the
 * lock has been let go, in the order of the changes.
 *
 * <p>Each change reads the clock itself, under the lock: a thread that has slept since it read the
 * clock would otherwise end an ejection before it has begun.
 */
final class Roster<T> {
  private static final Logger log = LoggerFactory.getLogger(LoadBalancer.class);

  /** From this number on, changes that follow each other closely are published together. */
  private static final int MANY_MEMBERS = 1_000;

  private static final long PAUSE_NANOS_PER_MEMBER = 10_000;

  private final BalancerOptions options;
  private final EjectionOptions ejection;
  private final String localZone;
  private final Subset subset;
  private final Decay decay;
  private final LongSupplier clock;
  private final Executor executor;
  private final Notices<Listener<T>> notices;
  /** Closes the target of a member that has left, once its last call has ended. */
  private final Optional<Consumer<? super T>> release;

  private final ReentrantLock lock = new ReentrantLock();
  private final Map<T, Member<T>> members = new LinkedHashMap<>();
  private final SlowStart slowStart;
  private final ReplicaEjector<T> ejections;
  /** Members that the change at hand takes out for good or to drain. */
  private final List<Member<T>> closing = new ArrayList<>();
  /** The targets released by and since {@link #close}; null before. */
  private Set<T> releasedAtClose;
  private volatile Fleet<T> fleet;
  private long publishedNanos;
  /** True if the fleet lacks the last changes. Written under the lock. */
  private volatile boolean outdated;

  Roster(
      BalancerOptions options,
      EjectionOptions ejection,
      String localZone,
      Subset subset,
      Decay decay,
      LongSupplier clock,
      Executor executor,
      Listener<T> listener,
      Optional<Consumer<? super T>> release) {
    this.options = options;
    this.ejection = ejection;
    this.localZone = localZone;
    this.subset = subset;
    this.decay = decay;
    this.clock = clock;
    this.executor = executor;
    this.notices = new Notices<>(listener, executor);
    this.release = release;
    this.fleet = new Fleet<>(List.of(), localZone, options, decay);
    this.slowStart = new SlowStart(options.slowStart().toNanos());
    this.ejections = new ReplicaEjector<>(ejection, members.values(), slowStart, notices, () -> fleet);
  }

  /** The fleet for picks. After many changes at once it may lack those of the last sweep. */
  Fleet<T> fleet() {
    return fleet;
  }

  /** The fleet with all changes. */
  Fleet<T> current() {
    if (outdated) {
      lock.lock();
      try {
        if (outdated) {
          publish(clock.getAsLong());
        }
      } finally {
        lock.unlock();
      }
      notices.deliver();
    }
    return fleet;
  }

  /**
   * Returns whether no member has been available yet, nor found unhealthy: nothing has been lost.
   */
  boolean isUntried() {
    return !slowStart.wasEverUsed() || current().untried;
  }

  /** Makes a change, which is told the time, and publishes what follows from it. */
  private void change(LongConsumer action) {
    List<Member<T>> closed;
    lock.lock();
    try {
      long nowNanos = clock.getAsLong();
      action.accept(nowNanos);
      if (closing.isEmpty() && isTooSoon(nowNanos)) {
        outdated = true;
      } else {
        publish(nowNanos);
      }
      // Published first: a pick that then meets a closed member finds a fleet without it.
      closing.forEach(member -> member.closed = true);
      closed = List.copyOf(closing);
      closing.clear();
    } finally {
      lock.unlock();
    }
    // Closed first, counted second: what has begun is waited for, and nothing begins any more.
    closed.forEach(Member::completeDrain);
    notices.deliver();
  }

  /**
   * Returns whether so many members make a new fleet for each of many changes too expensive. The
   * next sweep publishes the changes together.
   */
  private boolean isTooSoon(long nowNanos) {
    long sinceNanos = nowNanos - publishedNanos;
    return fleet.members >= MANY_MEMBERS
        && sinceNanos >= 0
        && sinceNanos < members.size() * PAUSE_NANOS_PER_MEMBER;
  }

  private void publish(long nowNanos) {
    Fleet<T> before = fleet;
    outdated = false;
    publishedNanos = nowNanos;
    List<Fleet.Entry<T>> entries = new ArrayList<>();
    double[] shares = shares();
    int at = 0;
    for (Member<T> member : members.values()) {
      double weight = member.replica.weight() * shares[at++];
      entries.add(new Fleet.Entry<>(member, weight, slowStart.ramp(member, nowNanos)));
    }
    fleet = new Fleet<>(entries, localZone, options, decay);
    if (fleet.panicking != before.panicking) {
      boolean panicking = fleet.panicking;
      int available = fleet.available;
      int replicas = fleet.members;
      notices.add(listener -> logPanic(panicking, available, replicas));
      notices.add(listener -> listener.onPanic(panicking));
    }
  }

  private static void logPanic(boolean panicking, int available, int replicas) {
    if (panicking) {
      log.warn(
          "panic mode begins, since too many replicas are unhealthy or ejected; they are called"
              + " anyway available={} replicas={}",
          available,
          replicas);
    } else {
      log.info("panic mode ends available={} replicas={}", available, replicas);
    }
  }

  /** The shares of the subset; of a wider one if that is needed and enough to find replicas. */
  private double[] shares() {
    List<Replica<T>> replicas = members.values().stream().map(m -> m.replica).toList();
    double[] usual = subset.shares(replicas);
    double[] shares = usual;
    for (int size = subset.minReplicas(); !isHalfUsable(shares); size *= 2) {
      if (size >= replicas.size()) {
        return usual;
      }
      shares = new Subset(subset.clientIndex(), subset.clientCount(), 2 * size).shares(replicas);
    }
    return shares;
  }

  private boolean isHalfUsable(double[] shares) {
    int surplus = 0;
    int at = 0;
    for (Member<T> member : members.values()) {
      if (shares[at++] * member.replica.weight() > 0) {
        // On probation it has not recovered yet, and the subset must not change with each try.
        surplus += SlowStart.isIn(member) && !member.onProbation ? 1 : -1;
      }
    }
    return surplus >= 0;
  }

  /** Makes {@code replicas} the members; those that stay keep what is known of them. */
  void set(Collection<Replica<T>> replicas, boolean proven) {
    Map<T, Replica<T>> wanted = new LinkedHashMap<>();
    for (Replica<T> replica : replicas) {
      if (wanted.put(replica.target(), replica) != null) {
        throw new IllegalArgumentException("replicas must differ, was twice " + TargetName.of(replica.target()));
      }
    }
    change(
        nowNanos -> {
          for (T target : List.copyOf(members.keySet())) {
            if (!wanted.containsKey(target)) {
              drop(target);
            }
          }
          Map<T, Member<T>> kept = new LinkedHashMap<>(members);
          float mean = meanNanos();
          members.clear();
          // In the order given, which is the one that a subset is cut from.
          for (Replica<T> replica : wanted.values()) {
            Member<T> member = kept.get(replica.target());
            if (member == null) {
              join(replica, proven, mean, nowNanos);
            } else {
              member.replica = replica;
              members.put(member.target, member);
            }
          }
        });
  }

  void add(Replica<T> replica, boolean proven) {
    change(
        nowNanos -> {
          if (members.containsKey(replica.target())) {
            throw new IllegalArgumentException(
                "replicas must differ, is already a member: " + TargetName.of(replica.target()));
          }
          join(replica, proven, meanNanos(), nowNanos);
        });
  }

  /** Before the first replica there is nobody to spare a newcomer, nor a reason to doubt it. */
  private void join(Replica<T> replica, boolean proven, float mean, long nowNanos) {
    if (releasedAtClose != null && !releasedAtClose.add(replica.target())) {
      return;
    }
    boolean first = fleet.members == 0;
    Member<T> member = new Member<>(replica, decay, ejection);
    member.healthy = proven || first;
    member.awaySinceNanos = nowNanos - options.slowStart().toNanos();
    if (mean > 0) {
      // Neither unbeatable nor hopeless: as fast as the others are.
      member.latency.assume(mean, decay.tick(nowNanos));
      member.costsAnew();
    }
    if (!first) {
      slowStart.begin(member, nowNanos);
    }
    members.put(member.target, member);
    slowStart.noteUse(member);
    if (releasedAtClose != null) {
      drop(member.target);
    }
  }

  /** Releases all members, and from now on each new target as soon as it joins. */
  void close() {
    change(
        nowNanos -> {
          if (releasedAtClose == null) {
            releasedAtClose = new LinkedHashSet<>(members.keySet());
            List.copyOf(members.keySet()).forEach(this::drop);
          }
        });
  }

  private float meanNanos() {
    float sum = 0;
    int known = 0;
    for (Member<T> member : members.values()) {
      float nanos = member.latency.nanos();
      if (nanos > 0) {
        sum += nanos;
        known++;
      }
    }
    return known == 0 ? 0 : sum / known;
  }

  void remove(T target) {
    change(nowNanos -> drop(target));
  }

  private void drop(T target) {
    Member<T> member = members.remove(target);
    if (member != null) {
      member.removed = true;
      ejections.left(member);
      closing.add(member);
      release.ifPresent(close -> releaseAfterLastCall(member, close));
    }
  }

  private void releaseAfterLastCall(Member<T> member, Consumer<? super T> close) {
    if (member.drained == null) {
      member.drained = new CompletableFuture<>();
    }
    // A queue of its own: a client that hangs while it closes must not delay the others.
    Notices<T> release = new Notices<>(member.target, executor);
    release.add(close);
    member.drained.thenRun(release::deliver);
  }

  private Member<T> member(T target) {
    Member<T> member = members.get(target);
    if (member == null) {
      throw new IllegalArgumentException("target must be a member, was " + TargetName.of(target));
    }
    return member;
  }

  CompletableFuture<Void> drain(T target) {
    List<CompletableFuture<Void>> result = new ArrayList<>(1);
    change(
        nowNanos -> {
          Member<T> member = member(target);
          if (!member.draining) {
            slowStart.update(member, nowNanos, () -> member.draining = true);
            CompletableFuture<Void> drain = new CompletableFuture<>();
            member.drained = drain;
            closing.add(member);
            drain.thenRun(() -> told(listener -> listener.onDrained(member.target)));
          }
          result.add(member.drained);
        });
    CompletableFuture<Void> drain = result.get(0);
    // The thread that ends the last call must not run the actions that callers attach to the drain.
    return drain.isDone() ? drain.copy() : drain.thenApplyAsync(Function.identity(), executor);
  }

  void undrain(T target) {
    change(
        nowNanos -> {
          Member<T> member = member(target);
          if (member.draining) {
            CompletableFuture<Void> drain = member.drained;
            member.drained = null;
            member.closed = false;
            member.consecutiveFailures.set(0);
            slowStart.update(member, nowNanos, () -> member.draining = false);
            drain.cancel(false);
          }
        });
  }

  void redeployed(T target) {
    change(
        nowNanos ->
            Optional.ofNullable(members.get(target))
                .ifPresent(member -> ejections.pardon(member, nowNanos)));
  }

  Member<T> find(T target) {
    lock.lock();
    try {
      return members.get(target);
    } finally {
      lock.unlock();
    }
  }

  /** Takes in the verdict of active health checks; a target that is no member is ignored. */
  void health(T target, boolean healthy) {
    Member<T> found = find(target);
    if (found == null || found.healthy == healthy && (healthy || found.used || found.refuted)) {
      return;
    }
    change(
        nowNanos -> {
          found.refuted |= !healthy;
          if (found.healthy != healthy) {
            slowStart.update(found, nowNanos, () -> found.healthy = healthy);
            notices.add(listener -> listener.onHealth(found.target, healthy));
          }
        });
  }

  /** As {@link ReplicaEjector#decideProbation}. */
  void decideProbation(Member<T> member, boolean success, long startNanos, long endNanos) {
    change(nowNanos -> ejections.decideProbation(member, success, startNanos, endNanos, nowNanos));
  }

  /** As {@link Member#reviewProof}. */
  void reviewProof(Member<T> member) {
    change(nowNanos -> member.reviewProof());
  }

  /** As {@link ReplicaEjector#ejectIfFailing}. */
  void ejectIfFailing(Member<T> member) {
    change(nowNanos -> ejections.ejectIfFailing(member, nowNanos));
  }

  /** Does what has become due. Skips it if another thread is changing something just now. */
  void sweep() {
    if (!lock.tryLock()) {
      return;
    }
    try {
      long nowNanos = clock.getAsLong();
      boolean changed = ejections.sweep(nowNanos);
      if (changed || fleet.ramping || outdated) {
        publish(nowNanos);
      }
    } finally {
      lock.unlock();
    }
    notices.deliver();
  }

  /** The clock has stepped back: so do all times that were taken from it. */
  void stepBack(long nanos) {
    lock.lock();
    try {
      for (Member<T> member : members.values()) {
        member.pause.stepBack(nanos);
        member.awaySinceNanos -= nanos;
        member.rampFromNanos -= nanos;
        member.stepBack(decay.tick(nanos));
      }
    } finally {
      lock.unlock();
    }
  }

  /** Calls {@code reader} with each member, in order, under the lock. */
  void forEach(Consumer<Member<T>> reader) {
    lock.lock();
    try {
      members.values().forEach(reader);
    } finally {
      lock.unlock();
    }
  }

  void told(Consumer<Listener<T>> notice) {
    notices.add(notice);
    notices.deliver();
  }
}
