package io.quorate.consensus.coordination;

import static org.assertj.core.api.Assertions.assertThat;

import io.quorate.consensus.raft.Raft;
import io.quorate.consensus.raft.Read;
import io.quorate.consensus.store.ConsistentStore;
import io.quorate.consensus.store.Scan;
import io.quorate.consensus.store.Transaction;
import io.quorate.core.NodeId;
import io.quorate.core.codec.Codec;
import io.quorate.core.sim.SimCluster;
import io.quorate.core.sim.Simulation;
import io.quorate.core.sim.SimulationOptions;
import java.nio.charset.StandardCharsets;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.random.RandomGenerator;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/** Limits under steady use, with changing numbers, and beside the former stored format. */
class LimitInOperationTest extends SimCluster<Coordination> {
  private static final List<NodeId> IDS = ids("a", "b", "c");
  private static final Duration SECOND = Duration.ofSeconds(1);
  private static final Duration DAY = Duration.ofDays(1);

  LimitInOperationTest() {
    super(Simulation.of(SimulationOptions.seeded(5).withBuggify(false)), Duration.ofMinutes(1));
    startAll(IDS, environment -> Coordination.open(Raft.open(environment), IDS));
    nodes.forEach(node -> await(node.service().ready()));
  }

  private SharedLimit limit(int node, long permits, Duration period) {
    return nodes.get(node).service().limit("calls", permits, period);
  }

  private ConsistentStore<String, Long> keys(Duration period) {
    byte[] prefix = ("limit/calls/" + period + "/").getBytes(StandardCharsets.UTF_8);
    return nodes.get(2).service().all().view(prefix, Codec.STRING, Codec.LONG);
  }

  private List<Scan.Item<String, Long>> stored(Duration period) {
    return await(keys(period).scanAll(10_000, Read.LINEARIZABLE)).items();
  }

  /** The permits per second that a greedy caller gets, after two seconds to adapt. */
  private long rateOf(SharedLimit limit) {
    long granted = 0;
    for (int step = 0; step < 700; step++) {
      while (limit.tryAcquire()) {
        granted += step >= 200 ? 1 : 0;
      }
      simulation.run(Duration.ofMillis(10));
    }
    return granted / 5;
  }

  @Test
  void calls_that_the_reservation_serves_write_nothing() {
    SharedLimit quota = limit(0, 1_000_000, Duration.ofMinutes(5));
    simulation.run(SECOND);
    long before = nodes.get(0).service().node().status().commitIndex();

    for (int call = 0; call < 500; call++) {
      assertThat(await(quota.acquire(1, SECOND))).isTrue();
      simulation.run(Duration.ofMillis(10));
    }

    assertThat(nodes.get(0).service().node().status().commitIndex() - before).isLessThan(20);
  }

  @Test
  void used_permits_share_their_keys_and_all_of_them_count() {
    for (int call = 0; call < 400; call++) {
      try (SharedLimit quota = limit(call % 3, 1_000, DAY)) {
        assertThat(await(quota.acquire(1, Duration.ofSeconds(5)))).isTrue();
      }
      simulation.run(Duration.ofMillis(100));
    }

    assertThat(stored(DAY)).hasSizeLessThan(120);
    SharedLimit rest = limit(0, 1_000, DAY);
    assertThat(await(rest.acquire(601, Duration.ofSeconds(3)))).isFalse();
    assertThat(await(rest.acquire(600, Duration.ofSeconds(3)))).isTrue();
  }

  @Test
  void a_process_can_return_to_a_number_that_it_has_named_before() {
    SharedLimit first = limit(0, 50, SECOND);
    assertThat(rateOf(limit(0, 300, SECOND))).isGreaterThan(200);

    assertThat(limit(0, 50, SECOND)).isSameAs(first);

    assertThat(rateOf(first)).isBetween(35L, 50L);
  }

  @Test
  void a_number_ends_when_the_process_that_named_it_closes_or_dies() {
    SharedLimit staying = limit(0, 50, SECOND);
    simulation.run(SECOND);
    SharedLimit closing = limit(1, 300, SECOND);
    assertThat(rateOf(staying)).isGreaterThan(200);
    closing.close();
    assertThat(rateOf(staying)).isBetween(35L, 50L);

    limit(1, 300, SECOND);
    assertThat(rateOf(staying)).isGreaterThan(200);
    nodes.get(1).crash();
    simulation.run(Duration.ofSeconds(15));
    assertThat(rateOf(staying)).isBetween(35L, 50L);
  }

  @Tag("slow")
  @ParameterizedTest
  @CsvSource({"10, 1", "20, 1", "100, 3", "1000, 3"})
  void hardly_a_call_is_refused_at_nine_tenths_of_the_limit(int permits, int processes) {
    List<SharedLimit> limits = new ArrayList<>();
    for (int node = 0; node < processes; node++) {
      limits.add(limit(node, permits, SECOND));
    }
    RandomGenerator random = simulation.random("calls");
    UsedPermits used = new UsedPermits(simulation, permits, SECOND);
    int perSecond = permits * 9 / 10;
    int refused = 0;
    // The first five seconds do not count.
    for (int call = -5 * perSecond; call < 20 * perSecond; call++) {
      simulation.run(SECOND.dividedBy(perSecond));
      if (limits.get(random.nextInt(processes)).tryAcquire()) {
        used.add(1);
      } else if (call >= 0) {
        refused++;
      }
    }

    used.check();
    assertThat(100 * refused).isLessThan(20 * perSecond);
  }

  @Test
  void a_short_patience_serves_nine_tenths_of_a_small_limit_on_three_processes() {
    List<SharedLimit> limits =
        List.of(limit(0, 10, SECOND), limit(1, 10, SECOND), limit(2, 10, SECOND));
    RandomGenerator random = simulation.random("calls");
    List<CompletableFuture<Boolean>> calls = new ArrayList<>();

    for (int call = 0; call < 100; call++) {
      simulation.run(SECOND.dividedBy(9));
      calls.add(limits.get(random.nextInt(3)).acquire(1, Duration.ofMillis(200)));
    }

    assertThat(calls).allMatch(this::await);
  }

  @Test
  void permits_in_the_former_format_count_however_many_keys_they_have() {
    Transaction<String, Long> former = keys(DAY).transaction().put("mark", 1_000L, DAY);
    for (int key = 0; key < 700; key++) {
      former.put("z-5f3a-" + key, 1L, DAY);
    }
    await(former.commit());
    SharedLimit quota = limit(0, 1_000, DAY);

    assertThat(await(quota.acquire(301, Duration.ofSeconds(3)))).isFalse();
    assertThat(await(quota.acquire(300, Duration.ofSeconds(3)))).isTrue();
  }

  @Test
  void a_reader_of_the_former_format_finds_the_limit_and_all_used_permits() {
    assertThat(await(limit(0, 1_000, DAY).acquire(1_000, SECOND))).isTrue();
    simulation.run(SECOND);

    long counted =
        stored(DAY).stream()
            .filter(item -> !item.key().equals("mark") && !item.key().startsWith("need/"))
            .mapToLong(item -> item.value())
            .sum();

    assertThat(counted).isEqualTo(1_000);
    assertThat(await(keys(DAY).get("mark")).orElseThrow().value()).isEqualTo(1_000L);
  }
}
