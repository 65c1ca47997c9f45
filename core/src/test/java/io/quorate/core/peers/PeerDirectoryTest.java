package io.quorate.core.peers;

import static org.assertj.core.api.Assertions.assertThat;

import io.quorate.core.NodeId;
import io.quorate.core.transport.Address;
import java.util.ArrayDeque;
import java.util.HashSet;
import java.util.Set;
import org.junit.jupiter.api.Test;

class PeerDirectoryTest {
  private final PeerDirectory directory = new PeerDirectory(100);

  private static AnnouncedAddress node(int number, long start) {
    return new AnnouncedAddress(
        NodeId.of("n" + number), start, new Address("10.0.0.1", 7_000 + number));
  }

  @Test
  void only_a_later_start_replaces_an_entry() {
    assertThat(directory.learn(node(1, 5), 0)).isTrue();
    assertThat(directory.learn(node(1, 5), 0)).isFalse();
    assertThat(directory.learn(node(1, 4), 0)).isFalse();
    assertThat(directory.learn(node(1, 6), 0)).isTrue();
    assertThat(directory.all()).containsExactly(node(1, 6));
  }

  @Test
  void a_node_that_has_left_is_not_learned_again_until_it_starts_again() {
    directory.learn(node(1, 5), 0);

    assertThat(directory.forget(node(1, 5))).isTrue();

    assertThat(directory.forget(node(1, 5))).isFalse();
    assertThat(directory.learn(node(1, 5), 0)).isFalse();
    assertThat(directory.all()).isEmpty();
    assertThat(directory.endOf(NodeId.of("n1"))).contains(5L);
    assertThat(directory.learn(node(1, 6), 0)).isTrue();
    assertThat(directory.endOf(NodeId.of("n1"))).isEmpty();
  }

  @Test
  void an_old_departure_does_not_concern_a_node_that_has_started_again() {
    directory.learn(node(1, 6), 0);

    assertThat(directory.forget(node(1, 5))).isFalse();
    assertThat(directory.all()).containsExactly(node(1, 6));
  }

  @Test
  void a_full_directory_forgets_the_node_without_contact_for_the_longest_time() {
    for (int i = 0; i < 100; i++) {
      directory.learn(node(i, 1), i);
    }
    directory.seen(NodeId.of("n0"), 200);

    assertThat(directory.learn(node(100, 1), 200)).isTrue();

    assertThat(directory.all()).hasSize(100).contains(node(0, 1)).doesNotContain(node(1, 1));
    // The node has not left, so it may be added again.
    assertThat(directory.learn(node(1, 1), 201)).isTrue();
  }

  @Test
  void three_preferred_nodes_of_each_node_connect_all() {
    for (int count : new int[] {2, 5, 20, 100}) {
      PeerDirectory all = new PeerDirectory(count);
      for (int i = 0; i < count; i++) {
        all.learn(node(i, 1), 0);
      }
      boolean[][] linked = new boolean[count][count];
      for (int i = 0; i < count; i++) {
        NodeId self = NodeId.of("n" + i);
        all.preferredBy(self).stream()
            .filter(node -> !node.equals(self))
            .limit(3)
            .mapToInt(node -> Integer.parseInt(node.value().substring(1)))
            .forEach(link(linked, i));
      }

      assertThat(reachable(linked)).as(count + " nodes").hasSize(count);
    }
  }

  private static java.util.function.IntConsumer link(boolean[][] linked, int from) {
    return to -> {
      linked[from][to] = true;
      linked[to][from] = true;
    };
  }

  private static Set<Integer> reachable(boolean[][] linked) {
    Set<Integer> reached = new HashSet<>(Set.of(0));
    ArrayDeque<Integer> open = new ArrayDeque<>(Set.of(0));
    while (!open.isEmpty()) {
      int from = open.poll();
      for (int to = 0; to < linked.length; to++) {
        if (linked[from][to] && reached.add(to)) {
          open.add(to);
        }
      }
    }
    return reached;
  }

  @Test
  void a_node_that_does_not_answer_is_left_out_until_there_is_contact() {
    directory.learn(node(1, 1), 0);
    NodeId node = NodeId.of("n1");
    for (int i = 0; i < 3; i++) {
      assertThat(directory.preferredBy(NodeId.of("self"))).containsExactly(node);
      directory.tried(node);
    }

    assertThat(directory.preferredBy(NodeId.of("self"))).isEmpty();
    directory.seen(node, 1);
    assertThat(directory.preferredBy(NodeId.of("self"))).containsExactly(node);
  }
}
