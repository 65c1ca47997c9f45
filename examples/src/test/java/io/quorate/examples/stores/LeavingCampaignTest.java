package io.quorate.examples.stores;

import static org.assertj.core.api.Assertions.assertThat;

import io.quorate.consensus.cluster.Cluster;
import io.quorate.core.codec.Codec;
import io.quorate.core.scale.Scale;
import io.quorate.replication.eventual.EventualOptions;
import io.quorate.replication.eventual.EventualStore;
import io.quorate.replication.quorum.Consistency;
import io.quorate.replication.quorum.KeyValue;
import io.quorate.replication.quorum.QuorumOptions;
import io.quorate.replication.quorum.QuorumStore;
import io.quorate.replication.quorum.WriteOptions;
import java.time.Duration;
import java.util.List;
import java.util.Random;
import java.util.Set;
import java.util.TreeSet;
import java.util.concurrent.CompletableFuture;
import java.util.function.BooleanSupplier;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/** Nodes come and go while every node writes at the weakest level. */
@Tag("campaign")
class LeavingCampaignTest {
  /** Without hints and background repair, only the hand-over saves the writes of a leaving node. */
  private static List<KeyValue<String, String>> stores(Cluster cluster) {
    QuorumOptions quorum =
        QuorumOptions.in("features")
            .withRepairInterval(Duration.ofDays(1))
            .withLimits(new QuorumOptions.Limits(10_000, 1 << 20, 0));
    EventualOptions eventual = EventualOptions.in("clicks").withRepairInterval(Duration.ofDays(1));
    return List.of(
        QuorumStore.open(cluster, "features", Codec.STRING, Codec.STRING, quorum),
        EventualStore.open(cluster, "clicks", Codec.STRING, Codec.STRING, eventual));
  }

  @Test
  void no_acknowledged_write_is_lost_with_a_node_that_was_removed() {
    Scale.forEachSeed(
        1,
        10,
        seed -> {
          try (var fleet = new Fleet<>(seed, "a b c d", LeavingCampaignTest::stores).ready()) {
            run(fleet, new Random(seed), "seed " + seed);
          }
        });
  }

  private static void run(Fleet<List<KeyValue<String, String>>> fleet, Random random, String seed) {
    List<Set<String>> acknowledged = List.of(new TreeSet<>(), new TreeSet<>());
    for (int change = 0; change < 3; change++) {
      String leaving = fleet.running().get(random.nextInt(4));
      fleet.cutOff(leaving);
      long healsNanos = fleet.sim.nowNanos() + random.nextInt(15_000) * 1_000_000L;
      write(fleet, random, acknowledged, () -> fleet.sim.nowNanos() > healsNanos);
      fleet.sim.network().heal();
      write(fleet, random, acknowledged, fleet.add("n" + change)::isDone);
      CompletableFuture<Void> removed = fleet.remove(leaving);
      write(fleet, random, acknowledged, removed::isDone);
      fleet.await(removed);
      fleet.node(leaving).wipe();
    }
    fleet.run(5);
    for (String node : fleet.running()) {
      fleet.await(((QuorumStore<?, ?>) fleet.on(node).get(0)).repair());
      fleet.await(((EventualStore<?, ?>) fleet.on(node).get(1)).repair());
    }
    for (int kind = 0; kind < 2; kind++) {
      Set<String> found = new TreeSet<>();
      fleet.await(fleet.on("n2").get(kind).forEach((key, value) -> found.add(key)));
      assertThat(found).as(seed).containsAll(acknowledged.get(kind)).isNotEmpty();
    }
  }

  private static void write(
      Fleet<List<KeyValue<String, String>>> fleet,
      Random random,
      List<Set<String>> acknowledged,
      BooleanSupplier isOver) {
    while (!isOver.getAsBoolean()) {
      for (String node : fleet.running()) {
        int kind = random.nextInt(2);
        String key = node + "-" + fleet.sim.nowNanos();
        fleet
            .on(node)
            .get(kind)
            .put(key, "v", WriteOptions.at(Consistency.ONE))
            .thenRun(() -> acknowledged.get(kind).add(key));
      }
      fleet.sim.run(Duration.ofMillis(50));
    }
  }
}
