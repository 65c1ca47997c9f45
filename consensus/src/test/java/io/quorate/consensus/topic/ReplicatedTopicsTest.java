package io.quorate.consensus.topic;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatIllegalArgumentException;

import io.quorate.consensus.cluster.ClusterOptions;
import io.quorate.consensus.cluster.assembly.ClusterAssembler;
import io.quorate.consensus.coordination.Coordination;
import io.quorate.consensus.raft.Raft;
import io.quorate.consensus.raft.RaftOptions;
import io.quorate.consensus.raft.Role;
import io.quorate.core.Environment;
import io.quorate.core.NodeId;
import io.quorate.core.RefusedException;
import io.quorate.core.pubsub.Broker;
import io.quorate.core.pubsub.BrokerHost;
import io.quorate.core.pubsub.BusOptions;
import io.quorate.core.pubsub.Delivery;
import io.quorate.core.pubsub.Inbox;
import io.quorate.core.pubsub.Message;
import io.quorate.core.pubsub.MessageBus;
import io.quorate.core.pubsub.Overflow;
import io.quorate.core.pubsub.Receipt;
import io.quorate.core.pubsub.Retention;
import io.quorate.core.pubsub.StartPosition;
import io.quorate.core.pubsub.SubscribeOptions;
import io.quorate.core.pubsub.TopicKind;
import io.quorate.core.pubsub.TopicOptions;
import io.quorate.core.sim.NetworkOptions;
import io.quorate.core.sim.SimNode;
import io.quorate.core.sim.Simulation;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.function.Supplier;
import java.util.stream.IntStream;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** Tests specific to topics on Raft: failover, snapshots, leaving, nodes outside the group. */
class ReplicatedTopicsTest {
  private static final Duration LIMIT = Duration.ofSeconds(60);

  private record Service(Raft raft, ReplicatedTopics topics) {}

  private final Simulation simulation = Simulation.seeded(11);
  private final List<NodeId> ids =
      IntStream.range(0, 3).mapToObj(i -> NodeId.of("n" + i)).toList();
  private final List<SimNode<Service>> nodes = new ArrayList<>();

  private void start(RaftOptions options) {
    ids.forEach(id -> nodes.add(simulation.node(id, env -> open(env, options))));
  }

  private Service open(Environment environment, RaftOptions options) {
    connect(environment);
    Raft raft = Raft.open(environment, options);
    return new Service(raft, ReplicatedTopics.open(raft, "topics", ids));
  }

  private void connect(Environment environment) {
    ids.stream()
        .filter(peer -> !peer.equals(environment.self()))
        .forEach(peer -> environment.transport().setPeer(peer, SimNode.addressOf(peer)));
  }

  @AfterEach
  void end() {
    simulation.close();
  }

  private ReplicatedTopics topics(int node) {
    return nodes.get(node).service().topics();
  }

  private int leader() {
    simulation.runUntil(
        () ->
            IntStream.range(0, 3)
                .anyMatch(i -> topics(i).node().status().role() == Role.LEADER),
        LIMIT);
    return IntStream.range(0, 3)
        .filter(i -> topics(i).node().status().role() == Role.LEADER)
        .findFirst()
        .orElseThrow();
  }

  private <T> T await(CompletableFuture<T> future) {
    return simulation.await(future, LIMIT);
  }

  private void publish(MessageBus bus, int from, int to) {
    List<CompletableFuture<Receipt>> receipts = new ArrayList<>();
    for (int i = from; i < to; i++) {
      receipts.add(bus.publish("t", Message.of("" + i).withKey("key")));
    }
    receipts.forEach(this::await);
  }

