package io.quorate.consensus.store;

import static org.assertj.core.api.Assertions.assertThat;

import io.quorate.consensus.raft.Raft;
import io.quorate.consensus.raft.RaftOptions;
import io.quorate.consensus.raft.Read;
import io.quorate.core.NodeId;
import io.quorate.core.codec.Codec;
import io.quorate.core.sim.Simulation;
import io.quorate.core.sim.SimulationOptions;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.stream.IntStream;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;

/** A client without a replica spreads its large linearizable reads over the voters. */
class LargeRemoteReadsTest {
  private static final Duration LIMIT = Duration.ofMinutes(1);
  private static final int VALUE_BYTES = 20_000;
  private static final int READS = 60;
  private static final List<NodeId> VOTERS =
      List.of(NodeId.of("a"), NodeId.of("b"), NodeId.of("c"));

  private final Simulation sim = Simulation.of(SimulationOptions.seeded(1).withBuggify(false));
  private ConsistentStore<String, byte[]> client;

  @BeforeEach
  void start() {
    for (NodeId voter : VOTERS) {
      sim.network().zone(voter.value(), voter);
      sim.node(
          voter,
          node ->
              ConsistentStore.open(
                  Raft.open(node, RaftOptions.defaults()),
                  "blobs",
                  VOTERS,
                  Codec.STRING,
                  Codec.BYTES));
    }
    sim.network().zone("client", NodeId.of("client"));
    client =
        ConsistentStore.remote(
            sim.environment(NodeId.of("client")), "blobs", VOTERS, Codec.STRING, Codec.BYTES);
    sim.run(Duration.ofSeconds(5));
    sim.await(client.put("key", new byte[VALUE_BYTES]), LIMIT);
    valuesFromEachVoter(Read.LINEARIZABLE);
  }

  @AfterEach
  void close() {
    sim.close();
  }

  @Test
  void each_voter_sends_a_third_of_the_values() {
    assertThat(valuesFromEachVoter(Read.LINEARIZABLE)).containsOnly((long) READS / VOTERS.size());
  }

  @Test
  void values_of_a_kilobyte_come_from_one_voter_at_a_time_and_from_all_in_the_end() {
    sim.await(client.put("small", new byte[1_000]), LIMIT);
    List<Long> senders = new ArrayList<>();
    for (int i = 0; i < 1_000; i++) {
      List<Long> before = VOTERS.stream().map(this::sentBytes).toList();
      sim.await(client.get("small"), LIMIT);
      IntStream.range(0, VOTERS.size())
          .filter(voter -> sentBytes(VOTERS.get(voter)) - before.get(voter) >= 1_000)
          .forEach(voter -> senders.add((long) voter));
    }

    // The first reads still expect the large value.
    List<Long> settled = senders.subList(100, senders.size());
    assertThat(settled).contains(0L, 1L, 2L);
    assertThat(
            IntStream.range(1, settled.size())
                .filter(i -> !settled.get(i).equals(settled.get(i - 1))))
        .hasSizeBetween(2, 4);
  }

  @Test
  void local_reads_stay_with_one_voter() {
    assertThat(valuesFromEachVoter(Read.LOCAL)).containsExactlyInAnyOrder((long) READS, 0L, 0L);
  }

  @Test
  void a_client_that_names_only_its_near_voter_stays_with_it() {
    sim.network().zone("client", NodeId.of("near"));
    client =
        ConsistentStore.remote(
            sim.environment(NodeId.of("near")),
            "blobs",
            VOTERS.subList(0, 1),
            Codec.STRING,
            Codec.BYTES);
    valuesFromEachVoter(Read.LINEARIZABLE);

    assertThat(valuesFromEachVoter(Read.LINEARIZABLE)).containsExactly((long) READS, 0L, 0L);
  }

  @Test
  void a_distant_voter_sends_no_values_once_it_was_measured() {
    sim.network().roundTrip("c", "client", Duration.ofMillis(80));
    connectNewClient();
    valuesFromEachVoter(Read.LINEARIZABLE);

    assertThat(valuesFromEachVoter(Read.LINEARIZABLE)).containsExactly(READS / 2L, READS / 2L, 0L);
  }

  @Test
  void reads_stay_with_one_voter_if_the_majority_spans_regions() {
    Duration far = Duration.ofMillis(40);
    sim.network().roundTrip("a", "b", far).roundTrip("a", "c", far).roundTrip("b", "c", far);
    connectNewClient();

    assertThat(valuesFromEachVoter(Read.LINEARIZABLE))
        .containsExactlyInAnyOrder((long) READS, 0L, 0L);
  }

  @Test
  void a_voter_gets_one_read_at_a_time_until_it_was_measured() {
    sim.network().roundTrip("c", "client", Duration.ofMillis(80));
    connectNewClient();
    long beforeBytes = sentBytes(VOTERS.get(2));

    IntStream.range(0, READS)
        .mapToObj(i -> client.get("key"))
        .toList()
        .forEach(read -> sim.await(read, LIMIT));

    assertThat((sentBytes(VOTERS.get(2)) - beforeBytes) / VALUE_BYTES).isLessThanOrEqualTo(1);
  }

  @Test
  void absent_keys_do_not_hide_a_narrow_link() {
    sim.network().bandwidth("c", "client", 10_000_000);
    for (int i = 0; i < 2 * READS; i++) {
      sim.await(client.get(i % 2 == 0 ? "key" : "absent"), LIMIT);
    }

    assertThat(valuesFromEachVoter(Read.LINEARIZABLE)).containsExactly(READS / 2L, READS / 2L, 0L);
  }

  @Test
  void one_pause_of_a_voter_does_not_end_its_turns() {
    sim.node(VOTERS.get(2)).pause(Duration.ofMillis(100));
    IntStream.range(0, READS)
        .mapToObj(i -> client.get("key"))
        .toList()
        .forEach(read -> sim.await(read, LIMIT));

    assertThat(valuesFromEachVoter(Read.LINEARIZABLE)).containsOnly((long) READS / VOTERS.size());
  }

  @Test
  void a_silent_voter_delays_no_read_once_it_was_noticed() {
    sim.network().isolate(VOTERS.get(2));
    sim.run(Duration.ofSeconds(5));
    valuesFromEachVoter(Read.LINEARIZABLE);

    for (int minute = 0; minute < 3; minute++) {
      sim.run(Duration.ofMinutes(1));
      long startNanos = sim.nowNanos();
      valuesFromEachVoter(Read.LINEARIZABLE);
      assertThat(Duration.ofNanos(sim.nowNanos() - startNanos)).isLessThan(Duration.ofMillis(500));
    }
  }

  /** Replaces the client by one that has made a single read. */
  private void connectNewClient() {
    sim.network().zone("client", NodeId.of("new"));
    client =
        ConsistentStore.remote(
            sim.environment(NodeId.of("new")), "blobs", VOTERS, Codec.STRING, Codec.BYTES);
    sim.await(client.get("key"), LIMIT);
  }

  private List<Long> valuesFromEachVoter(Read mode) {
    List<Long> before = VOTERS.stream().map(this::sentBytes).toList();
    for (int i = 0; i < READS; i++) {
      assertThat(sim.await(client.get("key", mode), LIMIT)).isPresent();
    }
    return IntStream.range(0, VOTERS.size())
        .mapToObj(i -> (sentBytes(VOTERS.get(i)) - before.get(i)) / VALUE_BYTES)
        .toList();
  }

  private long sentBytes(NodeId voter) {
    return sim.network().sentBytes(voter.value(), "client");
  }
}
