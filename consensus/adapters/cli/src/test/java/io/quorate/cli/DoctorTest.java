package io.quorate.cli;

import static org.assertj.core.api.Assertions.assertThat;

import io.quorate.consensus.raft.storage.ForcedRecoveryMarkers;
import io.quorate.core.Environment;
import io.quorate.core.NodeId;
import java.time.Duration;
import java.time.LocalTime;
import java.time.ZoneOffset;
import java.util.List;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.regex.Pattern;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/** Injects a fault, reads the diagnosis, applies the remedy, and expects a clean diagnosis. */
@Tag("slow")
class DoctorTest {
  private static String diagnosis(Simulated cluster) {
    cluster.run(15);
    return cluster.quorate("doctor").text(Main.NO);
  }

  private static void assertHealthy(Simulated cluster) {
    cluster.run(90);
    assertThat(cluster.quorate("doctor").text()).startsWith("No problems");
    assertThat(cluster.await(cluster.on(1).prices().get("mug")).orElseThrow().value())
        .isEqualTo(250);
  }

  /** The arguments of the commands that a diagnosis prints. */
  private static List<String> commands(String diagnosis) {
    return Pattern.compile("quorate (\\S.*? --execute)")
        .matcher(diagnosis)
        .results()
        .map(found -> found.group(1))
        .toList();
  }

  private static void write(Simulated cluster, int node) {
    cluster.await(cluster.on(node).prices().put("cup", 1L).exceptionally(refused -> 0L));
  }

  @Test
  void a_healthy_cluster_under_load_has_no_problems() {
    try (Simulated cluster = new Simulated(1, 5)) {
      AtomicInteger written = new AtomicInteger();
      cluster.simulation.every(
          Duration.ofMillis(5),
          () -> {
            String key = "key" + written.get() % 50;
            cluster.on(2).prices().put(key, 1L).thenRun(written::incrementAndGet);
            cluster.on(3).accounts().put(key, 1L).thenRun(written::incrementAndGet);
          });

      for (int round = 0; round < 5; round++) {
        assertThat(cluster.quorate("doctor").text()).isEqualTo("No problems on 5 nodes.");
      }
      assertThat(written).hasValueGreaterThan(1_000);
    }
  }

  @Test
  void a_store_that_most_members_have_not_opened_is_named() {
    try (Simulated cluster = new Simulated(1, 3)) {
      cluster.await(cluster.on(2).profiles()).close();
      cluster.await(cluster.on(3).profiles()).close();

      assertThat(diagnosis(cluster)).contains("profiles is not open on n2", "It has no quorum.");
    }
  }

  @Test
  void a_directory_of_another_cluster_is_named() {
    try (Simulated other = new Simulated(1, 3);
        Simulated cluster = new Simulated(2, 3)) {
      other.node(3).kill();
      cluster.node(3).kill();
      cluster.node(3).replaceDisk(other.node(3).copyOfDisk());
      cluster.node(3).restart();
      cluster.run(5);

      assertThat(diagnosis(cluster)).contains("another cluster are refused: n3", "1 problem on");
    }
  }

  @Test
  void a_zone_with_most_voters_gets_a_warning() {
    try (Simulated cluster = new Simulated(1, 3)) {
      cluster
          .simulation
          .network()
          .zone("eu", NodeId.of("n1"), NodeId.of("n2"))
          .zone("us", NodeId.of("n3"));

      assertThat(cluster.quorate("doctor").text())
          .contains("Warning: Without zone eu, there would be no majority", "No problems");
    }
  }

  @Test
  void a_dead_node_is_removed_by_the_printed_command() {
    try (Simulated cluster = new Simulated(2, 4)) {
      cluster.node(2).kill();

      String diagnosis = diagnosis(cluster);

      assertThat(diagnosis).contains("n2 does not answer", "1 problem on");
      assertThat(commands(diagnosis)).containsExactly("remove n2 --execute");
      cluster.quorate(commands(diagnosis).get(0)).text();
      assertHealthy(cluster);
    }
  }

  @Test
  void a_frozen_node_and_an_isolated_node_are_silent() {
    try (Simulated cluster = new Simulated(3, 5)) {
      cluster.node(2).pause(Duration.ofHours(1));
      cluster.simulation.network().isolate(NodeId.of("n4"));

      assertThat(diagnosis(cluster)).contains("n2 does not answer", "n4 does not answer");

      cluster.node(2).resume();
      cluster.simulation.network().heal();
      assertHealthy(cluster);
    }
  }

  @Test
  void a_broken_link_between_a_leader_and_a_follower_is_found() {
    try (Simulated cluster = new Simulated(4, 3)) {
      cluster.quorate("move-leader n2 --execute").text();
      cluster.simulation.network().block(NodeId.of("n2"), NodeId.of("n3"));
      cluster.simulation.network().block(NodeId.of("n3"), NodeId.of("n2"));
      write(cluster, 1);
      cluster.run(1);

      assertThat(cluster.quorate("doctor").text(Main.NO))
          .contains("n3 is behind in", "does not hear the leader");
      assertThat(diagnosis(cluster)).contains("n2 cannot reach n3");

      cluster.simulation.network().heal();
      assertHealthy(cluster);
    }
  }

