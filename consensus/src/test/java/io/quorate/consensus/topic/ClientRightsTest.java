package io.quorate.consensus.topic;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.quorate.consensus.coordination.Coordination;
import io.quorate.consensus.raft.Raft;
import io.quorate.consensus.store.ConsistentStore;
import io.quorate.consensus.store.StoreEvent;
import io.quorate.consensus.store.WatchOptions;
import io.quorate.core.Environment;
import io.quorate.core.NodeId;
import io.quorate.core.codec.Codec;
import io.quorate.core.pubsub.Broker;
import io.quorate.core.pubsub.BrokerHost;
import io.quorate.core.pubsub.BusOptions;
import io.quorate.core.pubsub.Delivery;
import io.quorate.core.pubsub.GroupStatus;
import io.quorate.core.pubsub.Message;
import io.quorate.core.pubsub.MessageBus;
import io.quorate.core.pubsub.Redelivery;
import io.quorate.core.pubsub.Retention;
import io.quorate.core.pubsub.StartPosition;
import io.quorate.core.pubsub.SubscribeOptions;
import io.quorate.core.pubsub.Subscriber;
import io.quorate.core.pubsub.Subscription;
import io.quorate.core.pubsub.TopicKind;
import io.quorate.core.pubsub.TopicOptions;
import io.quorate.core.pubsub.broker.protocol.BrokerCommand;
import io.quorate.core.pubsub.broker.protocol.BrokerConnection;
import io.quorate.core.pubsub.host.ClientSessionAuthorizer;
import io.quorate.core.pubsub.host.SessionNames;
import io.quorate.core.rights.AccessRules;
import io.quorate.core.rights.PeerAuthorizer;
import io.quorate.core.sim.SimNode;
import io.quorate.core.sim.Simulation;
import io.quorate.core.sim.SimulationOptions;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.stream.Stream;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/** Clients of three simulated members, whose rights are limited and change. */
class ClientRightsTest {
  private static final List<NodeId> MEMBERS = Stream.of("n1", "n2", "n3").map(NodeId::of).toList();
  private static final SubscribeOptions SHIPPING = SubscribeOptions.group("shipping");
  private static final int CAPACITY = 10;

  private final Simulation simulation =
      Simulation.of(SimulationOptions.seeded(1).withBuggify(false));
  private final List<SimNode<ReplicatedTopics>> nodes = new ArrayList<>();
  private AccessRules rules =
      AccessRules.parse("members n*\nclient web read topic/orders store/prices");
  private ConsistentStore<String, Long> prices;

  private static final class Received implements Subscriber {
    final List<Long> sequences = new ArrayList<>();
    String end = "";

    @Override
    public void onDelivery(Delivery delivery) {
      sequences.add(delivery.sequence());
    }

    @Override
    public void onClosed(String reason) {
      end = reason;
    }
  }

  @BeforeEach
  void start() {
    MEMBERS.forEach(id -> nodes.add(simulation.node(id, this::open)));
    await(
        own()
            .create(
                "orders",
                TopicOptions.of(TopicKind.DURABLE)
                    .withPartitions(1)
                    .withRetention(Retention.defaults().withMaxMessages(CAPACITY))
                    .withRedelivery(
                        Redelivery.defaults().withMaxDeliveries(1).withDeadLetterTopic("failed"))));
    pass(1);
  }

  @AfterEach
  void close() {
    simulation.close();
  }

  private ReplicatedTopics open(Environment environment) {
    PeerAuthorizer.of(environment).use(rules);
    Raft raft = Raft.open(environment);
    prices = Coordination.open(raft, MEMBERS).store("prices", Codec.STRING, Codec.LONG);
    return ReplicatedTopics.open(raft, "bus", MEMBERS);
  }

  private void grant(String lines) {
    rules = AccessRules.parse("members n*\n" + lines);
    nodes.forEach(node -> PeerAuthorizer.of(node.environment()).use(rules));
    pass(2);
  }

  private ReplicatedTopics own() {
    return nodes.get(0).service();
  }

  private MessageBus client(String name) {
    return ReplicatedTopics.remote(simulation.environment(NodeId.of(name)), "bus", MEMBERS);
  }

  private Received subscribe(MessageBus bus, SubscribeOptions options) {
    Received received = new Received();
    await(bus.subscribe("orders", options, received));
    pass(1);
    return received;
  }

  private void publish(int count) {
    for (int i = 0; i < count; i++) {
      await(own().publish("orders", Message.of("order")));
      simulation.run(Duration.ofMillis(100));
    }
    pass(1);
  }

  private <T> T await(CompletableFuture<T> future) {
    return simulation.await(future, Duration.ofMinutes(2));
  }

  private void pass(int seconds) {
    simulation.run(Duration.ofSeconds(seconds));
  }

