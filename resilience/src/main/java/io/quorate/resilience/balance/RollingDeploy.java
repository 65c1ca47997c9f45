package io.quorate.resilience.balance;

import io.quorate.resilience.Timer;
import io.quorate.resilience.judge.FailureRateComparison;
import io.quorate.resilience.judge.TargetName;
import java.time.Duration;
import java.util.Iterator;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Objects;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.CancellationException;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionException;
import java.util.concurrent.CompletionStage;
import java.util.function.BooleanSupplier;
import java.util.function.Function;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Replaces the replicas of a service one at a time, without a call failing for it: drains one, has
 * it redeployed, calls it again, watches it for a while, goes on to the next.
 *
 * <p>Stops at the first replica that cannot be redeployed, is unhealthy afterwards, or fails more
 * calls than its peers. The rest stay as they are, so a bad version reaches one replica. A replica
 * that failed to redeploy stays drained. Without traffic, health checks alone decide.
 *
 * <p>A replica may come back under another address: if it is no longer a member, whatever has joined
 * since is watched in its place.
 *
 * @param <T> a target
 */
public final class RollingDeploy<T> {
  /**
   * The time limits of a deployment.
   *
   * @param drainTimeout how long calls in flight may take to end; then the replica is redeployed
   *     nevertheless
   * @param stepTimeout how long redeploying one replica may take, and how long it then may take
   *     until health checks find it well
   * @param soak the shortest time for which a redeployed replica is watched. If its calls prove
   *     nothing by then, it is watched for up to {@code stepTimeout} more. Zero turns this off
   */
  public record Options(Duration drainTimeout, Duration stepTimeout, Duration soak) {
    public Options {
      Check.positive("drainTimeout", drainTimeout);
      Check.positive("stepTimeout", stepTimeout);
      Check.notNegative("soak", soak);
    }

    /** 30 s to drain, 5 min to redeploy, 10 s to soak. */
    public static Options defaults() {
      return new Options(Duration.ofSeconds(30), Duration.ofMinutes(5), Duration.ofSeconds(10));
    }
  }

  private static final Logger log = LoggerFactory.getLogger(RollingDeploy.class);
  private static final long LOOK_NANOS = 100_000_000;
  private static final Set<String> TEMPORARY =
      Set.of(LoadBalancer.State.EJECTED.name(), LoadBalancer.State.ON_PROBATION.name());

  private final LoadBalancer<T> balancer;
  private final Function<? super T, ? extends CompletionStage<?>> redeploy;
  private final Options options;
  private final Timer timer;

  /**
   * @param redeploy replaces one replica, which is not called meanwhile; its stage completes when
   *     the new one can be called. Runs on {@link Timer#executor}, where it may block
   */
  public RollingDeploy(
      LoadBalancer<T> balancer,
      Function<? super T, ? extends CompletionStage<?>> redeploy,
      Options options,
      Timer timer) {
    this.balancer = Objects.requireNonNull(balancer, "balancer");
    this.redeploy = Objects.requireNonNull(redeploy, "redeploy");
    this.options = Objects.requireNonNull(options, "options");
    this.timer = Objects.requireNonNull(timer, "timer");
  }

  /**
   * Redeploys {@code targets} in this order. The future completes when all are done, or fails with
   * what went wrong: {@link IllegalStateException} if taking the next one out would leave none, or
   * if one is not well after its redeployment; {@link CancellationException} if the future was
   * cancelled, which stops before the next replica is redeployed and leaves no timer behind.
   */
  public CompletableFuture<Void> run(List<? extends T> targets) {
    Run run = new Run(List.<T>copyOf(targets).iterator());
    run.next();
    return run.result;
  }

  /** One run over some replicas. */
  private final class Run {
    final CompletableFuture<Void> result = new CompletableFuture<>();
    private final Iterator<T> rest;
    /** There is one at a time. */
    private volatile Runnable cancelTimer = () -> {};

    /** Ends the drain of a replica whose redeployment has not begun. */
    private volatile Runnable undrain = () -> {};

    private volatile Runnable endSoak = () -> {};

    Run(Iterator<T> rest) {
      this.rest = rest;
      result.whenComplete(
          (done, failure) -> {
            cancelTimer.run();
            undrain.run();
            endSoak.run();
          });
    }

