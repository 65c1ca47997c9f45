package io.quorate.consensus.topic;

import static org.assertj.core.api.Assertions.assertThat;

import io.quorate.consensus.raft.Raft;
import io.quorate.consensus.raft.RaftOptions;
import io.quorate.core.Environment;
import io.quorate.core.MemoryBudget;
import io.quorate.core.NodeId;
import io.quorate.core.pubsub.Inbox;
import io.quorate.core.pubsub.Message;
import io.quorate.core.pubsub.StartPosition;
import io.quorate.core.pubsub.SubscribeOptions;
import io.quorate.core.pubsub.TopicKind;
import io.quorate.core.pubsub.TopicOptions;
import io.quorate.core.sim.SimNode;
import io.quorate.core.sim.Simulation;
import io.quorate.core.sim.SimulationOptions;
import java.time.Duration;
import java.util.List;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;

/** The snapshots of members with default options whose messages exceed their heaps. */
class FileSnapshotsTest {
  private static final Duration LIMIT = Duration.ofMinutes(1);
  private static final List<NodeId> IDS = List.of(NodeId.of("a"), NodeId.of("b"), NodeId.of("c"));
  private static final int MESSAGES = 60;
  private static final int MESSAGE_BYTES = 30_000;

  private final Simulation simulation =
      Simulation.of(SimulationOptions.seeded(1).withBuggify(false));
  private final SimNode<ReplicatedTopics> first = start(0);

  @AfterEach
  void close() {
    simulation.close();
  }

  private SimNode<ReplicatedTopics> start(int number) {
    return simulation.node(
        IDS.get(number),
        environment -> {
          MemoryBudget.limit(environment, 2 << 20);
          return ReplicatedTopics.open(connect(environment), "events", IDS);
        });
  }

  private static Raft connect(Environment environment) {
    return connect(environment, RaftOptions.defaults());
  }

  private static Raft connect(Environment environment, RaftOptions options) {
    IDS.stream()
        .filter(id -> !id.equals(environment.self()))
        .forEach(id -> environment.transport().setPeer(id, SimNode.addressOf(id)));
    return Raft.open(environment, options);
  }

  /** Returns the size of a snapshot after further messages. */
  private int publishAndSnapshot() {
    simulation.await(first.service().create("t", TopicOptions.of(TopicKind.DURABLE)), LIMIT);
    for (int i = 0; i < MESSAGES; i++) {
      simulation.await(first.service().publish("t", Message.of(new byte[MESSAGE_BYTES])), LIMIT);
    }
    simulation.run(Duration.ofSeconds(1));
    simulation.await(first.service().node().snapshot(), LIMIT);
    return first.disk().paths().stream()
        .filter(path -> path.contains("/snapshot-"))
        .max(String::compareTo)
        .map(path -> first.disk().visible(path).length)
        .orElseThrow();
  }

  @Test
  void snapshots_refer_to_files_which_survive_a_power_failure() {
    start(1);
    start(2);

    assertThat(publishAndSnapshot()).isLessThan(MESSAGES * MESSAGE_BYTES / 3);

    first.crash();
    first.restart();
    Inbox inbox = new Inbox();
    SubscribeOptions all = SubscribeOptions.defaults().withStart(StartPosition.EARLIEST);
    simulation.await(first.service().subscribe("t", all, inbox), LIMIT);
    simulation.run(Duration.ofSeconds(5));
    assertThat(inbox.deliveries).hasSize(MESSAGES);
  }

  @Test
  void snapshots_copy_the_files_until_all_members_have_confirmed_their_support() {
    start(1);
    assertThat(publishAndSnapshot()).isGreaterThan(MESSAGES * MESSAGE_BYTES);

    start(2);
    simulation.run(Duration.ofSeconds(10));

    assertThat(publishAndSnapshot()).isLessThan(MESSAGES * MESSAGE_BYTES / 3);
  }

  @Test
  void snapshots_copy_the_files_beside_a_member_of_the_first_release() {
    start(1);
    // Like that release, this member has no service that states its level.
    simulation.node(
        IDS.get(2),
        environment ->
            connect(environment)
                .group("events")
                .members(IDS)
                .open(new TopicMachine(new Listeners()), TopicCommand.CODEC, TopicResult.CODEC));

    assertThat(publishAndSnapshot()).isGreaterThan(MESSAGES * MESSAGE_BYTES);
  }

  @Test
  void snapshots_copy_the_files_beside_a_member_that_keeps_none() {
    start(1);
    RaftOptions inMemory = RaftOptions.defaults().unsafeInMemory();
    simulation.node(
        IDS.get(2),
        environment -> ReplicatedTopics.open(connect(environment, inMemory), "events", IDS));

    assertThat(publishAndSnapshot()).isGreaterThan(MESSAGES * MESSAGE_BYTES);
  }

  @Test
  void a_member_that_is_down_after_a_restart_does_not_bring_the_copies_back() {
    start(1);
    SimNode<ReplicatedTopics> third = start(2);
    publishAndSnapshot();
    third.kill();
    first.kill();
    first.restart();

    assertThat(publishAndSnapshot()).isLessThan(MESSAGES * MESSAGE_BYTES / 3);
  }
}