  @Test
  void a_failed_sync_is_named_and_a_restart_repairs_it() {
    try (Simulated cluster = new Simulated(5, 3)) {
      cluster.node(3).disk().failNextSync();
      write(cluster, 1);

      assertThat(diagnosis(cluster)).contains("n3 has stopped in", "Restart n3");

      cluster.node(3).kill();
      cluster.node(3).restart();
      assertHealthy(cluster);
    }
  }

  @Test
  void a_hanging_disk_and_a_full_disk_are_named() {
    try (Simulated cluster = new Simulated(6, 3)) {
      cluster.node(2).disk().stall(Duration.ofMinutes(1));
      write(cluster, 1);
      assertThat(diagnosis(cluster)).containsPattern("Problem: n2 .*disk");
      assertHealthy(cluster);

      cluster.node(3).disk().freeBytes(0);
      for (int i = 0; i < 30; i++) {
        cluster.await(cluster.on(1).prices().put("x".repeat(900_000), 1L));
      }
      assertThat(diagnosis(cluster)).containsPattern("Problem: n3 cannot lead.*full");

      cluster.node(3).disk().restoreCapacity();
      assertHealthy(cluster);
    }
  }

  @Test
  void a_damaged_log_is_named_and_an_empty_directory_repairs_it() {
    try (Simulated cluster = new Simulated(7, 3)) {
      cluster.node(3).stop();
      cluster.run(5);
      cluster.node(3).disk().flipBit("raft/log/manifest", 200);
      cluster.node(3).restart();

      assertThat(diagnosis(cluster)).contains("n3 has stopped in", "manifest", "empty directory");

      cluster.node(3).kill();
      cluster.node(3).wipe();
      cluster.node(3).restart();
      assertHealthy(cluster);
    }
  }

  @Test
  void a_wrong_clock_is_named() {
    try (Simulated cluster = new Simulated(8, 3)) {
      cluster.node(2).clock().jumpWall(Duration.ofMinutes(-5));

      assertThat(diagnosis(cluster)).contains("The clock of n2 is wrong", " s behind the others");

      cluster.node(2).clock().correctWall();
      assertHealthy(cluster);
    }
  }

  @Test
  void a_failed_daily_job_is_named() {
    try (Simulated cluster = new Simulated(9, 3)) {
      Environment node = cluster.node(2).environment();
      LocalTime soon = LocalTime.ofSecondOfDay((node.clock().wallMillis() / 1_000 + 10) % 86_400);
      cluster
          .on(2)
          .cluster()
          .coordination()
          .daily(
              "invoices",
              soon,
              ZoneOffset.UTC,
              run -> {
                throw new IllegalStateException("card 4711 is blocked");
              });

      assertThat(diagnosis(cluster))
          .contains("The daily job invoices has failed", "in the nodes' logs")
          .doesNotContain("4711");
      assertThat(cluster.quorate("jobs").text()).contains("invoices", soon.toString());
    }
  }

  @Test
  void a_lost_majority_is_recovered_on_the_node_that_the_doctor_names() {
    try (Simulated cluster = new Simulated(10, 3)) {
      cluster.await(cluster.on(1).accounts().put("ada", 10L));
      cluster.await(cluster.await(cluster.on(1).profiles()).put("ada", "1815"));
      cluster.run(5);
      for (int lost : List.of(2, 3)) {
        cluster.node(lost).kill();
        cluster.node(lost).wipe();
      }

      assertThat(commands(diagnosis(cluster))).containsExactly("recover DIRECTORY --execute");

      recover(cluster, 1, groupsOn(cluster, 1));
      cluster.node(2).restart();
      cluster.node(3).restart();
      cluster.run(60);
      for (String command : commands(cluster.quorate("doctor").text(Main.NO))) {
        cluster.quorate(command).text();
      }
      assertHealthy(cluster);
      cluster.node(1).kill();
      cluster.run(5);
      assertThat(cluster.quorate("get accounts ada").text()).isEqualTo("10");
      assertThat(cluster.quorate("get profiles ada").text()).isEqualTo("1815");
    }
  }

  @Test
  void shards_that_lost_their_majority_are_recovered_from_their_last_replicas() {
    try (Simulated cluster = new Simulated(11, 5)) {
      for (int i = 0; i < 40; i++) {
        cluster.await(cluster.on(1).accounts().put("key" + i, (long) i));
      }
      cluster.run(5);
      cluster.node(4).kill();
      cluster.node(5).kill();
      cluster.run(15);

      String json = cluster.quorate("doctor --json").out();
      var orders = Pattern.compile("stop n(\\d), run this[^}]*--group (\\S+)").matcher(json);
      assertThat(orders.results())
          .isNotEmpty()
          .allSatisfy(order ->
              recover(
                  cluster,
                  Integer.parseInt(order.group(1)),
                  List.of(order.group(2).split(",", -1))));
      cluster.run(15);

      assertThat(cluster.quorate("scan accounts").text().split("key", -1)).hasSize(41);
    }
  }

  private static List<String> groupsOn(Simulated cluster, int node) {
    return List.copyOf(cluster.await(cluster.on(node).cluster().raft().stored()));
  }

  /** Does to a simulated disk what the command does to a directory. */
  private static void recover(Simulated cluster, int node, List<String> groups) {
    groups.forEach(new ForcedRecoveryMarkers(cluster.node(node).environment().storage())::add);
    cluster.node(node).kill();
    cluster.node(node).restart();
    cluster.run(10);
  }
}
