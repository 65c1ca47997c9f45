package io.quorate.examples.rights;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.quorate.consensus.coordination.Coordination;
import io.quorate.consensus.raft.Read;
import io.quorate.consensus.sharded.ShardOptions;
import io.quorate.consensus.sharded.ShardedStore;
import io.quorate.consensus.store.ConsistentStore;
import io.quorate.consensus.topic.ReplicatedTopics;
import io.quorate.core.Environment;
import io.quorate.core.NodeId;
import io.quorate.core.RefusedException;
import io.quorate.core.admin.Admin;
import io.quorate.core.admin.Report;
import io.quorate.core.codec.Codec;
import io.quorate.core.pubsub.Message;
import io.quorate.core.pubsub.MessageBus;
import io.quorate.core.pubsub.SubscribeOptions;
import io.quorate.core.pubsub.TopicKind;
import io.quorate.core.pubsub.TopicOptions;
import java.io.IOException;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.locks.LockSupport;
import java.util.function.LongFunction;
import java.util.function.Supplier;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Uses a node through the remote clients, with and without the right for each call. */
@Tag("slow")
class GrantsTest {
  private static final List<NodeId> NODES = List.of(Guarded.NODE);
  private static final Duration LONG = Duration.ofMinutes(1);

  @TempDir private Path directory;

  private static void assertRefused(CompletableFuture<?> call, String need) {
    assertThatThrownBy(call::join)
        .hasCauseInstanceOf(RefusedException.class)
        .hasMessageContaining("web has no right to " + need);
  }

  @Test
  void a_client_uses_the_stores_and_locks_that_it_is_granted_and_no_others() throws IOException {
    String rules = "members n1\nclient web read store/prices\nclient web write store/carts lock/a";
    try (Guarded node = new Guarded(directory, rules)) {
      node.cluster.ready().join();
      node.cluster.store("prices", Codec.STRING, Codec.LONG).put("mug", 5L).join();
      Coordination web = Coordination.remote(node.peer("web"), NODES);
      ConsistentStore<String, Long> prices = web.store("prices", Codec.STRING, Codec.LONG);
      web.ready().join();

      assertThat(prices.get("mug").join().orElseThrow().value()).isEqualTo(5);
      assertThat(prices.scan("", 10, Read.LINEARIZABLE).join().items()).hasSize(1);
      web.store("carts", Codec.STRING, Codec.LONG).put("ada", 1L).join();
      assertThat(web.lock("a").acquire(LONG).join()).isPresent();

      assertRefused(prices.put("mug", 0L), "write store/prices");
      assertRefused(web.store("wages", Codec.STRING, Codec.LONG).get("ada"), "read store/wages");
      assertRefused(web.lock("b").acquire(Duration.ofDays(1)), "read lock/b");
      assertRefused(web.all().scan(new byte[0], 10, Read.LINEARIZABLE), "read all");
      assertRefused(web.all().delete(Codec.STRING.encode("cluster/id")), "write nodes");
    }
  }

