package io.quorate.life;

import static io.quorate.life.OperatedStores.KEYS;
import static org.assertj.core.api.Assertions.assertThat;

import io.quorate.cli.SimulatedCommandLine.Result;
import io.quorate.core.NodeId;
import io.quorate.replication.checkpoint.CheckpointInfo;
import io.quorate.replication.checkpoint.CheckpointStore;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/** The behaviour of stores while a replacement is unfinished. */
@Tag("slow")
class ReplacementTest {
  @Test
  void a_second_replacement_moves_no_keys_back_to_a_leaving_node_with_a_full_disk() {
    try (OperatedStores shop = new OperatedStores(4, "sharded/s", "quorum/q")) {
      shop.fill("n1", "quorum/q", "k");
      shop.node("n2").kill();
      shop.node("n1").disk().freeBytes(6 << 20);
      List<CompletableFuture<?>> ballast = new ArrayList<>();
      for (int batch = 0; batch < 30; batch++) {
        for (int i = 0; i < 5; i++) {
          String key = "ballast".repeat(5) + batch + "-" + i;
          ballast.add(shop.store("n3", "quorum/q").put().apply(key));
        }
        shop.run(1);
      }
      shop.start("n5");
      assertThat(shop.quorate("replace n1 n5 --patience=18s --execute").text())
          .contains("sharded/s: has not finished");
      assertThat(ballast).allMatch(CompletableFuture::isDone);

      Result second = shop.replace("n2", "n6");

      assertThat(second.code()).as(second.text()).isZero();
      shop.node("n1").wipe();
      assertThat(shop.count("n6", "quorum/q", "k")).isEqualTo(KEYS);
    }
  }

  @Test
  void the_successor_of_the_only_node_fetches_a_checkpoint_before_the_handoff() {
    try (OperatedStores shop = new OperatedStores(1, "checkpoints/c")) {
      CheckpointInfo saved =
          (CheckpointInfo) shop.await(shop.store("n1", "checkpoints/c").put().apply("job"));
      shop.cluster("n1")
          .nodes()
          .follow(
              "slow",
              nodes -> nodes.size() > 1 ? new CompletableFuture<>() : CompletableFuture.allOf());
      shop.start("n2");
      CompletableFuture<Void> change =
          shop.cluster("n1")
              .nodes()
              .replace(NodeId.of("n1"), NodeId.of("n2"), Duration.ofMinutes(1));
      shop.run(10);
      CheckpointStore successor = (CheckpointStore) shop.store("n2", "checkpoints/c").component();
      assertThat(change).isNotDone();
      assertThat(shop.await(successor.list())).isEmpty();

      assertThat(shop.await(successor.fetch(saved.id()))).isEqualTo(saved);
    }
  }
}
