package io.quorate.life;

import static io.quorate.life.OperatedStores.KEYS;
import static org.assertj.core.api.Assertions.assertThat;

import io.quorate.consensus.sharded.ShardOptions;
import io.quorate.core.NodeId;
import io.quorate.core.codec.Codec;
import io.quorate.replication.cluster.SharedOptions;
import io.quorate.replication.quorum.QuorumOptions;
import io.quorate.replication.quorum.QuorumStore;
import java.time.Duration;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.atomic.AtomicBoolean;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;

/** Backups and restores depend neither on the instances of stores nor on the clocks. */
@Tag("slow")
class ClosedStoreBackupTest {
  private OperatedStores shop;

  @AfterEach
  void close() {
    shop.close();
  }

  private void startNewCluster() {
    shop.close();
    shop = new OperatedStores(3);
  }

  @ParameterizedTest
  @CsvSource({"true, 1", "true, 5", "false, 1", "false, 5"})
  void stores_may_open_or_close_during_a_backup_and_a_new_cluster_creates_them(
      boolean opens, int second) {
    List<String> stores = List.of("quorum/q", "eventual/e", "sharded/s", "checkpoints/c");
    shop = new OperatedStores(3, stores.toArray(String[]::new));
    // The values of each store without a leader take several chunks.
    String prefix = "k".repeat(60);
    stores.forEach(store -> shop.fill("n1", store, prefix));
    if (opens) {
      stores.forEach(shop::closeEverywhere);
      shop.run(10);
    }
    shop.simulation.network().bandwidth(NodeId.of("operator"), 5_000_000);
    AtomicBoolean switched = new AtomicBoolean();
    shop.simulation.at(
        Duration.ofSeconds(second),
        () -> {
          stores.forEach(
              opens
                  ? store -> List.of("n1", "n2", "n3").forEach(node -> shop.store(node, store))
                  : shop::closeEverywhere);
          switched.set(true);
        });
    byte[] archive = shop.succeed("backup -").output();
    assertThat(switched).isTrue();

    startNewCluster();
    String plan = shop.succeed("restore -", archive).text();
    assertThat(shop.succeed("catalog").text()).doesNotContain("quorum/q");
    assertThat(plan).contains("The restore creates").doesNotContain("defaults");
    shop.succeed("restore - --execute", archive);
    for (String store : stores) {
      assertThat(plan).containsPattern(store + " +" + KEYS + " ");
      assertThat(shop.count("n2", store, prefix)).as(store).isEqualTo(KEYS);
    }
  }

  @Test
  void a_created_store_has_its_former_directory_and_layout() {
    shop = new OperatedStores(1);
    QuorumOptions options = QuorumOptions.in("books/2026");
    ShardOptions layout = new ShardOptions(4, 1, Optional.of('/'));
    var books = QuorumStore.open(shop.cluster("n1"), "q", Codec.LONG, Codec.LONG, options);
    var shards = shop.cluster("n1").sharded("s", Codec.STRING, Codec.LONG, layout);
    shop.await(shop.cluster("n1").ready());
    shop.await(books.put(1L, 2L));
    shop.await(shards.put("ada/balance", 3L));
    byte[] archive = shop.succeed("backup -").output();

    startNewCluster();
    shop.succeed("restore - --replace --execute", archive);

    assertThat(shop.node("n3").disk().paths()).contains("books/2026/cells/placement");
    byte[] agreed = shop.await(shop.cluster("n1").agreed("s").read()).orElseThrow().value();
    assertThat(ShardOptions.ofLayout(agreed)).isEqualTo(layout);
  }

  @Test
  void a_store_that_needs_code_is_refused_before_any_other_is_created() {
    shop = new OperatedStores(1, "merging/m", "quorum/q");
    shop.version.forEach(store -> shop.fill("n1", store, "k"));
    byte[] archive = shop.succeed("backup -").output();

    startNewCluster();
    assertThat(shop.quorate("restore - --execute", archive).text())
        .contains("has not opened merging/m;");
    assertThat(shop.succeed("catalog").text()).doesNotContain("quorum/q");
  }

  @ParameterizedTest
  @ValueSource(ints = {-50, 50})
  void replace_gives_the_archive_although_a_clock_is_wrong(int seconds) {
    shop = new OperatedStores(3, "quorum/q", "eventual/e");
    shop.version.forEach(store -> shop.fill("n1", store, "k"));
    byte[] archive = shop.succeed("backup -").output();
    for (String wrong : List.of("n1", "n2", "n3")) {
      shop.node(wrong).clock().jumpWall(Duration.ofSeconds(seconds));
      shop.version.forEach(store -> shop.fill(wrong, store, "new"));
      shop.succeed("restore - --replace --execute", archive);
      for (String store : shop.version) {
        assertThat(shop.count(wrong, store, "k")).as(store).isEqualTo(KEYS);
        assertThat(shop.count(wrong, store, "new")).as(store).isZero();
      }
      shop.node(wrong).clock().correctWall();
    }
  }

  @Test
  void a_backup_names_the_options_that_it_could_not_read() {
    shop = new OperatedStores(1, "quorum/q");
    shop.fill("n1", "quorum/q", "k");
    assertThat(shop.succeed("backup -").text()).doesNotContain("options of");
    var options = shop.cluster("n1").agreed("quorum-options.q");
    long version = shop.await(options.read()).orElseThrow().version();
    shop.await(options.compareAndSet(version, new byte[] {99}));

    assertThat(shop.succeed("backup -").text())
        .containsPattern("n1 did not report the options of quorum/q: .*99");
  }

  @Test
  void a_restore_that_finds_other_options_names_its_empty_stores_and_can_be_repeated() {
    List<String> stores = List.of("eventual/e", "quorum/q");
    shop = new OperatedStores(1, stores.toArray(String[]::new));
    stores.forEach(store -> shop.fill("n1", store, "k"));
    byte[] archive = shop.succeed("backup -").output();
    startNewCluster();
    byte[] left = SharedOptions.in("elsewhere/cells").with("restored", 1).encode();
    shop.await(shop.cluster("n1").agreed("quorum-options.q").compareAndSet(0, left));

    assertThat(shop.quorate("restore - --execute", archive).text())
        .contains("has other options for quorum/q", "Created eventual/e");

    shop.await(shop.store("n1", "quorum/q").component().ready());
    shop.run(10);
    shop.succeed("restore - --execute", archive);
    stores.forEach(store -> assertThat(shop.count("n2", store, "k")).isEqualTo(KEYS));
  }
}
