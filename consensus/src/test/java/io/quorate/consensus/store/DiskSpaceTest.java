package io.quorate.consensus.store;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.quorate.consensus.raft.Applied;
import io.quorate.consensus.raft.Frozen;
import io.quorate.consensus.raft.Raft;
import io.quorate.consensus.raft.RaftNode;
import io.quorate.consensus.raft.Read;
import io.quorate.consensus.raft.ShrinkableStateMachine;
import io.quorate.core.MemoryBudget;
import io.quorate.core.NodeId;
import io.quorate.core.codec.Codec;
import io.quorate.core.sim.SimNode;
import io.quorate.core.sim.Simulation;
import io.quorate.core.sim.SimulationOptions;
import java.io.IOException;
import java.io.InputStream;
import java.time.Duration;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.stream.IntStream;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/** Tests that deleted and overwritten data frees its space without further writes. */
@Tag("campaign")
class DiskSpaceTest {
  private static final NodeId ID = NodeId.of("a");
  private static final long MIB = 1 << 20;
  private static final int VALUE_BYTES = 200_000;

  private final Simulation simulation =
      Simulation.of(SimulationOptions.seeded(6).withBuggify(false));
  private SimNode<List<ConsistentStore<String, byte[]>>> node;

  enum Removal {
    DELETE,
    EXPIRE,
    SHRINK,
    DELETE_AND_RESTART
  }

  @AfterEach
  void close() {
    simulation.close();
  }

  private void start(int stores, boolean onDisk) {
    node =
        simulation.node(
            ID,
            environment -> {
              MemoryBudget.limit(environment, onDisk ? 64 * MIB : 1_024 * MIB);
              return IntStream.range(0, stores)
                  .mapToObj(i ->
                      ConsistentStore.open(
                          Raft.open(environment),
                          "store-" + i,
                          List.of(ID),
                          Codec.STRING,
                          Codec.BYTES,
                          new StoreOptions(onDisk)))
                  .toList();
            });
  }

  private ConsistentStore<String, byte[]> storeOf(int key) {
    return node.service().get(key % node.service().size());
  }

  private <T> T await(CompletableFuture<T> future) {
    return simulation.await(future, Duration.ofMinutes(1));
  }

  private long usedBytes() {
    return node.disk().paths().stream().mapToLong(path -> node.disk().visible(path).length).sum();
  }

  @ParameterizedTest
  @CsvSource({
    "1, true, DELETE",
    "12, true, DELETE",
    "1, true, EXPIRE",
    "3, true, SHRINK",
    "3, true, DELETE_AND_RESTART",
    "3, false, DELETE",
    "1, false, SHRINK"
  })
  void files_take_at_most_twice_the_live_data_and_64_mib_after_ten_minutes(
      int stores, boolean onDisk, Removal removal) {
    start(stores, onDisk);
    int values = 700;
    for (int i = 0; i < values; i++) {
      boolean expires = removal == Removal.EXPIRE && i % 25 != 0;
      await(
          expires
              ? storeOf(i).put("key-" + i, new byte[VALUE_BYTES], Duration.ofMinutes(15))
              : storeOf(i).put("key-" + i, new byte[VALUE_BYTES]));
    }
    simulation.run(Duration.ofMinutes(14));
    assertThat(usedBytes()).isGreaterThan((long) values * VALUE_BYTES);

    for (int i = 0; i < values; i++) {
      if (i % 25 != 0 && removal != Removal.EXPIRE) {
        await(
            removal == Removal.SHRINK
                ? storeOf(i).put("key-" + i, new byte[1]).thenApply(Optional::of)
                : storeOf(i).delete("key-" + i));
      }
    }
    if (removal == Removal.DELETE_AND_RESTART) {
      node.service().forEach(store -> await(store.node().snapshot()));
      restart();
    }
    simulation.run(Duration.ofMinutes(10));

    assertThat(usedBytes()).isLessThanOrEqualTo(2L * values / 25 * VALUE_BYTES + 64 * MIB);
    restart();
    for (int i = 0; i < values; i++) {
      int expected = i % 25 == 0 ? VALUE_BYTES : removal == Removal.SHRINK ? 1 : -1;
      assertThat(await(storeOf(i).get("key-" + i)).map(found -> found.value().length).orElse(-1))
          .isEqualTo(expected);
    }
  }