  @ParameterizedTest
  @ValueSource(ints = {400 << 10, 1_088 << 10})
  void the_largest_batches_fit_a_log_entry_whatever_their_text(int maxCommandBytes) {
    start(RaftOptions.defaults().withMaxCommandBytes(maxCommandBytes));
    ReplicatedTopics topics = nodes.get(0).service().topics();
    simulation.await(topics.create("t", TopicOptions.of(TopicKind.DURABLE)), LIMIT);
    List<CompletableFuture<?>> receipts = new ArrayList<>();
    for (int i = 0; i < 2_500; i++) {
      Message message = Message.of(new byte[10]).withKey("\u20ac".repeat(320));
      receipts.add(topics.publish("t", message.withProducer("p".repeat(64), Long.MAX_VALUE - i)));
    }

    receipts.forEach(receipt -> simulation.await(receipt, LIMIT));
  }

  private static List<String> numbers(int from, int to) {
    return IntStream.range(from, to).mapToObj(String::valueOf).toList();
  }

  @Test
  void a_replica_that_starts_late_learns_the_newest_model() {
    List<ModelUpdatesExample> examples = new ArrayList<>();
    for (NodeId id : ids.subList(0, 2)) {
      examples.add(example(id));
    }
    simulation.run(Duration.ofSeconds(2));
    await(examples.get(0).announce("ranker", "v123"));
    await(examples.get(0).announce("ranker", "v124"));
    simulation.run(Duration.ofSeconds(60));
    List<String> loaded = new ArrayList<>();

    ModelUpdatesExample late = example(ids.get(2));
    simulation.run(Duration.ofSeconds(2));
    late.follow((model, version) -> loaded.add(model + " " + version));
    simulation.run(Duration.ofSeconds(2));

    assertThat(loaded).containsExactly("ranker v124");
  }

  @Test
  void the_example_works_on_a_node_that_starts_long_before_the_others() {
    List<String> loaded = new ArrayList<>();
    CompletableFuture<?> following =
        example(ids.get(0)).follow((model, version) -> loaded.add(model + " " + version));
    simulation.run(Duration.ofSeconds(30));

    await(example(ids.get(1)).announce("ranker", "v2"));
    await(following);
    simulation.run(Duration.ofSeconds(2));

    assertThat(loaded).containsExactly("ranker v2");
  }

  private ModelUpdatesExample example(NodeId id) {
    SimNode<ModelUpdatesExample> node =
        simulation.node(
            id,
            environment -> {
              connect(environment);
              Raft raft = Raft.open(environment);
              Coordination coordination = Coordination.open(raft, List.of());
              ClusterOptions options = ClusterOptions.of(raft, ids).withMajorityBootstrap(List.of());
                return new ModelUpdatesExample(ClusterAssembler.open(raft, coordination, options));
            });
    return node.service();
  }

  @Test
  void the_readme_shows_the_example_that_is_tested() throws IOException {
    String source =
        Files.readString(
            Path.of("src/test/java/io/quorate/consensus/topic/ModelUpdatesExample.java"));
    String shown = source.substring(source.indexOf("final class")).strip();

    assertThat(Files.readString(Path.of("../examples/manual/build/topics.md"))).contains(shown);
  }

  @Tag("slow")
  @Test
  void a_message_for_later_survives_a_night_without_power_and_comes_in_the_morning() {
    start(RaftOptions.defaults());
    leader();
    await(topics(0).create("t", TopicOptions.of(TopicKind.DURABLE)));
    Instant now = Instant.ofEpochMilli(nodes.get(0).environment().clock().wallMillis());
    Message late = Message.of("late").withDeliverAt(now.plus(Duration.ofHours(2)));
    await(topics(0).publish("t", late));
    await(topics(1).publish("t", Message.of("night").withDeliverAt(now.plusSeconds(3_000))));

    nodes.forEach(SimNode::crash);
    simulation.run(Duration.ofHours(1));
    nodes.forEach(SimNode::restart);
    Inbox inbox = new Inbox();
    await(topics(2).subscribe("t", SubscribeOptions.group("g"), inbox));
    simulation.run(Duration.ofSeconds(3));

    assertThat(inbox.texts()).containsExactly("night");
    simulation.run(Duration.ofSeconds(3_570));
    assertThat(inbox.texts()).containsExactly("night");
    simulation.run(Duration.ofSeconds(30));
    assertThat(inbox.texts()).containsExactly("night", "late");
  }

