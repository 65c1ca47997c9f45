package io.quorate.resilience.balance;

import java.lang.invoke.MethodHandles;
import java.lang.invoke.VarHandle;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.concurrent.atomic.AtomicLong;

/**
 * One replica as its balancer sees it. What picks read and write is lock-free; what decides whether
 * it may be picked at all is changed under the balancer's lock.
 */
final class Member<T> {
  private static final int IN_FLIGHT_BITS = 24;
  private static final long IN_FLIGHT_MASK = (1L << IN_FLIGHT_BITS) - 1;

  /** Counts of calls are modulo 2^40. */
  static final long COUNT_MASK = (1L << 64 - IN_FLIGHT_BITS) - 1;
  private static final long PICK = (1L << IN_FLIGHT_BITS) + 1;
  private static final int REVIEWED_CALLS = 50;
  private static final VarHandle WORK;
  private static final VarHandle IDLE_COST;

  static {
    try {
      WORK = MethodHandles.lookup().findVarHandle(Member.class, "work", long.class);
      IDLE_COST = MethodHandles.lookup().findVarHandle(Member.class, "idleCost", long.class);
    } catch (ReflectiveOperationException e) {
      throw new ExceptionInInitializerError(e);
    }
  }

  final T target;
  final PeakEwma latency;

  /** Guarded by the balancer's lock. */
  final EjectionBackoff pause;

  /** {@code [picks: 40 | in flight: 24]}: the count of picks wraps off the top without harm. */
  private volatile long work;

  /** When it last went from idle to busy. A guess among threads, and good enough for a score. */
  private int busySinceTick;

  /** 1 / weight: what a call costs here. Changes with the fleet; a pick may see it late. */
  private float scale = 1;

  /**
   * {@code [cost: 32 | tick: 32]}: what a call costs while there is none, worked out once a tick
   * and not for each pick. A pick writes it only if {@link #costsAnew} has not done so meanwhile.
   */
  private volatile long idleCost;

  final AtomicInteger consecutiveFailures = new AtomicInteger();

  /** Time-outs and refusals since the last answer. */
  final AtomicInteger congestion = new AtomicInteger();

  final AtomicLong failures = new AtomicLong();
  final AtomicLong ignored = new AtomicLong();

  /** Ignored calls that were sent: rejected as invalid, or cancelled. */
  final AtomicLong fruitless = new AtomicLong();

  /** Calls that have been judged though their work goes on: they end without another word. */
  final AtomicLong abandoned = new AtomicLong();

  /** No pick may begin any more: draining, or no longer a member. */
  volatile boolean closed;

  /** One call at a time until one succeeds. */
  volatile boolean onProbation;

  /** True while ejected if one call that is repeated elsewhere if it fails may be sent here. */
  final AtomicBoolean trial = new AtomicBoolean();

  /** Completes when the last call has ended after {@link #closed}; null while there is no drain. */
  volatile CompletableFuture<Void> drained;

  // Guarded by the balancer's lock.
  Replica<T> replica;
  boolean removed;
  boolean draining;
  boolean healthy = true;
  /** Read without the lock by calls that end. */
  volatile boolean ejected;
  long awaySinceNanos;
  /** True if it has ever been available. Until then, its absence is no loss of capacity. */
  boolean used;
  /** True if health checks have found it unhealthy before it was ever available. */
  boolean refuted;
  /** True if its first slow start is over: from then on it counts with its whole weight. */
  boolean established;
  /** True if it fails and was not ejected only because too many others are. */
  boolean spared;
  /** True if most recent calls were {@link #fruitless}: its latency and load then mean little. */
  boolean isMostlyFruitless;

  /** True if calls were fruitless, and none has given it a latency: it would look the fastest. */
  volatile boolean isUnproven;

  boolean ramping;
  long rampFromNanos;
  long rampNanos;
  private long judgedAnswered;
  private long judgedFailures;
  private long judgedIgnored;
  private long reviewedFruitless;
  private long reviewedUseful;
  private long lastCalls;
  private long lastFailures;

  Member(Replica<T> replica, Decay decay, EjectionOptions ejection) {
    this.replica = replica;
    this.target = replica.target();
    this.latency = new PeakEwma(decay);
    this.pause = new EjectionBackoff(ejection);
    costsAnew();
  }

  /** Begins a call unless this is closed. */
  boolean tryBegin(int tick) {
    long before = (long) WORK.getAndAdd(this, PICK);
    // Counted first, looked at second; drain closes first and counts second: one of them sees it.
    if (closed) {
      end();
      return false;
    }
    if ((before & IN_FLIGHT_MASK) == 0) {
      busySinceTick = tick;
    }
    return true;
  }

  void end() {
    long before = (long) WORK.getAndAdd(this, -1L);
    if (closed && (before & IN_FLIGHT_MASK) == 1) {
      completeDrain();
    }
  }

  /** Completes a drain that has nothing left to wait for. */
  void completeDrain() {
    CompletableFuture<Void> drain = drained;
    if (drain != null && inFlight() == 0) {
      drain.complete(null);
    }
  }

  int inFlight() {
    return (int) (work & IN_FLIGHT_MASK);
  }

  /** Calls begun so far, modulo 2^40. */
  long picks() {
    return work >>> IN_FLIGHT_BITS;
  }

  /** Calls with an outcome so far: ended, or judged though their work goes on; modulo 2^40. */
  private long answered() {
    long seen = work;
    return (seen >>> IN_FLIGHT_BITS) - (seen & IN_FLIGHT_MASK) + abandoned.get() & COUNT_MASK;
  }

  long failuresSinceJudged() {
    return failures.get() - judgedFailures;
  }

