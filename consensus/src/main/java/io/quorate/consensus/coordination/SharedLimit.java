package io.quorate.consensus.coordination;

import io.quorate.consensus.raft.Read;
import io.quorate.consensus.replica.Ends;
import io.quorate.consensus.replica.Handover;
import io.quorate.consensus.store.ConsistentStore;
import io.quorate.consensus.store.Scan;
import io.quorate.consensus.store.StoreWatch;
import io.quorate.consensus.store.Transaction;
import io.quorate.consensus.store.WatchOptions;
import io.quorate.consensus.time.Spans;
import io.quorate.core.Environment;
import io.quorate.core.EventLoop;
import io.quorate.core.OperationException;
import io.quorate.core.RefusedException;
import io.quorate.core.Registration;
import io.quorate.core.callback.Failures;
import io.quorate.core.callback.Reply;
import java.time.Duration;
import java.util.Iterator;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.RejectedExecutionException;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicLong;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * A shared limit for the permits that all processes together use within a period, for example for
 * the calls of a provider.
 *
 * <p>Each process reserves some permits in advance and decides about them locally, so a decision
 * needs no message. Unneeded permits return to the others, and a process with a high demand leaves
 * the others an equal part. No period of the given length, whenever it begins, has more permits
 * than the limit, if no clock is wrong by more than three percent. A process that is disconnected
 * from the group uses up its reservation, and then refuses. The reservation of a process that is
 * killed counts as used for a period, since it may have been used. Time during which the group has
 * no leader does not count towards a period: after an outage, used permits return later by its
 * length.
 *
 * <p>If processes name different limits, as during a rolling update, the limit of the process that
 * started last applies to all. A lower limit is observed after a period.
 *
 * <p>Thread-safe.
 */
public final class SharedLimit implements Registration {
  private static final Logger log = LoggerFactory.getLogger(SharedLimit.class);
  private static final Duration MIN_PERIOD = Duration.ofMillis(100);
  private static final Duration MAX_PERIOD = Duration.ofDays(365);
  private static final int MAX_ITEMS = 100_000;

  /** A process in use renews its reservation twice in a window, to account for used permits. */
  private static final int WINDOWS_PER_PERIOD = 10;

  /** A window has time for this number of attempts to renew a reservation. */
  private static final int ATTEMPTS_PER_WINDOW = 4;

  /** A process that is not in use reserves for this time, so that it writes rarely. */
  private static final long IDLE_VALID_NANOS = TimeUnit.SECONDS.toNanos(5);

  /** While most permits are free, a reservation outlasts stalls of nearly this length. */
  private static final long AMPLE_VALID_NANOS = TimeUnit.SECONDS.toNanos(1);

  private static final int SPARE_PART = 32;
  private static final int ATTEMPTS_PER_PERIOD = 200;

  private static final long MIN_PAUSE_NANOS = 5_000_000;
  private static final long MAX_PAUSE_NANOS = 1_000_000_000;

  /** An idle process reserves at most this fraction of the limit. */
  private static final int RESERVE_PART = 16;

  /** An idle process reserves at most this fraction of the permits that are free. */
  private static final int PART_OF_FREE = 8;

  /** Permits that a crashed process has reserved for such a period are missed for long. */
  private static final long LONG_PERIOD_NANOS = TimeUnit.MINUTES.toNanos(10);

  /** For this part of a long period, a new process reserves few permits. */
  private static final int PROBATION_PART = 100;

  private final Environment environment;
  private final EventLoop loop;
  private final ConsistentStore<String, Long> store;

  /** The limit that this process has named. */
  private final long named;

  /** The limit that a process has named last, as far as this one knows. */
  private volatile long limit;

  private final long periodNanos;
  private final long pauseNanos;
  private final Duration spentTtl;
  private final String process;
  private final LimitDemand demand;

  /** Until this time, this process may be one that crashes again and again after its start. */
  private final long provenNanos;

  /** Permits that this process may still use, until {@link #untilNanos}. */
  private final AtomicLong left = new AtomicLong();

  private volatile long untilNanos;

  /** The permits of the first waiting caller, which {@link #tryAcquire} must leave. */
  private volatile long awaited;

  /** The calls of {@link Coordination#limit} for this limit, minus those of {@link #close}. */
  private final AtomicLong users = new AtomicLong(1);

