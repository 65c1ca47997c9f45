package io.quorate.examples.readme.settings;

import static org.assertj.core.api.Assertions.assertThat;

import io.quorate.consensus.cluster.Cluster;
import io.quorate.consensus.cluster.ClusterOptions;
import io.quorate.core.NodeId;
import io.quorate.core.sim.Simulation;
import io.quorate.examples.readme.Setting;
import java.time.Duration;

/** A node that can only elect itself. */
public abstract class Election extends Setting {
  private final Simulation simulation = Simulation.seeded(1);
  private long token;

  protected final Cluster cluster =
      Cluster.open(simulation.environment(NodeId.of("n1")), ClusterOptions.of("n1", "n1=n1:7400"));

  protected void startTraining(long fencingToken) {
    token = fencingToken;
  }

  protected void stopTraining() {}

  @Override
  public void after() {
    simulation.run(Duration.ofSeconds(10));
    simulation.close();
    assertThat(token).isPositive();
  }
}