  @Test
  void deliveries_have_the_wall_time_at_which_their_message_was_stored() {
    start(RaftOptions.defaults());
    leader();
    await(topics(0).create("t", TopicOptions.of(TopicKind.DURABLE)));
    simulation.run(Duration.ofMinutes(1));
    long before = nodes.get(1).environment().clock().wallMillis();
    publish(topics(0), 0, 1);
    long after = nodes.get(1).environment().clock().wallMillis();
    simulation.run(Duration.ofMinutes(1));
    Inbox inbox = new Inbox();

    SubscribeOptions all = SubscribeOptions.defaults().withStart(StartPosition.EARLIEST);
    await(topics(1).subscribe("t", all, inbox));

    simulation.runUntil(() -> !inbox.deliveries.isEmpty(), LIMIT);
    assertThat(inbox.deliveries.get(0).timestampMillis())
        .isBetween(before - 1_000, after + 1_000);
  }

  @Test
  void a_subscriber_does_not_notice_that_the_leader_was_killed() {
    start(RaftOptions.defaults());
    int leader = leader();
    int other = (leader + 1) % 3;
    await(topics(other).create("t", TopicOptions.of(TopicKind.DURABLE)));
    Inbox inbox = new Inbox();
    await(topics(other).subscribe("t", SubscribeOptions.defaults(), inbox));
    publish(topics(other), 0, 50);
    nodes.get(leader).crash();
    publish(topics(other), 50, 100);

    simulation.runUntil(() -> inbox.deliveries.size() >= 100, LIMIT);
    assertThat(inbox.texts()).isEqualTo(numbers(0, 100));
    assertThat(inbox.closed).isEmpty();
    assertThat(inbox.gaps).isEmpty();
  }

  @Test
  void a_subscriber_beside_a_replica_that_was_given_a_snapshot_goes_on_and_misses_nothing() {
    start(RaftOptions.defaults().withSnapshotLogBytes(4_000));
    int behind = (leader() + 1) % 3;
    await(topics(behind).create("t", TopicOptions.of(TopicKind.DURABLE)));
    Inbox inbox = new Inbox();
    await(topics(behind).subscribe("t", SubscribeOptions.defaults(), inbox));
    simulation.network().isolate(ids.get(behind));
    simulation.run(Duration.ofSeconds(2));
    MessageBus there = topics((behind + 1) % 3);
    for (int i = 0; i < 500; i += 50) {
      publish(there, i, i + 50);
      simulation.run(Duration.ofMillis(500));
    }
    simulation.network().heal();

    simulation.runUntil(
        () -> inbox.texts().stream().distinct().count() >= 500, LIMIT);
    assertThat(inbox.texts().stream().distinct()).isEqualTo(numbers(0, 500));
  }

  @Test
  void a_node_that_leaves_in_order_hands_its_partitions_over_at_once() {
    start(RaftOptions.defaults());
    int leaving = (leader() + 1) % 3;
    int staying = (leaving + 1) % 3;
    await(topics(staying).create("t", TopicOptions.of(TopicKind.DURABLE).withPartitions(1)));
    Inbox first = new Inbox();
    Inbox second = new Inbox();
    await(topics(leaving).subscribe("t", SubscribeOptions.group("g"), first));
    await(topics(staying).subscribe("t", SubscribeOptions.group("g"), second));
    publish(topics(staying), 0, 5);
    simulation.runUntil(() -> first.deliveries.size() >= 5, LIMIT);
    simulation.run(Duration.ofSeconds(1));

    topics(leaving).close();
    simulation.run(Duration.ofSeconds(1));
    publish(topics(staying), 5, 10);
    simulation.run(Duration.ofSeconds(1));

    assertThat(second.texts()).isEqualTo(numbers(5, 10));
    CompletableFuture<Receipt> late = topics(leaving).publish("t", Message.of("late"));
    simulation.run(Duration.ofSeconds(1));
    assertThat(late).isCompletedExceptionally();
    assertThat(topics(leaving).node().failure()).isPresent();
  }

