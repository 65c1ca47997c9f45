package io.quorate.core.lifecycle;

import static org.assertj.core.api.Assertions.assertThat;

import io.quorate.core.Environment;
import io.quorate.core.EventLoop;
import io.quorate.core.IndeterminateException;
import io.quorate.core.NodeId;
import io.quorate.core.OperationException;
import io.quorate.core.RefusedException;
import io.quorate.core.sim.Simulation;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.RejectedExecutionException;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;

class InFlightTableTest {
  private final Simulation simulation = Simulation.seeded(1);
  private final Environment environment = simulation.environment(NodeId.of("a"));
  private final List<Call> begun = new ArrayList<>();
  private InFlightTable<Call> table =
      new InFlightTable<Call>(environment.eventLoop("calls"), begun::addAll, () -> {})
          .expiring(this::nowNanos, late -> late.abort("late", null));

  private final class Call extends InFlightTable.Operation {
    boolean sent;
    OperationException failure;
    long failedNanos;

    @Override
    protected boolean mayHaveTakenEffect() {
      return sent;
    }

    @Override
    protected void fail(OperationException cause) {
      assertThat(table.remove(this)).as("first end").isTrue();
      failure = cause;
      failedNanos = nowNanos();
    }
  }

  private long nowNanos() {
    return environment.clock().monotonicNanos();
  }

  private Call submit(long millis) {
    Call call = new Call();
    call.expireAt(nowNanos() + Duration.ofMillis(millis).toNanos());
    table.submit(call);
    return call;
  }

  private void run(long millis) {
    simulation.run(Duration.ofMillis(millis));
  }

  @AfterEach
  void close() {
    simulation.close();
  }

  @Test
  void operations_begin_in_the_order_of_their_submission() {
    List<Call> calls = List.of(submit(900), submit(900), submit(900));
    assertThat(table.isEmpty()).isFalse();

    run(100);
    assertThat(begun).isEqualTo(calls);

    table.add(calls.get(0));
    calls.get(1).end();
    assertThat(table.all()).containsExactly(calls.get(2), calls.get(0));
  }

  @Test
  void an_early_deadline_behind_a_late_one_is_met() {
    Call patient = submit(60_000);
    run(100);
    Call hurried = submit(200);

    run(61_000);

    for (Call call : List.of(patient, hurried)) {
      assertThat(call.failedNanos - call.deadlineNanos()).isBetween(0L, 50_000_000L);
    }
    assertThat(table.isEmpty()).isTrue();
  }

  @Test
  void new_operations_do_not_postpone_the_end_of_late_ones() {
    Call first = submit(-100);

    for (int i = 0; i < 100; i++) {
      submit(-100);
      run(1);
    }

    assertThat(first.failure).hasMessage("late");
  }

  @Test
  void an_operation_that_another_component_ends_outlives_its_deadline() {
    Call call = submit(200);
    run(100);

    call.expireNever();
    run(5_000);

    assertThat(table.all()).containsExactly(call);
  }

  @Test
  void an_operation_counts_towards_the_bound_until_its_first_end() {
    Call call = new Call();
    assertThat(table.admit(call, 7, 10)).isTrue();
    assertThat(table.admit(new Call(), 4, 10)).isFalse();
    assertThat(table.size()).isEqualTo(7);

    assertThat(call.end()).isTrue();
    assertThat(call.end()).isFalse();
    assertThat(table.size()).isZero();
  }

  @Test
  void closing_refuses_all_operations_except_those_that_may_have_taken_effect() {
    Call sent = submit(900);
    Call queued = submit(900);
    run(100);
    sent.sent = true;
    Call submitted = submit(900);

    table.close("closed", null);

    assertThat(sent.failure).isInstanceOf(IndeterminateException.class);
    for (Call call : List.of(queued, submitted, submit(900))) {
      assertThat(call.failure).isInstanceOf(RefusedException.class).hasMessage("closed");
    }
  }

  @Test
  void an_operation_is_refused_if_the_loop_has_ended() {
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
    table = new InFlightTable<>(ended, begun::addAll, () -> table.close("no loop", null));

    assertThat(submit(900).failure).isInstanceOf(RefusedException.class).hasMessage("no loop");
    assertThat(begun).isEmpty();
  }
}
