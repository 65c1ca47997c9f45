package io.quorate.resilience.balance;

import io.quorate.resilience.Measured;
import io.quorate.resilience.Outcome;
import io.quorate.resilience.Picker;
import io.quorate.resilience.RealTime;
import io.quorate.resilience.Timer;
import io.quorate.resilience.Tried;
import io.quorate.resilience.Verdict;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Collection;
import java.util.List;
import java.util.Objects;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Executor;
import java.util.concurrent.atomic.AtomicLong;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.locks.ReentrantLock;
import java.util.function.BooleanSupplier;
import java.util.function.Consumer;
import java.util.function.LongSupplier;

/**
 * Spreads calls over the replicas of a service, away from those that are slow, failing, unhealthy
 * or draining. Safe for use by many threads.
 *
 * <p>Three views of a replica decide whether it is called: its <em>health checks</em>, if the
 * balancer was given a probe; its <em>ejection</em>, when its calls fail in a row or more often
 * than the others' ({@link EjectionOptions}); and <em>drains</em>. When too few are left, health
 * and ejections are not believed ({@link BalancerOptions#panicShare}). The {@link Policy} chooses
 * among the rest.
 *
 * <p>{@link #pick} and {@link #done} take no lock and allocate nothing. Time passes with the
 * {@code nowNanos} of picks: an idle balancer does nothing and needs no timer. At most 1 048 512
 * calls are in flight at once; beyond that picks find nothing.
 *
 * <p>Changes of state take one lock, and publish an immutable value.
 *
 * <p>A replica that fails both its health checks and its calls is called only if no replica at all
 * is available. A replica that turns unhealthy logs one warning with the cause. A return to health
 * ends an ejection early. After a short absence, the slow start lasts as long as the absence, and
 * the replica's keys return to it meanwhile. Replicas that return from a common outage get their
 * full share at once.
 *
 * <p>The initial replicas count as healthy until their first check ends. A first check that returns
 * false or throws decides at once. Only timeouts must repeat, since the first calls of a new
 * process are often slow.
 *
 * <p>If the guard retries idempotent calls, the recovery of an ejected replica is noticed within
 * seconds. If most replicas are overloaded, all healthy ones are used, since ejections would only
 * move the load. Zones are ignored in panic mode, which logs a warning, and while more replicas
 * fail than may be ejected. Health checks, resolvers and the steps of a deployment may block or
 * fail without delaying calls.
 *
 * @param <T> a target
 */
public final class LoadBalancer<T> implements Picker<T>, AutoCloseable {
  /**
   * Told what happens. {@link #onDone} is called for each call, on the thread that ended it, and
   * should take no longer than the call may; all others are rare and come one at a time and in
   * order, on the balancer's executor. What a listener throws is logged and goes no further.
   *
   * @param <T> a target
   */
  public interface Listener<T> {
    /** A call has ended. */
    default void onDone(T target, Outcome outcome, long latencyNanos) {}

    /** The replica is not called for up to {@code nanos}, because its calls fail. */
    default void onEjected(T target, long nanos) {}

    /** The replica may show with one call whether it has recovered. */
    default void onReadmitted(T target) {}

    /** Health checks have changed their mind. */
    default void onHealth(T target, boolean healthy) {}

    /** The last call to a draining replica has ended. */
    default void onDrained(T target) {}

    /** So few replicas are available that all are used from now on; or no longer so few. */
    default void onPanic(boolean panicking) {}

    /**
     * Writes Java Flight Recorder events, category {@code Quorate}; needs the module jdk.jfr.
     *
     * @param balancer the name that the events carry
     */
    static <T> Listener<T> flightRecorder(String balancer) {
      return new FlightRecorderListener<>(balancer);
    }
  }

  /** Whether, and why not, a replica is called. The first that applies. */
  public enum State {
    DRAINING,
    UNHEALTHY,
    EJECTED,
    ON_PROBATION,
    STARTING,
    AVAILABLE
  }