  @Test
  void a_node_without_a_majority_refuses_or_does_not_know_within_the_time_limit() {
    start(RaftOptions.defaults());
    int leader = leader();
    await(topics(leader).create("t", TopicOptions.of(TopicKind.DURABLE)));
    simulation.network().isolate(ids.get(leader));

    CompletableFuture<Receipt> future = topics(leader).publish("t", Message.of("x"));
    simulation.run(Duration.ofSeconds(21));

    assertThat(future).isCompletedExceptionally();
  }

  @Test
  void a_message_larger_than_a_log_entry_is_refused_and_names_its_size() {
    start(RaftOptions.defaults());
    leader();
    await(topics(0).create("t", TopicOptions.of(TopicKind.DURABLE)));

    assertThat(failureOf(topics(0).publish("t", Message.of(new byte[2 << 20]))))
        .isInstanceOf(RefusedException.class)
        .hasMessageContaining("2097");
  }

  @Test
  void a_topic_for_messages_that_no_log_entry_holds_is_not_created_and_the_limit_is_named() {
    start(RaftOptions.defaults());
    leader();
    TopicOptions fits = TopicOptions.of(TopicKind.DURABLE);
    TopicOptions large = fits.withMaxMessageBytes(8 << 20);
    await(topics(0).create("t", fits));

    assertThat(failureOf(topics(0).create("pictures", large)))
        .isInstanceOf(RefusedException.class)
        .hasMessageContaining("pictures")
        .hasMessageContaining("8388608 bytes: the group takes at most 1097216");
    assertThat(failureOf(topics(1).change("t", large))).isInstanceOf(RefusedException.class);
    assertThat(await(topics(2).topics("**"))).hasSize(1);
  }

  private Throwable failureOf(CompletableFuture<?> future) {
    simulation.runUntil(future::isDone, LIMIT);
    return future.handle((done, failure) -> failure).join();
  }

  @Test
  void a_node_outside_the_group_uses_a_member_s_broker() {
    start(RaftOptions.defaults());
    leader();
    BrokerHost.open(nodes.get(0).environment(), topics(0).broker(), "updates");
    SimNode<MessageBus> client =
        simulation.node(
            NodeId.of("client"),
            environment -> {
              connect(environment);
              Broker broker = Broker.remote(environment, ids.get(0), "updates", LIMIT);
              return MessageBus.open(environment, broker, BusOptions.defaults());
            });
    await(client.service().create("t", TopicOptions.of(TopicKind.DURABLE)));
    Inbox inbox = new Inbox();
    await(topics(2).subscribe("t", SubscribeOptions.defaults(), inbox));

    publish(client.service(), 0, 10);

    simulation.runUntil(() -> inbox.deliveries.size() >= 10, LIMIT);
    assertThat(inbox.texts()).isEqualTo(numbers(0, 10));
  }

  @Test
  void a_subscriber_that_settles_nothing_holds_up_nobody_and_is_told_what_it_missed() {
    start(RaftOptions.defaults().withSnapshotLogBytes(64 << 10));
    leader();
    await(
        topics(0)
            .create(
                "t",
                TopicOptions.of(TopicKind.DURABLE)
                    .withPartitions(1)
                    .withOverflow(Overflow.DROP_OLDEST)
                    .withRetention(Retention.defaults().withMaxMessages(100))));
    Inbox stuck = new Inbox();
    Inbox quick = new Inbox();
    SubscribeOptions early = SubscribeOptions.defaults().withStart(StartPosition.EARLIEST);
    await(topics(1).subscribe("t", early.withCredits(4).acknowledgedByHand(), stuck));
    await(topics(2).subscribe("t", early, quick));

    for (int i = 0; i < 2_000; i += 50) {
      publish(topics(0), i, i + 50);
    }

    simulation.runUntil(() -> quick.deliveries.size() >= 2_000, LIMIT);
    assertThat(quick.texts()).isEqualTo(numbers(0, 2_000));
    assertThat(stuck.deliveries).hasSize(4);
    stuck.deliveries.forEach(delivery -> delivery.ack());
    simulation.runUntil(() -> !stuck.gaps.isEmpty(), LIMIT);
    assertThat(stuck.gaps.get(0).fromSequence()).isEqualTo(4);
    assertThat(stuck.gaps.get(0).toSequence()).isEqualTo(1_900);
  }