  @Test
  void renewed_values_leave_no_trace_of_their_former_expiry() {
    start(1, true);
    String padding = "k".repeat(4_000);
    for (int renewal = 0; renewal < 300; renewal++) {
      Transaction<String, byte[]> all = storeOf(0).transaction();
      for (int key = 0; key < 100; key++) {
        all.put(key + padding, new byte[1], Duration.ofDays(30));
      }
      await(all.commit());
      simulation.run(Duration.ofMillis(10));
    }

    simulation.run(Duration.ofMinutes(10));

    assertThat(usedBytes()).isLessThan(65 * MIB);
  }

  private void restart() {
    node.crash();
    node.restart();
  }

  @ParameterizedTest
  @CsvSource({"1, true", "6, true", "1, false", "4, false"})
  void writes_resume_after_most_data_of_a_full_disk_is_deleted(int stores, boolean onDisk) {
    start(stores, onDisk);
    node.disk().capacityBytes(160 * MIB);
    int values = 0;
    for (int refusals = 0; refusals < 3; ) {
      if (await(
          storeOf(values)
              .put("key-" + values, new byte[VALUE_BYTES])
              .handle((version, failure) -> failure == null))) {
        values++;
      } else {
        refusals++;
        simulation.run(Duration.ofSeconds(30));
      }
    }
    assertThat((long) values * VALUE_BYTES).as("data on the full disk").isGreaterThan(50 * MIB);

    for (int i = 0; i < values; i++) {
      if (i % 5 >= 2) {
        await(storeOf(i).delete("key-" + i));
      }
    }
    simulation.run(Duration.ofMinutes(1));

    for (int i = 0; i < values / 5; i++) {
      await(storeOf(i).put("new-" + i, new byte[VALUE_BYTES]));
    }
  }

  /** A state whose size is the sum of the commands. */
  private static final class Pile implements ShrinkableStateMachine<byte[], Long> {
    private long bytes;

    /** An empty command deletes three fifths. */
    @Override
    public boolean frees(byte[] command) {
      return command.length == 0;
    }

    @Override
    public Long apply(Applied at, byte[] command) {
      bytes = frees(command) ? bytes / 5 * 2 : bytes + command.length;
      return bytes;
    }

    @Override
    public Frozen freeze() {
      int size = (int) bytes;
      return out -> out.write(new byte[size]);
    }

    @Override
    public void restore(InputStream in) throws IOException {
      bytes = in.readAllBytes().length;
    }
  }

  @Test
  void a_state_machine_that_identifies_its_deletions_recovers_from_a_full_disk() {
    SimNode<RaftNode<byte[], Long, Pile>> host =
        simulation.node(
            ID,
            environment ->
                Raft.open(environment)
                    .group("pile")
                    .members(List.of(ID))
                    .open(new Pile(), Codec.BYTES, Codec.LONG));
    host.disk().capacityBytes(160 * MIB);
    RaftNode<byte[], Long, Pile> pile = host.service();
    for (int refusals = 0; refusals < 3; ) {
      if (await(pile.submit(new byte[VALUE_BYTES]).handle((sum, failure) -> failure != null))) {
        refusals++;
        simulation.run(Duration.ofSeconds(30));
      }
    }

    assertThat(await(pile.submit(new byte[0]))).isGreaterThan(20 * MIB);
    simulation.run(Duration.ofMinutes(1));

    for (int i = 0; i < 50; i++) {
      await(pile.submit(new byte[VALUE_BYTES]));
    }
  }

  @Test
  void a_scan_that_would_fill_the_heap_is_refused_and_pages_are_not() {
    start(1, true);
    for (int i = 0; i < 100; i++) {
      await(storeOf(i).put("key-" + i, new byte[VALUE_BYTES]));
    }
    ConsistentStore<String, byte[]> remote =
        ConsistentStore.remote(
            node.environment(), "store-0", List.of(ID), Codec.STRING, Codec.BYTES);

    for (ConsistentStore<String, byte[]> store : List.of(storeOf(0), remote)) {
      assertThatThrownBy(() -> await(store.scanAll(1_000, Read.LINEARIZABLE)))
          .hasMessageContaining("scan exceeds 16 MiB");
      assertThat(await(store.scanAfter("", Read.LINEARIZABLE)).items()).isNotEmpty();
    }
  }
}
