package io.quorate.life;

import static java.util.concurrent.CompletableFuture.completedFuture;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.quorate.consensus.cluster.Cluster;
import io.quorate.consensus.election.DistributedLock;
import io.quorate.consensus.store.ConsistentStore;
import io.quorate.core.IndeterminateException;
import io.quorate.core.RefusedException;
import io.quorate.core.admin.Admin;
import io.quorate.core.codec.ByteReader;
import io.quorate.core.codec.ByteWriter;
import io.quorate.core.codec.Codec;
import io.quorate.replication.quorum.Consistency;
import io.quorate.replication.quorum.QuorumStore;
import io.quorate.replication.quorum.ReadOptions;
import io.quorate.replication.quorum.WriteOptions;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.Executor;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.stream.IntStream;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;

/** A node under the futures and callbacks of an ordinary service. */
@Timeout(value = 120, threadMode = Timeout.ThreadMode.SEPARATE_THREAD)
class ComposedFuturesTest {
  private static final Duration TIMEOUT = Duration.ofMinutes(1);
  private static final ThreadLocal<String> REQUEST = new ThreadLocal<>();
  private static final Codec<String> OWN =
      new Codec<>() {
        @Override
        public void write(ByteWriter out, String value) {
          Codec.STRING.write(out, value);
        }

        @Override
        public String read(ByteReader in) {
          return Codec.STRING.read(in);
        }
      };

  private final TestCluster cluster =
      TestCluster.start(
          1,
          options ->
              options
                  .withEnvironment(node -> node.withContext(ComposedFuturesTest::capture))
                  .withRaft(options.raft().withOperationTimeout(TIMEOUT))
                  .withName("shop"));
  private final Cluster node = cluster.node(0);
  private final DistributedLock lock = node.coordination().lock("invoices");
  private final ConsistentStore<String, String> store = node.store("orders", Codec.STRING, OWN);

  private static Executor capture() {
    String callers = REQUEST.get();
    return task -> {
      String own = REQUEST.get();
      REQUEST.set(callers);
      task.run();
      REQUEST.set(own);
    };
  }

  @AfterEach
  void close() {
    REQUEST.remove();
    cluster.close();
  }

  @Test
  void callers_that_have_stopped_waiting_at_a_later_stage_do_not_get_the_lock() {
    DistributedLock.Held first = lock.tryAcquire().join().orElseThrow();
    AtomicInteger runs = new AtomicInteger();
    lock.acquire(TIMEOUT).thenAccept(found -> runs.incrementAndGet()).cancel(false);
    lock.withLock(TIMEOUT, held -> completedFuture(runs.incrementAndGet())).copy().cancel(false);
    first.close();
    assertThat(lock.acquire(TIMEOUT).join()).isPresent();
    assertThat(runs).hasValue(0);
  }

  @Test
  void work_that_has_begun_keeps_its_lock_until_it_ends() {
    CompletableFuture<Void> begun = new CompletableFuture<>();
    CompletableFuture<Void> work = new CompletableFuture<>();
    CompletableFuture<Void> call =
        lock.withLock(
            TIMEOUT,
            held -> {
              begun.complete(null);
              return work;
            });
    begun.join();
    call.cancel(false);
    assertThatThrownBy(lock.withLock(Duration.ZERO, held -> work)::join)
        .hasCauseInstanceOf(RefusedException.class);
    work.complete(null);
    assertThat(lock.acquire(TIMEOUT).join()).isPresent();
  }

  @Test
  void work_that_fails_or_loses_its_permits_fails_the_call_and_holds_nothing() {
    var gpus = node.coordination().semaphore("gpus", 2);
    assertThatThrownBy(gpus.withPermits(2, TIMEOUT, kept -> null)::join)
        .hasMessageContaining("returned null");
    assertThatThrownBy(
            gpus.withPermits(
                    2,
                    TIMEOUT,
                    kept -> {
                      kept.close();
                      return kept.lost();
                    })
                ::join)
        .hasCauseInstanceOf(IndeterminateException.class);
    assertThat(gpus.withPermits(2, TIMEOUT, kept -> completedFuture(7)).join()).isEqualTo(7);
  }

  @Test
  void a_refusal_inside_the_work_does_not_promise_that_nothing_has_happened() {
    RefusedException refusal = new RefusedException("second write");
    assertThatThrownBy(
            lock.withLock(TIMEOUT, held -> CompletableFuture.failedFuture(refusal))::join)
        .hasCauseInstanceOf(IndeterminateException.class)
        .hasRootCause(refusal);
  }

  @Test
  void callbacks_have_the_context_of_their_caller() {
    for (int i = 0; i < 50; i++) {
      REQUEST.set("request " + i);
      assertThat(
              store
                  .put("a", "b")
                  .thenCompose(done -> store.get("a"))
                  .thenApply(found -> REQUEST.get())
                  .join())
          .isEqualTo("request " + i);
    }
    assertThat(lock.withLock(TIMEOUT, held -> completedFuture(REQUEST.get())).join())
        .isEqualTo(REQUEST.get());
  }

  @Test
  @Tag("slow")
  void more_callbacks_than_threads_may_wait_for_other_calls() {
    var placed = node.coordination().counter("placed");
    Runnable waiting =
        () -> CompletableFuture.allOf(store.get("a").thenCompose(found -> placed.add(1))).join();
    IntStream.range(0, 2_000)
        .mapToObj(i -> CompletableFuture.runAsync(waiting, node.environment().callbackExecutor()))
        .toList()
        .forEach(CompletableFuture::join);
    assertThat(placed.get().join()).isEqualTo(2_000);
  }

  @Test
  @Tag("slow")
  void a_node_works_while_all_its_callback_threads_are_blocked() throws Exception {
    var prices = cluster.open(each -> QuorumStore.open(each, "prices", Codec.STRING, OWN)).get(0);
    ReadOptions read = ReadOptions.at(Consistency.QUORUM).withTimeout(TIMEOUT);
    WriteOptions write = WriteOptions.at(Consistency.QUORUM).withTimeout(TIMEOUT);
    CountDownLatch blocked = new CountDownLatch(1_024);
    CompletableFuture<Void> end = new CompletableFuture<>();
    for (int i = 0; i < 1_024; i++) {
      node.environment()
          .callbackExecutor()
          .execute(() -> {
            blocked.countDown();
            end.join();
          });
    }
    try {
      blocked.await();
      var held =
          within(node.coordination().lock("short", Duration.ofSeconds(3)).tryAcquire())
              .orElseThrow();
      within(prices.putAll(Map.of("mug", "3"), write));
      assertThat(within(prices.getAll(List.of("mug"), read)).get("mug").value()).contains("3");
      within(store.put("a", "b"));
      assertThat(within(store.get("a"))).isPresent();
      assertThat(within(node.coordination().counter("placed").add(1))).isEqualTo(1);
      assertThat(within(node.coordination().lock("short").acquire(Duration.ofSeconds(4))))
          .isEmpty();
      assertThat(held.isHeld()).isTrue();
      assertThat(within(node.coordination().lock("short").owner())).isPresent();
      assertThat(within(Admin.of(node.environment()).page("/health")).body()).isEqualTo("ready\n");
    } finally {
      end.complete(null);
    }
  }

  private static <T> T within(CompletableFuture<T> call) throws Exception {
    return call.get(TIMEOUT.toSeconds(), TimeUnit.SECONDS);
  }
}
