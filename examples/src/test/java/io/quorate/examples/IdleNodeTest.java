package io.quorate.examples;

import static org.assertj.core.api.Assertions.assertThat;

import io.quorate.consensus.cluster.Cluster;
import io.quorate.consensus.cluster.ClusterOptions;
import io.quorate.consensus.coordination.Coordination;
import io.quorate.consensus.sharded.ShardOptions;
import io.quorate.core.NodeId;
import io.quorate.core.codec.Codec;
import io.quorate.core.pubsub.Message;
import io.quorate.core.pubsub.MessageBus;
import io.quorate.core.pubsub.SubscribeOptions;
import io.quorate.core.pubsub.Subscription;
import io.quorate.core.pubsub.TopicKind;
import io.quorate.core.pubsub.TopicOptions;
import io.quorate.core.sim.SimCluster;
import io.quorate.core.sim.SimNode;
import io.quorate.core.sim.Simulation;
import io.quorate.core.sim.SimulationOptions;
import io.quorate.replication.Tag;
import io.quorate.replication.eventual.EventualStore;
import io.quorate.replication.quorum.QuorumStore;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import org.junit.jupiter.api.Test;

/** Counts the disk calls of a node whose application does nothing, or only holds leases. */
class IdleNodeTest extends SimCluster<Cluster> {
  private static final Duration MINUTE = Duration.ofMinutes(1);

  private final List<NodeId> ids = ids("a", "b", "c");

  IdleNodeTest() {
    super(Simulation.of(SimulationOptions.seeded(1).withBuggify(false)), MINUTE);
    startAll(
        ids, node -> Cluster.open(node, ClusterOptions.of(node.self().value(), addresses(ids))));
    simulation.run(Duration.ofMillis(1));
    nodes.forEach(node -> await(node.service().ready()));
  }

  @Test
  void stores_of_all_kinds_leave_the_disk_alone_after_their_last_write() {
    List<CompletableFuture<?>> writes = new ArrayList<>();
    for (SimNode<Cluster> each : nodes) {
      Cluster node = each.service();
      var strong = node.store("strong", Codec.STRING, Codec.STRING);
      var sharded = node.sharded("sharded", Codec.STRING, Codec.STRING, ShardOptions.forNodes(3));
      var quorum = QuorumStore.open(node, "quorum", Codec.STRING, Codec.STRING);
      var eventual = EventualStore.open(node, "eventual", Codec.STRING, Codec.STRING);
      writes.add(
          node.ready()
              .thenCompose(ready ->
                  CompletableFuture.allOf(
                      strong.put("k", "v"),
                      sharded.put("k", "v"),
                      quorum.put("k", "v"),
                      eventual.put("k", "v"))));
    }
    writes.forEach(this::await);

    assertThat(diskCallsAtRest()).isZero();
  }

  @Test
  void a_bus_renews_its_session_only_while_it_has_a_subscription() {
    MessageBus bus = nodes.get(0).service().topics();
    await(bus.create("news", TopicOptions.of(TopicKind.DURABLE)));
    assertThat(diskCallsAtRest()).isZero();

    for (String text : List.of("first", "second")) {
      List<String> received = new ArrayList<>();
      Subscription subscription =
          await(
              bus.subscribe(
                  "news",
                  SubscribeOptions.defaults(),
                  delivery -> {
                    received.add(delivery.message().text());
                    delivery.ack();
                  }));
      assertThat(diskCallsAtRest()).isPositive();
      await(bus.publish("news", Message.of(text)));
      simulation.run(Duration.ofSeconds(1));
      assertThat(received).containsExactly(text);

      subscription.close();
      assertThat(diskCallsAtRest()).isZero();
    }
  }

  @Test
  void locks_elections_and_permits_share_the_syncs_of_their_renewals() {
    hold(0, 1);
    long few = diskCallsAtRest();
    hold(1, 30);

    assertThat(few).isPositive();
    assertThat(diskCallsAtRest()).isLessThan(2 * few);
  }

  @Test
  void a_store_that_rested_continues_above_its_tags_if_it_restarts_with_an_earlier_clock() {
    var before = nodes.stream().map(node -> eventualOf(node.service())).toList();
    simulation.run(MINUTE);
    Tag first = await(before.get(0).put("one", "v"));

    nodes.forEach(SimNode::crash);
    nodes.forEach(node -> node.clock().jumpWall(Duration.ofSeconds(-40)));
    nodes.forEach(SimNode::restart);
    simulation.run(Duration.ofSeconds(1));
    var after = nodes.stream().map(node -> eventualOf(node.service())).toList();
    await(nodes.get(0).service().ready());

    assertThat(nodes.get(0).clock().wallMillis()).isLessThan(first.millis());
    assertThat(await(after.get(0).put("other", "v"))).isGreaterThan(first);
  }

  private static EventualStore<String, String> eventualOf(Cluster node) {
    return EventualStore.open(node, "eventual", Codec.STRING, Codec.STRING);
  }

  /** Takes leases of each kind, one after the other. */
  private void hold(int from, int to) {
    Coordination coordination = nodes.get(0).service().coordination();
    for (int i = from; i < to; i++) {
      await(coordination.lock("lock-" + i).acquire(MINUTE));
      simulation.run(Duration.ofMillis(37));
      await(coordination.semaphore("permits-" + i, 2).acquire(1, MINUTE));
      simulation.run(Duration.ofMillis(37));
      await(coordination.election("election-" + i, Duration.ofSeconds(5)).ready());
      simulation.run(Duration.ofMillis(37));
    }
  }

  /** Returns the calls to the first node's disk in the second of two minutes. */
  private long diskCallsAtRest() {
    simulation.run(MINUTE);
    long before = nodes.get(0).disk().callCount();
    simulation.run(MINUTE);
    return nodes.get(0).disk().callCount() - before;
  }
}
