package io.quorate.consensus.raft;

import static org.assertj.core.api.Assertions.assertThat;

import io.quorate.core.NodeId;
import io.quorate.core.codec.Codec;
import io.quorate.core.sim.SimNode;
import io.quorate.core.sim.Simulation;
import java.io.IOException;
import java.io.InputStream;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.function.Supplier;
import java.util.stream.IntStream;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/** Many groups that share three nodes. */
class ManyGroupsTest {
  private static final List<NodeId> IDS = List.of(NodeId.of("a"), NodeId.of("b"), NodeId.of("c"));
  private static final Duration LIMIT = Duration.ofMinutes(1);

  private final Simulation simulation = Simulation.seeded(5);

  @AfterEach
  void close() {
    simulation.close();
  }

  private <M extends StateMachine<Long, Long>> SimNode<List<RaftNode<Long, Long, M>>> start(
      NodeId id, int groups, RaftOptions options, Supplier<M> machine) {
    return simulation.node(
        id,
        environment -> {
          Raft raft = Raft.open(environment, options);
          return IntStream.range(0, groups)
              .mapToObj(
                  i -> raft.group("g" + i).members(IDS).open(machine.get(), Codec.LONG, Codec.LONG))
              .toList();
        });
  }

  @Tag("slow")
  @Test
  void a_thousand_groups_that_start_together_have_leaders_within_5_seconds() {
    var nodes =
        IDS.stream().map(id -> start(id, 1_000, RaftOptions.defaults(), Counter::new)).toList();

    simulation.run(Duration.ofSeconds(5));

    assertThat(nodes.get(0).service()).allMatch(group -> group.status().leader().isPresent());
  }

  @ParameterizedTest
  @CsvSource({"20, 4.5", "200, 10.5"})
  void a_command_needs_few_heartbeats_besides_its_own_messages(int pauseMillis, double messages) {
    var nodes =
        IDS.stream().map(id -> start(id, 30, RaftOptions.defaults(), Counter::new)).toList();
    simulation.run(Duration.ofSeconds(5));
    var leaders =
        nodes.stream()
            .flatMap(node -> node.service().stream())
            .filter(group -> group.status().role() == Role.LEADER)
            .toList();
    leaders.forEach(group -> simulation.await(group.submit(0L), LIMIT));
    int[] received = {0};
    simulation.trace(line -> received[0] += line.contains(" NETWORK ") ? 1 : 0);

    for (int i = 0; i < 20; i++) {
      leaders.forEach(group -> group.submit(1L));
      simulation.run(Duration.ofMillis(pauseMillis));
    }

    // Besides, the nodes send each other 120 signs of life a second.
    double ofGroups = received[0] - 120 * 20 * pauseMillis / 1_000.0;
    // An isolated commit is announced to both followers, which answer.
    int announcements = 4;
    assertThat(ofGroups / (20 * 30) - announcements).isLessThan(messages);
  }

  @Test
  void groups_take_snapshots_one_after_another() {
    RaftOptions options = RaftOptions.defaults().withSnapshotLogBytes(2_000);
    Duration writing = Duration.ofMillis(500);
    List<Long> begunNanos = new ArrayList<>();
    Frozen slow =
        out -> {
          begunNanos.add(simulation.nowNanos());
          simulation.takeTime(writing);
        };
    var groups = start(IDS.get(0), 10, options, () -> new Stateless(slow)).service();
    IDS.subList(1, 3).forEach(id -> start(id, 10, options, () -> new Stateless(out -> {})));
    groups.forEach(group -> simulation.await(group.submit(0L), LIMIT));

    for (int i = 0; i < 100; i++) {
      groups.stream()
          .map(group -> group.submit(1L))
          .toList()
          .forEach(result -> simulation.await(result, Duration.ofMillis(100)));
    }
    simulation.run(LIMIT);

    assertThat(begunNanos).hasSizeGreaterThanOrEqualTo(10);
    for (int i = 1; i < begunNanos.size(); i++) {
      assertThat(begunNanos.get(i) - begunNanos.get(i - 1))
          .isGreaterThanOrEqualTo(writing.toNanos());
    }
  }

  private record Stateless(Frozen freeze) implements StateMachine<Long, Long> {
    @Override
    public Long apply(Applied at, Long command) {
      return command;
    }

    @Override
    public void restore(InputStream in) throws IOException {}
  }
}