  /** Calls since {@link #judged} that said something about the replica. */
  long callsSinceJudged() {
    long answers = answered() - judgedAnswered & COUNT_MASK;
    return Math.max(0, answers - (ignored.get() - judgedIgnored));
  }

  /** Calls of this stretch and the one before. */
  long recentCalls() {
    return lastCalls + callsSinceJudged();
  }

  long recentFailures() {
    return lastFailures + failuresSinceJudged();
  }

  /** Returns whether {@link #isUnproven} is out of date. */
  boolean needsReview() {
    return isUnproven != (!latency.isKnown() && fruitless.get() > 0);
  }

  /** Updates {@link #isUnproven}; returns whether it has changed. */
  boolean reviewProof() {
    boolean changed = needsReview();
    isUnproven ^= changed;
    return changed;
  }

  /** Updates {@link #isMostlyFruitless} after enough calls; returns whether it has changed. */
  boolean reviewFruitless() {
    long fruitlessNow = fruitless.get();
    long usefulNow = answered() - ignored.get();
    long without = fruitlessNow - reviewedFruitless;
    // Keeps the sign: a call that is just ending may make the difference negative.
    long useful = usefulNow - reviewedUseful << IN_FLIGHT_BITS >> IN_FLIGHT_BITS;
    if (without + useful < REVIEWED_CALLS) {
      return false;
    }
    reviewedFruitless = fruitlessNow;
    reviewedUseful = usefulNow;
    boolean before = isMostlyFruitless;
    isMostlyFruitless = without > 3 * useful;
    return isMostlyFruitless != before;
  }

  /** Starts the next stretch of calls over which the success rate is judged. */
  void judged() {
    lastCalls = callsSinceJudged();
    lastFailures = failuresSinceJudged();
    judgedAnswered = answered();
    judgedFailures = failures.get();
    judgedIgnored = ignored.get();
  }

  /**
   * The latency to expect, in nanoseconds; 0 if nothing is known.
   *
   * <p>An idle replica's past fades. A busy one's does not: what has been forgiven is tried with
   * one call, not with many. And one that owes an answer costs at least the time for which it has
   * said nothing: a frozen replica is noticed before any of its calls has ended.
   */
  float expectedNanos(int tick, Decay decay) {
    return expectedNanos(inFlight(), tick, decay);
  }

  private float expectedNanos(int inFlight, int tick, Decay decay) {
    // Each word is read once: this runs for every replica of every pick.
    long known = latency.word();
    float nanos = PeakEwma.nanosOf(known);
    int unheard = tick - (int) known;
    if (inFlight == 0) {
      return unheard <= 0 ? nanos : nanos * decay.factor(unheard);
    }
    int busy = tick - busySinceTick;
    int silence = known == 0 ? busy : Math.min(busy, unheard);
    if (silence <= 0) {
      return nanos;
    }
    float silentNanos = decay.nanos(silence);
    return silentNanos > nanos ? silentNanos : nanos;
  }

  /** The cost of one more call: expected latency times calls in flight, divided by the weight. */
  float latencyCost(int tick, Decay decay) {
    return Float.intBitsToFloat(latencyCostBits(tick, decay));
  }

  /** The same as bits, which are in the order of the costs. */
  int latencyCostBits(int tick, Decay decay) {
    int inFlight = inFlight();
    if (inFlight > 0) {
      return costBits(expectedNanos(inFlight, tick, decay), inFlight);
    }
    long known = idleCost;
    return (int) known == tick ? (int) (known >>> 32) : idleCostBits(known, tick, decay);
  }

  private int idleCostBits(long known, int tick, Decay decay) {
    float nanos = expectedNanos(0, tick, decay);
    int bits = costBits(nanos, 0);
    IDLE_COST.compareAndSet(this, known, (long) bits << 32 | tick & 0xFFFF_FFFFL);
    return bits;
  }

  private int costBits(float nanos, int inFlight) {
    // Not Math.max, which takes pains with zeros and NaNs and shows in a scan.
    return Float.floatToRawIntBits((nanos > 1 ? nanos : 1) * (inFlight + 1) * scale);
  }

  /** Must follow each change of {@link #latency}. */
  void costsAnew() {
    long seen;
    do {
      seen = latency.word();
      long bits = costBits(PeakEwma.nanosOf(seen), 0);
      idleCost = bits << 32 | seen & 0xFFFF_FFFFL;
      // Written first, looked at again second: of two that do so, the later one leaves what holds.
    } while (latency.word() != seen);
  }

  void resetLatency() {
    latency.reset();
    costsAnew();
  }

  /** Returns whether the last call with an outcome has succeeded, or there was none. */
  boolean hasAnswered() {
    return !onProbation && consecutiveFailures.get() == 0;
  }

  void weigh(double weight) {
    scale = (float) (1 / weight);
    costsAnew();
  }

  /** Returns whether a call here takes less than twice as long as at {@code other}. */
  boolean isAsQuickAs(Member<T> other, int tick, Decay decay) {
    return latencyCost(tick, decay) / scale < 2 * other.latencyCost(tick, decay) / other.scale;
  }

  /** The cost of one more call by load alone. */
  float loadCost() {
    return (inFlight() + 1) * scale;
  }

  LoadBalancer.State state() {
    if (draining) {
      return LoadBalancer.State.DRAINING;
    }
    if (!healthy) {
      return LoadBalancer.State.UNHEALTHY;
    }
    if (ejected) {
      return LoadBalancer.State.EJECTED;
    }
    if (onProbation) {
      return LoadBalancer.State.ON_PROBATION;
    }
    return ramping ? LoadBalancer.State.STARTING : LoadBalancer.State.AVAILABLE;
  }

  void stepBack(int ticks) {
    latency.stepBack(ticks);
    busySinceTick -= ticks;
    costsAnew();
  }
}
