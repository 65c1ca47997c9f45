package io.quorate.consensus.cluster;

import static org.assertj.core.api.Assertions.assertThat;

import io.quorate.core.NodeId;
import io.quorate.core.RefusedException;
import io.quorate.core.future.FailureInspector;
import io.quorate.core.pubsub.Message;
import io.quorate.core.pubsub.MessageBus;
import io.quorate.core.pubsub.Overflow;
import io.quorate.core.pubsub.Retention;
import io.quorate.core.pubsub.SubscribeOptions;
import io.quorate.core.pubsub.TopicKind;
import io.quorate.core.pubsub.TopicOptions;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** The topics of a cluster while a node closes, is cut off, or is down. */
class TopicAvailabilityTest {
  private static final TopicOptions DURABLE =
      TopicOptions.of(TopicKind.DURABLE).withOverflow(Overflow.DROP_OLDEST);

  private final Nodes nodes = new Nodes(1, "a", "b", "c");
  private final List<String> received = new ArrayList<>();

  @BeforeEach
  void start() {
    nodes.run("a", "b", "c");
    nodes.await(bus("a").create("clicks", DURABLE));
  }

  @AfterEach
  void close() {
    nodes.close();
  }

  private MessageBus bus(String node) {
    return nodes.on(node).topics();
  }

  private void consumeOn(String node) {
    nodes.await(
        bus(node)
            .subscribe(
                "clicks", SubscribeOptions.group("counters"), delivery -> received.add(node)));
  }

  private void publishOn(String node, int count) {
    for (int i = 0; i < count; i++) {
      bus(node).publish("clicks", Message.of(new byte[4_000]).withKey("user" + i));
    }
  }

  @ParameterizedTest
  @ValueSource(booleans = {true, false})
  void closing_sends_the_accepted_messages(boolean wholeNode) {
    consumeOn("b");
    publishOn("a", 600);

    nodes.await(wholeNode ? nodes.on("a").shutdown() : bus("a").shutdown());
    nodes.pass(5);

    assertThat(received).hasSize(600);
  }

  @Test
  void a_node_that_is_cut_off_closes_after_the_timeout_of_its_bus() {
    nodes.simulation.network().isolate(NodeId.of("a"));
    CompletableFuture<?> receipt = bus("a").publish("clicks", Message.of("last"));

    nodes.on("a").shutdown();
    nodes.pass(12);

    assertThat(receipt).isCompletedExceptionally();
    assertThat(nodes.node("a").isRunning()).isFalse();
  }

  @Test
  void a_closing_node_leaves_its_groups_before_its_locked_work_ends() {
    consumeOn("a");
    consumeOn("b");
    nodes
        .on("a")
        .coordination()
        .lock("export")
        .withLock(Nodes.LONG, held -> new CompletableFuture<>());
    nodes.pass(1);

    nodes.on("a").shutdown();
    publishOn("c", 40);
    nodes.pass(2);

    assertThat(received).hasSize(40).containsOnly("b");
    assertThat(
            nodes.succeeds(
                bus("a").subscribe("clicks", SubscribeOptions.group("counters"), delivery -> {})))
        .isFalse();
  }

  @Test
  void a_request_that_finds_no_session_by_its_deadline_is_refused_and_never_sent() {
    consumeOn("b");
    nodes.pass(30);
    nodes.simulation.network().isolate(NodeId.of("a"));
    CompletableFuture<Message> first =
        bus("a").request("clicks", Message.of("first"), Duration.ofMillis(900));
    nodes.pass(1);
    assertThat(first).isCompletedExceptionally();
    nodes.pass(60);

    CompletableFuture<Message> answer =
        bus("a").request("clicks", Message.of("late"), Duration.ofMillis(900));
    nodes.pass(1);

    assertThat(answer.handle((message, failure) -> FailureInspector.cause(failure)))
        .isCompletedWithValueMatching(RefusedException.class::isInstance);
    nodes.simulation.network().heal();
    nodes.pass(15);
    assertThat(received).isEmpty();
  }

  @Test
  void a_request_after_a_pause_needs_no_further_round_trip() {
    nodes.zone("east", "a");
    nodes.zone("west", "b", "c");
    nodes.simulation.network().roundTrip("east", "west", Duration.ofMillis(100));
    nodes.await(
        bus("b")
            .subscribe(
                "clicks", SubscribeOptions.defaults(), asked -> asked.reply(Message.of("ok"))));
    nodes.await(bus("a").request("clicks", Message.of("first"), Nodes.LONG));
    long beganNanos = nodes.simulation.nowNanos();
    nodes.await(bus("a").request("clicks", Message.of("usual"), Nodes.LONG));
    Duration usual = Duration.ofNanos(nodes.simulation.nowNanos() - beganNanos);
    nodes.pass(60);

    assertThat(nodes.succeeds(bus("a").request("clicks", Message.of("rare"), usual.plusMillis(50))))
        .isTrue();
  }

  @Test
  void a_majority_trims_a_topic() {
    publishOn("a", 100);
    nodes.pass(2);
    nodes.node("c").crash();
    nodes.pass(2);

    nodes.await(
        bus("a").change("clicks", DURABLE.withRetention(Retention.defaults().withMaxMessages(2))));

    assertThat(nodes.await(bus("b").topics("clicks")).get(0).partitions())
        .allMatch(partition -> partition.messages() == 2);
  }

  @Test
  void a_majority_deletes_a_topic_even_after_a_restart() {
    nodes.node("c").crash();
    nodes.node("a").crash();
    nodes.run("a");

    nodes.await(bus("a").delete("clicks"));

    assertThat(nodes.await(bus("b").topics("clicks"))).isEmpty();
  }
}
