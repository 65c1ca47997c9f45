package io.quorate.cli;

import static org.assertj.core.api.Assertions.assertThat;

import io.quorate.core.NodeId;
import io.quorate.core.codec.Codec;
import io.quorate.replication.eventual.EventualOptions;
import io.quorate.replication.eventual.EventualStore;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** A backup has the writes that only one node stores, or names that node. */
class WeakWritesBackupTest {
  private static final EventualOptions RARE_REPAIR =
      EventualOptions.in("clicks").withRepairInterval(Duration.ofHours(1));

  private final Map<NodeId, EventualStore<String, String>> clicks = new TreeMap<>();
  @TempDir private Path directory;

  private Simulated cluster() {
    return new Simulated(
        1,
        3,
        node ->
            clicks.put(
                node.environment().self(),
                EventualStore.open(node, "clicks", Codec.STRING, Codec.STRING, RARE_REPAIR)));
  }

  @Test
  void backup_and_restore_name_a_node_that_runs_without_its_stores() {
    try (Simulated cluster = cluster()) {
      assertThat(cluster.quorate("backup " + directory.resolve("whole")).text())
          .doesNotContain("lacks");
      clicks.get(cluster.node(3).id()).close();
      cluster.await(cluster.on(3).profiles()).close();
      cluster.run(10);
      List<String> warnings = List.of("quorum/profiles was saved without n3");

      assertThat(cluster.quorate("backup " + directory.resolve("lacking")).text())
          .contains(warnings)
          .as("n3 maintains the store that was opened on the cluster")
          .doesNotContain("eventual/clicks was saved without");

      cluster.node(3).restart();
      cluster.run(20);
      assertThat(cluster.quorate("restore " + directory.resolve("lacking")).text())
          .contains(warnings);
    }
  }

  @Test
  void a_dead_member_does_not_hide_the_writes_of_the_next_one() {
    try (Simulated cluster = cluster()) {
      cluster.node(2).crash();
      cluster.run(10);
      cluster.simulation.network().isolate(cluster.node(3).id());
      cluster.await(clicks.get(cluster.node(3).id()).put("home", "1"));
      cluster.run(120);
      cluster.simulation.network().heal();
      cluster.run(20);
      assertThat(cluster.await(clicks.get(cluster.node(1).id()).get("home")).value()).isEmpty();

      assertThat(cluster.quorate("backup " + directory.resolve("all")).text())
          .containsPattern("eventual/clicks +1 ")
          .doesNotContain("saved without");
    }
  }
}