  @Test
  void a_message_for_later_follows_the_clocks_when_they_are_set() {
    start(RaftOptions.defaults());
    await(topics(0).create("t", TopicOptions.of(TopicKind.DURABLE)));
    List<Delivery> received = new ArrayList<>();
    await(topics(1).subscribe("t", SubscribeOptions.group("g"), received::add));
    Instant soon = Instant.ofEpochMilli(nodes.get(0).clock().wallMillis()).plusSeconds(20);
    await(topics(0).publish("t", Message.of("later").withDeliverAt(soon)));
    simulation.run(Duration.ofSeconds(2));

    nodes.forEach(node -> node.clock().jumpWall(Duration.ofMinutes(-10)));
    simulation.run(Duration.ofSeconds(30));
    assertThat(received).isEmpty();

    nodes.forEach(node -> node.clock().jumpWall(Duration.ofMinutes(10)));
    simulation.runUntil(() -> !received.isEmpty(), Duration.ofSeconds(1));
  }

  @Test
  void a_leader_that_is_cut_off_does_not_release_messages_by_its_own_wrong_clock() {
    start(RaftOptions.defaults());
    await(topics(0).create("t", TopicOptions.of(TopicKind.DURABLE)));
    Inbox inbox = new Inbox();
    await(topics(0).subscribe("t", SubscribeOptions.group("g"), inbox));
    Instant later = Instant.ofEpochMilli(nodes.get(0).clock().wallMillis()).plusSeconds(600);
    await(topics(0).publish("t", Message.of("later").withDeliverAt(later)));
    simulation.run(Duration.ofSeconds(2));

    SimNode<Service> wrong = nodes.get(leader());
    wrong.clock().jumpWall(Duration.ofHours(1));
    simulation.network().isolate(wrong.id());
    simulation.run(Duration.ofSeconds(3));
    simulation.network().heal();
    simulation.run(Duration.ofSeconds(20));
    assertThat(inbox.texts()).isEmpty();

    simulation.runUntil(() -> !inbox.texts().isEmpty(), Duration.ofMinutes(10));
  }

  @Test
  void a_clock_that_is_behind_delays_messages_only_while_a_member_is_down() {
    start(RaftOptions.defaults());
    await(topics(0).create("t", TopicOptions.of(TopicKind.DURABLE)));
    int former = leader();
    int other = (former + 1) % 3;
    List<Delivery> received = new ArrayList<>();
    await(topics(other).subscribe("t", SubscribeOptions.group("g"), received::add));
    Instant soon = Instant.ofEpochMilli(nodes.get(other).clock().wallMillis()).plusSeconds(20);
    await(topics(other).publish("t", Message.of("later").withDeliverAt(soon)));
    nodes.get((former + 2) % 3).clock().jumpWall(Duration.ofHours(-1));

    nodes.get(former).crash();
    simulation.run(Duration.ofSeconds(10));
    nodes.get(former).restart();

    simulation.runUntil(() -> !received.isEmpty(), Duration.ofSeconds(15));
  }

