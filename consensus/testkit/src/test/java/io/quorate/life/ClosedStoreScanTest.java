package io.quorate.life;

import static org.assertj.core.api.Assertions.assertThat;

import io.quorate.consensus.cluster.Cluster;
import io.quorate.core.sim.DiskOptions;
import io.quorate.core.sim.Simulation;
import io.quorate.core.sim.SimulationOptions;
import io.quorate.replication.quorum.KeyValue;
import java.time.Duration;
import java.util.List;
import java.util.stream.LongStream;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/** The keys of a closed store are on disk, which must not multiply the reads of a scan. */
@Tag("slow")
class ClosedStoreScanTest {
  @ParameterizedTest
  @CsvSource({"quorum/x, 50, 450, 2000", "eventual/x, 50, 450, 20"})
  void a_backup_takes_about_one_read_per_key_and_includes_all_nodes(
      String title, int readMillis, int keys, int keyBytes) {
    // With some seeds, background work shares the disk. Needless reads would slow down all seeds.
    long leastMillis =
        LongStream.rangeClosed(1, 3)
            .map(seed -> backupMillis(withClosedStore(seed, title, readMillis, keys, keyBytes)))
            .min()
            .orElseThrow();

    assertThat(leastMillis).as("simulated milliseconds").isLessThan(keys * readMillis * 13L / 10);
  }

  private static long backupMillis(OperatedStores shop) {
    try (shop) {
      long beganNanos = shop.simulation.nowNanos();
      String output = shop.succeed("backup -").text();

      assertThat(output.contains("saved without")).as("a node was left out").isFalse();
      return (shop.simulation.nowNanos() - beganNanos) / 1_000_000;
    }
  }

  @ParameterizedTest
  @CsvSource({"quorum/x, 8, 2000", "eventual/x, 8, 2000"})
  void a_replacement_does_not_read_the_index_for_each_key(String title, int readMillis, int keys) {
    try (OperatedStores shop = withClosedStore(1, title, readMillis, keys, 20)) {
      long beganNanos = shop.simulation.nowNanos();
      assertThat(shop.replace("n1", "n4").code()).isZero();
      long millis = (shop.simulation.nowNanos() - beganNanos) / 1_000_000;

      assertThat(millis).as("simulated milliseconds").isLessThan(keys * readMillis * 18L / 10);
    }
  }

  private static OperatedStores withClosedStore(
      long seed, String title, int readMillis, int keys, int keyBytes) {
    DiskOptions fast = DiskOptions.defaults();
    DiskOptions disk = fast.withLatency(Duration.ofMillis(readMillis), fast.write(), fast.sync());
    Simulation simulation =
        Simulation.of(SimulationOptions.seeded(seed).withBuggify(false).withDisk(disk));
    OperatedStores shop = new OperatedStores(simulation, 3, Cluster::open);
    shop.version = List.of(title);
    List.of("n1", "n2", "n3").forEach(shop::start);
    shop.run(15);
    @SuppressWarnings("unchecked") // These stores of the service hold texts.
    var store = (KeyValue<String, String>) shop.store("n1", title).component();
    for (int i = 0; i < keys; i++) {
      shop.await(store.put(i + "-".repeat(keyBytes), "v"));
    }
    shop.run(3);
    shop.closeEverywhere(title);
    shop.run(30);
    return shop;
  }
}
