package io.quorate.examples;

import static io.quorate.core.Blocking.await;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.quorate.consensus.cluster.Cluster;
import io.quorate.consensus.coordination.SharedLimit;
import io.quorate.consensus.election.DistributedLock;
import io.quorate.consensus.store.SharedSemaphore;
import io.quorate.core.IndeterminateException;
import io.quorate.core.RefusedException;
import io.quorate.core.codec.Codec;
import io.quorate.replication.eventual.EventualStore;
import io.quorate.replication.quorum.KeyValue;
import io.quorate.replication.quorum.QuorumStore;
import io.quorate.resilience.Guard;
import io.quorate.resilience.RejectedException;
import io.quorate.resilience.Retry;
import io.quorate.resilience.TimedOutException;
import java.io.IOException;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.stream.IntStream;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;

/** Blocking code on real threads, which the simulator does not have. */
@Timeout(120)
class BlockingCodeTest {
  private static final Duration LONG = Duration.ofMinutes(10);

  private static Cluster cluster;

  @BeforeAll
  static void start(@TempDir Path files) {
    cluster = Cluster.local(files, 1, "a").getFirst();
    await(cluster.ready());
  }

  @AfterAll
  static void stop() {
    cluster.close();
  }

  private static void assertInterrupted(Class<? extends Throwable> type, Runnable wait) {
    Thread.currentThread().interrupt();
    assertThatThrownBy(wait::run).isInstanceOf(type).hasCauseInstanceOf(InterruptedException.class);
    assertThat(Thread.interrupted()).isTrue();
  }

  @Test
  void the_timeout_of_a_guard_ends_a_wait() {
    DistributedLock lock = cluster.coordination().lock("guarded");
    Guard guard = Guard.named("lock").timeout(Duration.ofMillis(50)).build();

    Throwable failure =
        lock.callWithLock(
            LONG,
            _ -> guard.call(() -> await(lock.acquire(LONG).thenApply(_ -> null)), cause -> cause));

    assertThat(failure).isInstanceOf(TimedOutException.class);
  }

  @Test
  void an_awaited_failure_that_an_inner_guard_has_retried_is_not_retried_again() {
    Guard inner = Guard.named("inner").retry(Retry.idempotent(3)).build();
    Guard outer = Guard.named("outer").retry(Retry.idempotent(3)).build();
    AtomicInteger attempts = new AtomicInteger();
    Guard.AsyncWork<String> refused =
        _ -> {
          attempts.incrementAndGet();
          return CompletableFuture.failedFuture(new RefusedException("no leader"));
        };

    assertThatThrownBy(() -> outer.call(() -> await(inner.callAsync(refused))))
        .isInstanceOf(RefusedException.class);
    assertThat(attempts).hasValue(3);
  }

  @Test
  void an_interrupt_from_outside_is_no_failure_of_the_guarded_service() {
    Guard guard = Guard.named("store").breaker().build();
    for (int i = 0; i < 200; i++) {
      assertInterrupted(
          IndeterminateException.class, () -> guard.call(() -> await(new CompletableFuture<>())));
    }
  }

  @Test
  void the_refusal_of_a_guard_gets_the_stack_of_its_caller() {
    RejectedException shared = RejectedException.limitExceeded("memory");

    assertThatThrownBy(() -> await(CompletableFuture.failedFuture(shared)))
        .isInstanceOf(RejectedException.LimitExceeded.class)
        .hasStackTraceContaining("the_refusal_of_a_guard");
    assertThat(shared.getStackTrace()).isEmpty();
  }

  @Test
  void an_interrupted_wait_withdraws_its_request_for_a_lock() {
    DistributedLock lock = cluster.coordination().lock("withdrawn");
    lock.runWithLock(
        LONG,
        _ -> {
          CompletableFuture<?> request = lock.acquire(LONG);
          assertInterrupted(IndeterminateException.class, () -> await(request));
          assertThat(request).isCancelled();
          assertInterrupted(RefusedException.class, () -> lock.runWithLock(LONG, _ -> {}));
        });

    assertThat(lock.callWithLock(LONG, DistributedLock.Held::isHeld)).isTrue();
  }

