package io.quorate.examples.overload;

import static org.assertj.core.api.Assertions.assertThat;

import io.quorate.consensus.raft.Raft;
import io.quorate.consensus.sharded.ShardOptions;
import io.quorate.consensus.sharded.ShardedStore;
import io.quorate.consensus.store.ConsistentStore;
import io.quorate.consensus.store.Kept;
import io.quorate.core.Environment;
import io.quorate.core.EnvironmentOptions;
import io.quorate.core.NodeId;
import io.quorate.core.codec.Codec;
import io.quorate.examples.distance.DelayLine;
import io.quorate.examples.distance.DelayProxy;
import io.quorate.replication.quorum.Placement;
import io.quorate.replication.quorum.QuorumOptions;
import io.quorate.replication.quorum.QuorumStore;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.locks.LockSupport;
import java.util.function.IntFunction;
import java.util.stream.IntStream;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/**
 * Three nodes on real sockets. A proxy gives each 20 Mbit/s for sending, and adds 40 ms. The test
 * needs the whole machine, since a starved thread would cause an election too.
 */
@Tag("campaign")
@Tag("alone")
class SocketOverloadTest {
  private static final List<NodeId> IDS = List.of(NodeId.of("a"), NodeId.of("b"), NodeId.of("c"));
  private static final byte[] VALUE = new byte[20_000];

  /** The values that one link carries in a second. */
  private static final int LINK = 125;

  private static final int SECONDS = 15;

  private final DelayProxy proxy = new DelayProxy();
  private final List<Environment> nodes = new ArrayList<>();
  private final List<DelayLine> lines = new ArrayList<>();
  private final List<Raft> rafts = new ArrayList<>();
  private final List<ConsistentStore<String, byte[]>> stores = new ArrayList<>();
  private final List<Kept> leases = new ArrayList<>();
  private long term;
  private long dueNanos;

  @BeforeEach
  void start(@TempDir Path directory) {
    for (NodeId id : IDS) {
      nodes.add(
          Environment.real(
              EnvironmentOptions.of(id, "overload")
                  .withDataDirectory(directory.resolve(id.value()))));
      lines.add(DelayLine.of(Duration.ofMillis(40), 20_000_000));
    }
    for (int from = 0; from < 3; from++) {
      for (int to : List.of((from + 1) % 3, (from + 2) % 3)) {
        int port = nodes.get(to).transport().address().port();
        nodes
            .get(from)
            .transport()
            .setPeer(IDS.get(to), proxy.open(port, lines.get(from), lines.get(to)).address());
      }
    }
    nodes.forEach(node -> rafts.add(Raft.open(node)));
    rafts.forEach(
        raft -> stores.add(ConsistentStore.open(raft, "one", IDS, Codec.STRING, Codec.BYTES)));
    stores.forEach(store ->
        leases.add(
            store.keep("lease-" + leases.size(), new byte[1], Duration.ofSeconds(10)).join()));
    term = stores.get(0).node().status().term();
  }

  @AfterEach
  void close() {
    nodes.forEach(Environment::close);
    proxy.close();
  }

  @Test
  void surplus_writes_to_one_group_cost_no_lease() {
    overload(LINK / 2, i -> stores.get(i % 3).put("k" + i % 300, VALUE));
  }

  @Test
  void a_value_that_fills_the_link_for_a_second_costs_no_leader() {
    stores.forEach(store -> store.put("large", new byte[1_000_000]).join());

    assertThat(stores).map(store -> store.node().status().term()).containsOnly(term);
  }

  @Test
  void surplus_writes_to_shards_are_refused() {
    var shards =
        IntStream.range(0, 3)
            .mapToObj(i ->
                ShardedStore.open(
                    rafts.get(i), "many", stores.get(i).item("layout"), Codec.STRING, Codec.BYTES))
            .toList();
    shards
        .get(0)
        .form(IDS, new ShardOptions(32, 3, Optional.empty()), Duration.ofMinutes(1))
        .join();

    // The caller sends a third of the values twice as their leader, and forwards the others.
    overload(LINK * 3 / 4, i -> shards.get(0).put("k" + i % 300, VALUE));
  }

  @Test
  void quorum_reads_recover_from_a_stall() {
    Placement others = Placement.everywhere(1, IDS.subList(1, 3));
    QuorumStore<String, byte[]> store =
        nodes.stream()
            .map(node ->
                QuorumStore.open(
                    node, others, Codec.STRING, Codec.BYTES, QuorumOptions.in("quorum")))
            .toList()
            .get(0)
            .join();
    store.ready().join();
    store.put("k", VALUE).join();
    int rate = LINK * 43 / 100;
    offer(rate, 2, i -> store.get("k"));

    lines.forEach(line -> line.stall(Duration.ofSeconds(1)));
    offer(rate, 6, i -> store.get("k"));
    Tally reads = finish(offer(rate, 5, i -> store.get("k")));

    assertThat(reads.succeeded()).isEqualTo(reads.calls().size());
  }

  private void overload(int capacity, IntFunction<CompletableFuture<?>> put) {
    Tally writes = finish(offer(3 * capacity, SECONDS, put));

    assertThat(writes.succeeded()).isGreaterThan(capacity * SECONDS * 7 / 10);
    assertThat(writes.unknown()).isLessThan(writes.calls().size() / 20);
    assertThat(leases).noneMatch(lease -> lease.lost().toCompletableFuture().isDone());
    assertThat(stores.get(0).node().status().term()).isEqualTo(term);
  }

  private Tally offer(int perSecond, int seconds, IntFunction<CompletableFuture<?>> call) {
    dueNanos = System.nanoTime();
    return Tally.offer(
        perSecond,
        seconds,
        call,
        pause -> {
          dueNanos += pause.toNanos();
          LockSupport.parkNanos(dueNanos - System.nanoTime());
        });
  }

  private static Tally finish(Tally tally) {
    tally.calls().forEach(call -> call.handle((result, failure) -> call).join());
    System.out.println(tally);
    return tally;
  }
}
