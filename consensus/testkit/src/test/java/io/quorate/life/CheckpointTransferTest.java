package io.quorate.life;

import static org.assertj.core.api.Assertions.assertThat;

import io.quorate.replication.checkpoint.CheckpointInfo;
import io.quorate.replication.checkpoint.CheckpointOptions;
import io.quorate.replication.checkpoint.CheckpointStore;
import io.quorate.replication.checkpoint.SaveProgress;
import io.quorate.replication.checkpoint.ShardSource;
import java.io.ByteArrayOutputStream;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.Random;
import java.util.TreeMap;
import java.util.concurrent.CompletableFuture;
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
    contents.forEach((name, bytes) -> {
      ByteArrayOutputStream out = new ByteArrayOutputStream();
      shop.await(store("n3").read(fetched, name, out));
      assertThat(out.toByteArray()).isEqualTo(bytes);
    });
  }

  @Test
  void a_hundred_small_shards_take_fewer_frames_than_one_each() {
    Map<String, ShardSource> shards = new TreeMap<>();
    for (int i = 0; i < 100; i++) {
      shards.put("f" + i, ShardSource.of(new byte[100]));
    }
    shop.await(save(store("n1")));
    shop.run(5);
    int[] frames = {0};
    shop.simulation.trace(line -> frames[0] += line.contains(" NETWORK ") ? 1 : 0);

    shop.await(store("n1").save(2, Map.of(), shards, SaveProgress.NONE));

    assertThat(frames[0]).isBetween(4, 99);
  }

  private MapArchive archiveTaking(int seconds) {
    MapArchive archive = new MapArchive();
    archive.beforeWrite = () -> shop.simulation.takeTime(Duration.ofSeconds(seconds));
    return archive;
  }

  private CheckpointStore open(String name, MapArchive archive) {
    CheckpointStore store =
        CheckpointStore.open(shop.cluster("n1"), name, CheckpointOptions.defaults(), archive);
    shop.run(10);
    return store;
  }

  private static CompletableFuture<CheckpointInfo> save(CheckpointStore store) {
    return store.save(1, Map.of(), Map.of("w", ShardSource.of(new byte[9])), SaveProgress.NONE);
  }

  private long secondsToClose() {
    long beganNanos = shop.simulation.nowNanos();
    shop.node("n1").closeGradually();
    shop.node("n1").stop();
    shop.simulation.runUntil(() -> !shop.node("n1").isRunning(), Duration.ofMinutes(5));
    return Duration.ofNanos(shop.simulation.nowNanos() - beganNanos).toSeconds();
  }

  @ParameterizedTest
  @CsvSource({"20, 19, 25", "600, 30, 40"})
  void a_closing_node_waits_for_an_upload_unless_it_stalls(int seconds, long least, long most) {
    shop.await(save(open("a", archiveTaking(seconds))));

    assertThat(secondsToClose()).isBetween(least, most);
  }

  @Test
  void saves_during_the_closing_do_not_prolong_it() {
    CheckpointStore store = open("a", archiveTaking(15));
    shop.simulation.every(Duration.ofSeconds(10), () -> save(store));
    shop.run(35);

    assertThat(secondsToClose()).isBetween(1L, 35L);
  }

  @Test
  void the_stall_limits_of_several_stores_do_not_add_up() {
    List.of("a", "b", "d").forEach(name -> shop.await(save(open(name, archiveTaking(600)))));

    assertThat(secondsToClose()).isBetween(30L, 40L);
  }

  @ParameterizedTest
  @CsvSource({"1, 1", "1000, 0"})
  void a_closing_node_repeats_a_failed_upload_a_few_times(int failures, int archived) {
    MapArchive archive = new MapArchive();
    archive.failingWrites = failures;
    shop.await(save(open("a", archive)));

    assertThat(secondsToClose()).isLessThan(40);
    assertThat(archive.list()).hasSize(archived);
  }
}