  @Test
  void an_interrupted_wait_withdraws_its_request_for_permits() {
    SharedSemaphore gpus = cluster.coordination().semaphore("gpus", 2);
    gpus.runWithPermits(
        1,
        LONG,
        _ -> {
          assertInterrupted(RefusedException.class, () -> gpus.runWithPermits(2, LONG, _ -> {}));
          assertThat(gpus.<Boolean, RuntimeException>callWithPermits(1, LONG, its -> its.isKept()))
              .isTrue();
        });

    try (SharedLimit calls = cluster.coordination().limit("calls", 10, Duration.ofDays(1))) {
      assertThat(await(calls.acquire(5, LONG))).isTrue();
      assertInterrupted(IndeterminateException.class, () -> await(calls.acquire(10, LONG)));
      assertThat(await(calls.acquire(1, LONG))).isTrue();
    }
  }

  @Test
  void work_runs_on_the_calling_thread_and_keeps_the_type_of_its_exception() {
    DistributedLock lock = cluster.coordination().lock("invoices");
    String caught = "";
    try {
      lock.runWithLock(
          LONG,
          _ -> {
            throw new IOException(Thread.currentThread().getName());
          });
    } catch (IOException e) {
      caught = e.getMessage();
    }

    assertThat(caught).isEqualTo(Thread.currentThread().getName());
    assertThat(lock.callWithLock(LONG, DistributedLock.Held::fencingToken)).isPositive();
  }

  @Test
  void work_that_returns_a_future_keeps_the_lock_until_that_future_ends() {
    DistributedLock lock = cluster.coordination().lock("asynchronous");

    CompletableFuture<?> rival = lock.callWithLock(LONG, _ -> lock.acquire(Duration.ofMillis(200)));

    assertThat(rival).isDone();
    assertThat(rival.join()).isEqualTo(Optional.empty());
    assertThat(lock.callWithLock(LONG, DistributedLock.Held::isHeld)).isTrue();
  }

  @Test
  void an_interrupt_ends_the_wait_for_the_future_of_work_which_keeps_its_lock() {
    DistributedLock lock = cluster.coordination().lock("interrupted");
    CompletableFuture<Void> work = new CompletableFuture<>();

    assertThatThrownBy(() ->
            lock.callWithLock(
                LONG,
                _ -> {
                  Thread.currentThread().interrupt();
                  return work;
                }))
        .isInstanceOf(IndeterminateException.class);

    assertThat(Thread.interrupted()).isTrue();
    assertThat(await(lock.acquire(Duration.ofMillis(200)))).isEmpty();
    work.complete(null);
    assertThat(lock.callWithLock(LONG, DistributedLock.Held::isHeld)).isTrue();
  }

  @Test
  @Tag("slow")
  void functions_that_wait_for_updates_of_other_keys_do_not_block_each_other() {
    var counts = cluster.store("nested", Codec.STRING, Codec.LONG);

    var updates =
        IntStream.range(0, 2_100)
            .mapToObj(i ->
                counts.update(
                    "outer " + i, _ -> await(counts.update("inner " + i, _ -> 1L)).value()))
            .toList();

    assertThat(updates.stream().mapToLong(update -> await(update).value()).sum()).isEqualTo(2_100);
  }

  @Test
  void only_work_that_did_not_run_is_refused() {
    DistributedLock lock = cluster.coordination().lock("busy");

    assertThatThrownBy(
            () -> lock.runWithLock(LONG, _ -> lock.runWithLock(Duration.ofMillis(20), _ -> {})))
        .isInstanceOf(IndeterminateException.class)
        .cause()
        .isInstanceOf(RefusedException.class)
        .hasMessageContaining("did not become free");
  }

  @Test
  void work_that_has_lost_its_lock_does_not_succeed() {
    var store = cluster.store("locks", Codec.STRING, Codec.STRING);
    DistributedLock lock = new DistributedLock(store, "lost", "a", Duration.ofSeconds(3));

    assertThatThrownBy(() ->
            lock.runWithLock(
                LONG,
                held -> {
                  await(store.delete("lock/lost"));
                  await(held.lost());
                }))
        .isInstanceOf(IndeterminateException.class)
        .hasMessageContaining("was lost");
  }

  @Test
  void replicated_stores_take_a_time_to_live_and_a_default_value() {
    List<KeyValue<Integer, Double>> stores =
        List.of(
            QuorumStore.open(cluster, "scores", Codec.INTEGER, Codec.DOUBLE),
            EventualStore.open(cluster, "seen", Codec.INTEGER, Codec.DOUBLE));
    for (KeyValue<Integer, Double> store : stores) {
      await(store.ready());
      await(store.put(1, 0.5, LONG));

      assertThat(await(store.get(1)).timeToLive()).isPresent();
      assertThat(await(store.get(1)).orElse(0.0)).isEqualTo(0.5);
      assertThat(await(store.get(2)).orElse(0.0)).isZero();
    }
  }
}
