package io.quorate.replication.crdt;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import com.sun.management.ThreadMXBean;
import io.quorate.core.NodeId;
import io.quorate.core.codec.Codec;
import java.lang.management.ManagementFactory;
import java.util.SortedSet;
import org.junit.jupiter.api.Test;

class LargeOrSetTest {
  private static final Actor A = new Actor(NodeId.of("a"), 1);
  private static final Actor B = new Actor(NodeId.of("b"), 1);
  private static final Codec<OrSet<Long>> CODEC = OrSet.codec(Codec.LONG);
  private static final int ELEMENTS = 1_000;

  @Test
  void a_replica_merges_a_change_with_little_allocation_for_each_element() {
    OrSet<Long> set = OrSet.empty();
    for (long element = 0; element < ELEMENTS; element++) {
      set = set.add(element % 2 == 0 ? A : B, element);
    }
    OrSet<Long> changed = set.add(A, -1L).remove(7L);
    byte[] held = CODEC.encode(set);
    byte[] arrived = CODEC.encode(changed);
    ThreadMXBean threads = (ThreadMXBean) ManagementFactory.getThreadMXBean();
    OrSet<Long> merged = null;
    long bytes = 0;

    // The first round loads classes.
    for (int round = 0; round < 2; round++) {
      long before = threads.getCurrentThreadAllocatedBytes();
      merged = CODEC.decode(held).merge(CODEC.decode(arrived));
      bytes = threads.getCurrentThreadAllocatedBytes() - before;
    }

    assertThat(merged).isEqualTo(changed);
    assertThat(bytes / ELEMENTS).isLessThan(1_100);
  }

  @Test
  void the_additions_of_an_element_are_a_sorted_set_that_cannot_be_changed() {
    OrSet<Long> empty = OrSet.empty();
    SortedSet<Dot> dots = empty.add(B, 1L).merge(empty.add(A, 1L)).dots().get(1L);

    assertThat(dots).containsExactly(new Dot(A, 1), new Dot(B, 1));
    assertThat(dots.headSet(dots.last())).containsExactly(dots.first());
    assertThat(dots.tailSet(dots.last())).containsExactly(new Dot(B, 1));
    assertThatThrownBy(dots::clear).isInstanceOf(UnsupportedOperationException.class);
  }
}
