package io.quorate.consensus.coordination;

import static org.assertj.core.api.Assertions.assertThat;

import io.quorate.consensus.catalog.NodeListVersion;
import io.quorate.consensus.raft.Raft;
import io.quorate.core.NodeId;
import io.quorate.core.codec.Codec;
import io.quorate.core.rights.RequiredRight;
import io.quorate.core.sim.Simulation;
import java.time.Duration;
import java.util.List;
import java.util.Optional;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;

class CoordinationKeysTest {
  private static final NodeId A = NodeId.of("a");
  private static final NodeId B = NodeId.of("b");

  private final CoordinationKeys keys = new CoordinationKeys();

  private List<RequiredRight> toRead(String key, boolean whole) {
    return keys.toRead(Coordination.GROUP, Codec.STRING.encode(key), whole);
  }

  /** The rights that node B needs to store a list of {@code nodes} under {@code key}. */
  private List<RequiredRight> toWrite(String key, NodeId... nodes) {
    byte[] value = NodeListVersion.CODEC.encode(NodeListVersion.of(0, List.of(nodes)));
    return keys.toWrite(Coordination.GROUP, B, Codec.STRING.encode(key), Optional.of(value));
  }

  @ParameterizedTest
  @CsvSource({
    "store/users/k, store/users, store/users",
    "limit/mail/PT1S/mark, limit/mail, limit/mail",
    "cluster/id, nodes, nodes",
    "daily/index/new, job/index, all",
    "owner/lock/daily/index, job/index, all",
    "owner/lock/bills, lock/bills, all",
    "counter/views, counter/views, all",
    "store/users, all, all"
  })
  void a_key_needs_the_right_to_its_target_and_a_prefix_to_all_that_it_covers(
      String key, String ofKey, String ofPrefix) {
    assertThat(toWrite(key)).containsExactly(RequiredRight.toWrite(ofKey));
    assertThat(toRead(key, true)).containsExactly(RequiredRight.toRead(ofKey));
    assertThat(toRead(key, false)).containsExactly(RequiredRight.toRead(ofPrefix));
  }

  @ParameterizedTest
  @ValueSource(strings = {"nodes/list", "catalog/entry/users", "item/layout"})
  void every_client_may_read_the_location_of_data_but_not_write_it(String key) {
    assertThat(toRead(key, true)).isEmpty();
    assertThat(toWrite(key)).isNotEmpty();
  }

  @Test
  void the_prefix_of_a_store_includes_the_slash_after_its_name() {
    assertThat(keys.prefixBytes(Codec.STRING.encode("store/users/a/b")))
        .isEqualTo("store/users/".length());
    assertThat(keys.prefixBytes(Codec.STRING.encode("store/users"))).isZero();
  }

  @Test
  void only_an_empty_request_for_the_first_list_needs_no_right() {
    assertThat(toWrite("nodes/request")).isEmpty();
    assertThat(toWrite("nodes/request", B)).containsExactly(RequiredRight.toWrite("nodes"));
  }

  @Test
  void a_node_needs_the_right_to_change_nodes_unless_it_only_adds_itself() {
    try (Simulation simulation = Simulation.seeded(1)) {
      Coordination shared = Coordination.open(Raft.open(simulation.environment(A)), List.of(A));
      simulation.await(shared.ready(), Duration.ofMinutes(1));
      keys.group = shared.node();

      assertThat(toWrite("nodes/list", A, B)).containsExactly(RequiredRight.toWrite("all"));
      assertThat(toWrite("nodes/list", B)).containsExactly(RequiredRight.toWrite("nodes"));
      assertThat(shared.node().status().configuration().members()).containsExactly(A);
    }
  }
}