  @Test
  void a_client_uses_the_topics_and_shards_that_it_is_granted_and_no_others() throws IOException {
    String rules =
        "members n1\n"
            + "client web write topic/clicks store/carts\n"
            + "client web read topic/news store/stock";
    try (Guarded node = new Guarded(directory, rules)) {
      ShardOptions shards = new ShardOptions(2, 1, Optional.empty());
      node.cluster.sharded("carts", Codec.STRING, Codec.LONG, shards);
      node.cluster.sharded("stock", Codec.STRING, Codec.LONG, shards);
      node.cluster.ready().join();
      for (String topic : List.of("clicks", "news", "wages")) {
        node.cluster.topics().create(topic, TopicOptions.of(TopicKind.DURABLE)).join();
      }
      Environment peer = node.peer("web");
      MessageBus bus = ReplicatedTopics.remote(peer, "quorate-topics", NODES);
      Coordination web = Coordination.remote(peer, NODES);
      ShardedStore<String, Long> carts =
          ShardedStore.remote(peer, "carts", web.item("carts"), Codec.STRING, Codec.LONG);
      ShardedStore<String, Long> stock =
          ShardedStore.remote(peer, "stock", web.item("stock"), Codec.STRING, Codec.LONG);

      CompletableFuture<Object> delivered = new CompletableFuture<>();
      bus.subscribe("news", SubscribeOptions.defaults(), delivered::complete).join();
      node.cluster.topics().publish("news", Message.of("sale")).join();
      delivered.join();
      bus.publish("clicks", Message.of("ada")).join();
      carts.put("ada", 1L).join();
      assertThat(stock.get("mug").join()).isEmpty();

      assertRefused(bus.publish("news", Message.of("hoax")), "write topic/news");
      assertRefused(
          bus.subscribe("wages", SubscribeOptions.defaults(), message -> {}), "read topic/wages");
      assertRefused(stock.put("mug", 0L), "write store/stock");
    }
  }

  @Test
  void refused_calls_do_not_fail_the_granted_calls_that_travel_with_them() throws IOException {
    String rules = "members n1\nclient web write store/carts topic/clicks*";
    try (Guarded node = new Guarded(directory, rules)) {
      node.cluster.ready().join();
      Environment peer = node.peer("web");
      Coordination web = Coordination.remote(peer, NODES);
      ConsistentStore<Long, Long> carts = web.store("carts", Codec.LONG, Codec.LONG);
      ConsistentStore<Long, Long> wages = web.store("wages", Codec.LONG, Codec.LONG);
      MessageBus bus = ReplicatedTopics.remote(peer, "quorate-topics", NODES);
      TopicOptions durable = TopicOptions.of(TopicKind.DURABLE);

      assertAlternate(i -> carts.put(i, i), i -> wages.put(i, i), "write store/wages");
      assertAlternate(
          i -> bus.create("clicks" + i, durable),
          i -> bus.create("wages" + i, durable),
          "write topic/wages");
    }
  }

  private static void assertAlternate(
      LongFunction<CompletableFuture<?>> granted,
      LongFunction<CompletableFuture<?>> refused,
      String need) {
    List<CompletableFuture<?>> calls = new ArrayList<>();
    for (long i = 0; i < 20; i++) {
      calls.add(granted.apply(i));
      calls.add(refused.apply(i));
    }
    for (int i = 0; i < calls.size(); i += 2) {
      assertThat(calls.get(i)).succeedsWithin(LONG);
      assertRefused(calls.get(i + 1), need);
    }
  }

  @Test
  void named_operators_protect_the_list_and_change_without_a_restart() throws IOException {
    try (Guarded node = new Guarded(directory, "operators ada")) {
      node.cluster.ready().join();
      Environment peer = node.peer("web");
      Coordination web = Coordination.remote(peer, NODES);
      Report group =
          Report.of("kind", "group").with("name", node.cluster.coordination().node().group());
      Supplier<CompletableFuture<Report>> action =
          () -> Admin.of(peer).ask(Guarded.NODE, "advance", group.with("index", 1), LONG);

      web.store("prices", Codec.STRING, Codec.LONG).put("mug", 5L).join();
      assertRefused(web.all().delete(Codec.STRING.encode("nodes/list")), "write nodes");
      assertThatThrownBy(action.get()::join).hasMessageContaining("web is not an operator");

      node.change("operators ada web");
      for (int i = 0; action.get().handle((done, failure) -> failure != null).join(); i++) {
        assertThat(i).isLessThan(1_200);
        LockSupport.parkNanos(50_000_000);
      }
    }
  }

  @Test
  void a_node_that_its_rules_do_not_name_does_not_start() {
    assertThatThrownBy(() -> new Guarded(directory, "members n2").close())
        .hasMessageContaining("members must name this node, n1");
  }
}
