package io.quorate.consensus.raft.node;

import static org.assertj.core.api.Assertions.assertThat;

import io.quorate.consensus.raft.Applied;
import io.quorate.consensus.raft.Frozen;
import io.quorate.consensus.raft.StateMachine;
import io.quorate.consensus.raft.apply.LocalGroupConfig;
import io.quorate.consensus.raft.apply.ProposalCallback;
import io.quorate.consensus.raft.client.ClientService;
import io.quorate.consensus.raft.core.Electorate;
import io.quorate.consensus.raft.core.Proposal;
import io.quorate.core.Environment;
import io.quorate.core.NodeId;
import io.quorate.core.OperationException;
import io.quorate.core.RefusedException;
import io.quorate.core.codec.Codec;
import io.quorate.core.sim.Simulation;
import java.io.InputStream;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import org.junit.jupiter.api.Test;

class RaftDriverTest {
  private static final Duration LIMIT = Duration.ofSeconds(30);

  /** A state machine without state. */
  private static final class Stateless implements StateMachine<Long, Long> {
    @Override
    public Long apply(Applied at, Long command) {
      return command;
    }

    @Override
    public Frozen freeze() {
      return out -> {};
    }

    @Override
    public void restore(InputStream in) {}
  }

  @Test
  void who_proposes_what_breaks_the_core_is_told_that_it_had_no_effect() {
    try (Simulation simulation = Simulation.seeded(1)) {
      NodeId self = NodeId.of("a");
      Environment environment = simulation.environment(self);
      RaftDriver<Long, Long> driver =
          RaftGroupHost.open(environment, Optional.empty())
              .start(
                  new LocalGroupConfig<>(
                      "group",
                      ClientService.idOf("group"),
                      Electorate.of(List.of(self)),
                      1,
                      new Stateless(),
                      Codec.LONG,
                      Codec.LONG));
      simulation.runUntil(driver.state()::leads, LIMIT);
      Proposal emptyConfiguration = new Proposal(2, 0, 0, 0, new byte[0]);
      List<OperationException> failures = new ArrayList<>();
      ProposalCallback<Long> completion =
          new ProposalCallback<>() {
            @Override
            public void applied(long index, Long result) {
              throw new AssertionError("applied at " + index);
            }

            @Override
            public void failed(OperationException cause) {
              failures.add(cause);
            }
          };

      driver
          .scope()
          .execute(() ->
              driver
                  .forwarder()
                  .send(
                      self,
                      List.of(emptyConfiguration),
                      List.of(completion),
                      Duration.ofSeconds(1)));
      simulation.runUntil(driver.state()::isStopped, LIMIT);

      assertThat(failures).singleElement().isInstanceOf(RefusedException.class);
    }
  }
}