  /**
   * One replica at one moment.
   *
   * @param latencyNanos what a call is expected to take; 0 if nothing is known
   * @param picks calls begun
   * @param failures calls that failed, or that the replica refused
   */
  public record ReplicaStats<T>(
      Replica<T> replica,
      State state,
      int inFlight,
      long latencyNanos,
      long picks,
      long failures) {}

  /**
   * All replicas at one moment, in the order of the membership.
   *
   * @param availability share of the weight that is available, 0 to 1
   * @param panicking whether health is not believed, because too few are available
   * @param leaked calls that never ended and have been given up
   */
  public record Stats<T>(
      List<ReplicaStats<T>> replicas, double availability, boolean panicking, long leaked) {
    public Stats {
      replicas = List.copyOf(replicas);
    }

    /** Calls in flight at all replicas. */
    public int inFlight() {
      return replicas.stream().mapToInt(ReplicaStats::inFlight).sum();
    }
  }

  private final Policy<T> policy;
  private final LongSupplier clock;
  private final Decay decay;
  private final PickRandom random;
  private final Roster<T> roster;
  private final ReplicaCallTracker<T> calls;
  private final SweepScheduler sweeps;
  /** Null without a probe. */
  private final HealthChecker<T> checker;

  private final AtomicLong passedProbes = new AtomicLong();

  /** Null without a resolver. */
  private final ResolverPoller<T> following;
  private final boolean releases;
  private final ReentrantLock watching = new ReentrantLock();
  /** Written under {@link #watching}. */
  private volatile boolean closed;

  private LoadBalancer(Builder<T> builder, Collection<Replica<T>> replicas) {
    policy = builder.policy;
    clock = builder.clock;
    decay = new Decay(builder.options.latencyDecay().toNanos());
    random = new PickRandom(builder.seed);
    roster =
        new Roster<>(
            builder.options,
            builder.ejection,
            builder.zone,
            builder.subset,
            decay,
            clock,
            builder.executor(),
            builder.listener,
            builder.release);
    calls =
        new ReplicaCallTracker<>(
            roster,
            decay,
            builder.options,
            builder.ejection.consecutiveFailures(),
            builder.listener == Builder.NO_LISTENER ? null : builder.listener,
            this::lookForOthers,
            clock.getAsLong());
    policy.begin(random.next());
    checker = builder.checker(new Probes());
    sweeps = new SweepScheduler(clock);
    following = builder.following(this::follow);
    releases = builder.release.isPresent();
    set(replicas);
    if (following != null) {
      following.refresh();
    }
  }

  /** A balancer with all defaults over replicas of equal weight. */
  public static <T> LoadBalancer<T> of(Collection<T> targets) {
    return LoadBalancer.<T>builder().build(targets);
  }

  /**
   * As {@link #of(Collection)}, with a health check that blocks. Close the balancer to end the
   * checks.
   *
   * @since 0.5.0
   */
  public static <T> LoadBalancer<T> of(
      Collection<T> targets, HealthChecker.BlockingProbe<? super T> check) {
    return LoadBalancer.<T>builder().health(check).build(targets);
  }

  public static <T> Builder<T> builder() {
    return new Builder<>();
  }

  @Override
  public long pick(long affinity, Tried<T> tried, long nowNanos) {
    return pick(affinity, tried, Group.ANY, nowNanos);
  }

  /** {@link #pick}, but none rather than one that has been tried already. */
  long pickUntried(long affinity, Tried<T> tried, long nowNanos) {
    return pick(affinity, tried, Group.UNTRIED, nowNanos);
  }

  private long pick(long affinity, Tried<T> tried, int lastLevel, long nowNanos) {
    passTime(nowNanos);
    long chance = random.next();
    int tick = decay.tick(nowNanos);
    while (true) {
      Member<T> member = roster.fleet().pick(policy, tried, lastLevel, affinity, chance, tick);
      if (member == null) {
        return NONE;
      }
      // Fails only if the fleet has changed since it was read: the next one is without the member.
      if (member.tryBegin(tick)) {
        return calls.begin(member, nowNanos, chance);
      }
    }
  }

