package io.quorate.resilience.balance;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.quorate.resilience.Outcome;
import io.quorate.resilience.Picker;
import io.quorate.resilience.Tried;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.net.UnknownHostException;
import java.time.Duration;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.Collection;
import java.util.List;
import java.util.Queue;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.RejectedExecutionException;
import java.util.function.Supplier;
import org.junit.jupiter.api.Test;

/** A balancer that asks a resolver for its replicas. */
class ResolverTest {
  private static final long SECOND = 1_000_000_000;

  private final VirtualTime time = new VirtualTime();
  private final Queue<Runnable> elsewhere = new ArrayDeque<>();
  private final List<Long> asked = new ArrayList<>();
  private Supplier<Collection<String>> named = () -> List.of("a", "b");

  private LoadBalancer.Builder<String> following() {
    Resolver<String> resolver =
        Resolver.of(() -> {
          asked.add(time.getAsLong() / SECOND);
          return named.get();
        });
    return LoadBalancer.<String>builder()
        .time(time, time)
        .seed(1)
        .resolver(resolver, Duration.ofSeconds(10));
  }

  private static List<String> targets(LoadBalancer<String> balancer) {
    return balancer.stats().replicas().stream().map(stats -> stats.replica().target()).toList();
  }

  @Test
  void its_replicas_are_those_that_the_resolver_names_now_and_later() {
    LoadBalancer<String> balancer = following().build();
    assertThat(targets(balancer)).containsExactly("a", "b");

    named = () -> List.of("b", "c");
    time.runFor(12 * SECOND);

    assertThat(targets(balancer)).containsExactly("b", "c");
    balancer.close();
    assertThat(time.pending()).isZero();
  }

  @Test
  void who_has_lost_sight_of_the_service_does_not_take_it_away_and_looks_again_soon() {
    LoadBalancer<String> balancer = following().build();

    named =
        () -> {
          throw new IllegalStateException("registry is down");
        };
    time.runFor(12 * SECOND);
    assertThat(targets(balancer)).containsExactly("a", "b");
    named = List::of;
    time.runFor(2 * SECOND);
    assertThat(targets(balancer)).containsExactly("a", "b");
    named = () -> null;
    time.runFor(4 * SECOND);
    assertThat(targets(balancer)).containsExactly("a", "b");
    named =
        () -> {
          throw new StackOverflowError();
        };
    time.runFor(10 * SECOND);
    assertThat(targets(balancer)).containsExactly("a", "b");

    assertThat(asked).hasSizeBetween(5, 7);
    named = () -> List.of("c");
    time.runFor(11 * SECOND);
    assertThat(targets(balancer)).containsExactly("c");
  }

  @Test
  void a_resolver_that_blocks_delays_nobody_and_is_not_asked_again_meanwhile() {
    LoadBalancer<String> balancer =
        following().executor(elsewhere::add).build(List.of(Replica.of("first")));

    long token = balancer.pick(0, Tried.none(), time.getAsLong());
    balancer.done(token, Outcome.SUCCESS, time.getAsLong());
    time.runFor(60 * SECOND);

    assertThat(token).isNotEqualTo(Picker.NONE);
    assertThat(elsewhere).hasSize(1);
    elsewhere.remove().run();
    assertThat(targets(balancer)).containsExactly("a", "b");
  }

  @Test
  void whoever_asks_for_a_refresh_gets_an_answer_from_after_the_question() {
    LoadBalancer<String> balancer = following().executor(elsewhere::add).build();
    CompletableFuture<Void> second = balancer.refresh();
    CompletableFuture<Void> third = balancer.refresh();

    elsewhere.remove().run();

    assertThat(second).isNotDone();
    named = () -> List.of("new");
    assertThat(elsewhere).hasSize(1);
    elsewhere.remove().run();
    assertThat(second).isCompleted();
    assertThat(third).isCompleted();
    assertThat(targets(balancer)).containsExactly("new");
    assertThat(elsewhere).isEmpty();
  }

  @Test
  void a_refresh_fails_with_what_the_resolver_threw() {
    LoadBalancer<String> balancer = following().build();
    named =
        () -> {
          throw new IllegalStateException("registry is down");
        };

    assertThat(balancer.refresh())
        .failsWithin(Duration.ZERO)
        .withThrowableThat()
        .withMessageContaining("registry is down");
  }

  @Test
  void an_answer_after_the_close_changes_nothing_and_every_refresh_ends() {
    LoadBalancer<String> balancer =
        following().executor(elsewhere::add).build(List.of(Replica.of("first")));
    CompletableFuture<Void> waiting = balancer.refresh();

    balancer.close();
    elsewhere.remove().run();

    assertThat(targets(balancer)).containsExactly("first");
    assertThat(waiting).isCompletedExceptionally();
    assertThat(balancer.refresh()).isCompletedExceptionally();
    assertThat(time.pending()).isZero();
  }

  @Test
  void an_executor_that_refuses_is_a_failure_and_not_the_end() {
    List<Runnable> refused = new ArrayList<>();
    LoadBalancer<String> balancer =
        following()
            .executor(task -> {
              refused.add(task);
              if (refused.size() < 3) {
                throw new RejectedExecutionException("busy");
              }
              task.run();
            })
            .build();

    time.runFor(10 * SECOND);

    assertThat(targets(balancer)).containsExactly("a", "b");
  }

  @Test
  void one_target_named_twice_is_one_replica() {
    record Instance(String host, int number) {}
    Resolver<String> resolver =
        Resolver.of(() -> List.of(new Instance("a", 1), new Instance("a", 2)), Instance::host);

    LoadBalancer<String> balancer =
        LoadBalancer.<String>builder().time(time, time).resolver(resolver).build();

    assertThat(targets(balancer)).containsExactly("a");
  }

  @Test
  void a_host_name_stands_for_its_addresses() throws Exception {
    assertThat(Resolver.dns("127.0.0.1", 8080).resolve())
        .containsExactly(
            Replica.of(new InetSocketAddress(InetAddress.getByName("127.0.0.1"), 8080)));
    assertThatThrownBy(() -> Resolver.dns("999.0.0.1.", 1).resolve())
        .isInstanceOf(UnknownHostException.class);
    assertThatThrownBy(() -> Resolver.dns("localhost", 65_536)).hasMessageContaining("65536");
    assertThatThrownBy(() -> Resolver.dns(" ", 1)).hasMessageContaining("host");
  }

  @Test
  void a_balancer_needs_replicas_or_a_resolver() {
    assertThatThrownBy(() -> LoadBalancer.<String>builder().build())
        .isInstanceOf(IllegalStateException.class);
    assertThatThrownBy(() -> LoadBalancer.of(List.of("a")).refresh())
        .isInstanceOf(IllegalStateException.class);
  }
}
