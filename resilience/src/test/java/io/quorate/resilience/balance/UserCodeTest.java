package io.quorate.resilience.balance;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.quorate.resilience.Outcome;
import io.quorate.resilience.RealTime;
import io.quorate.resilience.Timer;
import io.quorate.resilience.Tried;
import java.time.Duration;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.List;
import java.util.Queue;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.Executor;
import java.util.concurrent.RejectedExecutionException;
import java.util.concurrent.atomic.AtomicReference;
import java.util.function.LongFunction;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;

/**
 * Probes, listeners and redeployments of users run on the executor, and do not block other code.
 */
class UserCodeTest {
  private static final long SECOND = 1_000_000_000;
  private static final HealthChecker.Options EACH_SECOND =
      new HealthChecker.Options(Duration.ofSeconds(1), Duration.ofMillis(200), 0, 2, 3);

  private final VirtualTime time = new VirtualTime();
  private final Queue<Runnable> elsewhere = new ArrayDeque<>();
  private final List<String> told = new ArrayList<>();
  private final List<String> asked = new ArrayList<>();

  private void runElsewhere() {
    while (!elsewhere.isEmpty()) {
      elsewhere.remove().run();
    }
  }

  private LoadBalancer.Builder<String> balancer() {
    return LoadBalancer.<String>builder()
        .time(time, time)
        .executor(elsewhere::add)
        .seed(1)
        .listener(
            new LoadBalancer.Listener<>() {
              @Override
              public void onEjected(String target, long nanos) {
                told.add("ejected " + target);
              }

              @Override
              public void onDrained(String target) {
                told.add("drained " + target);
              }
            });
  }

  private static List<Replica<String>> replicas(String... targets) {
    return List.of(targets).stream().map(Replica::of).toList();
  }

  private void fail(LoadBalancer<String> balancer, String target, int times) {
    for (int failures = 0; failures < times; ) {
      long token = balancer.pick(0, Tried.none(), time.getAsLong());
      boolean wanted = balancer.target(token).equals(target);
      balancer.done(token, wanted ? Outcome.FAILURE : Outcome.SUCCESS, time.getAsLong());
      failures += wanted ? 1 : 0;
    }
  }

  @Test
  void a_listener_is_told_elsewhere_than_on_the_thread_of_the_call_that_caused_it() {
    LoadBalancer<String> balancer =
        balancer().policy(Policy.roundRobin()).build(replicas("a", "b", "c"));

    fail(balancer, "a", 5);

    assertThat(told).isEmpty();
    runElsewhere();
    assertThat(told).containsExactly("ejected a");
  }

  @Test
  void on_the_machines_clock_a_listener_that_blocks_delays_no_call() throws Exception {
    CountDownLatch blocked = new CountDownLatch(1);
    CountDownLatch end = new CountDownLatch(1);
    LoadBalancer<String> balancer =
        LoadBalancer.<String>builder()
            .policy(Policy.roundRobin())
            .listener(
                new LoadBalancer.Listener<>() {
                  @Override
                  public void onHealth(String target, boolean healthy) {
                    blocked.countDown();
                    awaitUninterrupted(end);
                  }
                })
            .build(replicas("a", "b"));

    balancer.setHealthy("a", false);
    blocked.await();
    balancer.setHealthy("b", false);
    long token = balancer.pick(0, Tried.none(), RealTime.clock().getAsLong());
    balancer.done(token, Outcome.SUCCESS, RealTime.clock().getAsLong());

    assertThat(end.getCount()).isEqualTo(1);
    end.countDown();
  }

  private static void awaitUninterrupted(CountDownLatch latch) {
    try {
      latch.await();
    } catch (InterruptedException e) {
      throw new AssertionError(e);
    }
  }

  @Test
  void a_drain_completes_elsewhere_than_on_the_thread_that_ended_the_last_call() {
    LoadBalancer<String> balancer = balancer().build(replicas("a", "b"));
    long token = balancer.pick(0, Tried.none(), time.getAsLong());
    CompletableFuture<Void> drained = balancer.drain(balancer.target(token));

    balancer.done(token, Outcome.SUCCESS, time.getAsLong());

    assertThat(drained).isNotDone();
    runElsewhere();
    assertThat(drained).isCompleted();
  }

  private HealthChecker<String> checker(Executor executor) {
    return HealthChecker.<String>builder(
            (target, timeoutNanos) -> {
              asked.add(target);
              return CompletableFuture.completedFuture(true);
            })
        .options(EACH_SECOND)
        .time(time, time)
        .executor(executor)
        .seed(3)
        .listener((target, healthy) -> told.add(target + " " + healthy))
        .build();
  }

  @Test
  void a_probe_runs_elsewhere_than_on_the_timer() {
    HealthChecker<String> checker = checker(elsewhere::add);
    checker.watch("a");

    time.runFor(SECOND);

    assertThat(asked).isEmpty();
    runElsewhere();
    assertThat(asked).containsExactly("a");
  }

  @Test
  void a_probe_that_has_not_returned_is_not_called_again_and_counts_as_unanswered() {
    HealthChecker<String> checker = checker(elsewhere::add);
    checker.watch("a");

    time.runFor(5 * SECOND);

    assertThat(elsewhere).hasSizeLessThanOrEqualTo(2); // the probe, and the listener
    assertThat(checker.stats().unanswered()).isBetween(4L, 5L);
    runElsewhere();
    time.runFor(SECOND);
    runElsewhere();
    assertThat(asked).hasSize(2);
  }

