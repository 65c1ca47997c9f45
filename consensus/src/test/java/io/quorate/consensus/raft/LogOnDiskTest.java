package io.quorate.consensus.raft;

import static org.assertj.core.api.Assertions.assertThat;

import io.quorate.core.Environment;
import io.quorate.core.MemoryBudget;
import io.quorate.core.NodeId;
import io.quorate.core.codec.Codec;
import io.quorate.core.sim.SimNode;
import io.quorate.core.sim.Simulation;
import io.quorate.core.sim.SimulationOptions;
import java.io.DataInputStream;
import java.io.DataOutputStream;
import java.io.IOException;
import java.io.InputStream;
import java.nio.ByteBuffer;
import java.time.Duration;
import java.util.List;
import java.util.LongSummaryStatistics;
import java.util.Random;
import java.util.function.Function;
import java.util.zip.CRC32C;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;

/** Groups whose log is longer than the memory for it. */
class LogOnDiskTest {
  private static final Duration LIMIT = Duration.ofMinutes(1);
  private static final int MIB = 1 << 20;
  private static final int COMMAND_BYTES = 64 << 10;
  private static final List<NodeId> IDS = List.of(NodeId.of("a"), NodeId.of("b"), NodeId.of("c"));

  private final Simulation simulation =
      Simulation.of(SimulationOptions.seeded(1).withBuggify(false));
  private final Random random = new Random(1);
  private final Digest expected = new Digest();
  private SimNode<RaftNode<byte[], Long, Digest>> leader;
  private SimNode<RaftNode<byte[], Long, Digest>> follower;

  /** A checksum of all commands in their order. */
  private static final class Digest implements StateMachine<byte[], Long> {
    long value;
    boolean restored;
    boolean broken;

    @Override
    public Long apply(Applied at, byte[] command) {
      if (broken) {
        throw new LinkageError("a class is missing");
      }
      CRC32C sum = new CRC32C();
      sum.update(command);
      value = 31 * value + sum.getValue();
      return value;
    }

    @Override
    public Frozen freeze() {
      long frozen = value;
      return out -> new DataOutputStream(out).writeLong(frozen);
    }

    @Override
    public void restore(InputStream in) throws IOException {
      value = new DataInputStream(in).readLong();
      restored = true;
    }
  }

  @AfterEach
  void close() {
    simulation.close();
  }

  @Test
  void a_member_that_was_down_gets_entries_that_have_left_the_heap_of_the_leader() {
    start(RaftOptions.defaults(), 256);
    follower.crash();
    write(12);
    assertThat(MemoryBudget.of(leader.environment()).usedBytes()).isLessThan(MIB);

    follower.restart();

    assertCatchesUp(false);
  }

  @Test
  void a_group_without_files_serves_old_entries_too() {
    start(RaftOptions.defaults().unsafeInMemory(), 256);
    follower.crash();
    write(3);

    follower.restart();

    assertCatchesUp(false);
  }

  @Test
  void a_restart_replays_the_log_in_pieces() {
    start(RaftOptions.defaults(), 256);
    write(12);
    follower.crash();
    follower.restart();
    long last = leader.service().status().lastIndex();
    LongSummaryStatistics used = new LongSummaryStatistics();

    simulation.runUntil(
        () -> {
          used.accept(MemoryBudget.of(follower.environment()).usedBytes());
          return follower.service().status().appliedIndex() >= last;
        },
        LIMIT);

    assertThat(used.getMax()).isLessThan(3 * MIB);
    assertCatchesUp(false);
  }

  @Test
  void a_damaged_entry_of_the_leader_is_replaced_by_a_snapshot() {
    start(RaftOptions.defaults(), 256);
    follower.crash();
    write(2);
    leader.disk().flipBit(RepairTest.LOG, 8L * MIB / 2);

    follower.restart();

    assertCatchesUp(true);
    assertThat(leader.service().status().role()).isEqualTo(Role.LEADER);
  }

  @Test
  void a_leader_continues_if_neither_its_log_nor_a_snapshot_can_serve_a_follower() {
    start(RaftOptions.defaults(), 256);
    follower.crash();
    write(2);
    leader.disk().flipBit(RepairTest.LOG, 8L * MIB / 2);
    leader.disk().freeBytes(0);
    follower.restart();
    simulation.run(Duration.ofSeconds(20));

    leader.disk().restoreCapacity();
    simulation.run(Duration.ofSeconds(20));

    write(1);
    assertCatchesUp(true);
  }

  @Test
  void a_local_read_sees_no_intermediate_state_of_a_replay() {
    start(RaftOptions.defaults(), 256);
    write(6);
    follower.crash();
    follower.restart();
    simulation.runUntil(() -> follower.service().status().appliedIndex() > 0, LIMIT);

    long seen = simulation.await(follower.service().read(all -> all.value, Read.LOCAL), LIMIT);
    assertThat(seen).isEqualTo(expected.value);
  }

  @Test
  void the_log_of_a_stopped_state_machine_leaves_the_heap_too() {
    start(RaftOptions.defaults(), 256);
    simulation.await(follower.service().read(all -> all.broken = true, Read.LOCAL), LIMIT);

    write(16);

    assertThat(follower.service().status().appliedIndex()).isLessThan(10);
    assertThat(MemoryBudget.of(follower.environment()).usedBytes()).isLessThan(10 * MIB);
  }

  @Test
  void a_small_node_replaces_the_long_log_of_a_small_state() {
    start(RaftOptions.defaults(), 24);
    write(12);
    follower.crash();

    follower.restart();

    assertCatchesUp(true);
  }

  private void start(RaftOptions options, long budgetMib) {
    Function<Environment, RaftNode<byte[], Long, Digest>> boot =
        environment -> {
          MemoryBudget.limit(environment, budgetMib * MIB);
          return Raft.open(environment, options)
              .group("digest")
              .members(IDS)
              .open(new Digest(), Codec.BYTES, Codec.LONG);
        };
    var nodes = IDS.stream().map(id -> simulation.node(id, boot)).toList();
    simulation.run(Duration.ofSeconds(3));
    int first = IDS.indexOf(nodes.get(0).service().status().leader().orElseThrow());
    leader = nodes.get(first);
    follower = nodes.get((first + 1) % IDS.size());
  }

  private void write(int mib) {
    byte[] command = new byte[COMMAND_BYTES];
    for (int i = 0; i < mib * MIB / COMMAND_BYTES; i++) {
      ByteBuffer.wrap(command).putLong(random.nextLong());
      assertThat(simulation.await(leader.service().submit(command), LIMIT))
          .isEqualTo(expected.apply(new Applied(1, 1, 0), command));
    }
    simulation.run(Duration.ofSeconds(1));
  }

  private void assertCatchesUp(boolean fromSnapshot) {
    Digest found = simulation.await(follower.service().read(all -> all, Read.LINEARIZABLE), LIMIT);
    assertThat(found.value).isEqualTo(expected.value);
    assertThat(found.restored).isEqualTo(fromSnapshot);
  }
}
