package io.quorate.examples.stores;

import static org.assertj.core.api.Assertions.assertThat;

import io.quorate.core.codec.Codec;
import io.quorate.replication.quorum.QuorumStore;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/** A scan of a quorum store shares slow links with the application. */
@Tag("slow")
class SlowScanTest {
  private static final int KEYS = 800;

  @ParameterizedTest
  @CsvSource({"a b c d, k", "a b c d e, k", "a b c d, large"})
  void reads_succeed_while_a_scan_fetches_small_and_large_values(
      String nodes, String prefixOfLarge) {
    try (Fleet<QuorumStore<String, byte[]>> fleet =
        new Fleet<>(
            1, nodes, cluster -> QuorumStore.open(cluster, "x", Codec.STRING, Codec.BYTES))) {
      fleet.ready();
      for (int i = 0; i < KEYS; i++) {
        fleet.await(
            fleet
                .on("a")
                .put((i % 3 == 0 ? prefixOfLarge : "k") + i, new byte[i % 3 == 0 ? 100_000 : 20]));
      }
      fleet.sim.network().bandwidth(10_000_000);
      List<String> scanned = new ArrayList<>();
      List<CompletableFuture<?>> reads = new ArrayList<>();

      CompletableFuture<?> scan = fleet.on("a").forEach((key, value) -> scanned.add(key));
      while (!scan.isDone()) {
        fleet.running().forEach(node -> reads.add(fleet.on(node).get("absent" + reads.size())));
        fleet.sim.run(Duration.ofMillis(200));
      }

      fleet.await(scan);
      assertThat(scanned).hasSize(KEYS).doesNotHaveDuplicates();
      reads.forEach(fleet::await);
    }
  }
}