  @Override
  public T target(long token) {
    return calls.target(token);
  }

  @Override
  public void awaited(long token) {
    calls.await(token);
  }

  /** Returns whether the replica is ejected, or on probation after an ejection. */
  @Override
  public boolean isSuspect(long token) {
    return calls.isSuspect(token);
  }

  @Override
  public void done(long token, Outcome outcome, long nowNanos) {
    ended(token, Verdict.of(Objects.requireNonNull(outcome, "outcome")), nowNanos);
  }

  @Override
  public void ended(long token, Verdict verdict, long nowNanos) {
    calls.end(token, verdict, nowNanos);
  }

  /** {@link #done}; false if the call has been judged before. */
  boolean tryDone(long token, Verdict verdict, long nowNanos) {
    return calls.end(token, verdict, nowNanos);
  }

  /** The time at which a call in flight began. */
  long startNanos(long token) {
    return calls.startNanos(token);
  }

  /**
   * The cost of one more call at the replica that {@code chooser} prefers, as {@link
   * Policy#peakEwma} computes it; infinite without a replica. Begins no call.
   */
  float latencyCost(Policy<T> chooser, long chance, long nowNanos) {
    int tick = decay.tick(nowNanos);
    Member<T> best = roster.fleet().pick(chooser, Tried.none(), Group.FRESH, 0, chance, tick);
    return best == null ? Float.POSITIVE_INFINITY : best.latencyCost(tick, decay);
  }

  /** Records all calls for a comparison of {@code targets} with the rest, until {@link #endSoak}. */
  DeploymentSoakMonitor<T> beginSoak(Set<T> targets) {
    DeploymentSoakMonitor<T> soak = new DeploymentSoakMonitor<>(targets, clock.getAsLong());
    calls.soaks.add(soak);
    return soak;
  }

  void endSoak(DeploymentSoakMonitor<T> soak) {
    calls.soaks.remove(soak);
  }

  /** Ends the ejection and probation of a replica that has been replaced. */
  void redeployed(T target) {
    roster.redeployed(target);
  }

  /**
   * Judges an abandoned call whose work continues: it stays in flight until {@link #done}, which
   * then says no more than that it has ended.
   *
   * @return whether there is nothing left to end
   */
  @Override
  public boolean abandoned(long token, Outcome outcome, long nowNanos) {
    return calls.abandon(token, outcome, nowNanos);
  }

  /** A result that arrives after {@link #close} matters only if its targets must be released. */
  private void follow(Collection<Replica<T>> replicas) {
    if (!closed || releases) {
      set(replicas);
    }
  }

  /** Replicas that fail may have moved to other addresses. */
  private void lookForOthers() {
    if (following != null) {
      following.hurry();
    }
  }

  /** Does what has become due. */
  void passTime(long nowNanos) {
    long backNanos = sweeps.due(nowNanos);
    if (backNanos == SweepScheduler.NOT_DUE) {
      return;
    }
    if (backNanos > 0) {
      calls.stepBack(backNanos);
      roster.stepBack(backNanos);
    }
    roster.sweep();
    calls.reap(nowNanos);
  }

  /**
   * Makes {@code replicas} the members. Those that stay keep what is known of them, and the object
   * that they are known by; new ones start slowly.
   *
   * @throws IllegalArgumentException if a target appears twice; nothing has changed then
   */
  public void set(Collection<Replica<T>> replicas) {
    List<Replica<T>> members = List.copyOf(replicas);
    roster.set(members, !checking());
    watchMembers();
  }

  /**
   * Adds a replica, which starts slowly; with a probe, it is called once a check has passed.
   *
   * @throws IllegalArgumentException if the target is a member already
   */
  public void add(Replica<T> replica) {
    roster.add(Objects.requireNonNull(replica, "replica"), !checking());
    watchMembers();
  }

