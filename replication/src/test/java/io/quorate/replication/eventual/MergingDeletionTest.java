package io.quorate.replication.eventual;

import static org.assertj.core.api.Assertions.assertThat;

import io.quorate.core.codec.Codec;
import io.quorate.replication.Tag;
import io.quorate.replication.crdt.GCounter;
import io.quorate.replication.local.store.Cell;
import io.quorate.replication.quorum.Consistency;
import io.quorate.replication.quorum.WriteOptions;
import java.io.ByteArrayInputStream;
import java.io.ByteArrayOutputStream;
import java.time.Duration;
import java.util.HexFormat;
import org.junit.jupiter.api.Test;

/**
 * Deleted and expired keys of a merging store are removed everywhere, and new values start empty.
 */
class MergingDeletionTest {
  private static EventualCluster<MergingStore<String, GCounter>> cluster(long seed) {
    return new EventualCluster<>(
        seed,
        (environment, members) ->
            MergingStore.open(
                environment,
                members,
                Codec.STRING,
                GCounter.CODEC,
                GCounter.ZERO,
                GCounter::merge,
                EventualCluster.OPTIONS));
  }

  private static void count(
      EventualCluster<MergingStore<String, GCounter>> cluster, int node, long amount) {
    cluster.await(cluster.store(node).update("k", (count, actor) -> count.add(actor, amount)));
  }

  private static void assertEverywhere(
      EventualCluster<MergingStore<String, GCounter>> cluster, long value, long keys) {
    for (int node = 0; node < 3; node++) {
      assertThat(cluster.await(cluster.store(node).get("k")).value()).isEqualTo(value);
      assertThat(cluster.await(cluster.store(node).count())).isEqualTo(keys);
    }
  }

  @Test
  void a_deleted_key_is_gone_everywhere_and_counts_from_zero_again() {
    try (var cluster = cluster(1)) {
      count(cluster, 0, 5);
      cluster.simulation.run(Duration.ofSeconds(2));

      assertThat(cluster.await(cluster.store(1).delete("k"))).isTrue();
      assertThat(cluster.await(cluster.store(1).delete("k"))).isFalse();
      cluster.simulation.run(Duration.ofSeconds(2));
      assertEverywhere(cluster, 0, 0);
      count(cluster, 2, 1);
      cluster.simulation.run(Duration.ofSeconds(2));
      assertEverywhere(cluster, 1, 1);
      cluster.simulation.run(Duration.ofMinutes(3));
      assertEverywhere(cluster, 1, 1);
    }
  }

  @Test
  void a_node_that_was_away_does_not_bring_the_deleted_value_into_the_new_one() {
    try (var cluster = cluster(2)) {
      count(cluster, 0, 5);
      cluster.simulation.run(Duration.ofSeconds(2));
      cluster.nodes.get(2).kill();
      cluster.await(cluster.store(0).delete("k"));
      cluster.simulation.run(Duration.ofSeconds(1));
      count(cluster, 0, 1);
      count(cluster, 1, 1);
      cluster.simulation.run(Duration.ofMinutes(3));
      cluster.nodes.get(2).restart();
      cluster.simulation.run(Duration.ofSeconds(5));

      assertEverywhere(cluster, 2, 1);
    }
  }

  @Test
  void a_key_with_a_time_to_live_expires_everywhere_and_changes_extend_it() {
    try (var cluster = cluster(3)) {
      WriteOptions minute = WriteOptions.at(Consistency.ONE).withTimeToLive(Duration.ofSeconds(60));
      for (int node = 0; node < 2; node++) {
        cluster.await(
            cluster.store(node).update("k", (count, actor) -> count.add(actor, 1), minute));
        cluster.simulation.run(Duration.ofSeconds(40));
      }
      count(cluster, 2, 1);
      cluster.simulation.run(Duration.ofSeconds(1));
      assertEverywhere(cluster, 3, 1);
      cluster.simulation.run(Duration.ofSeconds(30));
      assertEverywhere(cluster, 0, 0);
      count(cluster, 0, 1);
      cluster.simulation.run(Duration.ofMinutes(3));
      assertEverywhere(cluster, 1, 1);
    }
  }

  @Test
  void a_backup_holds_values_as_users_have_made_them() {
    try (var cluster = cluster(4);
        var other = cluster(5)) {
      count(cluster, 0, 5);
      cluster.await(cluster.store(0).delete("k"));
      count(cluster, 0, 1);
      ByteArrayOutputStream backup = new ByteArrayOutputStream();
      cluster.await(cluster.store(0).backup(backup));
      other.await(other.store(0).restore(new ByteArrayInputStream(backup.toByteArray())));

      assertThat(other.await(other.store(0).get("k")).value()).isEqualTo(1);
    }
  }

  @Test
  void a_value_behind_a_deletion_has_a_header_and_others_have_none() {
    byte[] value = {1, 2, 3};
    byte[] plain = new MergeableContent(0, value).stored();
    byte[] behind = new MergeableContent(0x1234, value).stored();
    byte[] alike = new MergeableContent(0, behind).stored();

    assertThat(plain).isEqualTo(value);
    assertThat(HexFormat.of().formatHex(behind))
        .isEqualTo("9f51c3a6e20b74d8010000000000001234010203");
    assertThat(read(behind).since()).isEqualTo(0x1234);
    assertThat(read(behind).value()).isEqualTo(value);
    assertThat(read(alike).since()).isZero();
    assertThat(read(alike).value()).isEqualTo(behind);
  }

  private static MergeableContent read(byte[] stored) {
    return MergeableContent.of(Cell.value(Tag.NONE, 0, stored));
  }
}