    void next() {
      if (result.isDone()) {
        return;
      }
      if (!rest.hasNext()) {
        result.complete(null);
        return;
      }
      step(rest.next())
          .thenRun(this::next)
          .exceptionally(
              failure -> {
                result.completeExceptionally(
                    failure instanceof CompletionException && failure.getCause() != null
                        ? failure.getCause()
                        : failure);
                return null;
              });
    }

    private CompletableFuture<Void> step(T target) {
      try {
        requireAnother(target);
        Set<T> before = members();
        undrain = () -> putBack(target);
        return within(options.drainTimeout(), balancer.drain(target), () -> {})
            // Drained or not: whoever takes longer than the limit is not waited for.
            .handle((drained, late) -> target)
            .thenCompose(this::deploy)
            .thenCompose(
                deployed -> {
                  balancer.redeployed(target);
                  putBack(target);
                  CompletableFuture<Void> well = new CompletableFuture<>();
                  BooleanSupplier confirmed = balancer.healthConfirmation(target);
                  awaitWell(target, before, confirmed, options.stepTimeout().toNanos(), well);
                  return well;
                })
            .thenCompose(well -> soak(target, before))
            .thenRunAsync(() -> {}, timer.executor());
      } catch (RuntimeException | Error e) {
        return CompletableFuture.failedFuture(e);
      }
    }

    /** The replica's health may still be that of its former process, so a new probe must pass. */
    private void awaitWell(
        T target,
        Set<T> before,
        BooleanSupplier confirmed,
        long remainingNanos,
        CompletableFuture<Void> well) {
      try {
        if (remainingNanos <= 0) {
          requireWell(target, before);
        }
        if (remainingNanos <= 0 || confirmed.getAsBoolean() && notWell(target, before).isEmpty()) {
          well.complete(null);
          return;
        }
        schedule(
            Duration.ofNanos(LOOK_NANOS),
            () -> awaitWell(target, before, confirmed, remainingNanos - LOOK_NANOS, well));
      } catch (RuntimeException | Error e) {
        well.completeExceptionally(e);
      }
    }

    /** Completes when the calls of the replica have shown that it is as good as its peers. */
    private CompletableFuture<Void> soak(T target, Set<T> before) {
      CompletableFuture<Void> good = new CompletableFuture<>();
      if (options.soak().isZero()) {
        good.complete(null);
        return good;
      }
      new Watch(target, before, good).look(0);
      return good;
    }

    /** The soak of one replica. */
    private final class Watch {
      private final T target;
      private final Set<T> before;
      private final CompletableFuture<Void> good;
      private final Set<T> targets;
      private final DeploymentSoakMonitor<T> soak;
      private final long picksBefore;

      Watch(T target, Set<T> before, CompletableFuture<Void> good) {
        this.target = target;
        this.before = before;
        this.good = good;
        this.targets = targets();
        this.picksBefore = picks();
        this.soak = balancer.beginSoak(targets);
        endSoak = () -> balancer.endSoak(soak);
        if (result.isDone()) {
          endSoak.run();
        }
      }

      private Set<T> targets() {
        return Set.copyOf(
            watched(target, before).stream().map(stats -> stats.replica().target()).toList());
      }

      private long picks() {
        return watched(target, before).stream().mapToLong(LoadBalancer.ReplicaStats::picks).sum();
      }

      void look(long elapsedNanos) {
        if (!targets().equals(targets)) {
          // The resolver has named the replica's new address only now.
          endSoak.run();
          new Watch(target, before, good).look(elapsedNanos);
          return;
        }
        long overNanos = elapsedNanos - options.soak().toNanos();
        boolean isLast = overNanos >= options.stepTimeout().toNanos();
        Optional<FailureRateComparison.Result> found = soak.result(picks() - picksBefore, isLast);
        Optional<String> problem = notWell(target, before);
        // A short outage ejects a good replica too, so the comparison decides about ejections.
        boolean mayRecover = problem.filter(TEMPORARY::contains).isPresent() && !isLast;
        if (found.equals(Optional.of(FailureRateComparison.Result.WORSE))) {
          stop("worse than its peers: " + soak.describe(picks() - picksBefore));
        } else if (overNanos >= 0 && problem.isPresent() && !mayRecover) {
          stop(problem.get());
        } else if (overNanos >= 0
            && problem.isEmpty()
            && (isLast || found.orElse(FailureRateComparison.Result.GOOD) == FailureRateComparison.Result.GOOD)) {
          endSoak.run();
          good.complete(null);
        } else {
          long nanos = overNanos < 0 ? Math.min(LOOK_NANOS, -overNanos) : LOOK_NANOS;
          schedule(Duration.ofNanos(nanos), () -> look(elapsedNanos + nanos));
        }
      }

