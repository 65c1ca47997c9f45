package io.quorate.consensus.cluster;

import static io.quorate.consensus.cluster.Nodes.LONG;
import static org.assertj.core.api.Assertions.assertThat;

import io.quorate.consensus.raft.RaftOptions;
import io.quorate.core.NodeId;
import io.quorate.core.RefusedException;
import io.quorate.core.codec.Codec;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.SortedSet;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.stream.Stream;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/** Changes the nodes of clusters that have a problem, since operators make changes then. */
class SickClusterTest {
  private final Nodes nodes = new Nodes(1, "n1", "n2", "n3");

  @AfterEach
  void close() {
    nodes.close();
  }

  @Test
  @Tag("slow")
  void a_node_is_added_and_another_replaced_while_all_disks_are_full() {
    nodes.application = nodes::openFiles;
    nodes.run("n1", "n2", "n3");
    Stream.of("n1", "n2", "n3").forEach(name -> nodes.node(name).disk().freeBytes(48 << 20));
    int stored = 0;
    while (nodes.succeeds(nodes.files("n1").put("k" + stored, new byte[100_000]))) {
      stored++;
    }

    nodes.add("n1", "n4");
    nodes.start("n5");
    nodes.await(nodes.on("n1").nodes().replace(NodeId.of("n3"), NodeId.of("n5"), LONG));

    assertThat(nodes.await(nodes.files("n5").get("k0"))).isPresent();
  }

  @Test
  void a_replaced_node_keeps_its_vote_while_its_successor_is_down() {
    nodes.run("n1", "n2", "n3");
    for (int i = 0; i < 50; i++) {
      nodes.await(
          nodes.on("n1").store("files", Codec.STRING, Codec.BYTES).put("k" + i, new byte[100_000]));
    }
    nodes.start("n4");
    nodes.simulation.network().bandwidth(NodeId.of("n4"), 50_000_000);
    CompletableFuture<Void> replaced =
        nodes.on("n1").nodes().replace(NodeId.of("n3"), NodeId.of("n4"), LONG);
    nodes.simulation.runUntil(
        () -> nodes.on("n4").coordination().node().status().lastIndex() > 20, LONG);

    nodes.node("n4").kill();
    nodes.pass(60);

    assertThat(nodes.voters("n1")).containsExactly("n1", "n2", "n3");
    nodes.start("n4");
    nodes.await(replaced);
    assertThat(nodes.voters("n1")).containsExactly("n1", "n2", "n4");
  }

  @Test
  void a_learner_replaces_a_voter_whose_disk_hangs() {
    nodes.run("n1", "n2", "n3");
    nodes.add("n1", "n4");

    nodes.node("n2").disk().stall(Duration.ofDays(1));
    for (long i = 0; i < 18; i++) {
      nodes.succeeds(nodes.prices("n1").put("mug", i));
      nodes.pass(10);
    }

    assertThat(nodes.voters("n1")).containsExactly("n1", "n3", "n4");
  }

  @Test
  void a_preferred_zone_does_not_undo_the_removal_of_its_node() {
    nodes.zone("eu", "n1");
    nodes.zone("us", "n2", "n4");
    nodes.zone("ap", "n3");
    Duration trip = Duration.ofMillis(150);
    nodes
        .simulation
        .network()
        .roundTrip("eu", "us", trip)
        .roundTrip("us", "ap", trip)
        .roundTrip("eu", "ap", trip);
    nodes.options = nodes.options.withRaft(RaftOptions.defaults().withLeaderZone("eu"));
    nodes.application = nodes::openFiles;
    nodes.run("n1", "n2", "n3");
    nodes.add("n2", "n4");
    nodes.pass(20);
    long term = nodes.on("n2").coordination().node().status().term();

    nodes.await(nodes.on("n2").nodes().remove(NodeId.of("n1"), Duration.ofMinutes(1)));

    assertThat(nodes.on("n2").coordination().node().status().term() - term).isLessThanOrEqualTo(3);
  }

  @Test
  void a_store_that_is_first_opened_beside_two_dead_nodes_forms_and_lets_them_be_replaced() {
    nodes.run("n1", "n2", "n3");
    nodes.add("n1", "n4", "n5");
    nodes.node("n4").kill();
    nodes.node("n5").kill();
    nodes.application = nodes::openFiles;

    Stream.of("n1", "n2", "n3").forEach(name -> nodes.openFiles(nodes.on(name)));
    nodes.pass(30);
    nodes.await(nodes.files("n1").put("kept", new byte[1]));
    nodes.start("n6", "n7");
    CompletableFuture<Void> first =
        nodes.on("n1").nodes().replace(NodeId.of("n4"), NodeId.of("n6"), LONG);
    nodes.await(first);
    nodes.await(nodes.on("n1").nodes().replace(NodeId.of("n5"), NodeId.of("n7"), LONG));

    assertThat(nodes.await(nodes.files("n7").get("kept"))).isPresent();
  }

  @Test
  void a_node_is_removed_while_another_is_dead_which_gets_shards_when_it_returns() {
    nodes.application = nodes::openFiles;
    nodes.run("n1", "n2", "n3");
    nodes.add("n1", "n4", "n5");
    nodes.await(nodes.files("n1").put("kept", new byte[1]));
    nodes.node("n5").kill();

    nodes.await(nodes.on("n1").nodes().remove(NodeId.of("n2"), LONG));

    nodes.node("n2").wipe();
    assertThat(nodes.await(nodes.files("n4").get("kept"))).isPresent();
    nodes.start("n5");
    nodes.pass(90);
    assertThat(nodes.files("n1").members()).contains(NodeId.of("n5"));
  }

