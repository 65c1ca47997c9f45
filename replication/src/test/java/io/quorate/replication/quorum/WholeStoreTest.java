package io.quorate.replication.quorum;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.quorate.core.Environment;
import io.quorate.core.MemoryBudget;
import io.quorate.core.MetricsRegistry;
import io.quorate.core.OperationException;
import io.quorate.core.RefusedException;
import io.quorate.replication.Versioned;
import java.io.ByteArrayInputStream;
import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.io.OutputStream;
import java.nio.charset.StandardCharsets;
import java.time.Duration;
import java.util.Arrays;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;
import java.util.concurrent.CompletableFuture;
import java.util.function.Function;
import org.junit.jupiter.api.Test;

/** Operations on all keys: counting, visiting, bulk writes and reads, backup and restore. */
class WholeStoreTest {
  private static Map<String, String> entries(int count) {
    Map<String, String> entries = new TreeMap<>();
    for (int i = 0; i < count; i++) {
      entries.put("k" + i, "v" + i);
    }
    return entries;
  }

  private static <T> T await(QuorumCluster cluster, CompletableFuture<T> future) {
    return cluster.simulation.await(future, Duration.ofMinutes(5));
  }

  private static Map<String, String> visited(QuorumCluster cluster, int node) {
    Map<String, String> found = new TreeMap<>();
    long count =
        await(
            cluster,
            cluster.store(node).forEach((key, its) -> found.put(key, its.value().orElseThrow())));
    assertThat(count).isEqualTo(found.size());
    return found;
  }

  @Test
  void every_key_is_told_of_once_without_those_that_were_deleted_or_have_expired() {
    try (QuorumCluster cluster = new QuorumCluster(1, 3).ready()) {
      Map<String, String> entries = entries(2_000);
      await(cluster, cluster.store(0).putAll(entries));
      cluster.delete(1, "k7", Consistency.QUORUM);
      await(
          cluster,
          cluster
              .store(0)
              .put(
                  "mortal",
                  "v",
                  WriteOptions.at(Consistency.QUORUM).withTimeToLive(Duration.ofSeconds(1))));
      cluster.run(2_000);
      entries.remove("k7");

      assertThat(await(cluster, cluster.store(1).count())).isEqualTo(1_999);
      assertThat(visited(cluster, 2)).isEqualTo(entries);
    }
  }

  @Test
  void a_backup_has_the_writes_that_only_one_replica_stores() {
    try (QuorumCluster cluster = new QuorumCluster(1, 3).ready();
        QuorumCluster other = new QuorumCluster(2, 1).ready()) {
      cluster.put(0, "k0", "older", Consistency.ALL);
      cluster.nodes.subList(0, 2).forEach(node -> node.disk().freeBytes(0));
      cluster.run(5_000);
      Map<String, String> entries = entries(20);
      entries.forEach((key, value) -> cluster.put(2, key, value, Consistency.ONE));
      ByteArrayOutputStream backup = new ByteArrayOutputStream();

      await(cluster, cluster.store(0).backup(backup));

      await(other, other.store(0).restore(new ByteArrayInputStream(backup.toByteArray())));
      assertThat(visited(other, 0)).isEqualTo(entries);
    }
  }

  /** The keys of a page are visited at one moment of virtual time. */
  @Test
  void a_visit_holds_the_values_of_few_keys_at_a_time() {
    Function<Environment, QuorumOptions> smallHeap =
        environment -> {
          MemoryBudget.limit(environment, 4 << 20);
          return QuorumOptions.in("store");
        };
    Placement all = Placement.everywhere(1, QuorumCluster.ids(3));
    try (QuorumCluster cluster = new QuorumCluster(3, 3, all, smallHeap).ready()) {
      Map<String, String> large = new TreeMap<>(entries(450));
      large.replaceAll((key, value) -> "x".repeat(20_000));
      await(cluster, cluster.store(0).putAll(large));
      Map<Long, Integer> pages = new TreeMap<>();

      await(
          cluster,
          cluster
              .store(1)
              .forEach(
                  (key, value) -> pages.merge(cluster.simulation.nowNanos(), 1, Integer::sum)));

      assertThat(pages.values().stream().mapToInt(Integer::intValue).sum()).isEqualTo(450);
      assertThat(pages.values()).allMatch(keys -> keys <= 100);
    }
  }

