package io.quorate.consensus.raft.client;

import static org.assertj.core.api.Assertions.assertThat;

import io.quorate.consensus.raft.RaftOptions;
import io.quorate.consensus.raft.apply.ProposalCallback;
import io.quorate.consensus.raft.core.Proposal;
import io.quorate.consensus.raft.core.RaftEntry;
import io.quorate.consensus.store.state.KeyCondition;
import io.quorate.consensus.store.state.StoreCommand;
import io.quorate.consensus.store.state.StoreMutation;
import io.quorate.core.Environment;
import io.quorate.core.EventLoop;
import io.quorate.core.IndeterminateException;
import io.quorate.core.NodeId;
import io.quorate.core.RefusedException;
import io.quorate.core.codec.Codec;
import io.quorate.core.lifecycle.Scope;
import io.quorate.core.sim.Simulation;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;

/** Commands that wait for room in the window of their node. */
class HeldCommandsTest {
  private final Simulation simulation = Simulation.seeded(1);
  private final Environment environment = simulation.environment(NodeId.of("a"));
  private final List<Long> sequences = new ArrayList<>();
  private final List<ProposalCallback<Long>> underWay = new ArrayList<>();

  private final class Leader implements CommandSubmitter.Routes<Long> {
    @Override
    public long nowNanos() {
      return simulation.nowNanos();
    }

    @Override
    public long firstSequence() {
      return 1;
    }

    @Override
    public Optional<NodeId> leader() {
      return Optional.of(environment.self());
    }

    @Override
    public Environment environment() {
      return environment;
    }

    @Override
    public Scope scope() {
      return new Scope(environment.eventLoop("raft"), environment.clock(), "raft");
    }

    @Override
    public boolean freesMemory() {
      return true;
    }

    @Override
    public void awake() {}

    @Override
    public void send(
        NodeId leader, List<Proposal> batch, List<? extends ProposalCallback<Long>> completions) {
      if (batch.get(0).kind() == RaftEntry.SESSION) {
        completions.get(0).applied(1, null);
      } else {
        batch.forEach(command -> sequences.add(command.sequence()));
        underWay.addAll(completions);
      }
    }
  }

  @AfterEach
  void close() {
    simulation.close();
  }

  @Test
  void refused_commands_are_sent_again_before_those_that_were_held() {
    EventLoop loop = environment.eventLoop("raft");
    CommandSubmitter<byte[], Long> commands =
        new CommandSubmitter<>(new Leader(), loop, Codec.BYTES, true, RaftOptions.defaults());
    for (int i = 0; i < 6; i++) {
      commands.submit(new byte[50_000], false, (result, failure) -> {});
    }
    simulation.run(Duration.ofMillis(10));
    assertThat(sequences).containsExactly(1L, 2L, 3L);

    loop.execute(
        () -> List.copyOf(underWay).forEach(each -> each.failed(new RefusedException("behind"))));
    simulation.run(Duration.ofMillis(10));
    loop.execute(commands::retry);
    simulation.run(Duration.ofMillis(10));

    assertThat(sequences).startsWith(1L, 2L, 3L, 1L, 2L, 3L);
  }

  @Test
  void a_renewal_passes_a_full_queue_and_a_release_joins_it() {
    CommandSubmitter<StoreCommand, Long> commands =
        new CommandSubmitter<>(
            new Leader(),
            environment.eventLoop("raft"),
            StoreCommand.CODEC,
            true,
            RaftOptions.defaults());
    byte[] key = {1};
    List<Throwable> refusals = new ArrayList<>();
    for (int bytes = 1 << 20; bytes > 0; bytes /= 2) {
      StoreCommand put =
          new StoreCommand(
              List.of(), List.of(new StoreMutation(key, new byte[bytes], 0)), List.of());
      for (refusals.clear(); refusals.isEmpty(); ) {
        commands.submit(put, false, (result, failure) -> refusals.add(failure));
      }
    }
    simulation.run(Duration.ofMillis(10));
    assertThat(sequences).containsExactly(1L);

    List<KeyCondition> held = List.of(new KeyCondition(key, KeyCondition.Kind.VERSION, 7));
    List<Long> results = new ArrayList<>();
    commands.submit(
        new StoreCommand(held, List.of(new StoreMutation(key, null, 0)), List.of(), 0),
        false,
        (result, failure) -> results.add(-1L));
    commands.submit(
        new StoreCommand(held, List.of(new StoreMutation(key, key, 1_000)), List.of(), 0),
        false,
        (result, failure) -> results.add(result));
    simulation.run(Duration.ofMillis(10));
    underWay.get(1).applied(8, 8L);

    assertThat(results).containsExactly(8L);
  }

  @Test
  void a_final_refusal_after_an_unanswered_attempt_leaves_the_outcome_open() {
    EventLoop loop = environment.eventLoop("raft");
    CommandSubmitter<byte[], Long> commands =
        new CommandSubmitter<>(new Leader(), loop, Codec.BYTES, true, RaftOptions.defaults());
    List<Throwable> failures = new ArrayList<>();
    commands.submit(new byte[1], false, (result, failure) -> failures.add(failure));
    simulation.run(Duration.ofMillis(10));

    loop.execute(() -> underWay.get(0).failed(new IndeterminateException("no answer")));
    loop.execute(commands::retry);
    loop.execute(() -> underWay.get(1).ended(new RefusedException("no right")));
    simulation.run(Duration.ofMillis(10));

    assertThat(failures).singleElement().isInstanceOf(IndeterminateException.class);
  }
}