  @ParameterizedTest
  @ValueSource(booleans = {false, true})
  void a_replay_counts_the_time_during_which_the_cluster_was_down(boolean snapshots) {
    start(RaftOptions.defaults());
    await(topics(0).create("t", TopicOptions.of(TopicKind.DURABLE)));
    publish(topics(0), 0, 1);
    simulation.run(Duration.ofMinutes(2));
    publish(topics(0), 1, 2);
    long evening = nodes.get(0).clock().wallMillis();
    simulation.run(Duration.ofSeconds(1));
    for (int i = 0; snapshots && i < 3; i++) {
      await(topics(i).node().snapshot());
    }
    nodes.forEach(SimNode::crash);
    simulation.run(Duration.ofHours(8));
    nodes.forEach(SimNode::restart);
    // A message in the leader's first millisecond would have the time of the last one before.
    await(topics(0).ready());
    publish(topics(0), 2, 3);
    MessageBus outside = outside(ReplicatedTopics.busDefaults());

    int groups = 0;
    for (MessageBus bus : List.of(topics(1), outside)) {
      StartPosition hour = new StartPosition.Since(Duration.ofHours(1));
      StartPosition night = new StartPosition.Since(Duration.ofHours(8).plusMinutes(1));
      String group = "g" + groups++;
      await(bus.createGroup("t", group, night));
      Inbox morning = new Inbox();
      Inbox member = new Inbox();
      await(bus.subscribe("t", SubscribeOptions.defaults().withStart(hour), morning));
      await(bus.subscribe("t", SubscribeOptions.group(group), member));
      simulation.run(Duration.ofSeconds(1));

      assertThat(morning.texts()).containsExactly("2");
      assertThat(member.texts()).containsExactly("1", "2");
      assertThat(member.deliveries.get(0).timestampMillis())
          .isBetween(evening - 1_000, evening + 1_000);
    }
  }

  @Test
  void a_silent_member_delays_no_message_for_later() {
    start(RaftOptions.defaults());
    await(topics(0).create("t", TopicOptions.of(TopicKind.DURABLE)));
    int former = leader();
    int other = (former + 1) % 3;
    Inbox inbox = new Inbox();
    await(topics(other).subscribe("t", SubscribeOptions.group("g"), inbox));
    Instant soon = Instant.ofEpochMilli(nodes.get(other).clock().wallMillis()).plusSeconds(20);
    await(topics(other).publish("t", Message.of("later").withDeliverAt(soon)));

    nodes.get(former).pause(LIMIT);
    simulation.runUntil(() -> !inbox.deliveries.isEmpty(), LIMIT);

    assertThat(nodes.get(other).clock().wallMillis() - soon.toEpochMilli()).isBetween(0L, 250L);
  }

  @ParameterizedTest
  @ValueSource(booleans = {false, true})
  void each_call_ends_within_a_short_time_out_of_its_bus(boolean isOutside) {
    start(RaftOptions.defaults());
    BusOptions options =
        ReplicatedTopics.busDefaults().withName("hasty").withTimeout(Duration.ofSeconds(2));
    MessageBus bus = isOutside ? outside(options) : topics(0).bus(options);
    TopicOptions durable = TopicOptions.of(TopicKind.DURABLE);
    Message later = Message.of("later").withDeliverAt(Instant.ofEpochSecond(4_000_000_000L));
    leader();
    await(bus.create("t", durable));
    await(bus.publish("t", later));
    nodes.get(1).crash();
    nodes.get(2).crash();
    simulation.run(Duration.ofSeconds(2));

    List<Supplier<CompletableFuture<?>>> calls =
        List.of(
            () -> bus.publish("t", Message.of("now")),
            () -> bus.publish("t", later),
            () -> bus.create("u", durable),
            () -> bus.topics("**"),
            () -> bus.subscribe("t", SubscribeOptions.defaults(), new Inbox()),
            () -> bus.dropGroup("t", "g"),
            () -> bus.delete("t"));
    for (Supplier<CompletableFuture<?>> call : calls) {
      CompletableFuture<?> result = call.get();
      simulation.run(Duration.ofMillis(2_200));
      assertThat(result).as("call " + calls.indexOf(call)).isCompletedExceptionally();
    }
  }

  private MessageBus outside(BusOptions options) {
    return simulation
        .node(
            NodeId.of("outside"),
            environment -> {
              connect(environment);
              return ReplicatedTopics.remote(environment, "topics", ids, options);
            })
        .service();
  }

  private Message inAnHour(String text) {
    long millis = nodes.get(0).clock().wallMillis();
    return Message.of(text).withDeliverAt(Instant.ofEpochMilli(millis).plusSeconds(3_600));
  }