  /** Each key is on three of five nodes, so no node has all keys. */
  @Test
  void keys_that_lie_on_other_nodes_are_told_of_too_while_one_of_them_is_down() {
    Placement placement = PlacementTest.ring(5);
    try (QuorumCluster cluster =
        new QuorumCluster(2, 5, placement, QuorumCluster.options()).ready()) {
      Map<String, String> entries = entries(500);
      await(cluster, cluster.store(0).putAll(entries));
      cluster.nodes.get(4).crash();

      assertThat(visited(cluster, 0)).isEqualTo(entries);
      assertThat(await(cluster, cluster.store(1).count())).isEqualTo(500);
    }
  }

  @Test
  void what_a_visitor_throws_ends_the_visit_and_nothing_else() {
    try (QuorumCluster cluster = new QuorumCluster(3, 3).ready()) {
      await(cluster, cluster.store(0).putAll(entries(100)));

      assertThatThrownBy(() ->
              await(
                  cluster,
                  cluster
                      .store(0)
                      .forEach((key, its) -> {
                        throw new IllegalStateException("full of it");
                      })))
          .hasCauseInstanceOf(IllegalStateException.class)
          .hasMessageContaining("full of it");
      assertThat(await(cluster, cluster.store(0).count())).isEqualTo(100);
    }
  }

  @Test
  void without_enough_nodes_there_is_no_count_but_a_reason() {
    try (QuorumCluster cluster = new QuorumCluster(4, 3).ready()) {
      cluster.put(0, "k", "v", Consistency.QUORUM);
      cluster.isolate(0);

      assertThatThrownBy(() -> await(cluster, cluster.store(0).count()))
          .hasCauseInstanceOf(RefusedException.class)
          .hasMessageContaining("too few nodes");
    }
  }

  @Test
  void many_are_read_at_once_and_absent_ones_are_among_them() {
    try (QuorumCluster cluster = new QuorumCluster(5, 3).ready()) {
      await(cluster, cluster.store(0).putAll(entries(1_000)));

      Map<String, Versioned<String>> found =
          await(cluster, cluster.store(1).getAll(List.of("k1", "k999", "nobody")));

      assertThat(found.get("k999").value()).contains("v999");
      assertThat(found.get("nobody").value()).isEmpty();
      assertThat(found).hasSize(3);
    }
  }

  @Test
  void a_bulk_read_of_many_pages_keeps_the_order_of_its_keys_and_counts_each() {
    try (QuorumCluster cluster = new QuorumCluster(5, 3).ready()) {
      Map<String, String> entries = entries(3_000);
      await(cluster, cluster.store(0).putAll(entries));
      cluster.nodes.get(2).crash();

      Map<String, Versioned<String>> found =
          await(cluster, cluster.store(1).getAll(entries.keySet()));

      assertThat(List.copyOf(found.keySet())).isEqualTo(List.copyOf(entries.keySet()));
      found.forEach((key, its) -> assertThat(its.value()).contains(entries.get(key)));
      MetricsRegistry metrics = (MetricsRegistry) cluster.nodes.get(1).environment().metrics();
      assertThat(
              metrics.value(
                  "store_calls_total", "kind", "quorum", "store", "quorum", "operation", "read"))
          .isEqualTo(3_000);
    }
  }

  @Test
  void two_bulk_reads_stay_within_the_limit_of_operations() {
    QuorumOptions options = QuorumCluster.options();
    QuorumOptions.Limits low =
        new QuorumOptions.Limits(
            200, options.limits().maxValueBytes(), options.limits().maxHints());
    try (QuorumCluster cluster = new QuorumCluster(5, 3, options.withLimits(low)).ready()) {
      Set<String> absent = entries(8_000).keySet();

      CompletableFuture<Map<String, Versioned<String>>> first = cluster.store(0).getAll(absent);
      CompletableFuture<Map<String, Versioned<String>>> second = cluster.store(0).getAll(absent);

      assertThat(await(cluster, first)).hasSize(8_000).isEqualTo(await(cluster, second));
    }
  }

