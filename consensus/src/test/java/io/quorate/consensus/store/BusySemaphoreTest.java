package io.quorate.consensus.store;

import static io.quorate.consensus.store.ContendedStore.CLIENT;
import static io.quorate.consensus.store.ContendedStore.LIMIT;
import static org.assertj.core.api.Assertions.assertThat;

import io.quorate.core.codec.Codec;
import java.time.Duration;
import org.junit.jupiter.api.Test;

/** A process reuses the permits that it has released while others hold many. */
class BusySemaphoreTest {
  @Test
  void a_further_use_does_not_read_the_held_permits() {
    try (ContendedStore store = new ContendedStore(1)) {
      take(store, semaphore(store, 0, 1_024), 1_000);
      SharedSemaphore semaphore = semaphore(store, CLIENT, 1_024);

      assertThat(store.bytesToClient(() -> useOnce(store, semaphore))).isGreaterThan(10_000);
      assertThat(store.bytesToClient(() -> useOnce(store, semaphore))).isLessThan(1_000);
    }
  }

  @Test
  void a_released_permit_that_another_process_has_taken_is_not_taken_again() {
    try (ContendedStore store = new ContendedStore(1)) {
      SharedSemaphore others = semaphore(store, 0, 100);
      SharedSemaphore semaphore = semaphore(store, CLIENT, 100);
      take(store, others, 99);
      useOnce(store, semaphore);
      take(store, others, 1);

      assertThat(store.await(semaphore.tryAcquire(1))).isEmpty();
    }
  }

  @Test
  void permits_of_a_process_with_a_higher_number_count_against_a_released_one() {
    try (ContendedStore store = new ContendedStore(1)) {
      SharedSemaphore semaphore = semaphore(store, CLIENT, 100);
      take(store, semaphore(store, 0, 100), 99);
      Kept last = take(store, semaphore, 1);
      take(store, semaphore(store, 1, 101), 1);
      last.close();
      store.simulation.run(Duration.ofSeconds(1));

      assertThat(store.await(semaphore.tryAcquire(1))).isEmpty();
    }
  }

  private static void useOnce(ContendedStore store, SharedSemaphore semaphore) {
    take(store, semaphore, 1).close();
    store.simulation.run(Duration.ofMillis(100));
  }

  private static Kept take(ContendedStore store, SharedSemaphore semaphore, int count) {
    return store.await(semaphore.acquire(count, LIMIT)).orElseThrow();
  }

  private static SharedSemaphore semaphore(ContendedStore store, int node, int permits) {
    return SharedSemaphore.of(
        store.on(node).view("permits/", Codec.LONG, Codec.STRING),
        permits,
        "n" + node,
        Duration.ofHours(1));
  }
}