  @Test
  void a_starting_member_accepts_messages_for_later_while_another_is_down() {
    start(RaftOptions.defaults());
    await(topics(0).create("t", TopicOptions.of(TopicKind.DURABLE)));
    await(topics(0).publish("t", inAnHour("first")));
    nodes.forEach(SimNode::crash);
    nodes.subList(0, 2).forEach(SimNode::restart);

    await(topics(0).publish("t", inAnHour("second")));
  }

  @Test
  void messages_for_now_and_for_later_share_batches_and_keep_their_order() {
    start(RaftOptions.defaults());
    await(topics(0).create("t", TopicOptions.of(TopicKind.DURABLE)));
    long before = topics(0).node().status().commitIndex();
    List<CompletableFuture<Receipt>> receipts = new ArrayList<>();
    for (int i = 0; i < 300; i++) {
      Message now = Message.of("" + i).withKey("key");
      receipts.add(topics(0).publish("t", i % 2 == 0 ? now : now.withDeliverAt(Instant.EPOCH)));
      receipts.add(topics(0).publish("t", inAnHour("later")));
    }
    receipts.forEach(this::await);
    assertThat(topics(0).node().status().commitIndex() - before).isLessThan(20);

    Inbox inbox = new Inbox();
    await(topics(1).subscribe("t", SubscribeOptions.group("g"), inbox));
    simulation.run(Duration.ofSeconds(2));
    assertThat(inbox.texts()).isEqualTo(numbers(0, 300));
  }

  @Test
  void a_backlog_while_the_time_is_logged_delays_no_later_message() {
    start(RaftOptions.defaults());
    int leader = leader();
    for (int i = 0; i < 40; i++) {
      await(topics(leader).create("t" + i, TopicOptions.of(TopicKind.DURABLE)));
    }
    Inbox inbox = new Inbox();
    await(topics(leader).subscribe("t0", SubscribeOptions.group("g"), inbox));
    Instant due = Instant.ofEpochMilli(nodes.get(0).clock().wallMillis()).plusSeconds(330);
    await(topics(leader).publish("t0", Message.of("later").withDeliverAt(due)));

    // The leader logs the time every five minutes.
    simulation.run(Duration.ofSeconds(299));
    simulation
        .network()
        .options(NetworkOptions.lan().withLatency(Duration.ofMillis(100), Duration.ofMillis(1)));
    for (int i = 1; i < 80; i++) {
      topics(leader).publish("t" + (1 + i % 39), Message.of(new byte[120_000]));
    }
    simulation.run(Duration.ofSeconds(10));
    simulation.network().options(NetworkOptions.lan());
    simulation.runUntil(() -> !inbox.deliveries.isEmpty(), LIMIT);

    assertThat(nodes.get(0).clock().wallMillis() - due.toEpochMilli()).isBetween(0L, 250L);
  }

  @Test
  void an_answer_with_a_delivery_time_is_refused() {
    start(RaftOptions.defaults());
    await(topics(0).create("t", TopicOptions.of(TopicKind.DURABLE)));
    Inbox inbox = new Inbox();
    await(topics(1).subscribe("t", SubscribeOptions.group("g"), inbox));
    topics(0).request("t", Message.of("question"), LIMIT);
    simulation.runUntil(() -> !inbox.deliveries.isEmpty(), LIMIT);

    assertThatIllegalArgumentException()
        .isThrownBy(() -> inbox.deliveries.get(0).reply(inAnHour("answer")))
        .withMessageContaining("delivery time");
  }

  @Test
  void a_distant_process_with_a_short_time_out_can_publish() {
    start(RaftOptions.defaults());
    await(topics(0).create("t", TopicOptions.of(TopicKind.DURABLE)));
    MessageBus bus = outside(ReplicatedTopics.busDefaults().withTimeout(Duration.ofMillis(300)));
    NetworkOptions far = NetworkOptions.lan().withLatency(Duration.ofMillis(80), Duration.ZERO);
    for (NodeId id : ids) {
      simulation.network().options(id, NodeId.of("outside"), far);
      simulation.network().options(NodeId.of("outside"), id, far);
    }
    simulation.run(Duration.ofSeconds(5));

    publish(bus, 0, 3);
  }
}