  /** Removes a replica at once; its calls in flight go on, and count no more. */
  public void remove(T target) {
    roster.remove(target);
    watchMembers();
  }

  /**
   * Asks the resolver now, and not only when its interval is over: when a registry tells of a
   * change, say. The future completes when the replicas are those that it has named, on the
   * balancer's executor; it fails with what the resolver has thrown, and the replicas are as before.
   *
   * @throws IllegalStateException if the balancer has no resolver
   */
  public CompletableFuture<Void> refresh() {
    if (following == null) {
      throw new IllegalStateException("the balancer has no resolver");
    }
    return following.refresh();
  }

  /** Applies the results of the health checks. */
  private final class Probes implements HealthChecker.Listener<T> {
    @Override
    public void onHealth(T target, boolean healthy) {
      setHealthy(target, healthy);
    }

    @Override
    public void onProbe(T target, boolean passed, long tookNanos) {
      if (passed) {
        passedProbes.incrementAndGet();
      }
    }
  }

  /** See {@link HealthChecker#confirmation}. Without a probe, the condition always holds. */
  BooleanSupplier healthConfirmation(T target) {
    return checker == null ? () -> true : checker.confirmation(target);
  }

  long passedProbes() {
    return passedProbes.get();
  }

  boolean checking() {
    return checker != null && !closed;
  }

  /** One change after the other, or an older list of members could be watched last. */
  private void watchMembers() {
    watching.lock();
    try {
      if (checking()) {
        List<T> targets = new ArrayList<>();
        roster.forEach(member -> targets.add(member.target));
        checker.watchOnly(targets);
      }
    } finally {
      watching.unlock();
    }
  }

  /**
   * Stops picking {@code target}. The future completes when its last call in flight has ended, on
   * the balancer's executor, and fails with a cancellation if {@link #undrain} comes first. It has
   * no bound of its own: calls may take as long as they like.
   *
   * @throws IllegalArgumentException if the target is no member
   */
  public CompletableFuture<Void> drain(T target) {
    return roster.drain(target);
  }

  /**
   * Picks {@code target} again, slowly at first, and cuts a long ejection short. Does nothing if it
   * is not draining.
   *
   * @throws IllegalArgumentException if the target is no member
   */
  public void undrain(T target) {
    roster.undrain(target);
  }

  /**
   * Takes in the verdict of a health check made elsewhere. Ignored if {@code target} is no member.
   */
  public void setHealthy(T target, boolean healthy) {
    roster.health(target, healthy);
  }

  /** The state of one replica; empty if {@code target} is no member. */
  public Optional<State> state(T target) {
    return stats().replicas().stream()
        .filter(stats -> stats.replica().target().equals(target))
        .map(ReplicaStats::state)
        .findFirst();
  }

  /** Share of the weight that is available, 0 to 1: neither draining nor unhealthy nor ejected. */
  public double availability() {
    return roster.current().availability;
  }

  /**
   * Returns whether another healthy replica is in doubt only because no call has tried it for a
   * minute since its ejection ended.
   */
  boolean hasIdleBesides(T target) {
    long thenNanos = clock.getAsLong() - TimeUnit.MINUTES.toNanos(1);
    List<Member<T>> idle = new ArrayList<>();
    roster.forEach(
        member -> {
          if (member.healthy && !member.draining && member.pause.isOver(thenNanos)) {
            idle.add(member);
          }
        });
    return idle.stream()
        .filter(member -> member.inFlight() == 0 && member.replica.weight() > 0)
        .anyMatch(member -> (member.ejected || member.onProbation) && !member.target.equals(target));
  }

  /** Returns whether nothing is known of the replicas yet, or there has never been one. */
  boolean isUntried() {
    return roster.isUntried();
  }