  @Test
  void a_bulk_read_fails_if_the_quorum_is_lost_between_its_pages() {
    try (QuorumCluster cluster = new QuorumCluster(5, 3).ready()) {
      Map<String, String> entries = entries(3_000);
      await(cluster, cluster.store(0).putAll(entries));
      CompletableFuture<?> found = cluster.store(1).getAll(entries.keySet());
      cluster.run(3);
      cluster.nodes.get(0).crash();
      cluster.nodes.get(2).crash();

      cluster.simulation.runUntil(found::isDone, Duration.ofMinutes(5));

      assertThatThrownBy(found::join)
          .hasCauseInstanceOf(RefusedException.class)
          .hasMessageContaining("no quorum");
    }
  }

  @Test
  void a_backup_made_while_the_store_is_written_to_comes_back_on_other_nodes() {
    ByteArrayOutputStream backup = new ByteArrayOutputStream();
    Map<String, String> entries = entries(3_000);
    try (QuorumCluster cluster = new QuorumCluster(6, 3).ready()) {
      await(cluster, cluster.store(0).putAll(entries));
      await(
          cluster,
          cluster
              .store(0)
              .put(
                  "mortal",
                  "v",
                  WriteOptions.at(Consistency.QUORUM).withTimeToLive(Duration.ofHours(1))));
      CompletableFuture<Long> made = cluster.store(1).backup(backup);
      for (int i = 0; i < 100; i++) {
        cluster.put(0, "later" + i, "v", Consistency.QUORUM);
      }
      assertThat(await(cluster, made)).isBetween(3_001L, 3_101L);
    }
    try (QuorumCluster other = new QuorumCluster(7, 5).ready()) {
      other.put(0, "k1", "of another store", Consistency.QUORUM);
      byte[] bytes = backup.toByteArray();
      long count = await(other, other.store(4).restore(new ByteArrayInputStream(bytes)));

      assertThat(count).isGreaterThan(3_000);
      Map<String, String> found = visited(other, 2);
      found.keySet().removeIf(key -> key.startsWith("later") || key.equals("mortal"));
      assertThat(found).isEqualTo(entries);
      assertThat(other.get(3, "mortal", Consistency.QUORUM).timeToLive().orElseThrow())
          .isBetween(Duration.ofMinutes(50), Duration.ofMinutes(61));

      for (int cut : new int[] {0, 3, 100, bytes.length - 1}) {
        assertThatThrownBy(() ->
                await(
                    other,
                    other.store(0).restore(new ByteArrayInputStream(Arrays.copyOf(bytes, cut)))))
            .hasCauseInstanceOf(OperationException.class)
            .hasMessageContaining("ends early");
      }
      bytes[new String(bytes, StandardCharsets.ISO_8859_1).indexOf("v1500")] ^= 1;
      assertThatThrownBy(
              () -> await(other, other.store(0).restore(new ByteArrayInputStream(bytes))))
          .hasMessageContaining("damaged backup, at offset");
    }
  }

  @Test
  void a_stream_that_breaks_fails_the_backup_with_its_reason() {
    try (QuorumCluster cluster = new QuorumCluster(8, 3).ready()) {
      cluster.put(0, "k", "v", Consistency.QUORUM);
      OutputStream broken =
          new OutputStream() {
            @Override
            public void write(int b) throws IOException {
              throw new IOException("the pipe is gone");
            }
          };

      assertThatThrownBy(() -> await(cluster, cluster.store(0).backup(broken)))
          .hasMessageContaining("the pipe is gone");
    }
  }

  @Test
  void many_keys_are_written_with_a_time_to_live() {
    try (QuorumCluster cluster = new QuorumCluster(9, 3).ready()) {
      WriteOptions session =
          WriteOptions.at(Consistency.ALL).withTimeToLive(Duration.ofSeconds(30));
      await(cluster, cluster.store(0).putAll(entries(500), session));
      assertThat(await(cluster, cluster.store(1).count())).isEqualTo(500);
      cluster.run(31_000);

      assertThat(await(cluster, cluster.store(1).count())).isZero();
    }
  }
}
