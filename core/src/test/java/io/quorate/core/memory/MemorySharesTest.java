package io.quorate.core.memory;

import static org.assertj.core.api.Assertions.assertThat;

import io.quorate.core.Environment;
import io.quorate.core.EnvironmentOptions;
import io.quorate.core.NodeId;
import java.util.List;
import org.junit.jupiter.api.Test;

class MemorySharesTest {
  @Test
  void each_has_what_it_wants_until_all_together_want_too_much() {
    MemoryShares shares = MemoryShares.of(100);
    MemoryShares.Share first = shares.join(60);
    MemoryShares.Share second = shares.join(40);
    assertThat(first.bytes()).isEqualTo(60);
    assertThat(second.bytes()).isEqualTo(40);

    MemoryShares.Share third = shares.join(100);
    assertThat(List.of(first.bytes(), second.bytes(), third.bytes()))
        .containsExactly(30L, 20L, 50L);

    third.close();
    third.close();
    assertThat(first.bytes()).isEqualTo(60);
  }

  @Test
  void the_nodes_of_a_process_share_its_heap() {
    try (Environment a = Environment.real(EnvironmentOptions.of(NodeId.of("a"), "memory"));
        Environment b = Environment.real(EnvironmentOptions.of(NodeId.of("b"), "memory"))) {
      assertThat(MemoryShares.of(a)).isSameAs(MemoryShares.of(b));
    }
  }
}
