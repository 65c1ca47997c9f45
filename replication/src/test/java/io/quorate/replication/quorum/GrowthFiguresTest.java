package io.quorate.replication.quorum;

import static org.assertj.core.api.Assertions.assertThat;

import io.quorate.core.scale.Scale;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/** Checks the figures of {@link QuorumGrowth} for small clusters. */
@Tag("slow")
class GrowthFiguresTest {
  @Test
  void memory_of_a_node_and_messages_for_a_put_do_not_grow_with_the_cluster() {
    for (int nodes : new int[] {3, 10, Scale.of(15, 30)}) {
      QuorumGrowth.Figures figures = QuorumGrowth.measure(nodes);

      assertThat(figures.heapMegabytes()).as("%s", figures).isLessThan(2);
      assertThat(figures.messagesPerPut()).as("%s", figures).isLessThan(15);
      assertThat(figures.repairRequests()).as("%s", figures).isLessThan(nodes);
    }
  }
}
