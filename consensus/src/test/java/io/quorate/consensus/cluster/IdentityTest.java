package io.quorate.consensus.cluster;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.quorate.core.NodeId;
import io.quorate.core.admin.Admin;
import io.quorate.core.codec.Codec;
import io.quorate.core.identity.ClusterId;
import io.quorate.core.sim.SimDisk;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import java.util.concurrent.CompletableFuture;
import java.util.stream.Stream;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;

class IdentityTest {
  private static final String[] INITIAL_MEMBERS = {"a1", "a2", "a3"};

  private final Nodes nodes = new Nodes(1, INITIAL_MEMBERS);

  @AfterEach
  void close() {
    nodes.close();
  }

  private String idOf(String name) {
    return nodes.await(Admin.of(nodes.node(name).environment()).report()).text("cluster");
  }

  private void wipeInitialMembers() {
    Stream.of(INITIAL_MEMBERS).forEach(name -> nodes.node(name).wipe());
  }

  /**
   * Leaves a majority of the voters outside the initial members' zone, and wipes the initial
   * members.
   */
  private void growAndLoseTheInitialMembers() {
    nodes.zone("a", INITIAL_MEMBERS);
    nodes.zone("b", "b1", "b2");
    nodes.zone("c", "c1", "c2");
    nodes.run(INITIAL_MEMBERS);
    nodes.add("a1", "b1", "b2", "c1", "c2");
    nodes.await(nodes.prices("a1").put("mug", 250L));
    nodes.pass(30);
    wipeInitialMembers();
    nodes.pass(20);
  }

  @Test
  void all_nodes_have_one_id_which_they_keep() {
    nodes.run(INITIAL_MEMBERS);
    nodes.add("a1", "b1");
    nodes.await(nodes.on("b1").ready());
    String id = idOf("a1");
    Stream.of("a1", "a2", "a3", "b1").forEach(name -> nodes.node(name).crash());
    nodes.start("b1");

    assertThat(id).hasSize(16).isEqualTo(idOf("b1"));
  }

  @Test
  void a_cluster_without_a_durable_log_begins_again_after_a_power_failure() {
    nodes.options = nodes.options.withRaft(nodes.options.raft().unsafeInMemory());
    nodes.run(INITIAL_MEMBERS);
    String first = idOf("a1");

    Stream.of(INITIAL_MEMBERS).forEach(name -> nodes.node(name).crash());
    nodes.run(INITIAL_MEMBERS);

    assertThat(idOf("a1")).isNotEqualTo(first);
  }

  @Test
  void rebuilt_founders_fetch_the_data_of_the_nodes_that_were_added() {
    growAndLoseTheInitialMembers();

    nodes.run(INITIAL_MEMBERS);

    assertThat(nodes.price("a1", "mug")).isEqualTo(250);
  }

  @Test
  void rebuilt_founders_wait_for_a_learner_that_has_no_majority() {
    nodes.run(INITIAL_MEMBERS);
    nodes.add("a1", "b1");
    nodes.await(nodes.on("b1").ready());
    wipeInitialMembers();
    nodes.pass(60);

    nodes.start(INITIAL_MEMBERS);
    nodes.pass(60);

    assertThat(nodes.on("a1").coordination().node().status().lastIndex()).isZero();
  }

  @Test
  void founders_that_were_removed_begin_no_second_cluster() {
    nodes.run(INITIAL_MEMBERS);
    nodes.add("a1", "b1", "b2", "b3");
    for (String name : INITIAL_MEMBERS) {
      nodes.await(nodes.on("b1").nodes().remove(NodeId.of(name), Nodes.LONG));
    }
    wipeInitialMembers();
    nodes.pass(60);

    nodes.start(INITIAL_MEMBERS);
    nodes.pass(60);

    assertThat(nodes.on("a1").coordination().node().status().lastIndex()).isZero();
  }

  @Test
  void a_second_cluster_stops_when_it_meets_the_older_one() {
    growAndLoseTheInitialMembers();
    nodes.simulation.network().partition(ids(INITIAL_MEMBERS), ids("b1", "b2", "c1", "c2"));
    nodes.run(INITIAL_MEMBERS);
    CompletableFuture<Void> ended = nodes.on("a1").ended();

    nodes.simulation.network().heal();

    assertThatThrownBy(() -> nodes.await(ended)).hasMessageContaining("split brain");
    assertThat(nodes.price("b1", "mug")).isEqualTo(250);
  }

  @Test
  void a_directory_of_an_older_cluster_is_refused_and_keeps_its_data() {
    nodes.run(INITIAL_MEMBERS);
    nodes.await(nodes.prices("a3").put("mug", 250L));
    nodes.pass(5);
    Map<String, SimDisk> older = new TreeMap<>();
    for (String name : INITIAL_MEMBERS) {
      nodes.node(name).kill();
      older.put(name, nodes.node(name).copyOfDisk());
    }
    wipeInitialMembers();
    nodes.run(INITIAL_MEMBERS);
    nodes.await(nodes.prices("a1").put("mug", 1L));
    nodes.node("a3").kill();
    nodes.node("a3").replaceDisk(older.get("a3"));

    nodes.start("a3");
    CompletableFuture<Void> ready = nodes.on("a3").ready();
    nodes.pass(60);

    assertThat(ready).isNotDone();
    assertThat(nodes.price("a1", "mug")).isEqualTo(1);
    assertThat(nodes.await(Admin.of(nodes.node("a1").environment()).report()).reports("foreign"))
        .extracting(each -> each.text("node"))
        .containsExactly("a3");
    nodes.node("a1").kill();
    nodes.node("a2").kill();
    nodes.node("a2").replaceDisk(older.get("a2"));
    nodes.start("a2");
    nodes.pass(30);
    assertThat(nodes.price("a3", "mug")).isEqualTo(250);
  }

  @Test
  void members_write_the_id_back_if_it_was_overwritten() {
    nodes.run(INITIAL_MEMBERS);
    ClusterId other = new ClusterId("", 7, 0, 0);
    nodes.await(
        nodes
            .on("a1")
            .coordination()
            .all()
            .put(Codec.STRING.encode("cluster/id"), ClusterId.CODEC.encode(other)));

    nodes.add("a1", "b1");
    nodes.await(nodes.on("b1").ready());

    assertThat(idOf("b1")).isEqualTo(idOf("a1")).isNotEqualTo(other.text());
  }

  private static List<NodeId> ids(String... names) {
    return Stream.of(names).map(NodeId::of).toList();
  }
}
