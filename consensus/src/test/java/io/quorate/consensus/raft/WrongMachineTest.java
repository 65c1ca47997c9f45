package io.quorate.consensus.raft;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.quorate.consensus.election.LeaderElection;
import io.quorate.consensus.store.ConsistentStore;
import io.quorate.consensus.topic.ReplicatedTopics;
import io.quorate.core.NodeId;
import io.quorate.core.RefusedException;
import io.quorate.core.codec.Codec;
import io.quorate.core.pubsub.TopicKind;
import io.quorate.core.pubsub.TopicOptions;
import io.quorate.core.sim.SimNode;
import io.quorate.core.sim.Simulation;
import java.time.Duration;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** The name of a store is used for another kind of group by mistake. */
class WrongMachineTest {
  private static final List<NodeId> IDS = List.of(NodeId.of("a"));

  private final Simulation simulation = Simulation.seeded(1);
  private final SimNode<Raft> node = simulation.node(IDS.get(0), Raft::open);

  @BeforeEach
  void fillStore() {
    await(store().put("k", "v"));
    restart();
  }

  @AfterEach
  void close() {
    simulation.close();
  }

  @Test
  void another_state_machine_is_refused_and_the_store_keeps_its_data() {
    assertThatThrownBy(() -> await(counter().submit(1L)))
        .hasMessageContaining("created with the state machine \"store\"")
        .hasMessageContaining("Raft.delete");
    restart();
    assertThatThrownBy(() -> await(LeaderElection.open(node.service(), "kv", IDS).node().ready()))
        .hasMessageContaining("now opened with \"election\"");
    restart();

    assertThat(await(store().get("k"))).isPresent();
  }

  @ParameterizedTest
  @ValueSource(booleans = {false, true})
  void data_of_an_earlier_release_is_claimed_only_by_its_own_state_machine(boolean snapshot) {
    if (snapshot) {
      ConsistentStore<String, String> store = store();
      await(store.ready());
      await(store.node().snapshot());
    }
    node.environment().storage().delete("raft/kv/machine-store");
    restart();
    ReplicatedTopics.open(node.service(), "kv", IDS);
    simulation.run(Duration.ofSeconds(5));
    restart();

    assertThat(await(store().get("k"))).isPresent();
    assertThat(node.disk().paths()).contains("raft/kv/machine-store");
  }

  @Test
  void the_name_is_free_once_the_store_is_deleted() {
    await(node.service().delete("kv"));

    assertThat(await(counter().submit(1L))).isEqualTo(1);
  }

  @Test
  void commands_of_other_kinds_of_clients_are_refused() {
    ConsistentStore<String, String> store = store();
    var outside = simulation.environment(NodeId.of("client"));
    RaftClient<Long, Long> client = RaftClient.open(outside, "kv", IDS, Codec.LONG, Codec.LONG);

    assertThatThrownBy(() -> await(client.submit(256L)))
        .hasCauseInstanceOf(RefusedException.class)
        .hasMessageContaining("cannot read the command");
    var topics = ReplicatedTopics.remote(outside, "kv", IDS);
    assertThatThrownBy(() -> await(topics.create("news", TopicOptions.of(TopicKind.DURABLE))))
        .isInstanceOf(RuntimeException.class);

    assertThat(await(store.put("k", "w"))).isPositive();
  }

  private ConsistentStore<String, String> store() {
    return ConsistentStore.open(node.service(), "kv", IDS, Codec.STRING, Codec.STRING);
  }

  private RaftNode<Long, Long, Counter> counter() {
    return node.service().group("kv").members(IDS).open(new Counter(), Codec.LONG, Codec.LONG);
  }

  private void restart() {
    node.stop();
    node.restart();
  }

  private <T> T await(CompletableFuture<T> future) {
    return simulation.await(future, Duration.ofMinutes(1));
  }
}