  @Test
  void an_answer_that_comes_after_its_round_is_cancelled() {
    CompletableFuture<Boolean> answer = new CompletableFuture<>();
    HealthChecker<String> checker =
        HealthChecker.<String>builder((target, timeoutNanos) -> answer)
            .options(EACH_SECOND)
            .time(time, time)
            .executor(elsewhere::add)
            .build();
    checker.watch("a");
    time.runFor(3 * SECOND / 2);

    runElsewhere();

    assertThat(answer).isCancelled();
  }

  @Test
  void an_executor_that_refuses_makes_probes_unanswered_and_loses_no_event() {
    HealthChecker<String> checker =
        checker(task -> {
          throw new RejectedExecutionException("shut down");
        });
    checker.watch("a");

    time.runFor(4 * SECOND);

    assertThat(asked).isEmpty();
    assertThat(checker.stats().unanswered()).isPositive();
    assertThat(told).containsExactly("a false");
  }

  @Test
  void listeners_that_both_close_their_checker_do_not_wait_for_each_other() throws Exception {
    CountDownLatch both = new CountDownLatch(2);
    CountDownLatch closed = new CountDownLatch(2);
    AtomicReference<HealthChecker<String>> checker = new AtomicReference<>();
    checker.set(
        HealthChecker.<String>builder(
                (target, timeoutNanos) -> CompletableFuture.completedFuture(true))
            .options(EACH_SECOND.withInterval(Duration.ofMillis(20), Duration.ofMillis(10)))
            .listener((target, healthy) -> {
              both.countDown();
              awaitUninterrupted(both);
              checker.get().close();
              closed.countDown();
            })
            .build());

    checker.get().watchOnly(List.of("a", "b"));

    closed.await();
    assertThatThrownBy(() -> checker.get().watch("c")).isInstanceOf(IllegalStateException.class);
  }

  @Test
  void members_can_change_after_health_checks_have_stopped() {
    LoadBalancer<String> balancer =
        balancer()
            .health((target, nanos) -> CompletableFuture.completedFuture(true), EACH_SECOND)
            .build(replicas("a"));
    balancer.close();

    balancer.set(replicas("b", "c"));

    assertThat(balancer.stats().replicas())
        .extracting(LoadBalancer.ReplicaStats::state)
        .doesNotContain(LoadBalancer.State.UNHEALTHY);
    assertThat(time.pending()).isZero();
  }

  /** A timer whose executor is the queue. */
  private Timer timer() {
    return new Timer() {
      @Override
      public Runnable schedule(long delayNanos, Runnable task) {
        return time.schedule(delayNanos, task);
      }

      @Override
      public Executor executor() {
        return elsewhere::add;
      }
    };
  }

  @Test
  void a_redeployment_runs_elsewhere_and_leaves_no_timer_when_it_is_cancelled() {
    LoadBalancer<String> balancer = balancer().build(replicas("a", "b"));
    RollingDeploy<String> deploy =
        new RollingDeploy<>(
            balancer,
            target -> {
              told.add("deploying " + target);
              return new CompletableFuture<Void>();
            },
            RollingDeploy.Options.defaults(),
            timer());

    CompletableFuture<Void> run = deploy.run(List.of("a", "b"));

    assertThat(told).isEmpty();
    runElsewhere();
    assertThat(told).contains("deploying a");
    assertThat(time.pending()).isEqualTo(1);
    run.cancel(false);
    assertThat(time.pending()).isZero();
  }

  @Test
  void an_affinity_that_fails_costs_its_keys_their_home_and_no_call() {
    List<LongFunction<List<String>>> broken =
        List.of(
            key -> {
              throw new IllegalStateException("no placement");
            },
            key -> {
              throw new StackOverflowError();
            },
            key -> null);
    for (LongFunction<List<String>> preference : broken) {
      LoadBalancer<String> balancer =
          balancer().policy(Policy.affinity(preference, 1.25)).build(replicas("a", "b"));

      long token = balancer.pick(7, Tried.none(), time.getAsLong());

      assertThat(balancer.target(token)).isIn("a", "b");
    }
  }

  @Test
  void a_listener_of_calls_that_fails_leaves_nothing_in_flight() {
    LoadBalancer<String> balancer =
        LoadBalancer.<String>builder()
            .time(time, time)
            .listener(
                new LoadBalancer.Listener<>() {
                  @Override
                  public void onDone(String target, Outcome outcome, long latencyNanos) {
                    throw new StackOverflowError();
                  }
                })
            .build(replicas("a"));

    for (int i = 0; i < 10; i++) {
      long token = balancer.pick(0, Tried.none(), time.getAsLong());
      balancer.done(token, Outcome.SUCCESS, time.getAsLong());
    }

    assertThat(balancer.stats().inFlight()).isZero();
  }

  @Test
  @Timeout(20)
  void a_client_that_hangs_while_it_closes_does_not_delay_the_others() throws Exception {
    CountDownLatch end = new CountDownLatch(1);
    CompletableFuture<String> closed = new CompletableFuture<>();
    LoadBalancer<String> balancer =
        LoadBalancer.<String>builder()
            .release(client -> {
              try {
                if (client.equals("a")) {
                  end.await();
                }
                closed.complete(client);
              } catch (InterruptedException e) {
                throw new AssertionError(e);
              }
            })
            .build(Stream.of("a", "b", "c").map(Replica::of).toList());

    balancer.remove("a");
    balancer.remove("b");

    assertThat(closed.get()).isEqualTo("b");
    end.countDown();
  }
}
