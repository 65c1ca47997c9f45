package io.quorate.core.lifecycle;

import static java.time.Duration.ofMillis;
import static java.time.Duration.ofSeconds;
import static java.util.concurrent.CompletableFuture.completedFuture;
import static java.util.concurrent.CompletableFuture.failedFuture;
import static org.assertj.core.api.Assertions.assertThat;

import io.quorate.core.Environment;
import io.quorate.core.EventLoop;
import io.quorate.core.IndeterminateException;
import io.quorate.core.NodeId;
import io.quorate.core.RefusedException;
import io.quorate.core.sim.SimNode;
import io.quorate.core.sim.Simulation;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Executor;
import java.util.concurrent.RejectedExecutionException;
import java.util.concurrent.atomic.AtomicInteger;
import org.junit.jupiter.api.Test;

class ScopeTest {
  private static final long MILLI = 1_000_000;

  private final Simulation simulation = Simulation.seeded(1);
  private final Environment environment = simulation.environment(NodeId.of("a"));
  private final AtomicInteger ownerClosed = new AtomicInteger();
  private final Scope scope =
      new Scope(
          environment.eventLoop("test"),
          environment.clock(),
          "store prices",
          ownerClosed::incrementAndGet);

  private Throwable failureOf(CompletableFuture<?> future) {
    return simulation.await(future.handle((value, failure) -> failure), ofSeconds(60));
  }

  @Test
  void calls_begin_on_the_loop_in_their_order() {
    List<Integer> order = new ArrayList<>();
    CompletableFuture<Boolean> last = null;
    for (int i = 0; i < 3; i++) {
      int number = i;
      last = scope.call(() -> completedFuture(order.add(number) && scope.inLoop()));
    }

    assertThat(simulation.await(last, ofSeconds(1))).isTrue();
    assertThat(order).containsExactly(0, 1, 2);
  }

  @Test
  void work_that_throws_fails_only_its_call() {
    RuntimeException problem = new IllegalArgumentException("too large");
    CompletableFuture<Void> call =
        scope.call(() -> {
          throw problem;
        });

    assertThat(failureOf(call)).isSameAs(problem);
    assertThat(failureOf(scope.call(() -> completedFuture(1)))).isNull();
  }

  @Test
  void closing_fails_begun_calls_as_indeterminate_and_refuses_the_others() {
    CompletableFuture<Void> begun = scope.call(CompletableFuture::new);
    simulation.run(ofMillis(1));
    CompletableFuture<Void> queued = scope.call(CompletableFuture::new);
    scope.close();

    assertThat(failureOf(begun)).isInstanceOf(IndeterminateException.class);
    assertThat(failureOf(queued)).isInstanceOf(RefusedException.class);
    assertThat(failureOf(scope.call(() -> completedFuture(1))))
        .isInstanceOf(RefusedException.class)
        .hasMessage("store prices is closed");
  }

  @Test
  void a_closed_scope_runs_single_tasks_but_no_repetitions() {
    AtomicInteger ticks = new AtomicInteger();
    AtomicInteger lastTasks = new AtomicInteger();
    scope.every(100 * MILLI, ticks::incrementAndGet);
    simulation.run(ofMillis(350));
    scope.close();
    scope.execute(lastTasks::incrementAndGet);
    scope.schedule(MILLI, lastTasks::incrementAndGet);
    scope.later(MILLI, ticks::incrementAndGet);
    simulation.run(ofSeconds(1));

    assertThat(ticks).hasValue(3);
    assertThat(lastTasks).hasValue(2);
  }

  @Test
  void the_end_of_the_loop_closes_the_owner_once_and_throws_nothing() {
    CompletableFuture<Void> begun = scope.call(CompletableFuture::new);
    simulation.run(ofMillis(1));
    environment.close();
    AtomicInteger finished = new AtomicInteger();

    assertThat(failureOf(scope.call(() -> completedFuture(1))))
        .isInstanceOf(RefusedException.class);
    assertThat(scope.offer(finished::incrementAndGet)).isFalse();
    scope.schedule(1, finished::incrementAndGet).cancel();
    scope.then(completedFuture(1), (value, failure) -> finished.addAndGet(10));

    assertThat(finished).hasValue(10);
    assertThat(failureOf(begun)).isInstanceOf(IndeterminateException.class);
    assertThat(ownerClosed).hasValue(1);
  }