  @Test
  void a_node_is_added_while_another_is_dead() {
    nodes.application = nodes::openFiles;
    nodes.run("n1", "n2", "n3");
    nodes.await(nodes.files("n1").put("kept", new byte[1]));
    nodes.node("n3").kill();

    nodes.add("n1", "n4");

    nodes.await(nodes.on("n4").ready());
    assertThat(nodes.await(nodes.files("n4").get("kept"))).isPresent();
  }

  @Test
  void a_node_is_replaced_while_an_update_adds_a_store() {
    nodes.run("n1", "n2", "n3");
    nodes.openFiles(nodes.on("n1"));
    nodes.start("n4");

    nodes.await(nodes.on("n1").nodes().replace(NodeId.of("n3"), NodeId.of("n4"), LONG));

    nodes.openFiles(nodes.on("n2"));
    nodes.openFiles(nodes.on("n4"));
    nodes.await(nodes.on("n4").ready());
    assertThat(nodes.files("n4").members())
        .extracting(NodeId::value)
        .containsExactlyInAnyOrder("n1", "n2", "n4");
  }

  @Test
  void a_component_that_the_leader_lacks_is_changed_before_a_removal_succeeds() {
    nodes.run("n1", "n2", "n3");
    nodes.add("n1", "n4");
    List<SortedSet<NodeId>> used = new ArrayList<>();
    nodes
        .on("n4")
        .nodes()
        .follow("own", listed -> CompletableFuture.completedFuture(used.add(listed)));

    nodes.await(nodes.on("n1").nodes().remove(NodeId.of("n2"), LONG));

    assertThat(used.get(used.size() - 1))
        .extracting(NodeId::value)
        .containsExactly("n1", "n3", "n4");
  }

  @Test
  void a_zone_that_is_cut_off_is_not_removed() {
    nodes.zone("eu", "n1", "n2");
    nodes.zone("us", "n3");
    nodes.zone("ap", "n4");
    nodes.options = nodes.options.withRemovalAfter(Duration.ofSeconds(30));
    nodes.run("n1", "n2", "n3");
    nodes.add("n1", "n4");
    nodes.await(nodes.on("n4").ready());

    nodes.simulation.network().isolate(NodeId.of("n4"));
    nodes.pass(120);

    assertThat(nodes.await(nodes.on("n1").nodes().current())).hasSize(4);
  }

  @Test
  void a_learner_finds_the_leader_of_an_idle_group_again() {
    nodes.run("n1", "n2", "n3");
    nodes.add("n1", "n4");
    NodeId leader = nodes.on("n1").topics().node().status().leader().orElseThrow();
    NodeId other = nodes.on("n1").coordination().node().status().leader().orElseThrow();
    if (!other.equals(leader)) {
      nodes.await(nodes.on(other.value()).coordination().node().transferLeadership(leader));
    }
    nodes.simulation.every(Duration.ofMillis(200), () -> nodes.prices("n1").put("last", 1L));

    for (int delay = 0; delay < 30; delay++) {
      nodes.simulation.run(Duration.ofMillis(1_500 + 17 * delay));
      nodes.simulation.network().clog(leader, NodeId.of("n4"), Duration.ofMillis(400));
    }
    nodes.pass(10);

    assertThat(nodes.on("n4").topics().node().status().leader()).isPresent();
  }

  @Test
  void a_leaving_node_that_has_lost_the_lists_group_gets_it_back_to_hand_off() {
    try (Nodes own = new Nodes(1, "n1", "n2", "n3")) {
      List<NodeId> initialMembers = Stream.of("n1", "n2", "n3").map(NodeId::of).toList();
      AtomicBoolean armed = new AtomicBoolean();
      own.application =
          cluster ->
              cluster
                  .nodes()
                  .follow(
                      "needy",
                      listed -> {
                        if (listed.size() == 4 || !armed.get()) {
                          return CompletableFuture.allOf();
                        }
                        return own.prices("n4").get("mug");
                      });
      own.run("n1", "n2", "n3");
      own.add("n1", "n4");
      armed.set(true);
      own.simulation.network().isolate(NodeId.of("n4"));
      CompletableFuture<Void> removal = own.on("n1").nodes().remove(NodeId.of("n4"), Nodes.LONG);
      own.pass(5);
      // The late step of a former leader.
      own.await(
          own.on("n1").coordination().node().setMembers(initialMembers, List.of(), Nodes.LONG));
      own.simulation.network().heal();
      own.pass(20);
      assertThat(removal).isNotDone();

      own.pass(60);

      assertThat(removal).isCompleted();
      assertThat(own.on("n1").coordination().node().status().configuration().members())
          .containsExactlyElementsOf(initialMembers);
    }
  }

  @Test
  void a_change_that_leaves_only_a_learner_continues_after_a_failed_step() {
    try (Nodes own = new Nodes(1, "n1", "n2", "n3")) {
      AtomicBoolean failed = new AtomicBoolean();
      own.application =
          cluster ->
              cluster
                  .nodes()
                  .follow(
                      "flaky",
                      listed ->
                          listed.size() == 1 && !failed.getAndSet(true)
                              ? CompletableFuture.failedFuture(new RefusedException("busy"))
                              : CompletableFuture.allOf());
      own.run("n1", "n2", "n3");
      own.add("n1", "n4");

      own.await(own.on("n4").nodes().set(List.of(NodeId.of("n4")), Nodes.LONG));

      assertThat(failed).isTrue();
      assertThat(own.voters("n4")).containsExactly("n4");
    }
  }
}
