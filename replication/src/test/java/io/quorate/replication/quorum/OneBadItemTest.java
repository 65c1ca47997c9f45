package io.quorate.replication.quorum;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.quorate.core.Environment;
import io.quorate.core.NodeId;
import io.quorate.core.RefusedException;
import io.quorate.core.codec.ByteReader;
import io.quorate.core.codec.ByteWriter;
import io.quorate.core.codec.Codec;
import io.quorate.core.sim.SimCluster;
import io.quorate.core.sim.SimNode;
import io.quorate.core.sim.Simulation;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import org.junit.jupiter.api.Test;

/** A value that is too large or cannot be decoded affects no other. */
class OneBadItemTest {
  private static final Duration PATIENCE = QuorumCluster.PATIENCE;
  private static final List<NodeId> IDS = QuorumCluster.ids(3);

  private static <V> List<SimNode<CompletableFuture<QuorumStore<String, V>>>> open(
      Simulation simulation, QuorumOptions options, Codec<V> codec) {
    List<SimNode<CompletableFuture<QuorumStore<String, V>>>> nodes = new ArrayList<>();
    for (NodeId id : IDS) {
      nodes.add(simulation.node(id, environment -> open(environment, options, codec)));
    }
    for (SimNode<CompletableFuture<QuorumStore<String, V>>> node : nodes) {
      simulation.await(simulation.await(node.service(), PATIENCE).ready(), PATIENCE);
    }
    return nodes;
  }

  private static <V> CompletableFuture<QuorumStore<String, V>> open(
      Environment environment, QuorumOptions options, Codec<V> codec) {
    SimCluster.connect(environment, IDS);
    return QuorumStore.open(
        environment, Placement.everywhere(1, IDS), Codec.STRING, codec, options);
  }

  @Test
  void a_value_larger_than_a_message_is_refused_by_name_and_the_store_goes_on() {
    try (Simulation simulation = Simulation.seeded(1)) {
      QuorumOptions options =
          QuorumCluster.options().withLimits(new QuorumOptions.Limits(1_000, 16 << 20, 10));
      var store = open(simulation, options, Codec.BYTES).get(0).service().join();

      assertThatThrownBy(() -> simulation.await(store.put("large", new byte[6 << 20]), PATIENCE))
          .hasCauseInstanceOf(RefusedException.class)
          .hasMessageContaining("large");
      simulation.await(store.put("small", new byte[2]), PATIENCE);
      assertThat(simulation.await(store.get("small"), PATIENCE).value()).isPresent();
    }
  }

  /** Each value fits into a message, but two of them do not. */
  @Test
  void large_values_at_once_travel_in_messages_of_their_own() {
    try (Simulation simulation = Simulation.seeded(2)) {
      QuorumOptions options =
          QuorumCluster.options().withLimits(new QuorumOptions.Limits(1_000, 4 << 20, 10));
      var store = open(simulation, options, Codec.BYTES).get(0).service().join();
      List<CompletableFuture<?>> writes = new ArrayList<>();
      for (int i = 0; i < 5; i++) {
        writes.add(store.put("k" + i, new byte[(4 << 20) - 1_000]));
        writes.add(store.put("small" + i, new byte[1]));
      }

      for (CompletableFuture<?> write : writes) {
        simulation.await(write, PATIENCE);
      }
    }
  }

  /** The codec of the previous release, which cannot read one of the values. */
  private static final Codec<String> PLANS =
      new Codec<>() {
        @Override
        public void write(ByteWriter out, String plan) {
          Codec.STRING.write(out, plan);
        }

        @Override
        public String read(ByteReader in) {
          String plan = Codec.STRING.read(in);
          if (plan.equals("VIP")) {
            throw new AssertionError("unknown plan " + plan);
          }
          return plan;
        }
      };

  @Test
  void a_value_that_the_codec_cannot_read_fails_its_reader_and_is_named_in_a_visit() {
    try (Simulation simulation = Simulation.seeded(3)) {
      var store = open(simulation, QuorumCluster.options(), PLANS).get(0).service().join();
      simulation.await(store.put("boss", "VIP"), PATIENCE);
      simulation.await(store.put("user", "FREE"), PATIENCE);

      assertThatThrownBy(() -> simulation.await(store.get("boss"), PATIENCE))
          .hasCauseInstanceOf(RefusedException.class)
          .hasMessageContaining("boss")
          .hasMessageContaining("unknown plan VIP");
      List<String> told = new ArrayList<>();
      assertThatThrownBy(() ->
              simulation.await(
                  store.forEach((key, found) -> told.add(key + found.value().get())), PATIENCE))
          .hasCauseInstanceOf(RefusedException.class)
          .hasMessageContaining("boss");
      assertThat(told).containsExactly("userFREE");
    }
  }

  @Test
  void missing_arguments_are_named() {
    try (Simulation simulation = Simulation.seeded(4)) {
      var store = open(simulation, QuorumCluster.options(), Codec.STRING).get(0).service().join();

      assertThatThrownBy(() -> store.get(null)).hasMessageContaining("key");
      assertThatThrownBy(() -> store.put("k", null)).hasMessageContaining("value");
      assertThatThrownBy(() -> store.change(null)).hasMessageContaining("change");
      assertThatThrownBy(() -> QuorumOptions.in("x").withName(null)).hasMessageContaining("name");
    }
  }
}
