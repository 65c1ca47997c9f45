package io.quorate.replication.eventual;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.quorate.core.RefusedException;
import io.quorate.core.codec.ByteReader;
import io.quorate.core.codec.ByteWriter;
import io.quorate.core.codec.Codec;
import io.quorate.replication.crdt.GCounter;
import io.quorate.replication.crdt.MvRegister;
import io.quorate.replication.quorum.Consistency;
import io.quorate.replication.quorum.WriteOptions;
import java.io.ByteArrayInputStream;
import java.io.ByteArrayOutputStream;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;
import java.util.concurrent.CompletableFuture;
import org.junit.jupiter.api.Test;

/** A failure of users' codecs, changes or merge functions affects only one key. */
class OneBadItemTest {
  /** A codec for texts that rejects unknown ones. */
  private static Codec<String> plans(Set<String> known) {
    return new Codec<>() {
      @Override
      public void write(ByteWriter out, String plan) {
        Codec.STRING.write(out, plan);
      }

      @Override
      public String read(ByteReader in) {
        String plan = Codec.STRING.read(in);
        if (!known.contains(plan)) {
          throw in.malformed("unknown plan " + plan);
        }
        return plan;
      }
    };
  }

  private static EventualCluster<MergingStore<String, String>> plansOfTwoReleases(long seed) {
    return new EventualCluster<>(
        seed,
        (environment, members) ->
            MergingStore.open(
                environment,
                members,
                Codec.STRING,
                plans(
                    environment.self().value().equals("n1")
                        ? Set.of("FREE", "PAID", "VIP")
                        : Set.of("FREE", "PAID")),
                "FREE",
                (x, y) -> x.compareTo(y) > 0 ? x : y,
                EventualCluster.OPTIONS));
  }

  @Test
  void a_value_that_one_node_cannot_read_stays_out_and_all_others_arrive() {
    try (var cluster = plansOfTwoReleases(1)) {
      cluster.ids.forEach(cluster.simulation.network()::isolate);
      for (int i = 0; i < 200; i++) {
        cluster.await(cluster.store(0).update("user" + i, (old, actor) -> "PAID"));
      }
      cluster.await(cluster.store(1).update("boss", (old, actor) -> "PAID"));
      cluster.await(cluster.store(0).update("boss", (old, actor) -> "VIP"));
      cluster.simulation.network().heal();
      cluster.simulation.run(Duration.ofSeconds(20));

      for (int i = 0; i < 200; i++) {
        assertThat(cluster.await(cluster.store(1).get("user" + i))).isEqualTo("PAID");
      }
      assertThat(cluster.await(cluster.store(1).get("boss"))).isEqualTo("PAID");
      assertThat(cluster.await(cluster.store(0).get("boss"))).isEqualTo("VIP");
      cluster.await(cluster.store(1).repair());
    }
  }

  @Test
  void a_merge_function_that_throws_an_error_or_gives_null_stops_no_other_key() {
    for (int kind = 0; kind < 2; kind++) {
      boolean givesNull = kind == 1;
      try (var cluster =
          new EventualCluster<MergingStore<String, String>>(
              2 + kind,
              (environment, members) ->
                  MergingStore.open(
                      environment,
                      members,
                      Codec.STRING,
                      Codec.STRING,
                      "",
                      (x, y) -> {
                        if (!x.contains("bad") && !y.contains("bad")) {
                          return x.compareTo(y) > 0 ? x : y;
                        }
                        if (givesNull) {
                          return null;
                        }
                        throw new StackOverflowError("of the user");
                      },
                      EventualCluster.OPTIONS))) {
        cluster.ids.forEach(cluster.simulation.network()::isolate);
        for (int node = 0; node < 3; node++) {
          int its = node;
          cluster.await(cluster.store(node).update("k", (old, actor) -> "bad" + its));
          cluster.await(cluster.store(node).update("good", (old, actor) -> "v" + its));
        }
        cluster.simulation.network().heal();
        cluster.simulation.run(Duration.ofSeconds(10));

        for (int node = 0; node < 3; node++) {
          assertThat(cluster.await(cluster.store(node).get("good"))).isEqualTo("v2");
        }
      }
    }
  }

