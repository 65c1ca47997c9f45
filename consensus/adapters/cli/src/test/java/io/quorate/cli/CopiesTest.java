package io.quorate.cli;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.quorate.consensus.cluster.Cluster;
import io.quorate.consensus.cluster.ClusterOptions;
import io.quorate.core.NodeId;
import io.quorate.core.RefusedException;
import io.quorate.core.admin.Admin;
import io.quorate.core.admin.Report;
import java.io.IOException;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Iterator;
import java.util.List;
import java.util.Set;
import java.util.TreeSet;
import java.util.concurrent.CompletableFuture;
import java.util.function.Supplier;
import java.util.stream.Collectors;
import java.util.stream.IntStream;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** Copies of data directories beside their originals. */
@Tag("slow")
@Timeout(300)
class CopiesTest {
  private static final List<String> INITIAL_MEMBERS = List.of("n1", "n2", "n3");

  @TempDir private Path directory;

  private static String idOf(Simulated cluster, int node) {
    return cluster.await(Admin.of(cluster.node(node).environment()).report()).text("cluster");
  }

  /** Leaves the node stopped, with files that look copied. */
  private static void copy(Simulated cluster, int node) {
    // A node tells a copy by the number and the time of this file.
    String mark = "raft-premises/mark";
    cluster
        .node(node)
        .environment()
        .storage()
        .replace(mark, cluster.node(node).disk().visible(mark));
    cluster.node(node).stop();
    cluster.run(1);
  }

  private static long price(Simulated cluster, int node) {
    return cluster.await(cluster.on(node).prices().get("mug")).orElseThrow().value();
  }

  @ParameterizedTest
  @ValueSource(strings = {"fork", "recover"})
  void a_single_copy_with_the_settings_of_its_original_runs_apart(String command) {
    try (Simulated cluster = new Simulated(1, 3)) {
      copy(cluster, 3);
      cluster.quorate(command + " n3 --execute").text();
      cluster.node(3).restart();
      cluster.run(30);

      assertThat(price(cluster, 3)).isEqualTo(250);
      cluster.await(cluster.on(3).prices().put("mug", 0L));
      assertThat(price(cluster, 1)).isEqualTo(250);
      assertThat(idOf(cluster, 3)).isNotEqualTo(idOf(cluster, 1));
    }
  }

  @Test
  void a_forced_node_does_not_depose_a_working_majority() {
    try (Simulated cluster = new Simulated(2, 3)) {
      // Like the snapshot of a whole volume, these files cannot be told from the original.
      cluster.node(3).stop();
      cluster.quorate("recover n3 --execute").text();
      cluster
          .simulation
          .network()
          .partition(List.of(NodeId.of("n3")), List.of(NodeId.of("n1"), NodeId.of("n2")));
      cluster.node(3).restart();
      cluster.run(30);
      cluster.await(cluster.on(3).prices().put("mug", 0L));
      cluster.await(cluster.on(1).prices().put("mug", 300L));

      cluster.simulation.network().heal();
      cluster.run(30);

      assertThat(price(cluster, 1)).isEqualTo(300);
    }
  }

  @Test
  void copies_with_one_name_form_one_cluster_which_can_be_forked_again() {
    try (Simulated cluster = new Simulated(3, 3)) {
      Set<String> ids = new TreeSet<>(Set.of(idOf(cluster, 1)));
      for (int round = 0; round < 2; round++) {
        IntStream.rangeClosed(1, 3).forEach(node -> copy(cluster, node));
        for (String node : List.of("n1", "n2", "n3", "n1")) {
          cluster.quorate("fork " + node + " --name staging --execute").text();
          cluster.run(1);
        }
        IntStream.rangeClosed(1, 3).forEach(node -> cluster.node(node).restart());
        cluster.run(30);

        assertThat(cluster.quorate("doctor").text()).contains("No problems");
        assertThat(price(cluster, 2)).isEqualTo(250);
        assertThat(ids.add(idOf(cluster, 1))).isTrue();
      }
    }
  }

  @Test
  void a_directory_on_a_new_disk_rejoins_and_is_then_no_copy() {
    try (Simulated cluster = new Simulated(4, 3)) {
      copy(cluster, 3);
      cluster.node(3).restart();
      cluster.run(30);
      assertThat(cluster.quorate("doctor").text()).contains("No problems");

      cluster.node(3).stop();

      assertThat(cluster.quorate("recover n3").text()).doesNotContain("is a copy");
    }
  }

  private static String newInitialMembers() throws IOException {
    Iterator<Integer> ports = Running.freePorts(3).iterator();
    return INITIAL_MEMBERS.stream()
        .map(name -> name + "=127.0.0.1:" + ports.next())
        .collect(Collectors.joining(","));
  }

  private Cluster open(String node, String initialMembers) {
    return Cluster.open(
        ClusterOptions.of(node, initialMembers)
            .withDirectory(directory.resolve(node.substring(0, 2))));
  }

  @Test
  void directories_with_other_founders_do_not_call_the_addresses_in_their_log() throws IOException {
    List<Cluster> nodes = new ArrayList<>();
    String production = newInitialMembers();
    NodeId added = NodeId.of("n4");
    try (Cluster fourth = open("n4=127.0.0.1:0", production)) {
      INITIAL_MEMBERS.forEach(name -> nodes.add(open(name, production)));
      nodes.forEach(node -> node.ready().join());
      nodes.get(0).nodes().add(added, Duration.ofMinutes(1)).join();
      fourth.ready().join();
      Supplier<CompletableFuture<Report>> call =
          () ->
              Admin.of(nodes.get(0).environment())
                  .ask(added, "report", Report.EMPTY, Duration.ofSeconds(5));
      call.get().join();
      String staging = newInitialMembers();
      nodes.forEach(Cluster::close);
      nodes.clear();

      INITIAL_MEMBERS.forEach(name -> nodes.add(open(name, staging)));
      nodes.forEach(node -> node.ready().join());

      assertThatThrownBy(() -> call.get().join()).hasCauseInstanceOf(RefusedException.class);
    } finally {
      nodes.forEach(Cluster::close);
    }
  }

  @Test
  void a_fork_without_all_voters_recovers_the_log_with_the_newest_term_and_not_the_longest() {
    try (Simulated cluster = new Simulated(5, 3)) {
      NodeId deposed =
          cluster.on(1).cluster().coordination().node().status().leader().orElseThrow();
      int longest = INITIAL_MEMBERS.indexOf(deposed.value()) + 1;
      int newest = longest % 3 + 1;
      cluster.await(cluster.on(longest).prices().put("mug", 1L));
      cluster
          .simulation
          .network()
          .partition(
              List.of(deposed),
              INITIAL_MEMBERS.stream().map(NodeId::of).filter(id -> !id.equals(deposed)).toList());
      IntStream.range(0, 50).forEach(i -> cluster.on(longest).prices().put("mug", 0L));
      cluster.run(15);
      cluster.await(cluster.on(newest).prices().put("mug", 300L));
      cluster.run(1);
      assertThat(lastIndex(cluster, longest)).isGreaterThan(lastIndex(cluster, newest));
      IntStream.rangeClosed(1, 3).forEach(node -> copy(cluster, node));
      cluster.simulation.network().heal();

      cluster.quorate("fork n" + longest + " n" + newest + " --execute").text();
      cluster.node(longest).restart();
      cluster.node(newest).restart();
      cluster.run(40);

      assertThat(price(cluster, longest)).isEqualTo(300);
    }
  }

  private static long lastIndex(Simulated cluster, int node) {
    return cluster.on(node).cluster().coordination().node().status().lastIndex();
  }
}
