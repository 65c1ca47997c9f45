package io.quorate.consensus.raft;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.quorate.core.Environment;
import io.quorate.core.NodeId;
import io.quorate.core.codec.ByteReader;
import io.quorate.core.codec.ByteWriter;
import io.quorate.core.codec.Codec;
import io.quorate.core.sim.SimCluster;
import io.quorate.core.sim.SimNode;
import io.quorate.core.sim.Simulation;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionException;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;

/** Tests which failures of users' code a group survives. */
class ContainmentTest {
  private static final List<NodeId> IDS = List.of(NodeId.of("a"), NodeId.of("b"), NodeId.of("c"));
  private static final Duration LIMIT = Duration.ofSeconds(30);

  private final Simulation simulation = Simulation.seeded(27);
  private final List<SimNode<RaftNode<String, String, Moody>>> nodes = new ArrayList<>();

  /** Texts with this prefix cannot be decoded. */
  private String unreadable = "?";

  private final Codec<String> codec =
      new Codec<>() {
        @Override
        public void write(ByteWriter out, String value) {
          STRING.write(out, value);
        }

        @Override
        public String read(ByteReader in) {
          String value = STRING.read(in);
          if (value.startsWith(unreadable)) {
            throw new IllegalStateException("unknown word " + value);
          }
          return value;
        }
      };

  @AfterEach
  void close() {
    simulation.close();
  }

  @Test
  void a_command_that_throws_fails_for_its_caller_and_is_skipped_alike_by_all() {
    start(3);

    for (int i = 0; i < 3; i++) {
      CompletableFuture<String> poison = submit(i, "throw " + i);

      assertThat(failureOf(poison))
          .isInstanceOf(CommandFailedException.class)
          .hasMessageContaining("cannot bear throw " + i);
    }
    assertThat(simulation.await(submit(0, "x"), LIMIT)).isEqualTo("x4");
    nodes.forEach(SimNode::crash);
    nodes.forEach(SimNode::restart);

    for (int i = 0; i < 3; i++) {
      assertThat(count(i)).isEqualTo(4);
      assertThat(node(i).failure()).isEmpty();
    }
  }

  @Test
  void null_is_a_result_on_every_node() {
    start(3);

    for (int i = 0; i < 3; i++) {
      assertThat(simulation.await(submit(i, "null"), LIMIT)).isNull();
    }
  }

  @Test
  void failures_and_nulls_are_remembered_in_snapshots() {
    start(3);
    failureOf(submit(0, "throw"));
    simulation.await(submit(1, "null"), LIMIT);
    for (int i = 0; i < 3; i++) {
      simulation.await(node(i).snapshot(), LIMIT);
    }
    nodes.forEach(SimNode::crash);
    nodes.forEach(SimNode::restart);

    assertThat(simulation.await(submit(2, "x"), LIMIT)).isEqualTo("x3");
  }

  @Test
  void an_accident_of_one_replica_stops_that_one_alone_and_a_leader_hands_over() {
    List<NodeId> victims = new ArrayList<>();
    for (NodeId id : IDS) {
      nodes.add(
          simulation.node(
              id,
              environment -> open(environment, 3, new Moody(word -> isVictim(victims, id, word)))));
    }
    simulation.await(submit(0, "x"), LIMIT);
    SimNode<RaftNode<String, String, Moody>> leader = awaitLeader();
    victims.add(leader.id());

    // Another node leads, and finds that the command was applied.
    assertThat(simulation.await(leader.service().submit("accident"), LIMIT)).isEqualTo("accident2");
    int other = nodes.indexOf(leader) == 0 ? 1 : 0;
    assertThat(simulation.await(submit(other, "y"), LIMIT)).isEqualTo("y3");
    // Also works through the node that applies no entries.
    assertThat(simulation.await(submit(nodes.indexOf(leader), "z"), LIMIT)).isEqualTo("z4");
    assertThat(leader.service().status().role()).isNotEqualTo(Role.LEADER);
    assertThat(leader.service().failure()).as("the state machine has stopped").isPresent();
    assertThat(leader.service().failure().orElseThrow())
        .hasMessageContaining("OutOfMemoryError")
        .hasMessageContaining("Restart the node to apply again");
    assertThat(failureOf(leader.service().read(Moody::count, Read.LOCAL)))
        .hasMessageContaining("has stopped applying entries");

    victims.clear();
    leader.crash();
    leader.restart();
    assertThat(count(nodes.indexOf(leader))).isEqualTo(4);
  }

  private static boolean isVictim(List<NodeId> victims, NodeId id, String word) {
    return word.equals("accident") && victims.contains(id);
  }

  @Test
  void a_command_that_its_codec_cannot_read_is_refused_before_it_is_in_the_log() {
    start(1);

    assertThatThrownBy(() -> submit(0, "?"))
        .isInstanceOf(IllegalArgumentException.class)
        .hasMessageContaining("?");
    assertThat(simulation.await(submit(0, "x"), LIMIT)).isEqualTo("x1");
  }

  @Test
  void a_command_that_the_leader_cannot_read_is_refused_for_good() {
    start(3);
    simulation.await(submit(0, "x"), LIMIT);
    int follower = (nodes.indexOf(awaitLeader()) + 1) % 3;
    CompletableFuture<String> sent = submit(follower, "new word");
    unreadable = "new";

    assertThat(failureOf(sent)).hasMessageContaining("the leader's codec cannot read");
    assertThat(simulation.await(submit(0, "y"), LIMIT)).isEqualTo("y2");
  }

  @Test
  void listeners_that_throw_harm_nobody_and_each_hears_the_present_state_first() {
    start(1);
    simulation.await(submit(0, "x"), LIMIT);
    List<RaftStatus> heard = new ArrayList<>();
    node(0)
        .listen(status -> {
          throw new LinkageError("a listener's own mistake");
        });
    var second = node(0).listen(heard::add);
    simulation.run(Duration.ofMillis(100));

    assertThat(heard).extracting(RaftStatus::role).containsExactly(Role.LEADER);
    second.close();
    node(0).close();
    simulation.run(Duration.ofMillis(100));
    assertThat(heard).hasSize(1);
  }

  private void start(int size) {
    for (NodeId id : IDS.subList(0, size)) {
      nodes.add(
          simulation.node(id, environment -> open(environment, size, new Moody(word -> false))));
    }
  }

  private RaftNode<String, String, Moody> open(Environment environment, int size, Moody machine) {
    SimCluster.connect(environment, IDS);
    return Raft.open(environment)
        .group("moody")
        .members(IDS.subList(0, size))
        .open(machine, codec, Codec.STRING);
  }

  private RaftNode<String, String, Moody> node(int i) {
    return nodes.get(i).service();
  }

  private CompletableFuture<String> submit(int i, String command) {
    return node(i).submit(command);
  }

  private int count(int i) {
    return simulation.await(node(i).read(Moody::count, Read.LINEARIZABLE), LIMIT);
  }

  private SimNode<RaftNode<String, String, Moody>> awaitLeader() {
    simulation.runUntil(() -> leader().isPresent(), LIMIT);
    return leader().orElseThrow();
  }

  private Optional<SimNode<RaftNode<String, String, Moody>>> leader() {
    return nodes.stream().filter(node -> node.service().status().role() == Role.LEADER).findFirst();
  }

  private Throwable failureOf(CompletableFuture<?> future) {
    simulation.runUntil(future::isDone, LIMIT);
    Throwable failure = future.handle((value, error) -> error).join();
    return failure instanceof CompletionException ? failure.getCause() : failure;
  }
}