  @Test
  void repetitions_back_off_until_their_deadline() {
    List<Long> millis = new ArrayList<>();
    CompletableFuture<Void> result =
        scope.repeat(
            () -> {
              millis.add(Math.round(simulation.nowNanos() / 1e6));
              return failedFuture(new RefusedException("attempt " + millis.size()));
            },
            StepRetryRule.pausing(100 * MILLI, 400 * MILLI).within(1_200 * MILLI));

    assertThat(failureOf(result)).hasMessage("attempt 6");
    assertThat(millis).containsExactly(0L, 100L, 300L, 700L, 1_100L, 1_200L);
  }

  @Test
  void a_failure_that_the_rule_does_not_select_is_final() {
    AtomicInteger attempts = new AtomicInteger();
    CompletableFuture<Void> result =
        scope.repeat(
            () -> failedFuture(new IllegalStateException("attempt " + attempts.incrementAndGet())),
            StepRetryRule.pausing(MILLI, MILLI));

    assertThat(failureOf(result)).hasMessage("attempt 1");
  }

  @Test
  void results_and_errors_of_blocking_work_arrive_on_the_loop() {
    Executor executor = environment.blockingExecutor("files");
    List<Boolean> onLoop = new ArrayList<>();
    Error mistake = new StackOverflowError();

    CompletableFuture<Integer> good = scope.blocking(executor, () -> 7);
    CompletableFuture<Integer> bad =
        scope.blocking(
            executor,
            () -> {
              throw mistake;
            });
    good.whenComplete((value, failure) -> onLoop.add(scope.inLoop()));
    bad.whenComplete((value, failure) -> onLoop.add(scope.inLoop()));
    simulation.run(ofSeconds(1));

    assertThat(good).isCompletedWithValue(7);
    assertThat(bad).failsWithin(Duration.ZERO).withThrowableThat().withCause(mistake);
    assertThat(onLoop).containsExactly(true, true);
  }

  @Test
  void blocking_work_has_no_result_if_its_simulated_process_crashes() {
    SimNode<Environment> node = simulation.node(NodeId.of("b"), opened -> opened);
    Environment crashing = node.service();
    node.disk().crashBefore(1);
    CompletableFuture<Integer> never =
        new Scope(crashing.eventLoop("test"), crashing.clock(), "test")
            .blocking(
                crashing.blockingExecutor("files"),
                () -> {
                  crashing.storage().createDirectories("d");
                  return 7;
                });
    simulation.run(ofSeconds(1));

    assertThat(node.isRunning()).isFalse();
    assertThat(never).isNotDone();
  }

  @Test
  void blocking_work_is_refused_if_its_executor_has_ended() {
    Executor ended =
        task -> {
          throw new RejectedExecutionException();
        };

    assertThat(scope.blocking(ended, () -> 7))
        .failsWithin(Duration.ZERO)
        .withThrowableThat()
        .withCauseInstanceOf(RefusedException.class);
  }

  @Test
  void a_delayed_last_task_runs_at_once_if_the_loop_has_ended() {
    EventLoop ended =
        new EventLoop() {
          @Override
          public void execute(Runnable task) {
            throw new RejectedExecutionException();
          }

          @Override
          public Timer schedule(long delayNanos, Runnable task) {
            throw new RejectedExecutionException();
          }

          @Override
          public boolean inLoop() {
            return false;
          }
        };
    List<String> done = new ArrayList<>();

    new Scope(ended, environment.clock(), "test")
        .finishAfter(Duration.ofDays(1).toNanos(), () -> done.add("later"));

    assertThat(done).containsExactly("later");
  }

  @Test
  void calls_fail_with_the_reason_for_which_the_scope_has_closed() {
    RefusedException why = new RefusedException("the disk has failed");
    CompletableFuture<Void> open = scope.call(CompletableFuture::new);
    simulation.run(ofSeconds(1));

    scope.close(why);

    assertThat(failureOf(open)).isInstanceOf(IndeterminateException.class).hasCause(why);
    assertThat(failureOf(scope.call(CompletableFuture::new)))
        .isInstanceOf(RefusedException.class)
        .hasMessageContaining(why.getMessage());
  }
}