  private volatile boolean closed;
  private volatile Registration environmentEnd = () -> {};

  // This field and the following ones are owned by the loop.

  /** The waiting callers in their order, each with the timer that ends its patience. */
  private final Map<Waiting, EventLoop.Timer> waiting = new LinkedHashMap<>();

  /**
   * The value of {@link #key} in the store: the remaining permits, and those used since it was
   * written.
   */
  private long reserved;

  private String key;

  /**
   * The time for which a process in use reserves. Longer than usual if the group answers slowly, so
   * that a reservation can be renewed before it ends.
   */
  private long windowNanos;

  /** The time for which the next reservation may be used. */
  private long validNanos;

  /** True if the last attempt to reserve permits failed, so that this is logged once. */
  private boolean failing;

  /** True if the limit that this process has named is in the store, or was. */
  private boolean announced;

  private long names;

  /** True unless permits are scarce: then callers need not wait for the next reservation. */
  private boolean plentiful = true;

  private boolean planned;

  /** Completes when the present attempt to reserve permits has ended. */
  private CompletableFuture<Void> afterReserving = CompletableFuture.completedFuture(null);

  private long reservedNanos;

  /** True if another process has made a reservation at the same time. */
  private boolean again;

  /** The need that was published to the others, and the time; 0 if there is none. */
  private long toldNeed;

  private long toldNanos;
  private StoreWatch needs;

  private record Waiting(long permits, Reply<Boolean> granted) {}

  private SharedLimit(ConsistentStore<String, Long> store, long limit, Duration period) {
    this.environment = store.environment();
    this.loop = environment.eventLoop("store");
    this.store = store;
    this.named = limit;
    this.limit = limit;
    this.periodNanos = period.toNanos();
    this.windowNanos = periodNanos / WINDOWS_PER_PERIOD;
    this.validNanos = windowNanos;
    this.pauseNanos =
        Math.max(MIN_PAUSE_NANOS, Math.min(MAX_PAUSE_NANOS, periodNanos / ATTEMPTS_PER_PERIOD));
    this.spentTtl = spared(periodNanos);
    // A simulation repeats the number for a limit that is opened again.
    long random = environment.random("limit").nextLong() + nowNanos();
    this.process = environment.self() + "-" + Long.toHexString(random) + "-";
    this.untilNanos = nowNanos();
    this.provenNanos =
        untilNanos + (periodNanos < LONG_PERIOD_NANOS ? 0 : periodNanos / PROBATION_PART);
    this.reservedNanos = untilNanos - windowNanos;
    this.demand = new LimitDemand(periodNanos, untilNanos);
    this.key = newName();
  }

  static SharedLimit open(ConsistentStore<String, Long> store, long limit, Duration period) {
    if (limit < 1) {
      throw new IllegalArgumentException("permits must be at least 1, was " + limit);
    }
    if (period.compareTo(MIN_PERIOD) < 0 || period.compareTo(MAX_PERIOD) > 0) {
      throw new IllegalArgumentException(
          "period must be " + MIN_PERIOD + " to " + MAX_PERIOD + ", was " + period);
    }
    SharedLimit opened = new SharedLimit(store, limit, period);
    opened.needs =
        store.watch(
            WatchOptions.prefix(LimitUse.NEED), event -> opened.onLoop(opened::needChanged));
    opened.environmentEnd = opened.environment.onClose(opened::end);
    opened.onLoop(opened::tick);
    return opened;
  }

  /** Adds three percent, for clocks that run at different speeds. */
  private static Duration spared(long nanos) {
    return Duration.ofMillis(TimeUnit.NANOSECONDS.toMillis(nanos + nanos / SPARE_PART) + 1);
  }

  /** As {@link #tryAcquire(long)}, for one permit. */
  public boolean tryAcquire() {
    return tryAcquire(1);
  }

  /**
   * Uses {@code permits} permits if this process has reserved enough of them. Returns at once.
   * Returns false if another process has lowered the limit below {@code permits}, or if a caller of
   * {@link #acquire} waits for the permits.
   *
   * <p>If not, the process tries to reserve them for later calls. So a call may be refused although
   * the limit is not reached: right after the start, and when a process suddenly needs much more
   * than before. {@link #acquire} waits instead.
   */
  public boolean tryAcquire(long permits) {
    requirePermits(permits);
    if (permits > limit) {
      return false;
    }
    demand.asked(permits);
    if (take(permits, awaited)) {
      return true;
    }
    if (demand.refused(permits)) {
      onLoop(this::reserveSoon);
    }
    return false;
  }

