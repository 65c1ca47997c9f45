package io.quorate.core.callback;

import static org.assertj.core.api.Assertions.assertThat;

import io.quorate.core.Environment;
import io.quorate.core.EnvironmentOptions;
import io.quorate.core.NodeId;
import io.quorate.core.Registration;
import io.quorate.core.transport.InMemoryNetwork;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Semaphore;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicInteger;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;

class ResourceClaimTest {
  private final Environment node =
      Environment.inMemory(EnvironmentOptions.of(NodeId.of("a"), "test"), new InMemoryNetwork());
  private final ResourceClaim<Optional<Registration>> claim = new ResourceClaim<>(node);
  private final AtomicInteger released = new AtomicInteger();
  private final Registration resource = released::incrementAndGet;

  @AfterEach
  void close() {
    node.close();
  }

  private boolean offer() {
    return claim.offer(Optional.of(resource), resource);
  }

  @Test
  void a_time_out_of_the_last_stage_releases_the_resource() {
    claim
        .orTimeout(1, TimeUnit.HOURS)
        .thenApply(Optional::orElseThrow)
        .thenAccept(held -> {})
        .orTimeout(1, TimeUnit.MILLISECONDS)
        .exceptionally(late -> null)
        .join();
    assertThat(offer()).isFalse();
    assertThat(released).hasValue(1);
  }

  @Test
  void a_stage_that_another_future_has_completed_does_not_wait() {
    CompletableFuture<Optional<Registration>> timer = new CompletableFuture<>();
    claim.acceptEither(timer, found -> {});
    timer.complete(Optional.empty());
    assertThat(offer()).isFalse();
  }

  @Test
  void a_stage_that_still_waits_gets_the_resource() {
    claim.copy().cancel(false);
    CompletableFuture<Registration> other = claim.thenApply(Optional::orElseThrow);
    assertThat(offer()).isTrue();
    assertThat(other.join()).isSameAs(resource);
    assertThat(released).hasValue(0);
  }

  @Test
  void a_future_outside_the_tree_counts_as_a_caller() {
    claim.copy().cancel(false);
    CompletableFuture<Void> all = CompletableFuture.allOf(claim);
    assertThat(offer()).isTrue();
    all.join();
    assertThat(claim.join()).contains(resource);
    assertThat(released).hasValue(0);
  }

  @Test
  void a_stage_that_is_cancelled_in_the_queue_of_its_executor_releases_the_resource() {
    CompletableFuture<Runnable> queued = new CompletableFuture<>();
    CompletableFuture<Void> use =
        claim
            .exceptionally(failure -> Optional.empty())
            .thenApply(Optional::orElseThrow)
            .thenAcceptAsync(held -> {}, queued::complete);
    offer();
    queued.join();
    assertThat(released).hasValue(0);
    use.cancel(false);
    assertThat(released).hasValue(1);
  }

  @Test
  void work_that_has_begun_keeps_the_resource_until_it_passes_the_resource_on() {
    offer();
    CompletableFuture<Registration> work = new CompletableFuture<>();
    claim.thenCompose(found -> work).thenAccept(Registration::close).cancel(false);
    assertThat(released).hasValue(0);
    work.complete(resource);
    assertThat(released).hasValue(1);
  }

  @Test
  void a_cancellation_that_races_with_the_action_releases_exactly_once() throws Exception {
    int rounds = 3_000;
    Semaphore releases = new Semaphore(0);
    Registration counted = releases::release;
    for (int round = 0; round < rounds; round++) {
      ResourceClaim<Registration> next = new ResourceClaim<>(node);
      CompletableFuture<Void> use = next.thenApply(held -> held).thenAccept(Registration::close);
      next.offer(counted, counted);
      for (int spin = 0; spin < round; spin++) {
        Thread.onSpinWait();
      }
      use.cancel(false);
    }
    assertThat(releases.tryAcquire(rounds, 30, TimeUnit.SECONDS)).isTrue();
    node.close();
    assertThat(releases.availablePermits()).isZero();
  }
}