  @Test
  void a_subscription_ends_with_its_right_and_the_clients_others_continue() {
    grant("client web consume topic/orders/shipping topic/orders/audit");
    MessageBus web = client("web");
    Received shipping = subscribe(web, SHIPPING);
    Received audit = subscribe(web, SubscribeOptions.group("audit"));
    publish(1);

    grant("client web consume topic/orders/audit");
    publish(1);

    assertThat(shipping.sequences).containsExactly(0L);
    assertThat(shipping.end).contains("web has no right to consume topic/orders/shipping");
    assertThat(audit.sequences).containsExactly(0L, 1L);
    assertThat(subscribe(own(), SHIPPING).sequences).containsExactly(1L);
  }

  @Test
  void a_subscription_at_a_single_broker_ends_with_its_right() {
    Environment host = nodes.get(0).environment();
    Broker broker = Broker.openInMemory(host, "single");
    BrokerHost.open(host, broker, "single");
    await(
        BrokerConnection.to(broker)
            .submit(new BrokerCommand.Create("orders", TopicOptions.of(TopicKind.DURABLE))));
    Environment web = simulation.environment(NodeId.of("web"));
    Broker remote = Broker.remote(web, host.self(), "single", Duration.ofSeconds(10));
    Received received = subscribe(MessageBus.open(web, remote, BusOptions.defaults()), SHIPPING);

    grant("");

    assertThat(received.end).contains("web has no right to read topic/orders");
  }

  @Test
  void workers_get_the_orders_that_a_reader_has_acknowledged_even_after_a_restart() {
    await(own().createGroup("orders", "shipping", StartPosition.EARLIEST));
    Received reader = subscribe(client("web"), SHIPPING);
    publish(2);
    nodes.forEach(node -> await(node.service().node().snapshot()));
    nodes.forEach(SimNode::kill);
    nodes.forEach(SimNode::restart);
    pass(5);

    Received worker = subscribe(own(), SHIPPING);
    publish(1);

    assertThat(reader.sequences).containsExactly(0L, 1L);
    assertThat(worker.sequences).containsExactly(0L, 1L, 2L);
  }

  @Test
  void workers_that_may_only_read_keep_working_and_keep_their_position_with_the_new_grant() {
    MessageBus web = client("web");
    Received worker = subscribe(web, SHIPPING);
    publish(2 * CAPACITY);
    await(own().createGroup("orders", "shipping", StartPosition.EARLIEST));
    publish(1);
    String line = "client web consume topic/orders/shipping";
    assertThat(suggestions()).containsOnly(line);

    grant(line);
    await(web.shutdown());
    publish(1);

    assertThat(suggestions()).isEmpty();
    assertThat(worker.sequences).hasSize(2 * CAPACITY + 1).doesNotHaveDuplicates();
    assertThat(subscribe(own(), SHIPPING).sequences).containsExactly(2L * CAPACITY + 1);
  }

  private List<String> suggestions() {
    return nodes.stream()
        .flatMap(node -> ((RaftBroker) node.service().broker()).sessions().suggestions().stream())
        .toList();
  }

  @Test
  void a_stalled_reader_blocks_no_publisher_but_a_stalled_consumer_does() {
    Received worker = subscribe(own(), SHIPPING);
    MessageBus web = client("web");
    subscribe(web, SubscribeOptions.defaults().withCredits(1).acknowledgedByHand());
    subscribe(web, SubscribeOptions.group("charts").withCredits(1).acknowledgedByHand());

    publish(2 * CAPACITY);
    assertThat(worker.sequences).hasSize(2 * CAPACITY);

    grant("client web consume topic/orders/charts");
    assertThatThrownBy(() -> publish(1)).hasMessageContaining("group charts");
  }

  @Test
  void a_reader_that_fails_creates_no_dead_letter() {
    Subscriber failing = order -> Integer.parseInt(order.message().text());
    await(client("web").subscribe("orders", SubscribeOptions.defaults(), failing));
    await(own().subscribe("orders", SHIPPING, failing));

    publish(1);

    assertThat(await(own().topics("failed")).get(0).partitions().get(0).messages()).isEqualTo(1);
  }

  @Test
  void a_session_belongs_to_its_peer_on_every_member() {
    String session = "bus-0123456789abcdef" + SessionNames.suffixOf(NodeId.of("web"));
    ClientSessionAuthorizer sessions = ((RaftBroker) own().broker()).sessions();

    assertThat(sessions.refusal(NodeId.of("shop"), session)).isPresent();
    assertThat(sessions.needsOf(NodeId.of("shop"), new BrokerCommand.CloseSession(session)))
        .isNotEmpty();
    assertThat(sessions.refusal(NodeId.of("web"), session)).isEmpty();
    // The session of a released client belongs to its first user.
    assertThat(sessions.refusal(NodeId.of("web"), "bus-0123456789abcdef")).isEmpty();
    assertThat(sessions.refusal(NodeId.of("shop"), "bus-0123456789abcdef")).isPresent();
  }