  /**
   * Uses {@code permits} permits as soon as enough are available. The callers of one process are
   * served in their order.
   *
   * @return whether enough permits were available within {@code patience}
   */
  public CompletableFuture<Boolean> acquire(long permits, Duration patience) {
    requirePermits(permits);
    if (patience.isNegative()) {
      throw new IllegalArgumentException("patience must not be negative, was " + patience);
    }
    Reply<Boolean> granted = new Reply<>(environment);
    long patienceNanos = Spans.countable(patience).toNanos();
    demand.asked(permits);
    onLoop(
        () -> {
          Waiting caller = new Waiting(permits, granted);
          waiting.put(caller, loop.schedule(patienceNanos, () -> expire(caller)));
          serve();
          reserveSoon();
        });
    return granted;
  }

  private void requirePermits(long permits) {
    if (permits < 1 || permits > named) {
      throw new IllegalArgumentException("permits must be 1 to " + named + ", was " + permits);
    }
  }

  /** Uses {@code permits} permits if {@code kept} more remain. */
  private boolean take(long permits, long kept) {
    long before = left.get();
    while (before - kept >= permits && !closed) {
      if (left.compareAndSet(before, before - permits)) {
        // Reads the clock last: the thread may have been suspended in between.
        return nowNanos() - untilNanos < 0;
      }
      before = left.get();
    }
    return false;
  }

  /** Grants permits to waiting callers in their order. */
  private void serve() {
    Iterator<Map.Entry<Waiting, EventLoop.Timer>> callers = waiting.entrySet().iterator();
    while (callers.hasNext()) {
      Map.Entry<Waiting, EventLoop.Timer> entry = callers.next();
      Waiting next = entry.getKey();
      boolean hopeless = next.granted.isDone() || closed || next.permits > limit;
      if (!hopeless && !take(next.permits, 0)) {
        awaited = next.permits;
        return;
      }
      entry.getValue().cancel();
      callers.remove();
      next.granted.settle(!hopeless, null);
      if (hopeless) {
        abandoned(next);
      }
    }
    awaited = 0;
  }

  private void expire(Waiting caller) {
    if (waiting.remove(caller) != null) {
      caller.granted.settle(false, null);
      abandoned(caller);
      serve();
    }
  }

  /** Small requests still count as demand, since their callers usually ask again. */
  private void abandoned(Waiting caller) {
    if (caller.permits > limit / 2) {
      demand.withdraw(caller.permits);
    }
  }

  /** Renews the reservation before it ends, and accounts for used permits. */
  private void tick() {
    if (!closed) {
      long intervalNanos = isIdle() ? validNanos : windowNanos;
      if (nowNanos() - reservedNanos >= intervalNanos / 2) {
        reserve();
      }
      later(windowNanos / 4, this::tick);
    }
  }

  private boolean isIdle() {
    return demand.isNone() && left.get() == reserved;
  }

  private void reserveSoon() {
    long sinceNanos = nowNanos() - reservedNanos;
    long waitNanos = plentiful ? MIN_PAUSE_NANOS : pauseNanos;
    if (sinceNanos >= waitNanos) {
      reserve();
    } else if (!planned) {
      planned = true;
      later(
          waitNanos - sinceNanos,
          () -> {
            planned = false;
            reserve();
          });
    }
  }

  /**
   * Handles a need published by another process: this one may have reserved more than necessary.
   */
  private void needChanged() {
    if (left.get() > 0) {
      reserveSoon();
    }
  }

  private void reserve() {
    if (!afterReserving.isDone() || closed) {
      return;
    }
    afterReserving = new CompletableFuture<>();
    again = false;
    reservedNanos = nowNanos();
    store
        .scanAll(MAX_ITEMS, Read.LINEARIZABLE)
        .thenCompose(
            found -> {
              CompletableFuture<Void> written = new CompletableFuture<>();
              onLoop(() -> reserve(found.items(), written));
              return written;
            })
        .whenComplete((done, error) -> onLoop(() -> ended(error)));
  }

