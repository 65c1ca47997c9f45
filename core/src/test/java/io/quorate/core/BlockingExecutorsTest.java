package io.quorate.core;

import static org.assertj.core.api.Assertions.assertThat;

import java.util.ArrayList;
import java.util.List;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.CountDownLatch;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;

class BlockingExecutorsTest {
  private final Environment environment =
      Environment.real(EnvironmentOptions.of(NodeId.of("a"), "blocking"));

  @AfterEach
  void close() {
    environment.close();
  }

  @Test
  void a_thousand_names_share_few_threads() throws InterruptedException {
    Set<Thread> threads = ConcurrentHashMap.newKeySet();
    CountDownLatch done = new CountDownLatch(1_000);

    for (int i = 0; i < 1_000; i++) {
      environment
          .blockingExecutor("name-" + i)
          .execute(() -> {
            threads.add(Thread.currentThread());
            done.countDown();
          });
    }
    done.await();

    // 32 threads work at once; a few more start if the machine suspends some of them for long.
    assertThat(threads).hasSizeLessThan(200);
  }

  @Test
  void tasks_of_one_name_run_in_order_while_others_use_the_same_threads() {
    List<List<Integer>> orders = new ArrayList<>();
    List<CompletableFuture<Void>> ends = new ArrayList<>();
    for (int name = 0; name < 100; name++) {
      List<Integer> order = new ArrayList<>();
      orders.add(order);
      for (int i = 0; i < 200; i++) {
        int number = i;
        environment.blockingExecutor("name-" + name).execute(() -> order.add(number));
      }
      CompletableFuture<Void> end = new CompletableFuture<>();
      ends.add(end);
      environment.blockingExecutor("name-" + name).execute(() -> end.complete(null));
    }

    ends.forEach(CompletableFuture::join);

    assertThat(orders).allSatisfy(order -> assertThat(order).isSorted().hasSize(200));
  }

  @Test
  void hundreds_of_executors_that_block_hold_up_no_other() {
    CountDownLatch never = new CountDownLatch(1);
    for (int i = 0; i < 400; i++) {
      environment.blockingExecutor("stuck-" + i).execute(() -> await(never));
    }
    CompletableFuture<String> other = new CompletableFuture<>();

    environment.blockingExecutor("other").execute(() -> other.complete("ran"));

    assertThat(other.join()).isEqualTo("ran");
    never.countDown();
  }

  private static void await(CountDownLatch latch) {
    try {
      latch.await();
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
    }
  }
}
