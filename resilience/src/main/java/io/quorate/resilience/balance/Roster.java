package io.quorate.resilience.balance;

import io.quorate.resilience.balance.LoadBalancer.Listener;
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
import java.util.function.Predicate;

/**
 * The members of a balancer and what is known of their health: the slow half of it. Every change is
 * made under one lock and publishes a new {@link Fleet} for the picks. Listeners are told after the
 * lock has been let go, in the order of the changes.
 *
 * <p>Each change reads the clock itself, under the lock: a thread that has slept since it read the
 * clock would otherwise end an ejection before it has begun.
 */
final class Roster<T> {
  /** A replica begins its slow start with this share of its weight. */
  private static final double FIRST_RAMP = 0.1;

  /**
   * A ramp that limits a replica to the share of its weight, however idle it is. A replica that
   * rejects all requests as invalid would otherwise attract nearly all calls.
   */
  private static final double OWN_SHARE_ONLY = Math.nextDown(1.0);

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
  private final Overload overload = new Overload();
  /** Calls to members that have left, modulo 2^40 as all counts of calls. */
  private long pastCalls;
  /** Members that the change at hand takes out for good or to drain. */
  private final List<Member<T>> closing = new ArrayList<>();
  /** The targets released by and since {@link #close}; null before. */
  private Set<T> releasedAtClose;
  private volatile Fleet<T> fleet;
  private long publishedNanos;
  /** True if the fleet lacks the last changes. Written under the lock. */
  private volatile boolean outdated;
  /** True if there has ever been an available member. Written under the lock. */
  private volatile boolean everUsed;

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
    return !everUsed || current().untried;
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
      entries.add(new Fleet.Entry<>(member, weight, ramp(member, nowNanos)));
    }
    fleet = new Fleet<>(entries, localZone, options, decay);
    if (fleet.panicking != before.panicking) {
      boolean panicking = fleet.panicking;
      notices.add(listener -> listener.onPanic(panicking));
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
        surplus += isIn(member) && !member.onProbation ? 1 : -1;
      }
    }
    return surplus >= 0;
  }

  private double ramp(Member<T> member, long nowNanos) {
    if (!member.ramping) {
      return member.isMostlyFruitless ? OWN_SHARE_ONLY : 1;
    }
    double progress = (double) (nowNanos - member.rampFromNanos) / member.rampNanos;
    return Math.max(FIRST_RAMP, Math.min(1, progress));
  }

  private void startRamp(Member<T> member, long rampNanos, long nowNanos) {
    member.ramping = rampNanos > 0;
    member.rampFromNanos = nowNanos;
    member.rampNanos = rampNanos;
  }

  private void comeBack(Member<T> member, long nowNanos) {
    long awayNanos = Math.max(0, nowNanos - member.awaySinceNanos);
    startRamp(member, Math.min(awayNanos, options.slowStart().toNanos()), nowNanos);
  }

  private static boolean isIn(Member<?> member) {
    return member.healthy && !member.ejected && !member.draining;
  }

  /** Runs {@code action} on {@code member}, and has it leave or come back as that makes it. */
  private void update(Member<T> member, long nowNanos, Runnable action) {
    boolean before = isIn(member);
    boolean wasDown = !member.healthy || member.draining;
    action.run();
    if (wasDown && member.healthy && !member.draining && member.ejected) {
      // Probably restarted or repaired, so its earlier failures are no reason to wait.
      member.pause.cutShort(nowNanos);
    }
    if (before && !isIn(member)) {
      member.awaySinceNanos = nowNanos;
    } else if (!before && isIn(member)) {
      comeBack(member, nowNanos);
    }
    noteUse(member);
  }

  /** From its first use on, the absence of a member is a loss; after its slow start, a whole one. */
  private void noteUse(Member<T> member) {
    if (isIn(member)) {
      member.used = true;
      member.established |= !member.ramping;
      everUsed = true;
    }
  }

  /** Makes {@code replicas} the members; those that stay keep what is known of them. */
  void set(Collection<Replica<T>> replicas, boolean proven) {
    Map<T, Replica<T>> wanted = new LinkedHashMap<>();
    for (Replica<T> replica : replicas) {
      if (wanted.put(replica.target(), replica) != null) {
        throw new IllegalArgumentException("replicas must differ, was twice " + replica.target());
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
                "replicas must differ, is already a member: " + replica.target());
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
      startRamp(member, options.slowStart().toNanos(), nowNanos);
    }
    members.put(member.target, member);
    noteUse(member);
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
      pastCalls += member.picks();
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
      throw new IllegalArgumentException("target must be a member, was " + target);
    }
    return member;
  }

  CompletableFuture<Void> drain(T target) {
    List<CompletableFuture<Void>> result = new ArrayList<>(1);
    change(
        nowNanos -> {
          Member<T> member = member(target);
          if (!member.draining) {
            update(member, nowNanos, () -> member.draining = true);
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
            update(member, nowNanos, () -> member.draining = false);
            drain.cancel(false);
          }
        });
  }

  void redeployed(T target) {
    change(nowNanos -> Optional.ofNullable(members.get(target)).ifPresent(m -> pardon(m, nowNanos)));
  }

  /** Returns a member to service without probation or slow start; true if it was out. */
  private boolean pardon(Member<T> member, long nowNanos) {
    boolean wasOut = member.ejected || member.onProbation;
    member.ramping &= !member.established;
    if (member.ejected) {
      readmit(member, nowNanos);
    }
    member.pause.clear(nowNanos);
    member.onProbation = false;
    return wasOut;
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
            update(found, nowNanos, () -> found.healthy = healthy);
            notices.add(listener -> listener.onHealth(found.target, healthy));
          }
        });
  }

  /** The first call after a pause, or a trial during the pause, decides whether a member returns. */
  void decideProbation(Member<T> member, boolean success, long startNanos, long endNanos) {
    change(
        nowNanos -> {
          // A late answer from before the ejection says nothing about how it is now.
          if (!member.onProbation || !member.pause.isJudgedBy(startNanos, member.ejected)) {
            return;
          }
          long tookNanos = Math.max(0, endNanos - startNanos);
          if (success) {
            if (member.ejected) {
              member.pause.end(nowNanos);
              readmit(member, nowNanos);
            }
            member.onProbation = false;
            member.consecutiveFailures.set(0);
            comeBack(member, nowNanos);
            // After a wider outage the fleet needs the capacity at once.
            member.ramping &=
                all().stream().noneMatch(other -> other != member && wasOutLately(other, nowNanos));
          } else if (member.ejected) {
            endTrial(member, tookNanos, nowNanos);
          } else if (!member.pause.isLong() || Outliers.hasFailedProbation(member, all())) {
            ejectOrTryOthers(member, true, tookNanos, nowNanos);
          }
        });
  }

  private boolean wasOutLately(Member<T> member, long nowNanos) {
    return member.ejected
        || member.onProbation
        || member.pause.hasLastedUntil(nowNanos - options.slowStart().toNanos());
  }

  private static void endTrial(Member<?> member, long tookNanos, long nowNanos) {
    member.trial.set(false);
    member.onProbation = false;
    member.pause.trialFailed(tookNanos, nowNanos);
  }

  /** Ejects a member that fails, unless all requests do or too many are ejected already. */
  void ejectIfFailing(Member<T> member) {
    change(
        nowNanos -> {
          if (Outliers.isFailing(member, members.values(), ejection.consecutiveFailures())) {
            ejectOrTryOthers(member, false, 0, nowNanos);
          }
        });
  }

  /**
   * Ejects a member. If too many are ejected already, ends their pauses instead: they may have
   * recovered, while this member is known to fail.
   */
  private void ejectOrTryOthers(
      Member<T> member, boolean failedAgain, long tookNanos, long nowNanos) {
    ejectLocked(member, failedAgain, tookNanos, nowNanos);
    if (member.ejected || member.removed) {
      return;
    }
    member.spared = ejection.maxEjectedShare() > 0;
    readmitAll(other -> other.pause.mayEnd(nowNanos), nowNanos);
  }

  private void readmitAll(Predicate<Member<T>> isDue, long nowNanos) {
    for (Member<T> other : members.values()) {
      if (other.ejected && isDue.test(other)) {
        other.pause.end(nowNanos);
        readmit(other, nowNanos);
      }
    }
  }

  /**
   * @param failedAgain whether it has not answered a single call since its last ejection
   * @param tookNanos the time that its last call took to fail; 0 if unknown
   */
  private void ejectLocked(
      Member<T> member, boolean failedAgain, long tookNanos, long nowNanos) {
    if (member.removed || member.ejected || member.healthy && overload.update(all(), nowNanos)) {
      return;
    }
    long ejected = members.values().stream().filter(m -> m.ejected).count();
    // An unhealthy member is called only in panic mode: its ejection costs no capacity.
    boolean isConfirmed = !member.healthy && fleet.available > 0 && ejection.maxEjectedShare() > 0;
    if (!isConfirmed && ejected + 1 > ejection.maxEjectedShare() * members.size()) {
      return;
    }
    update(member, nowNanos, () -> member.ejected = true);
    member.onProbation = false;
    long nanos = member.pause.begin(failedAgain, tookNanos, calls(), nowNanos);
    notices.add(listener -> listener.onEjected(member.target, nanos));
  }

  private Collection<Member<T>> all() {
    return members.values();
  }

  /** Calls to all members so far, present and past. */
  private long calls() {
    return pastCalls + members.values().stream().mapToLong(Member::picks).sum();
  }

  private void readmit(Member<T> member, long nowNanos) {
    long awaySinceNanos = member.awaySinceNanos;
    member.trial.set(false);
    update(member, nowNanos, () -> member.ejected = false);
    // Full share at once, but one call at a time: the ramp begins when the first has succeeded.
    member.ramping = false;
    member.awaySinceNanos = awaySinceNanos;
    member.consecutiveFailures.set(0);
    member.judged();
    member.judged(); // Twice: the stretch before is that of the outage.
    member.onProbation = true;
    notices.add(listener -> listener.onReadmitted(member.target));
  }

  /** Does what has become due. Skips it if another thread is changing something just now. */
  void sweep() {
    if (!lock.tryLock()) {
      return;
    }
    try {
      long nowNanos = clock.getAsLong();
      long calls = calls();
      boolean changed = fleet.ramping || outdated;
      boolean isOverloaded = overload.update(all(), nowNanos);
      for (Member<T> member : members.values()) {
        if (isOverloaded && member.healthy) {
          changed |= pardon(member, nowNanos);
        } else if (member.ejected && member.pause.isOver(calls, nowNanos)) {
          readmit(member, nowNanos);
          changed = true;
        } else if (member.ejected) {
          // Readmitted by the next sweep: the call that runs this one began during the pause.
          member.pause.endAfterManyCalls(calls, nowNanos);
          changed |= offerTrial(member, nowNanos);
        }
        if (member.spared && (member.ejected || hasAnswered(member))) {
          member.spared = false;
          if (!member.ejected) {
            // Replicas that failed together often recover together.
            readmitAll(other -> true, nowNanos);
          }
          changed = true;
        }
        changed |= member.reviewFruitless();
        if (member.ramping && nowNanos - member.rampFromNanos >= member.rampNanos) {
          member.ramping = false;
          noteUse(member);
        }
      }
      changed |= judge(nowNanos);
      if (changed) {
        publish(nowNanos);
      }
    } finally {
      lock.unlock();
    }
    notices.deliver();
  }

  private static boolean hasAnswered(Member<?> member) {
    return !member.onProbation && member.consecutiveFailures.get() == 0;
  }

  /** Lets one call try an ejected member when that is due; returns whether it is from now on. */
  private boolean offerTrial(Member<T> member, long nowNanos) {
    if (member.onProbation && !member.trial.get() && member.inFlight() == 0) {
      // The last trial was cancelled.
      endTrial(member, 0, nowNanos);
    }
    if (member.onProbation || !member.pause.isTrialDue(nowNanos)) {
      return false;
    }
    member.onProbation = true;
    member.trial.set(true);
    return true;
  }

  /** Compares the success rate of each that has had enough calls with that of the others. */
  private boolean judge(long nowNanos) {
    List<Member<T>> worse = Outliers.belowRequiredRate(all(), ejection);
    worse.forEach(member -> ejectLocked(member, false, 0, nowNanos));
    return worse.stream().anyMatch(member -> member.ejected);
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
