package io.quorate.core.callback;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.quorate.core.Environment;
import io.quorate.core.EnvironmentOptions;
import io.quorate.core.EventLoop;
import io.quorate.core.IndeterminateException;
import io.quorate.core.NodeId;
import io.quorate.core.RefusedException;
import io.quorate.core.sim.SimNode;
import io.quorate.core.sim.Simulation;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionException;
import java.util.concurrent.ExecutionException;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;

class ReplyFutureTest {
  private final Environment environment =
      Environment.real(EnvironmentOptions.of(NodeId.of("a"), "replies"));
  private final EventLoop loop = environment.eventLoop("test");

  @AfterEach
  void close() {
    environment.close();
  }

  @Test
  void what_follows_on_a_future_does_not_run_on_the_loop() {
    ReplyFuture<String> reply = new ReplyFuture<>(environment);
    CompletableFuture<Boolean> direct = reply.thenApply(value -> loop.inLoop());
    CompletableFuture<Boolean> ofAll =
        CompletableFuture.allOf(reply, new CompletableFuture<>().completeAsync(() -> null))
            .thenApply(value -> loop.inLoop());
    CompletableFuture<Boolean> composed =
        CompletableFuture.completedFuture("")
            .thenCompose(value -> reply)
            .thenApply(value -> loop.inLoop());

    loop.execute(() -> reply.settle("value", null));

    assertThat(direct.join()).isFalse();
    assertThat(ofAll.join()).isFalse();
    assertThat(composed.join()).isFalse();
  }

  @Test
  void an_urgent_reply_does_not_wait_for_ordinary_callbacks() {
    ReplyFuture<String> reply = ReplyFuture.urgent(environment);
    CompletableFuture<String> thread = reply.thenApply(value -> Thread.currentThread().getName());

    reply.settle("value", null);

    assertThat(thread.join()).contains("urgent");
  }

  @Test
  void what_follows_may_wait_for_another_future() {
    ReplyFuture<String> first = new ReplyFuture<>(environment);
    ReplyFuture<String> second = new ReplyFuture<>(environment);
    CompletableFuture<String> both = first.thenApply(value -> value + second.join());

    loop.execute(() -> first.settle("1", null));
    loop.execute(() -> second.settle("2", null));

    assertThat(both.join()).isEqualTo("12");
  }

  @Test
  void waiting_on_a_loop_fails_at_once_and_says_why() {
    ReplyFuture<String> reply = new ReplyFuture<>(environment);
    CompletableFuture<String> onLoop = new CompletableFuture<>();

    loop.execute(() -> {
      try {
        onLoop.complete(reply.join());
      } catch (IllegalStateException e) {
        onLoop.completeExceptionally(e);
      }
    });

    assertThatThrownBy(onLoop::join)
        .isInstanceOf(CompletionException.class)
        .hasMessageContaining("an event loop of node a must not wait for a future");
  }

  @Test
  void waiting_for_virtual_time_fails_at_once_and_names_the_right_way() {
    try (Simulation sim = Simulation.seeded(1)) {
      SimNode<Environment> node = sim.node(NodeId.of("a"), env -> env);
      ReplyFuture<String> reply = new ReplyFuture<>(node.service());

      assertThatThrownBy(reply::get)
          .isInstanceOf(IllegalStateException.class)
          .hasMessageContaining("Simulation.await");
    }
  }

  @Test
  void a_failure_arrives_as_it_is() {
    CompletableFuture<String> inner = new CompletableFuture<>();
    CompletableFuture<String> reply = ReplyFuture.of(environment, inner.thenApply(value -> value));

    inner.completeExceptionally(new IllegalArgumentException("planted"));

    assertThatThrownBy(reply::get)
        .isInstanceOf(ExecutionException.class)
        .hasCause(new IllegalArgumentException("planted"));
  }

  @Test
  void what_nobody_has_settled_fails_with_its_environment_and_so_does_what_comes_after() {
    ReplyFuture<String> settled = new ReplyFuture<>(environment);
    ReplyFuture<String> first = new ReplyFuture<>(environment);
    ReplyFuture<String> cancelled = new ReplyFuture<>(environment);
    ReplyFuture<String> last = new ReplyFuture<>(environment);
    CompletableFuture<String> follows = first.thenApply(value -> value + "!");
    settled.settle("value", null);
    cancelled.cancel(false);

    environment.close();

    assertThat(settled).isCompletedWithValue("value");
    assertThat(cancelled).isCancelled();
    assertThatThrownBy(follows::join).hasCauseInstanceOf(IndeterminateException.class);
    assertThatThrownBy(last::join)
        .hasCauseInstanceOf(IndeterminateException.class)
        .hasMessageContaining("node a was closed");
    assertThatThrownBy(new ReplyFuture<>(environment)::join)
        .hasCauseInstanceOf(RefusedException.class)
        .hasMessageContaining("node a is closed");
  }
}