      private void stop(String problem) {
        good.completeExceptionally(
            new IllegalStateException(TargetName.of(target) + " after its redeployment is " + problem));
      }
    }

    private CompletableFuture<?> deploy(T target) {
      undrain = () -> {};
      if (result.isDone()) {
        putBack(target);
        return CompletableFuture.failedFuture(new CancellationException());
      }
      CompletableFuture<Object> deployed = new CompletableFuture<>();
      InterruptibleCall call = new InterruptibleCall();
      timer.executor().execute(() -> redeploy(target, call, deployed));
      return within(options.stepTimeout(), deployed, call::interrupt)
          .exceptionallyCompose(
              failure -> {
                log.warn("{} was not redeployed and stays drained until undrain is called", TargetName.of(target));
                return CompletableFuture.failedFuture(
                    failure instanceof CancellationException
                        ? new IllegalStateException(
                            TargetName.of(target) + " was not redeployed within " + options.stepTimeout())
                        : failure);
              });
    }

    private void redeploy(T target, InterruptibleCall call, CompletableFuture<Object> deployed) {
      try {
        Objects.requireNonNull(
                call.run(() -> redeploy.apply(target)),
                () -> "redeploy returned null for " + TargetName.of(target))
            .whenComplete(
                (value, failure) -> {
                  if (failure == null) {
                    deployed.complete(value);
                  } else {
                    deployed.completeExceptionally(failure);
                  }
                });
      } catch (Exception | Error e) {
        deployed.completeExceptionally(e);
      }
    }

    /** A copy of {@code future} that is cancelled when {@code limit} has passed. */
    private <V> CompletableFuture<V> within(
        Duration limit, CompletableFuture<V> future, Runnable onLate) {
      CompletableFuture<V> bounded = future.copy();
      Runnable cancel =
          schedule(
              limit,
              () -> {
                bounded.cancel(false);
                onLate.run();
              });
      bounded.whenComplete((value, failure) -> cancel.run());
      return bounded;
    }

    private Runnable schedule(Duration delay, Runnable task) {
      Runnable cancel = timer.schedule(delay.toNanos(), task);
      cancelTimer = cancel;
      if (result.isDone()) {
        cancel.run();
      }
      return cancel;
    }
  }

  private void requireAnother(T target) {
    boolean another =
        balancer.stats().replicas().stream()
            .anyMatch(
                stats ->
                    !stats.replica().target().equals(target)
                        && stats.replica().weight() > 0
                        && isWell(stats.state()));
    if (!another && !balancer.hasIdleBesides(target)) {
      throw new IllegalStateException("no other replica is available to take over from " + TargetName.of(target));
    }
  }

  private Set<T> members() {
    Set<T> members = new LinkedHashSet<>();
    balancer.stats().replicas().forEach(stats -> members.add(stats.replica().target()));
    return members;
  }

  private void putBack(T target) {
    try {
      balancer.undrain(target);
    } catch (IllegalArgumentException e) {
      // It has left while it was redeployed, and comes back under another address.
    }
  }

  private void requireWell(T target, Set<T> before) {
    notWell(target, before)
        .ifPresent(
            state -> {
              throw new IllegalStateException(TargetName.of(target) + " after its redeployment is " + state);
            });
  }

  /** The redeployed replica, or the replicas that joined in its place. */
  private List<LoadBalancer.ReplicaStats<T>> watched(T target, Set<T> before) {
    List<LoadBalancer.ReplicaStats<T>> replicas = balancer.stats().replicas();
    List<LoadBalancer.ReplicaStats<T>> own =
        replicas.stream().filter(stats -> stats.replica().target().equals(target)).toList();
    return own.isEmpty()
        ? replicas.stream().filter(stats -> !before.contains(stats.replica().target())).toList()
        : own;
  }

  private Optional<String> notWell(T target, Set<T> before) {
    List<LoadBalancer.State> states =
        watched(target, before).stream().map(LoadBalancer.ReplicaStats::state).toList();
    return states.isEmpty()
        ? Optional.of("no longer a member, nor another in its place")
        : states.stream().filter(state -> !isWell(state)).findFirst().map(Enum::name);
  }

  private static boolean isWell(LoadBalancer.State state) {
    return state == LoadBalancer.State.AVAILABLE || state == LoadBalancer.State.STARTING;
  }
}
