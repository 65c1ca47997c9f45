package io.quorate.life;

import static org.assertj.core.api.Assertions.assertThat;

import io.quorate.replication.checkpoint.CheckpointInfo;
import io.quorate.replication.checkpoint.CheckpointOptions;
import io.quorate.replication.checkpoint.CheckpointStore;
import io.quorate.replication.checkpoint.SaveProgress;
import io.quorate.replication.checkpoint.ShardSource;
import java.io.ByteArrayOutputStream;
import java.time.Duration;
import java.util.Map;
import java.util.Random;
import java.util.TreeMap;
import org.junit.jupiter.api.AutoClose;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/** The transfers of checkpoints to other nodes and to an archive. */
@Tag("slow")
class CheckpointTransferTest {
  @AutoClose private final OperatedStores shop = new OperatedStores(3, "checkpoints/c");

  private CheckpointStore store(String node) {
    return (CheckpointStore) shop.store(node, "checkpoints/c").component();
  }

  @Test
  void shards_of_any_size_arrive_whole_when_they_share_requests() {
    Random random = new Random(1);
    Map<String, byte[]> contents = new TreeMap<>();
    Map<String, ShardSource> shards = new TreeMap<>();
    for (int i = 0; i < 300; i++) {
      byte[] bytes = new byte[i % 100 == 7 ? 30_000 : random.nextInt(4) * random.nextInt(100)];
      random.nextBytes(bytes);
      contents.put("f" + i, bytes);
      shards.put("f" + i, ShardSource.of(bytes));
    }
    shop.node("n3").stop();
    shop.await(store("n1").save(1, Map.of(), shards, SaveProgress.NONE));

    shop.node("n1").stop();
    shop.restart("n3");
    CheckpointInfo fetched = shop.await(store("n3").latest()).orElseThrow();
    contents.forEach(
        (name, bytes) -> {
          ByteArrayOutputStream out = new ByteArrayOutputStream();
          shop.await(store("n3").read(fetched, name, out));
          assertThat(out.toByteArray()).isEqualTo(bytes);
        });
  }

  @ParameterizedTest
  @CsvSource({"20, 19, 25", "600, 30, 40"})
  void a_closing_node_waits_for_an_upload_unless_it_stalls(int seconds, long least, long most) {
    MapArchive archive = new MapArchive();
    archive.beforeWrite = () -> shop.simulation.takeTime(Duration.ofSeconds(seconds));
    CheckpointStore store =
        CheckpointStore.open(shop.cluster("n1"), "a", CheckpointOptions.defaults(), archive);
    shop.run(10);
    shop.await(
        store.save(1, Map.of(), Map.of("w", ShardSource.of(new byte[9])), SaveProgress.NONE));
    long beganNanos = shop.simulation.nowNanos();

    shop.node("n1").closeGradually();
    shop.node("n1").stop();
    shop.simulation.runUntil(() -> !shop.node("n1").isRunning(), Duration.ofMinutes(5));

    assertThat(Duration.ofNanos(shop.simulation.nowNanos() - beganNanos).toSeconds())
        .isBetween(least, most);
  }
}
