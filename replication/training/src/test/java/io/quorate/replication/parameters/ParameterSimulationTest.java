package io.quorate.replication.parameters;

import static org.assertj.core.api.Assertions.assertThat;

import io.quorate.core.Environment;
import io.quorate.core.NodeId;
import io.quorate.core.pubsub.Broker;
import io.quorate.core.pubsub.BusOptions;
import io.quorate.core.pubsub.Message;
import io.quorate.core.pubsub.MessageBus;
import io.quorate.core.pubsub.NoListenerException;
import io.quorate.core.scale.Scale;
import io.quorate.core.sim.SimNode;
import io.quorate.replication.training.SyncPolicy;
import java.time.Duration;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.stream.LongStream;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/** Each gradient counts once despite failures of nodes; in lock step the bits are the same. */
class ParameterSimulationTest {
  private static LongStream seeds() {
    return Scale.seeds(100, 4, 40);
  }

  @Test
  void the_bits_do_not_depend_on_the_number_of_nodes() {
    int expected = ParameterCampaign.undisturbed();

    for (int nodes = 2; nodes < 5; nodes++) {
      try (SimulatedTables job =
          new SimulatedTables(nodes, new SyncPolicy.FullSync(), nodes, SimulatedTables.options())) {
        job.finish();
        assertThat(job.wrongCounts()).isEmpty();
        assertThat(job.digest()).isEqualTo(expected);
      }
    }
  }

  @Test
  void a_trained_model_is_served_after_all_nodes_were_down() {
    try (SimulatedTables job =
        new SimulatedTables(7, new SyncPolicy.FullSync(), 3, SimulatedTables.options())) {
      job.finish();
      int expected = job.digest();
      job.nodes.forEach(SimNode::crash);
      job.master.crash();

      job.servesOnly = true;
      job.master.restart();
      job.nodes.forEach(SimNode::restart);

      job.sim.run(Duration.ofSeconds(5));
      assertThat(job.served).isCompleted();
      assertThat(job.served.join().orElseThrow().step()).isEqualTo(SimulatedTables.STEPS);
      assertThat(job.digest()).isEqualTo(expected);
    }
  }

  @Test
  void a_reader_that_is_closed_hears_of_versions_no_longer() {
    try (SimulatedTables job =
        new SimulatedTables(7, new SyncPolicy.FullSync(), 1, SimulatedTables.options())) {
      Environment[] node = new Environment[1];
      SimNode<ParameterStore> reading =
          job.sim.node(
              NodeId.of("reader"),
              env -> {
                node[0] = env;
                ParameterOptions options = job.options.withMemoryBytes(0);
                return ParameterStore.open(
                    env, job.training, options, () -> Optional.of(SimulatedTables.MASTER));
              });
      MessageBus bus =
          MessageBus.open(node[0], Broker.openInMemory(node[0], "versions"), BusOptions.defaults());
      job.sim.await(reading.service().announce(bus), Duration.ofSeconds(1));
      ParameterReader reader = reading.service().reader(ReaderOptions.defaults());
      job.sim.await(reader.follow(bus), Duration.ofSeconds(1));

      reader.close();
      job.sim.run(Duration.ofSeconds(1));

      CompletableFuture<Message> answer =
          bus.request(
              ParameterStore.topic("job"),
              Message.of("1").withKey("version"),
              Duration.ofSeconds(1));
      job.sim.run(Duration.ofSeconds(2));
      assertThat(answer)
          .failsWithin(Duration.ZERO)
          .withThrowableThat()
          .withCauseInstanceOf(NoListenerException.class);
    }
  }

  @Tag("slow")
  @Test
  void any_schedule_of_kills_pauses_cuts_and_moves_ends_in_the_same_bits() {
    double answers =
        Scale.mean(seeds(), seed -> ParameterCampaign.run(seed, new SyncPolicy.FullSync()));

    assertThat(answers).isGreaterThan(50);
  }

  @Tag("slow")
  @Test
  void without_lock_step_each_gradient_counts_once_whatever_happens() {
    double answers =
        Scale.mean(
            seeds(),
            seed ->
                ParameterCampaign.run(
                    seed,
                    seed % 2 == 0 ? new SyncPolicy.BoundedStaleness(2) : new SyncPolicy.Async()));

    assertThat(answers).isGreaterThan(50);
  }

  @Tag("slow")
  @Test
  void an_owner_that_returns_during_a_move_takes_no_outdated_copy() {
    assertThat(ParameterCampaign.run(143, new SyncPolicy.Async())).isPositive();
  }
}