  @Test
  void a_watch_ends_with_its_right() {
    List<StoreEvent<String, Long>> events = new ArrayList<>();
    var watch =
        Coordination.remote(simulation.environment(NodeId.of("web")), MEMBERS)
            .store("prices", Codec.STRING, Codec.LONG)
            .watch(WatchOptions.all(), events::add);
    pass(2);
    await(prices.put("mug", 1L));
    pass(1);

    grant("");
    assertThat(watch.failure().getNow(null)).hasMessageContaining("no right to read store/prices");
    await(prices.put("mug", 2L));
    pass(1);

    assertThat(events).hasSize(1);
  }

  @Test
  void the_acknowledgements_of_a_reader_do_not_free_orders_that_stopped_workers_need() {
    pass(3);
    Subscription worker = await(own().subscribe("orders", SHIPPING, order -> {}));
    publish(1);
    worker.close();
    pass(1);
    nodes.forEach(node -> await(node.service().node().snapshot()));
    nodes.forEach(SimNode::kill);
    nodes.forEach(SimNode::restart);
    pass(5);
    Received reader = subscribe(client("web"), SHIPPING);
    publish(CAPACITY);

    assertThat(reader.sequences).hasSize(CAPACITY);
    assertThatThrownBy(() -> publish(1)).hasMessageContaining("group shipping");
    // Backups and alerts use this position.
    assertThat(await(own().topics("orders")).get(0).groups().get("shipping"))
        .isEqualTo(new GroupStatus(1, List.of(new GroupStatus.Position(1, CAPACITY, 0))));
    assertThat(subscribe(own(), SHIPPING).sequences).isEqualTo(reader.sequences);
  }

  @Test
  void the_first_reader_is_restricted_although_a_member_has_been_down_since_before_a_restart() {
    rules = AccessRules.parse("members n*");
    nodes.forEach(SimNode::wipe);
    pass(1);
    nodes.forEach(SimNode::restart);
    await(own().create("orders", TopicOptions.of(TopicKind.DURABLE).withPartitions(1)));
    pass(3);
    nodes.forEach(SimNode::kill);
    rules = AccessRules.parse("members n*\nclient web read topic/orders");
    nodes.subList(0, 2).forEach(SimNode::restart);
    pass(5);

    Received reader = subscribe(client("web"), SHIPPING);
    publish(2);

    assertThat(reader.sequences).containsExactly(0L, 1L);
    assertThat(subscribe(own(), SHIPPING).sequences).containsExactly(0L, 1L);
  }

  @Test
  void workers_that_become_readers_keep_freeing_their_partition() {
    grant("client web consume topic/orders/shipping");
    Received worker = subscribe(client("web"), SHIPPING);
    publish(1);
    grant("client web read topic/orders");
    publish(2 * CAPACITY);

    assertThat(worker.sequences).hasSize(2 * CAPACITY + 1);
  }

  @ParameterizedTest
  @CsvSource({"16, 0", "1, 60"})
  void a_reader_frees_no_orders_of_workers_that_have_never_received_one(int credits, int seconds) {
    pass(3);
    Subscription worker =
        await(own().subscribe("orders", SHIPPING.withCredits(credits), order -> {}));
    pass(seconds);
    worker.close();
    subscribe(client("web"), SHIPPING);
    publish(CAPACITY);

    assertThatThrownBy(() -> publish(1)).hasMessageContaining("group shipping");
    assertThat(subscribe(own(), SHIPPING).sequences).hasSize(CAPACITY).startsWith(0L);
  }

  @Test
  void workers_that_may_only_read_keep_working_in_a_group_that_a_member_has_created() {
    pass(3);
    await(own().createGroup("orders", "shipping", StartPosition.EARLIEST));
    pass(60);
    Received worker = subscribe(client("web"), SHIPPING);
    publish(2 * CAPACITY);

    assertThat(worker.sequences).hasSize(2 * CAPACITY);
  }

  @Test
  void a_reader_that_creates_a_group_does_not_choose_the_start_of_its_workers() {
    publish(2);
    subscribe(client("web"), SHIPPING.withStart(StartPosition.LATEST));

    assertThat(subscribe(own(), SHIPPING.withStart(StartPosition.EARLIEST)).sequences)
        .containsExactly(0L, 1L);
  }

  @Test
  void a_reader_that_fails_in_the_group_of_stopped_workers_creates_no_dead_letter() {
    pass(3);
    await(own().subscribe("orders", SHIPPING, order -> {})).close();
    await(
        client("web")
            .subscribe("orders", SHIPPING, order -> Integer.parseInt(order.message().text())));
    publish(1);

    assertThat(await(own().topics("failed")).get(0).partitions().get(0).messages()).isZero();
    assertThat(subscribe(own(), SHIPPING).sequences).containsExactly(0L);
  }
}
