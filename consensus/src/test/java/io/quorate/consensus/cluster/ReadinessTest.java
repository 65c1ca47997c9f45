package io.quorate.consensus.cluster;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.quorate.consensus.store.ConsistentStore;
import io.quorate.consensus.store.StoreOptions;
import io.quorate.core.NodeId;
import io.quorate.core.RefusedException;
import io.quorate.core.admin.Admin;
import io.quorate.core.admin.Operable;
import io.quorate.core.admin.Report;
import io.quorate.core.codec.Codec;
import io.quorate.core.identity.Identity;
import java.time.Duration;
import java.util.List;
import java.util.SortedSet;
import java.util.concurrent.CompletableFuture;
import java.util.stream.Stream;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;

class ReadinessTest {
  private static final String[] ALL = {"n1", "n2", "n3"};

  private final Nodes nodes = new Nodes(1, ALL);

  @AfterEach
  void close() {
    nodes.close();
  }

  @Test
  void disks_are_replaced_one_after_the_other_as_soon_as_the_page_answers() {
    nodes.application = nodes::openFiles;
    nodes.run(ALL);
    for (int i = 0; i < 20; i++) {
      nodes.await(nodes.files("n1").put("k" + i, new byte[1]));
    }

    for (String name : ALL) {
      nodes.node(name).wipe();
      nodes.start(name);
      for (int probe = 0; nodes.readyPage(name) != 200; probe++) {
        assertThat(probe).isLessThan(600);
        nodes.simulation.run(Duration.ofMillis(100));
      }
    }

    for (int i = 0; i < 20; i++) {
      assertThat(nodes.await(nodes.files("n1").get("k" + i))).isPresent();
    }
  }

  @Test
  void a_rolling_update_adds_a_sharded_store_and_a_group() {
    nodes.run(ALL);
    nodes.application =
        cluster -> {
          nodes.openFiles(cluster);
          cluster.follow(
              ConsistentStore.open(cluster.raft(), "own", List.of(), Codec.STRING, Codec.LONG)
                  .node());
        };

    for (String name : ALL) {
      nodes.node(name).stop();
      nodes.run(name);
      // A new shard may be passing its leadership on.
      nodes.pass(1);
      assertThat(nodes.readyPage(name)).as(name).isEqualTo(200);
    }

    nodes.await(nodes.files("n1").put("kept", new byte[1]));
  }

  @Test
  void a_closed_component_holds_up_no_change_of_the_nodes() {
    nodes.run(ALL);
    Operable.Movable closed =
        new Operable.Movable() {
          @Override
          public CompletableFuture<Report> report() {
            return CompletableFuture.completedFuture(Report.EMPTY);
          }

          @Override
          public CompletableFuture<Void> use(SortedSet<NodeId> listed) {
            return CompletableFuture.failedFuture(new RefusedException("closed"));
          }
        };
    for (String name : ALL) {
      Admin.of(nodes.node(name).environment()).register("cache", "old", closed).close();
    }

    nodes.add("n1", "n4");

    assertThat(nodes.await(nodes.on("n1").nodes().current())).hasSize(4);
  }

  @Test
  void a_node_that_alone_opens_an_existing_store_is_served_by_the_other_nodes() {
    nodes.application = nodes::openFiles;
    nodes.run(ALL);
    nodes.application = cluster -> {};
    for (String name : List.of("n2", "n3")) {
      nodes.node(name).stop();
      nodes.run(name);
    }
    nodes.application = nodes::openFiles;
    nodes.node("n1").stop();
    nodes.start("n1");

    CompletableFuture<Void> ready = nodes.on("n1").ready();
    nodes.pass(60);

    assertThat(ready).isCompleted();
    assertThat(nodes.readyPage("n1")).isEqualTo(200);
    assertThat(nodes.page("n1", "/can-stop").status()).isEqualTo(200);
    assertThat(nodes.page("n1", "/health").status()).isEqualTo(200);
    assertThat(nodes.await(nodes.files("n1").put("kept", new byte[1]))).isPositive();
  }

  @Test
  void a_node_that_waits_to_be_added_is_not_ready_and_a_removed_one_fails() {
    nodes.run(ALL);
    nodes.start("n4");
    nodes.pass(20);
    assertThat(nodes.readyPage("n4")).isEqualTo(503);

    nodes.add("n1", "n4");
    nodes.await(nodes.on("n4").ready());
    assertThat(nodes.readyPage("n4")).isEqualTo(200);

    nodes.await(nodes.on("n1").nodes().remove(NodeId.of("n3"), Nodes.LONG));
    nodes.node("n3").stop();
    nodes.start("n3");
    assertThatThrownBy(() -> nodes.await(nodes.on("n3").ready())).hasMessageContaining("member");
  }

  @Test
  void stores_on_disk_survive_a_restart_of_all_nodes() {
    nodes.options = nodes.options.withStores(StoreOptions.defaults().withOnDisk(true));
    nodes.application = nodes::openFiles;
    nodes.run(ALL);
    nodes.await(nodes.prices("n1").put("mug", 250L));
    nodes.await(nodes.files("n1").put("kept", new byte[1]));
    nodes.await(nodes.on("n2").coordination().node().snapshot());

    Stream.of(ALL).forEach(name -> nodes.node(name).crash());
    nodes.run(ALL);

    assertThat(nodes.price("n2", "mug")).isEqualTo(250);
    assertThat(nodes.await(nodes.files("n3").get("kept"))).isPresent();
  }

  @Test
  void an_added_node_knows_its_cluster_when_the_call_ends() {
    nodes.run(ALL);
    for (String name : List.of("n4", "n5", "n6", "n7")) {
      nodes.add("n1", name);

      assertThat(Identity.of(nodes.node(name).environment()).id()).as(name).isPresent();
    }
  }

  @Test
  void a_store_that_is_opened_after_the_first_probe_does_not_end_the_readiness() {
    nodes.run(ALL);
    assertThat(nodes.readyPage("n1")).isEqualTo(200);

    nodes.openFiles(nodes.on("n1"));

    assertThat(nodes.readyPage("n1")).isEqualTo(200);
  }
}
