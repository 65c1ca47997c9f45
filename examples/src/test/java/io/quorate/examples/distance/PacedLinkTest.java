package io.quorate.examples.distance;

import static io.quorate.examples.distance.Layout.A;
import static io.quorate.examples.distance.Layout.C;
import static org.assertj.core.api.Assertions.assertThat;

import io.quorate.consensus.cluster.Cluster;
import io.quorate.consensus.cluster.ClusterOptions;
import io.quorate.core.sim.SimNode;
import io.quorate.core.sim.Simulation;
import io.quorate.core.sim.SimulationOptions;
import io.quorate.models.ModelRegistry;
import io.quorate.models.RegistryOptions;
import io.quorate.models.ReplicaOptions;
import io.quorate.replication.checkpoint.ShardSource;
import io.quorate.resilience.serving.Model;
import java.time.Duration;
import java.util.Map;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.EnumSource;
import org.junit.jupiter.params.provider.ValueSource;

/** Transfers fill a link even if TCP paces their sender, which delays pieces on an empty link. */
class PacedLinkTest {
  private static final int MEGABITS = 50;
  private static final int LINK_SECONDS = 2;

  /** The replica connects, learns of the release, and accelerates. */
  private static final int START_TRIPS = 25;

  @ParameterizedTest
  @ValueSource(ints = {40, 80, 150, 220})
  void a_replica_downloads_a_model_at_the_rate_of_the_link(int tripMillis) {
    try (Simulation sim = Simulation.of(SimulationOptions.seeded(1).withBuggify(false))) {
      SimulatedWorld.arrange(sim, Layout.link(MEGABITS, tripMillis));
      sim.network().paceSenders();
      String members = A + "=" + SimNode.addressOf(A);
      Cluster cluster =
          sim.node(A, node -> Cluster.open(node, ClusterOptions.of(A.value(), members))).service();
      Model<Integer, Integer> model = inputs -> inputs;
      var registry = ModelRegistry.open(cluster, files -> model);
      sim.await(registry.ready(), World.LIMIT);
      ShardSource file = ShardSource.of(new byte[LINK_SECONDS * MEGABITS * 125_000]);
      sim.await(registry.publish("ranker", "one", Map.of("model.bin", file)), World.LIMIT);
      sim.await(registry.release("ranker", "one"), World.LIMIT);

      var replica =
          ModelRegistry.remote(
              sim.environment(C),
              ReplicaOptions.of(members),
              files -> model,
              RegistryOptions.defaults(),
              answer -> true);
      sim.run(Duration.ofMillis(START_TRIPS * tripMillis).plusSeconds(LINK_SECONDS));

      assertThat(replica.versionOf("ranker", "")).contains("one");
    }
  }

  @ParameterizedTest
  @Tag("slow")
  @EnumSource(mode = EnumSource.Mode.EXCLUDE, names = "LATENCIES")
  void other_transfers_take_less_than_twice_the_time_of_their_bytes(Subject subject) {
    Layout layout = Layout.link(20, 150);
    try (SimulatedWorld world = new SimulatedWorld(subject, layout)) {
      world.paceSenders();
      double bareSeconds = Measurement.bytesOf(subject, layout) * 8.0 / layout.bitsPerSecond();
      // A new disk answers the count only after its first sync has ended, eight round trips later.
      double syncSeconds = subject == Subject.REPAIR ? 8 * 0.15 : 0;

      assertThat(Measurement.of(world, subject, layout).seconds() - syncSeconds)
          .isLessThan(2 * bareSeconds);
    }
  }
}
