package io.quorate.partitioning;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import java.util.List;
import org.junit.jupiter.api.Test;

class RingOfNamesTest {
  @Test
  void names_alone_place_keys_as_default_members_do() {
    List<String> names = List.of("n1", "n2", "n3");
    Partitioner<String> ring = ConsistentHashRing.of(names);
    Partitioner<String> expected = ConsistentHashRing.of(Member.all(names), RingOptions.defaults());

    for (int i = 0; i < 1_000; i++) {
      assertThat(ring.ownerOf("user-" + i)).isEqualTo(expected.ownerOf("user-" + i));
    }
  }

  @Test
  void a_repeated_name_is_refused() {
    assertThatThrownBy(() -> ConsistentHashRing.of(List.of("n1", "n1")))
        .isInstanceOf(PlacementException.class)
        .hasMessageContaining("n1");
  }
}
