package io.quorate.examples.readme.settings;

import static org.assertj.core.api.Assertions.assertThat;

import io.quorate.consensus.coordination.Coordination;
import io.quorate.consensus.raft.Raft;
import io.quorate.core.NodeId;
import io.quorate.core.sim.SimNode;
import io.quorate.core.sim.Simulation;
import io.quorate.examples.readme.Setting;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;

/** A coordination of one node, on which a snippet must do its work once within a day. */
public abstract class Coordinated extends Setting {
  private static final NodeId ID = NodeId.of("n1");

  private final Simulation simulation = Simulation.seeded(1);
  private final SimNode<Coordination> node =
      simulation.node(ID, environment -> Coordination.open(Raft.open(environment), List.of(ID)));
  private final List<Throwable> failures = new ArrayList<>();
  private int actions;

  protected final Coordination shared = node.service();

  protected void writeInvoices(long fencingToken) {
    actions++;
  }

  protected void sendMail() {
    actions++;
  }

  protected void report(Throwable failure) {
    if (failure != null) {
      failures.add(failure);
    }
  }

  @Override
  public void after() {
    simulation.run(Duration.ofMinutes(1));
    node.clock().jumpWall(Duration.ofDays(1));
    simulation.run(Duration.ofMinutes(1));
    simulation.close();
    assertThat(failures).isEmpty();
    assertThat(actions).isEqualTo(1);
  }
}