  private void reserve(List<Scan.Item<String, Long>> items, CompletableFuture<Void> done) {
    if (closed) {
      done.complete(null);
      return;
    }
    LimitUse use = LimitUse.of(items, limit, !announced, process, key);
    limit = use.limit();
    if (!use.holds()) {
      // This is the first reservation, or the last one expired while this process was suspended.
      startAgain();
    }
    demand.count(reservedNanos, windowNanos);
    long waits = waiting.keySet().stream().mapToLong(Waiting::permits).sum();
    long need = demand.inNextWindow(windowNanos, waits, limit);
    long wish = Math.max(need, spare(use));
    long returned = giveBack(wish);
    long remaining = left.get();
    long oneCall = Math.max(demand.missing(), awaited);
    long more = Math.max(0, Math.min(use.available(oneCall), wish - remaining));
    plentiful = use.free() - more > limit / RESERVE_PART;
    Plan plan = new Plan(remaining, reserved - returned - remaining, more, returned);
    // If permits are scarce, the others must know the need of this process to leave it a part.
    boolean scarce = need > remaining + more || use.free() < limit / 4 && !demand.isNone();
    // Callers that wait would request more if they did not have to.
    double growth = waiting.isEmpty() ? 1.2 : 2;
    long tell = scarce ? Math.max(need, (long) Math.min(limit, demand.inPeriod() * growth)) : 0;
    validNanos = Math.max(windowNanos, leastValidNanos(use));
    boolean renew = remaining + more > 0 && untilNanos - nowNanos() < validNanos / 4 * 3;
    if (!announced || renew || plan.used + more + returned > 0 || isNews(tell)) {
      write(use, plan, tell, done);
    } else {
      done.complete(null);
    }
  }

  /** The time for which a reservation may outlast its window, since no process misses it. */
  private long leastValidNanos(LimitUse use) {
    if (!use.needs().isEmpty()) {
      return 0;
    }
    if (isIdle()) {
      return IDLE_VALID_NANOS;
    }
    return use.free() > limit / 2 ? AMPLE_VALID_NANOS : 0;
  }

  /**
   * The permits that an idle process reserves for its next calls, while no other process needs
   * them: a part of the free ones, so that some are left for any number of processes. They count as
   * used if the process crashes, so one that crashes again and again soon after its start must not
   * reserve many.
   */
  private long spare(LimitUse use) {
    long free = use.free() + left.get();
    if (free == 0 || !use.needs().isEmpty()) {
      return 0;
    }
    boolean proven = nowNanos() - provenNanos >= 0;
    long part = proven ? Math.min(limit / RESERVE_PART, free / PART_OF_FREE) : 0;
    long oneCall = demand.largest() <= free / 2 ? demand.largest() : 0;
    return Math.max(1, Math.max(part, oneCall));
  }

  /** Removes the part of the reservation above {@code wish}; returns the number of permits. */
  private long giveBack(long wish) {
    long before = left.get();
    while (before > wish) {
      if (left.compareAndSet(before, wish)) {
        return before - wish;
      }
      before = left.get();
    }
    return 0;
  }

  /** Returns whether a new need must be published; published needs expire after a period. */
  private boolean isNews(long need) {
    return need > 2 * toldNeed || need > 0 && nowNanos() - toldNanos > periodNanos / 2;
  }

  /**
   * A new reservation.
   *
   * @param remaining unused permits of the old reservation
   * @param used used permits of the old reservation
   * @param more additional permits
   * @param returned permits returned to the others
   */
  private record Plan(long remaining, long used, long more, long returned) {}

  private void write(LimitUse use, Plan plan, long need, CompletableFuture<Void> done) {
    Duration reservedTtl = spared(periodNanos + validNanos + validNanos / 10);
    Transaction<String, Long> next = store.transaction();
    if (use.markVersion() > 0) {
      next.ifVersion(LimitUse.MARK, use.markVersion());
    } else {
      next.ifAbsent(LimitUse.MARK);
    }
    next.put(LimitUse.MARK, limit, reservedTtl);
    if (plan.used > 0) {
      next.put(newName(), plan.used, spentTtl);
    }
    if (plan.remaining + plan.more > 0) {
      next.put(key, plan.remaining + plan.more, reservedTtl);
    } else {
      next.delete(key);
    }
    boolean news = isNews(need);
    if (news) {
      next.put(LimitUse.NEED + process, need, spentTtl);
    }
    long givenNanos = nowNanos();
    if (untilNanos - givenNanos > validNanos) {
      // The shorter reservation may replace the present one without an answer.
      untilNanos = givenNanos + validNanos;
    }
    next.commit()
        .whenComplete(
            (outcome, error) ->
                onLoop(
                    () -> {
                      if (written(plan, givenNanos, outcome, error) && news) {
                        toldNeed = need;
                        toldNanos = givenNanos;
                      }
                      if (error == null) {
                        done.complete(null);
                      } else {
                        done.completeExceptionally(error);
                      }
                    }));
  }

