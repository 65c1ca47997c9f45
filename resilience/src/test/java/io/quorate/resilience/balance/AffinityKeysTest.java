package io.quorate.resilience.balance;

import static org.assertj.core.api.Assertions.assertThat;

import io.quorate.resilience.Guard;
import io.quorate.resilience.Picker;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import java.util.function.IntFunction;
import java.util.function.LongFunction;
import org.junit.jupiter.api.Test;

class AffinityKeysTest {
  private static final List<String> SERVERS = List.of("a", "b", "c", "d");

  /** Divides the 64-bit numbers into four arcs, as a ring does. */
  private static final LongFunction<List<String>> RING =
      position -> List.of(SERVERS.get((int) (position >>> 62)));

  private final Guard guard = Guard.named("cache").clock(() -> 0).build();

  private static LoadBalancer<String> balancer(LongFunction<List<String>> preference) {
    return LoadBalancer.<String>builder()
        .clock(() -> 0)
        .seed(1)
        .policy(Policy.affinity(preference, 1.25))
        .build(SERVERS.stream().map(Replica::of).toList());
  }

  private String call(Picker<String> picker) {
    return guard.call(picker, (server, attempt) -> server);
  }

  private void assertSpread(IntFunction<Picker<String>> pickers) {
    Map<String, Integer> calls = new TreeMap<>();
    for (int i = 0; i < 1_000; i++) {
      calls.merge(call(pickers.apply(i)), 1, Integer::sum);
    }
    assertThat(calls.values()).hasSize(4).allMatch(count -> count > 150);
  }

  @Test
  void a_preference_that_hashes_spreads_numbers_texts_and_calls_without_a_key() {
    try (LoadBalancer<String> balancer = balancer(key -> RING.apply(key * 0x9E3779B97F4A7C15L))) {
      assertSpread(balancer::withAffinity);
      assertSpread(i -> balancer.withAffinity(-i));
      assertSpread(i -> balancer.withAffinity(("user-" + i).hashCode()));
      assertSpread(i -> balancer.withAffinity("user-" + i));
      assertSpread(i -> balancer);
    }
  }

  @Test
  void a_hash_keeps_its_position_and_a_shard_number_its_entry() {
    try (LoadBalancer<String> ring = balancer(RING);
        LoadBalancer<String> table = balancer(shard -> List.of(SERVERS.get((int) shard)))) {
      for (int i = 0; i < SERVERS.size(); i++) {
        assertThat(call(ring.withAffinity(((long) i << 62) + (1L << 60))))
            .isEqualTo(SERVERS.get(i));
        assertThat(call(table.withAffinity(i))).isEqualTo(SERVERS.get(i));
      }
    }
  }

  @Test
  void the_hash_of_a_text_is_fixed() {
    List<Long> seen = new ArrayList<>();
    LongFunction<List<String>> recording =
        key -> {
          seen.add(key);
          return SERVERS;
        };
    try (LoadBalancer<String> balancer = balancer(recording)) {
      call(balancer.withAffinity("ada"));
    }
    assertThat(seen).containsExactly(0x7d3c4ad372fc321dL);
  }

  @Test
  void every_key_reaches_the_owner_that_its_preference_names() {
    long noon = 1_700_000_000_000L;
    List<LongFunction<List<String>>> preferences =
        List.of(
            millis -> List.of(millis < noon ? "a" : "b"),
            id -> List.of(Math.floorMod(id, 100) < 50 ? "c" : "d"));
    for (LongFunction<List<String>> preference : preferences) {
      try (LoadBalancer<String> balancer = balancer(preference)) {
        for (long key = noon - 200; key < noon + 200; key++) {
          assertThat(call(balancer.withAffinity(key))).isEqualTo(preference.apply(key).get(0));
        }
      }
    }
  }
}
