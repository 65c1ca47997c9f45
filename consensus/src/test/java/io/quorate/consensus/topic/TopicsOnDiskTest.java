package io.quorate.consensus.topic;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.quorate.consensus.raft.Raft;
import io.quorate.core.MemoryBudget;
import io.quorate.core.NodeId;
import io.quorate.core.OperationException;
import io.quorate.core.pubsub.Inbox;
import io.quorate.core.pubsub.Message;
import io.quorate.core.pubsub.Overflow;
import io.quorate.core.pubsub.Retention;
import io.quorate.core.pubsub.StartPosition;
import io.quorate.core.pubsub.SubscribeOptions;
import io.quorate.core.pubsub.TopicKind;
import io.quorate.core.pubsub.TopicOptions;
import io.quorate.core.sim.SimNode;
import io.quorate.core.sim.Simulation;
import io.quorate.core.sim.SimulationOptions;
import java.time.Duration;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** The disk space of a member whose messages exceed its heap. */
class TopicsOnDiskTest {
  private static final Duration LIMIT = Duration.ofMinutes(3);

  private final Simulation simulation =
      Simulation.of(SimulationOptions.seeded(4).withBuggify(false));
  private SimNode<ReplicatedTopics> node;

  private void start(boolean onDisk) {
    node =
        simulation.node(
            NodeId.of("a"),
            environment -> {
              MemoryBudget.limit(environment, 2 << 20);
              return ReplicatedTopics.open(
                  Raft.open(environment),
                  "events",
                  List.of(environment.self()),
                  TopicsOptions.defaults().withOnDisk(onDisk),
                  ReplicatedTopics.busDefaults());
            });
    Retention minute = Retention.defaults().withMaxAge(Duration.ofMinutes(1));
    simulation.await(
        node.service()
            .create(
                "t",
                TopicOptions.of(TopicKind.DURABLE)
                    .withOverflow(Overflow.DROP_OLDEST)
                    .withRetention(minute)),
        LIMIT);
  }

  @AfterEach
  void close() {
    simulation.close();
  }

  private void publish(int messages) {
    for (int i = 0; i < messages; i++) {
      simulation.await(node.service().publish("t", Message.of(new byte[30_000])), LIMIT);
    }
  }

  private boolean hasFiles() {
    return node.disk().paths().stream().anyMatch(path -> path.contains("/run-"));
  }

  @ParameterizedTest
  @ValueSource(booleans = {false, true})
  void a_quiet_group_deletes_the_files_of_expired_messages(boolean onDisk) {
    start(onDisk);
    publish(80);
    assertThat(hasFiles()).isTrue();

    simulation.run(LIMIT);

    assertThat(hasFiles()).isFalse();
  }

  @Test
  void a_failed_sync_of_a_message_file_stops_the_replica_and_loses_nothing() {
    start(true);
    publish(80);
    long calls = node.disk().callCount();
    CompletableFuture<?> first = node.service().node().snapshot();
    // The file with the times of messages is written first, in one task.
    simulation.runUntil(() -> node.disk().callCount() > calls, LIMIT);
    node.disk().failNextSync();
    assertThatThrownBy(() -> simulation.await(first, LIMIT)).hasMessageContaining("/run-");
    simulation.await(node.service().node().snapshot().handle((done, failure) -> true), LIMIT);
    assertThatThrownBy(() -> publish(1)).hasCauseInstanceOf(OperationException.class);
    assertThat(node.service().node().failure()).isPresent();

    node.crash();
    node.restart();
    Inbox inbox = new Inbox();
    SubscribeOptions all = SubscribeOptions.defaults().withStart(StartPosition.EARLIEST);
    simulation.await(node.service().subscribe("t", all, inbox), LIMIT);
    simulation.run(Duration.ofSeconds(5));

    assertThat(inbox.deliveries).hasSizeGreaterThanOrEqualTo(80);
  }

  @Test
  void a_lower_size_limit_frees_a_full_disk_at_once() {
    start(true);
    publish(80);
    node.disk().freeBytes(200 << 20);
    assertThatThrownBy(() -> publish(200)).hasMessageContaining("no room");
    TopicOptions options = simulation.await(node.service().topics("t"), LIMIT).get(0).options();

    simulation.await(
        node.service().change("t", options.withRetention(options.retention().withMaxMessages(2))),
        LIMIT);

    assertThat(simulation.await(node.service().topics("t"), LIMIT).get(0).partitions())
        .allMatch(partition -> partition.messages() == 2);
    publish(1);
  }

  @Test
  void a_refusal_names_the_full_disk_and_ends_when_there_is_room() {
    start(true);
    node.disk().freeBytes(200 << 20);

    assertThatThrownBy(() -> publish(200))
        .hasMessageContaining("messages for which the disk has no room");

    node.disk().restoreCapacity();
    publish(10);
  }
}