  /** The value of each writer fits into a message, but all of them together do not. */
  @Test
  void a_value_that_has_grown_above_a_message_stays_out_and_all_others_arrive() {
    try (var cluster =
        new EventualCluster<MergingStore<String, MvRegister<byte[]>>>(
            4,
            5,
            5,
            (environment, members) ->
                MergingStore.open(
                    environment,
                    members,
                    Codec.STRING,
                    MvRegister.codec(Codec.BYTES),
                    MvRegister.<byte[]>empty(),
                    MvRegister::merge,
                    EventualCluster.OPTIONS))) {
      List<CompletableFuture<?>> writes = new ArrayList<>();
      for (int node = 0; node < 5; node++) {
        cluster.store(node);
      }
      for (int node = 0; node < 5; node++) {
        writes.add(
            cluster.store(node).update("cart", (old, actor) -> old.set(actor, new byte[900_000])));
      }
      writes.forEach(cluster::await);
      cluster.simulation.run(Duration.ofSeconds(3));
      cluster.nodes.get(0).kill();
      for (int i = 0; i < 200; i++) {
        cluster.await(
            cluster.store(1).update("user" + i, (old, actor) -> old.set(actor, new byte[1])));
      }
      cluster.nodes.get(0).restart();
      cluster.simulation.run(Duration.ofSeconds(10));

      for (int i = 0; i < 200; i++) {
        assertThat(cluster.await(cluster.store(0).get("user" + i)).siblings()).hasSize(1);
      }
    }
  }

  @Test
  void a_change_that_throws_changes_nothing_and_those_behind_it_have_their_turn() {
    try (var cluster =
        new EventualCluster<MergingStore<String, GCounter>>(
            5,
            (environment, members) ->
                MergingStore.open(
                    environment,
                    members,
                    Codec.STRING,
                    GCounter.CODEC,
                    GCounter.ZERO,
                    GCounter::merge,
                    EventualCluster.OPTIONS))) {
      var store = cluster.store(0);
      List<CompletableFuture<GCounter>> changes = new ArrayList<>();
      for (int i = 0; i < 50; i++) {
        boolean bad = i % 5 == 0;
        changes.add(
            store.update(
                "k",
                (count, actor) -> {
                  if (bad) {
                    throw new AssertionError("no");
                  }
                  return count.add(actor, 1);
                }));
      }
      cluster.simulation.run(Duration.ofSeconds(5));

      assertThat(changes.stream().filter(CompletableFuture::isCompletedExceptionally)).hasSize(10);
      assertThat(cluster.await(store.get("k")).value()).isEqualTo(40);
    }
  }

  @Test
  void an_unreadable_value_fails_its_reader_with_the_reason() {
    try (var cluster =
        new EventualCluster<EventualStore<String, String>>(
            6,
            (environment, members) ->
                EventualStore.open(
                    environment,
                    members,
                    Codec.STRING,
                    plans(Set.of("FREE")),
                    EventualCluster.OPTIONS))) {
      cluster.await(cluster.store(0).put("boss", "VIP"));

      assertThatThrownBy(() -> cluster.await(cluster.store(0).get("boss")))
          .hasCauseInstanceOf(RefusedException.class)
          .hasMessageContaining("boss")
          .hasMessageContaining("unknown plan VIP");
    }
  }

  @Test
  void a_restore_ends_once_the_reachable_members_have_the_keys() {
    try (var cluster = EventualCluster.ofTexts(7, 3, 3)) {
      cluster.await(cluster.store(0).put("key", "x".repeat(200_000)));
      ByteArrayOutputStream backup = new ByteArrayOutputStream();
      cluster.await(cluster.store(0).backup(backup));
      cluster.await(cluster.store(0).delete("key"));
      cluster.simulation.run(Duration.ofSeconds(10));
      cluster.nodes.get(2).kill();
      cluster.simulation.network().bandwidth(10_000_000);

      cluster.await(cluster.store(0).restore(new ByteArrayInputStream(backup.toByteArray())));

      assertThat(cluster.await(cluster.store(1).get("key")).value()).isPresent();
    }
  }

  @Test
  void keys_are_counted_and_visited_expire_and_come_back_from_a_backup() {
    try (var cluster = EventualCluster.ofTexts(7, 3, 3)) {
      for (int i = 0; i < 1_200; i++) {
        cluster.await(cluster.store(0).put("k" + i, "v" + i));
      }
      cluster.await(
          cluster
              .store(0)
              .put(
                  "mortal",
                  "v",
                  WriteOptions.at(Consistency.ONE).withTimeToLive(Duration.ofSeconds(5))));
      assertThat(cluster.await(cluster.store(0).get("mortal")).timeToLive()).isPresent();
      cluster.simulation.run(Duration.ofSeconds(10));

      Map<String, String> found = new TreeMap<>();
      cluster.await(
          cluster.store(2).forEach((key, its) -> found.put(key, its.value().orElseThrow())));
      ByteArrayOutputStream backup = new ByteArrayOutputStream();
      cluster.await(cluster.store(1).backup(backup));
      cluster.await(cluster.store(1).delete("k5"));
      cluster.await(cluster.store(1).restore(new ByteArrayInputStream(backup.toByteArray())));

      assertThat(found).hasSize(1_200).containsEntry("k7", "v7");
      assertThat(cluster.await(cluster.store(1).count())).isEqualTo(1_200);
      assertThat(cluster.await(cluster.store(1).get("k5")).value()).contains("v5");
    }
  }
}
