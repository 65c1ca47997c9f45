package io.quorate.replication.calls;

import static org.assertj.core.api.Assertions.assertThat;

import io.quorate.core.Environment;
import io.quorate.core.EnvironmentOptions;
import io.quorate.core.NodeId;
import java.util.stream.IntStream;
import org.junit.jupiter.api.Test;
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

  @Test
  void values_that_would_fill_the_heap_are_refused_while_reads_pass() {
    try (Environment node = node(true)) {
      StoreAdmissionLimiter admission = new StoreAdmissionLimiter(node, 100);
      admission.enter(Long.MAX_VALUE, Runtime.getRuntime().maxMemory() / 3);

      assertThat(admission.enter(Long.MAX_VALUE, 1)).isEqualTo(StoreAdmissionLimiter.Entry.REFUSED);
      assertThat(admission.refusal()).contains("MiB of values");
      assertThat(admission.enter(Long.MAX_VALUE, 0))
          .isEqualTo(StoreAdmissionLimiter.Entry.BEYOND_LIMIT);
    }
  }
}