  private boolean written(
      Plan plan, long givenNanos, Transaction.Outcome outcome, Throwable error) {
    if (error != null && !(Failures.cause(error) instanceof RefusedException)) {
      // Either reservation may be in the store: both count until they expire.
      startAgain();
      return false;
    }
    if (error != null || !outcome.held()) {
      left.addAndGet(plan.returned);
      demand.countAgain();
      again = true;
      return false;
    }
    announced = true;
    reserved = plan.remaining + plan.more;
    untilNanos = givenNanos + validNanos;
    left.addAndGet(plan.more);
    return true;
  }

  private void ended(Throwable error) {
    afterReserving.complete(null);
    long tookNanos = nowNanos() - reservedNanos;
    long slowNanos = Math.max(ATTEMPTS_PER_WINDOW * tookNanos, windowNanos / 10 * 9);
    windowNanos = Math.max(periodNanos / WINDOWS_PER_PERIOD, Math.min(periodNanos, slowNanos));
    if (error != null && Ends.isFinal(error)) {
      closed = true;
    } else if (error != null && !(Failures.cause(error) instanceof OperationException)) {
      log.error("permits cannot be reserved process={}", process, error);
    } else if (error != null && !failing) {
      log.warn(
          "permits cannot be reserved, calls are refused until the group answers process={}"
              + " reason={}",
          process,
          Failures.cause(error).getMessage());
    }
    failing = error != null;
    serve();
    boolean isMissing = demand.isMissing(left.get());
    if (!closed && (again || isMissing || !waiting.isEmpty())) {
      reserveSoon();
    }
  }

  private void startAgain() {
    left.set(0);
    reserved = 0;
    key = newName();
  }

  private String newName() {
    return process + names++;
  }

  /** Counts one more caller that will close this limit; false if the limit is closed. */
  boolean addUser() {
    return !closed && users.getAndUpdate(count -> count > 0 ? count + 1 : 0) > 0;
  }

  /**
   * Returns the unused permits, and refuses waiting callers. If {@link Coordination#limit} has
   * returned this limit several times, only the last of as many calls has this effect.
   */
  @Override
  public void close() {
    if (users.decrementAndGet() == 0) {
      end();
    }
  }

  boolean isClosed() {
    return closed;
  }

  /** Closes this limit; completes when the unused permits have been returned. */
  CompletableFuture<Void> end() {
    environmentEnd.close();
    CompletableFuture<Void> ended = new CompletableFuture<>();
    onLoop(
        () -> {
          if (closed) {
            ended.complete(null);
            return;
          }
          closed = true;
          needs.close();
          // A reservation in progress changes the number of permits to return.
          afterReserving
              .thenCompose(done -> returnUnused())
              .whenComplete((outcome, error) -> ended.complete(null));
          serve();
        });
    return Handover.limit(loop, ended);
  }

  private CompletableFuture<Transaction.Outcome> returnUnused() {
    long used = reserved - left.getAndSet(0);
    Transaction<String, Long> last = store.transaction().ifPresent(key);
    last.delete(LimitUse.NEED + process);
    return (used > 0 ? last.put(key, used, spentTtl) : last.delete(key)).commit();
  }

  private void later(long delayNanos, Runnable task) {
    try {
      loop.schedule(delayNanos, task);
    } catch (RejectedExecutionException e) {
      closed = true;
    }
  }

  private void onLoop(Runnable task) {
    try {
      loop.execute(task);
    } catch (RejectedExecutionException e) {
      // The environment is closed, and so are all futures.
      closed = true;
    }
  }

  private long nowNanos() {
    return environment.clock().monotonicNanos();
  }
}
