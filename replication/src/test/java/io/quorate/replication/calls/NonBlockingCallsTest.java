package io.quorate.replication.calls;

import static org.assertj.core.api.Assertions.assertThat;

import io.quorate.core.Environment;
import io.quorate.core.EnvironmentOptions;
import io.quorate.core.NodeId;
import java.util.Queue;
import java.util.concurrent.ConcurrentLinkedQueue;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.stream.IntStream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

class NonBlockingCallsTest {
  private static Environment node(boolean nonBlocking) {
    return Environment.real(
        EnvironmentOptions.of(NodeId.of("a"), "test")
            .withNonBlockingCalls(nonBlocking)
            .withZone("eu"));
  }

  /** Only a caller that has waited can find the store stalled, which raises the limit. */
  @ParameterizedTest
  @CsvSource({"true, BEYOND_LIMIT", "false, WITHIN_LIMIT"})
  void a_caller_waits_for_a_silent_store_only_by_default(
      boolean nonBlocking, StoreAdmissionLimiter.Entry expected) {
    try (Environment node = node(nonBlocking)) {
      StoreAdmissionLimiter admission = new StoreAdmissionLimiter(node, 65);
      IntStream.range(0, 64).forEach(i -> admission.enter(Long.MAX_VALUE, 0));

      assertThat(admission.enter(Long.MAX_VALUE, 0)).isEqualTo(expected);
      assertThat(admission.enter(Long.MAX_VALUE, 0)).isEqualTo(StoreAdmissionLimiter.Entry.REFUSED);
    }
  }

  /** Waiters that all poll take time in the square of their number, far beyond this limit. */
  @Test
  @Timeout(60)
  void many_virtual_threads_are_refused_when_their_timeout_passes_without_room() {
    try (Environment node = node(false)) {
      StoreAdmissionLimiter admission = new StoreAdmissionLimiter(node, 100_000);
      admission.enter(Long.MAX_VALUE, Runtime.getRuntime().maxMemory() / 3);
      Queue<StoreAdmissionLimiter.Entry> entries = new ConcurrentLinkedQueue<>();

      try (ExecutorService callers = Executors.newVirtualThreadPerTaskExecutor()) {
        for (int i = 0; i < 50_000; i++) {
          callers.execute(() -> entries.add(admission.enter(500_000_000, 1)));
        }
      }

      assertThat(entries).hasSize(50_000).allMatch(StoreAdmissionLimiter.Entry::isRefused);
      assertThat(admission.count()).isEqualTo(1);
    }
  }

  @Test
  void values_that_would_fill_the_heap_are_refused_while_reads_pass() {
    try (Environment node = node(true)) {
      StoreAdmissionLimiter admission = new StoreAdmissionLimiter(node, 100);
      admission.enter(Long.MAX_VALUE, Runtime.getRuntime().maxMemory() / 3);

      assertThat(admission.enter(Long.MAX_VALUE, 1)).isEqualTo(StoreAdmissionLimiter.Entry.REFUSED);
      assertThat(admission.refusal(StoreAdmissionLimiter.Entry.REFUSED)).contains("MiB of values");
      assertThat(admission.enter(Long.MAX_VALUE, 0))
          .isEqualTo(StoreAdmissionLimiter.Entry.BEYOND_LIMIT);
    }
  }
}