  public Stats<T> stats() {
    long nowNanos = clock.getAsLong();
    passTime(nowNanos);
    int tick = decay.tick(nowNanos);
    List<ReplicaStats<T>> replicas = new ArrayList<>();
    roster.forEach(
        member ->
            replicas.add(
                new ReplicaStats<>(
                    member.replica,
                    member.state(),
                    member.inFlight(),
                    (long) member.expectedNanos(tick, decay),
                    member.picks(),
                    member.failures.get())));
    Fleet<T> fleet = roster.current();
    return new Stats<>(replicas, fleet.availability, fleet.panicking, calls.leaked());
  }

  /**
   * This balancer's figures under {@code name}, those of each replica that it has when they are
   * asked for among them.
   */
  public Measured measuredAs(String name) {
    return new BalancerMetrics<>(name, roster, calls, following);
  }

  /**
   * Stops health checks and resolver, and leaves no timer behind. Picks and changes still work,
   * unless the balancer has to {@link Builder#release} its targets: then it has no replicas any more.
   */
  @Override
  public void close() {
    watching.lock();
    try {
      closed = true;
    } finally {
      watching.unlock();
    }
    if (following != null) {
      following.close();
    }
    if (checker != null) {
      checker.close();
    }
    if (releases) {
      roster.close();
    }
  }

  /** Builds a balancer from its parts; each has a default. */
  public static final class Builder<T> {
    private static final Listener<Object> NO_LISTENER = new Listener<>() {};

    private Policy<T> policy = Policy.peakEwma();
    private BalancerOptions options = BalancerOptions.defaults();
    private EjectionOptions ejection = EjectionOptions.defaults();
    private String zone = "";
    private Subset subset = Subset.ALL;
    private LongSupplier clock = RealTime.clock();
    private long seed = RealTime.seed();
    private Listener<T> listener = noListener();
    private HealthChecker.Probe<T> probe;
    private HealthChecker.Options health;
    private Resolver<T> resolver;
    private Duration resolveInterval;
    private Optional<Consumer<? super T>> release = Optional.empty();
    /** Null: not given. */
    private Timer timer;
    /** Null: not given. */
    private Executor executor;

    private Builder() {}

    @SuppressWarnings("unchecked") // it takes any target, and does nothing with it
    private static <T> Listener<T> noListener() {
      return (Listener<T>) NO_LISTENER;
    }

    public Builder<T> policy(Policy<T> policy) {
      this.policy = Objects.requireNonNull(policy, "policy");
      return this;
    }

    public Builder<T> options(BalancerOptions options) {
      this.options = Objects.requireNonNull(options, "options");
      return this;
    }

    public Builder<T> ejection(EjectionOptions ejection) {
      this.ejection = Objects.requireNonNull(ejection, "ejection");
      return this;
    }

    /** Where the caller stands: calls stay in this zone as long as it can carry them. */
    public Builder<T> zone(String zone) {
      this.zone = Objects.requireNonNull(zone, "zone");
      return this;
    }

    /** Calls only some of the replicas. */
    public Builder<T> subset(Subset subset) {
      this.subset = Objects.requireNonNull(subset, "subset");
      return this;
    }

    /** Checks the members' health for as long as the balancer is open. */
    public Builder<T> health(HealthChecker.Probe<T> probe, HealthChecker.Options health) {
      this.probe = Objects.requireNonNull(probe, "probe");
      this.health = Objects.requireNonNull(health, "health");
      return this;
    }

    /**
     * Checks the members' health with a call that blocks, and with the default options.
     *
     * @since 0.5.0
     */
    public Builder<T> health(HealthChecker.BlockingProbe<? super T> check) {
      return health(check, HealthChecker.Options.defaults());
    }

    /**
     * Checks the members' health with a call that blocks.
     *
     * @since 0.5.0
     */
    public Builder<T> health(
        HealthChecker.BlockingProbe<? super T> check, HealthChecker.Options health) {
      return health(HealthChecker.<T>probeOf(check), health);
    }

    /** {@link #resolver(Resolver, Duration)} every 10 s. */
    public Builder<T> resolver(Resolver<T> resolver) {
      return resolver(resolver, Duration.ofSeconds(10));
    }

