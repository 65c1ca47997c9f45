package io.quorate.life;

import static org.assertj.core.api.Assertions.assertThat;

import io.quorate.core.codec.Codec;
import io.quorate.models.ModelRegistry;
import io.quorate.replication.checkpoint.ShardSource;
import io.quorate.replication.quorum.QuorumStore;
import io.quorate.resilience.Deadline;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.stream.IntStream;
import java.util.stream.Stream;
import org.junit.jupiter.api.AutoClose;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** Restores models into a cluster whose registry has dropped them since the backup. */
@Tag("slow")
class ModelRestoreTest {
  @AutoClose private final OperatedStores shop = new OperatedStores(3);

  private final List<ModelRegistry<String, String>> registries =
      Stream.of("n1", "n2", "n3").map(shop::cluster).map(ModelsWorkload::open).toList();

  @ParameterizedTest
  @ValueSource(strings = {"--replace", "--merge"})
  void a_restore_that_outlasts_the_registrys_cleanup_brings_back_the_files(String flag) {
    storeBallast();
    release("old");
    byte[] archive = shop.succeed("backup -").output();
    IntStream.range(0, 7).forEach(i -> release("new" + i));
    // The nodes delete the files of "old", and their working copies.
    shop.run(180);

    shop.simulation.network().bandwidth(10_000_000);
    long beganNanos = shop.simulation.nowNanos();
    shop.succeed("restore - " + flag + " --execute", archive);
    assertThat(Duration.ofNanos(shop.simulation.nowNanos() - beganNanos))
        .as("simulated time, in which each node cleans up")
        .isGreaterThan(Duration.ofMinutes(1));
    shop.run(60);

    assertThat(registries)
        .map(models -> shop.await(models.predict("ranker", "user", "input", Deadline.none())))
        .containsOnly("old");
  }

  /** This store is restored after the models' files, and before their catalog. */
  private void storeBallast() {
    List<QuorumStore<Long, byte[]>> stores =
        Stream.of("n1", "n2", "n3")
            .map(name -> QuorumStore.open(shop.cluster(name), "ballast", Codec.LONG, Codec.BYTES))
            .toList();
    shop.run(5);
    for (long key = 0; key < 500; key++) {
      shop.await(stores.get(0).put(key, new byte[64_000]));
    }
  }

  private void release(String version) {
    ModelRegistry<String, String> models = registries.get(0);
    ShardSource file = ShardSource.of(Codec.STRING.encode(version));
    shop.await(models.publish("ranker", version, Map.of("model.bin", file)));
    shop.await(models.release("ranker", version, ModelsWorkload.QUICK));
  }
}
