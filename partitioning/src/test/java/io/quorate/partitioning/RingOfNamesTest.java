package io.quorate.partitioning;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import java.util.HexFormat;
import java.util.List;
import java.util.UUID;
import java.util.stream.IntStream;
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

  private record Server(String host, int port) {}

  @Test
  void a_ring_of_names_takes_another_name() {
    Partitioner<String> ring = ConsistentHashRing.of(List.of("n1", "n2"), RingOptions.defaults());

    assertThat(ring.with("n3").after().fingerprint())
        .isEqualTo(ConsistentHashRing.of(List.of("n1", "n2", "n3")).fingerprint());
  }

  @Test
  void a_ring_of_records_keeps_its_function_for_ids_through_all_changes() {
    Partitioner<Server> ring = ConsistentHashRing.of(List.of(new Server("a", 1)), Server::host);
    ring = ring.with(new Server("b", 1)).after().without("a").after().reweight("b", 2).after();
    ring = ring.withMembers(List.of(Member.of(new Server("c", 1), "c"))).after();

    assertThat(ring.with(new Server("d", 1)).after().members())
        .map(Member::id)
        .containsExactly("c", "d");
  }

  @Test
  void a_node_without_an_id_is_refused() {
    Partitioner<Integer> ring =
        ConsistentHashRing.of(List.of(Member.of(1, "one")), RingOptions.defaults());

    assertThatThrownBy(() -> ring.with(2)).hasMessageContaining("Member.of(node, id)");
  }

  @Test
  void a_ring_names_as_many_owners_as_a_ring_with_that_many_replicas() {
    List<Member<String>> members =
        IntStream.range(0, 8)
            .mapToObj(i -> Member.of("n" + i).withZone(i < 6 ? "z" + i % 2 : "").withWeight(i % 4))
            .toList();
    RingOptions options = RingOptions.defaults().withVirtualNodes(3);
    Partitioner<String> ring = ConsistentHashRing.of(members, options.withReplicas(2));

    for (int count = 1; count <= 7; count++) {
      Partitioner<String> expected =
          ConsistentHashRing.of(members, options.withReplicas(Math.min(count, 6)));
      for (long key = 0; key < 500; key++) {
        assertThat(ring.ownersOf(key, count)).isEqualTo(expected.ownersOf(key));
      }
    }
    assertThatThrownBy(() -> ring.ownersOf("key", 0)).hasMessageContaining("count");
  }

  @Test
  void another_strategy_refuses_more_owners_than_it_has_replicas() {
    Partitioner<String> modulo =
        HashPartitioner.of(Member.all(List.of("n1", "n2")), PlacementOptions.defaults());

    assertThatThrownBy(() -> modulo.ownersOf("key", 2)).hasMessageContaining("withReplicas");
  }

  @Test
  void a_uuid_is_placed_as_its_sixteen_bytes() {
    Partitioner<String> ring = ConsistentHashRing.of(List.of("n1", "n2", "n3"));
    UUID key = UUID.fromString("00112233-4455-6677-8899-aabbccddeeff");
    byte[] bytes = HexFormat.of().parseHex("00112233445566778899aabbccddeeff");

    assertThat(ring.keyHash().hash(key)).isEqualTo(ring.keyHash().hash(bytes));
    assertThat(ring.ownersOf(key)).containsExactly(ring.ownerOf(key));
    assertThat(ring.ownersOf(key, 3)).isEqualTo(ring.ownersOf(bytes, 3));
  }
}