    /**
     * Keeps the replicas those that {@code resolver} names, for as long as the balancer is open. It
     * is asked at once, every {@code interval}, sooner after a failure, and whenever {@link
     * LoadBalancer#refresh} is called.
     */
    public Builder<T> resolver(Resolver<T> resolver, Duration interval) {
      this.resolver = Objects.requireNonNull(resolver, "resolver");
      Check.positive("interval", interval);
      this.resolveInterval = interval;
      return this;
    }

    /**
     * Closes the client object of each replica that has left, once its last call has ended, and of
     * all others when the balancer closes. Runs on the balancer's executor.
     *
     * @see Resolver#connectedBy
     */
    public Builder<T> release(Consumer<? super T> close) {
      this.release = Optional.of(close);
      return this;
    }

    /** Another clock and timer than the machine's, as for a guard. */
    public Builder<T> time(LongSupplier clock, Timer timer) {
      return clock(clock).timer(timer);
    }

    /** Another clock alone; enough for a balancer without health checks. */
    public Builder<T> clock(LongSupplier clock) {
      this.clock = Objects.requireNonNull(clock, "clock");
      return this;
    }

    /** For health checks and a resolver; without them no timer is used. */
    public Builder<T> timer(Timer timer) {
      this.timer = Objects.requireNonNull(timer, "timer");
      return this;
    }

    /**
     * Runs probe, resolver and listener, and completes drains. If not given, {@link Timer#executor}
     * of the timer does; if there is none either, threads that delay nobody or, for a clock of your
     * own, the thread that caused it.
     */
    public Builder<T> executor(Executor executor) {
      this.executor = Objects.requireNonNull(executor, "executor");
      return this;
    }

    /** Equal seeds, calls and times make equal picks. */
    public Builder<T> seed(long seed) {
      this.seed = seed;
      return this;
    }

    public Builder<T> listener(Listener<T> listener) {
      this.listener = Objects.requireNonNull(listener, "listener");
      return this;
    }

    /**
     * Builds a balancer whose replicas the resolver will name; {@link LoadBalancer#refresh} tells
     * when it has.
     *
     * @throws IllegalStateException if there is no resolver
     */
    public LoadBalancer<T> build() {
      if (resolver == null) {
        throw new IllegalStateException("a balancer needs replicas or a resolver");
      }
      return build(List.of());
    }

    /**
     * Builds the balancer and starts its health checks. With a resolver, these are the replicas
     * until it has named others.
     *
     * @throws IllegalArgumentException if a target appears twice
     */
    public LoadBalancer<T> build(Collection<Replica<T>> replicas) {
      return new LoadBalancer<>(this, replicas);
    }

    /**
     * As {@link #build(Collection)}, for {@code targets} and {@code more} as replicas of equal
     * weight.
     *
     * @since 0.5.0
     */
    @SafeVarargs // A variable arity also keeps build(List.of()) unambiguous.
    public final LoadBalancer<T> build(Collection<? extends T> targets, T... more) {
      List<Replica<T>> replicas = new ArrayList<>();
      targets.forEach(target -> replicas.add(Replica.of(target)));
      for (T target : more) {
        replicas.add(Replica.of(target));
      }
      return build(replicas);
    }

    private Executor executor() {
      return CallbackExecutorSelector.executor(executor, timer, clock);
    }

    private Timer timerOrReal() {
      return CallbackExecutorSelector.timer(timer, clock);
    }

    private ResolverPoller<T> following(Consumer<Collection<Replica<T>>> members) {
      return resolver == null
          ? null
          : new ResolverPoller<>(
              resolver, resolveInterval, members, clock, timerOrReal(), executor(), seed);
    }

    private HealthChecker<T> checker(HealthChecker.Listener<T> verdicts) {
      return probe == null
          ? null
          : HealthChecker.builder(probe)
              .options(health)
              .time(clock, timerOrReal())
              .executor(executor())
              .seed(PickRandom.mix(seed))
              .credit()
              .listener(verdicts)
              .build();
    }
  }
}
