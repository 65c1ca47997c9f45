package io.quorate.core;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.quorate.core.memory.MemoryShares;
import java.io.IOException;
import java.io.StringWriter;
import org.junit.jupiter.api.Test;

class MemoryBudgetTest {
  private static final long MIB = 1 << 20;

  private final MemoryBudget budget = MemoryBudget.ofBytes(100 * MIB);

  @Test
  void a_node_reports_the_budget_of_its_process() throws IOException {
    MetricsRegistry metrics = new MetricsRegistry();
    EnvironmentOptions options = EnvironmentOptions.of(NodeId.of("a"), "test").withMetrics(metrics);
    try (Environment node = Environment.real(options);
        MemoryBudget.Account messages = MemoryBudget.of(node).account("messages")) {
      messages.add(MIB);
      StringWriter text = new StringWriter();
      metrics.writePrometheus(text);

      assertThat(text.toString())
          .contains("memory_budget_limit_bytes " + MemoryBudget.of(node).limitBytes())
          .containsPattern("memory_budget_used_bytes [0-9]{7,}");
    }
  }

  @Test
  void all_accounts_together_take_no_more_than_the_limit() {
    MemoryBudget.Account messages = budget.account("messages");
    MemoryBudget.Account logs = budget.account("logs");

    assertThat(messages.take(60 * MIB)).isTrue();
    assertThat(logs.take(41 * MIB)).isFalse();
    assertThat(logs.take(40 * MIB)).isTrue();
    assertThat(budget.isFull()).isTrue();

    messages.release(10 * MIB);
    assertThat(logs.take(10 * MIB)).isTrue();
    logs.close();
    logs.close();
    assertThat(budget.usedBytes()).isEqualTo(50 * MIB);
  }

  @Test
  void a_refusal_names_the_data_that_takes_the_memory_and_a_remedy() {
    budget.account("messages").take(20 * MIB);
    budget.account("messages").take(10 * MIB);
    MemoryBudget.Account logs = budget.account("logs");
    logs.set(69 * MIB);
    budget.account("commands").take(1);

    assertThat(logs.useBytes()).isEqualTo(69 * MIB);
    assertThat(logs.shortage())
        .isEqualTo(
            "no memory for more data: 99 of 100 MiB are in use (logs 69 MiB, messages 30 MiB);"
                + " delete data or start the JVM with a larger heap (-Xmx)");
  }

  @Test
  void data_that_is_there_already_counts_even_if_it_does_not_fit() {
    MemoryBudget.Account restored = budget.account("values");
    restored.add(120 * MIB);

    assertThat(restored.take(1)).isFalse();
    assertThat(restored.bytes()).isEqualTo(120 * MIB);
  }

  @Test
  void the_nodes_of_a_process_share_one_budget_which_fits_its_heap() {
    try (Environment a = Environment.real(EnvironmentOptions.of(NodeId.of("a"), "memory"));
        Environment b = Environment.real(EnvironmentOptions.of(NodeId.of("b"), "memory"))) {
      MemoryBudget shared = MemoryBudget.of(a);

      assertThat(MemoryBudget.of(b)).isSameAs(shared);
      assertThat(shared.limitBytes()).isLessThan(Runtime.getRuntime().maxMemory() / 2);
      assertThatThrownBy(() -> MemoryBudget.limit(a, MIB))
          .isInstanceOf(IllegalStateException.class)
          .hasMessageContaining("node a already has a memory budget");
    }
  }

  @Test
  void caches_shrink_while_data_needs_the_room() {
    MemoryShares caches = new MemoryShares(50 * MIB, budget::usedBytes);
    MemoryShares.Share cache = caches.join(50 * MIB);
    MemoryBudget.Account messages = budget.account("messages");

    messages.take(50 * MIB);
    assertThat(cache.bytes()).isEqualTo(50 * MIB);
    messages.take(30 * MIB);
    assertThat(cache.bytes()).isEqualTo(20 * MIB);
    messages.take(20 * MIB);
    assertThat(cache.bytes()).isEqualTo(50 * MIB / 8);
  }
}
