package io.quorate.spring;

import static io.quorate.core.codec.Codec.STRING;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.quorate.consensus.cluster.Cluster;
import io.quorate.consensus.store.ConsistentStore;
import io.quorate.consensus.topic.ReplicatedTopics;
import io.quorate.core.catalog.ComponentId;
import io.quorate.core.process.StablePorts;
import io.quorate.replication.eventual.EventualOptions;
import io.quorate.replication.eventual.EventualStore;
import io.quorate.replication.quorum.PlacementRegister;
import io.quorate.replication.quorum.QuorumOptions;
import io.quorate.replication.quorum.QuorumStore;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.function.Consumer;
import java.util.zip.ZipEntry;
import java.util.zip.ZipInputStream;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.springframework.boot.autoconfigure.AutoConfigurations;
import org.springframework.boot.test.context.runner.ApplicationContextRunner;

/**
 * Opens the directory of a node of 0.3.0. Its {@code QuorateStores} has written 20 keys to each of
 * the strong store {@code prices}, the quorum stores {@code profiles} and {@code carts}, and the
 * eventual stores {@code seen} and {@code liked}. {@code profiles} and {@code seen} have no name,
 * like the only such store of an application.
 */
class FormerStoreCheckTest {
  private static final int KEYS = 20;

  @TempDir private Path directory;
  private ApplicationContextRunner application;

  @BeforeEach
  void unpack() throws IOException {
    try (var zip =
        new ZipInputStream(getClass().getResourceAsStream("/quorate-stores-0.3.0.zip"))) {
      for (ZipEntry entry = zip.getNextEntry(); entry != null; entry = zip.getNextEntry()) {
        Path path = directory.resolve("local").resolve(entry.getName());
        Files.createDirectories(entry.isDirectory() ? path : path.getParent());
        if (!entry.isDirectory()) {
          Files.copy(zip, path);
        }
      }
    }
    application =
        new ApplicationContextRunner()
            .withConfiguration(AutoConfigurations.of(QuorateAutoConfiguration.class))
            .withPropertyValues("quorate.directory=" + directory.resolve("local"));
  }

  private void start(Consumer<Cluster> service) {
    application.run(context -> service.accept(context.getBean(Cluster.class)));
  }

  private static ConsistentStore<String, String> prices(Cluster cluster) {
    var store = ConsistentStore.open(cluster.raft(), "prices", List.of(), STRING, STRING);
    cluster.follow(store.node());
    return store;
  }

  private static QuorumStore<String, String> quorum(Cluster cluster, String name, String folder) {
    var placement =
        cluster.coordination().all().item(STRING.encode("placement/" + folder + "/cells"));
    return QuorumStore.open(
        cluster, name, STRING, STRING, QuorumOptions.in(folder), PlacementRegister.on(placement));
  }

  private static void requireWhole(Cluster cluster) {
    var prices = prices(cluster);
    var profiles = quorum(cluster, "", "profiles");
    var carts = quorum(cluster, "carts", "carts");
    var seen = EventualStore.open(cluster, "", STRING, STRING, EventualOptions.in("seen"));
    var liked = EventualStore.open(cluster, "liked", STRING, STRING);
    cluster.ready().join();
    for (int i = 0; i < KEYS; i++) {
      String key = "k" + i;
      assertThat(
              List.of(
                  prices.get(key).join().orElseThrow().value(),
                  profiles.get(key).join().value().orElseThrow(),
                  carts.get(key).join().value().orElseThrow(),
                  seen.get(key).join().value().orElseThrow(),
                  liked.get(key).join().value().orElseThrow()))
          .containsOnly("value of " + key);
    }
  }

  @Test
  void all_stores_open_whole_with_the_lines_of_the_refusals() {
    start(FormerStoreCheckTest::requireWhole);
  }

  @Test
  void a_bean_that_would_find_an_empty_strong_store_fails_the_start() {
    application.run(context ->
        assertThatThrownBy(() -> context.getBean(Cluster.class).store("prices", STRING, STRING))
            .isInstanceOf(IllegalStateException.class)
            .hasMessageContaining(
                "ConsistentStore.open(cluster.raft(), \"prices\", List.of(), keys, values)"));
  }

  @Test
  @Tag("slow")
  void refused_stores_state_their_lines_at_each_start_and_stay_whole() {
    for (int attempt = 0; attempt < 2; attempt++) {
      start(cluster -> {
        QuorumStore.open(cluster, "profiles", STRING, STRING);
        QuorumStore.open(cluster, "carts", STRING, STRING);
        EventualStore.open(cluster, "seen", STRING, STRING);
        assertThatThrownBy(cluster.ready()::join)
            .hasMessageContainingAll(
                "encode(\"placement/profiles/cells\")",
                "open(cluster, \"\", keys, values, QuorumOptions.in(\"profiles\"), Placement",
                "encode(\"placement/carts/cells\")",
                "open(cluster, \"carts\", keys, values, QuorumOptions.in(\"carts\"), Placement",
                "open(cluster, \"\", keys, values, EventualOptions.in(\"seen\"))");
      });
    }
    start(FormerStoreCheckTest::requireWhole);
  }

  @Test
  void new_stores_open_beside_the_former_ones() {
    start(cluster -> {
      var stock = cluster.store("stock", STRING, STRING);
      var towns = QuorumStore.open(cluster, "towns", STRING, STRING);
      cluster.ready().join();
      assertThat(stock.get("k1").join()).isEmpty();
      assertThat(towns.get("k1").join().value()).isEmpty();
    });
  }

  @Test
  void a_store_may_have_the_name_of_a_group_with_another_state_machine() {
    for (int starts = 0; starts < 2; starts++) {
      start(cluster -> {
        var orders = cluster.store("orders", STRING, STRING);
        var topics =
            ReplicatedTopics.open(cluster.raft(), "orders", List.of(cluster.raft().self()));
        topics.ready().join();
        cluster.ready().join();
        assertThat(orders.get("k1").join()).isEmpty();
      });
    }
  }

  @Test
  void the_name_of_a_dropped_group_is_free() {
    start(cluster -> {
      cluster.ready().join();
      cluster.drop(ComponentId.parse("group/prices"), Duration.ofMinutes(1)).join();
      assertThat(cluster.store("prices", STRING, STRING).get("k1").join()).isEmpty();
      cluster.ready().join();
    });
  }

  @Test
  @Tag("slow")
  void an_added_node_without_files_does_not_become_ready_with_an_empty_strong_store() {
    int[] ports = StablePorts.free(2);
    ApplicationContextRunner grown =
        application.withPropertyValues(
            "quorate.initial-members=local",
            "quorate.members.local=127.0.0.1:" + ports[0],
            "quorate.members.b=127.0.0.1:" + ports[1]);
    grown
        .withPropertyValues("quorate.node=b", "quorate.directory=" + directory.resolve("b"))
        .run(b -> {
          Cluster added = b.getBean(Cluster.class);
          added.store("prices", STRING, STRING);
          grown
              .withPropertyValues("quorate.node=local")
              .run(local -> {
                prices(local.getBean(Cluster.class));
                assertThatThrownBy(added.ready()::join)
                    .hasMessageContaining("cluster.follow(store.node())");
              });
        });
  }
}
