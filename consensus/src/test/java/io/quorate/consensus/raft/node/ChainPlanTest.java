package io.quorate.consensus.raft.node;

import static org.assertj.core.api.Assertions.assertThat;

import io.quorate.consensus.raft.core.Electorate;
import io.quorate.core.NodeId;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.SplittableRandom;
import java.util.TreeMap;
import java.util.TreeSet;
import java.util.stream.IntStream;
import org.junit.jupiter.api.Test;

class ChainPlanTest {
  private static final long TICK_NANOS = 100_000_000;

  /** A peer without a zone here runs an earlier release. */
  private final Map<NodeId, String> zones = new TreeMap<>();

  private final Set<NodeId> unreachable = new TreeSet<>();
  private final Set<NodeId> behind = new TreeSet<>();
  private Electorate members;
  private List<NodeId> peers;
  private ChainPlan plan;
  private long nowNanos;

  @Test
  void a_chain_stays_in_its_zone_and_its_failure_leaves_a_majority() {
    int checked = 0;
    for (int seed = 0; seed < 200; seed++) {
      SplittableRandom random = new SplittableRandom(seed);
      start(15, 3 + 2 * random.nextInt(6));
      zones.replaceAll((peer, zone) -> "zone" + random.nextInt(2));
      zones.remove(peers.get(random.nextInt(peers.size())));
      unreachable.clear();
      unreachable.add(peers.get(random.nextInt(peers.size())));
      run(10, ChainPlan.BUSY_BYTES);

      for (List<NodeId> chain : chains()) {
        assertThat(chain).hasSizeBetween(2, ChainPlan.MAX_NODES).noneMatch(unreachable::contains);
        assertThat(chain.stream().map(zones::get).distinct()).singleElement().isNotNull();
        if (chain.stream().skip(1).anyMatch(members::votes)) {
          checked++;
          assertThat(members.voters())
              .filteredOn(voter -> !chain.contains(voter) && !unreachable.contains(voter))
              .hasSizeGreaterThan(members.voters().size() / 2);
        }
      }
    }
    assertThat(checked).isGreaterThan(100);
  }

  @Test
  void chains_exist_only_under_load() {
    start(12, 5);
    run(20, 100);
    assertThat(chains()).isEmpty();
    run(10, ChainPlan.BUSY_BYTES);
    assertThat(chains()).map(List::size).containsExactly(4, 4, 3);
    run(5, 100);
    assertThat(chains()).isEmpty();
  }

  @Test
  void a_silent_or_slow_node_ends_its_chain_and_stays_out_for_a_while() {
    for (Set<NodeId> trouble : List.of(unreachable, behind)) {
      start(12, 5);
      run(10, ChainPlan.BUSY_BYTES);
      NodeId victim = chains().get(0).get(1);
      trouble.add(victim);
      run(5, ChainPlan.BUSY_BYTES);
      assertThat(chains()).hasSize(2);

      trouble.clear();
      run(20, ChainPlan.BUSY_BYTES);
      assertThat(chains()).hasSize(3).noneMatch(chain -> chain.contains(victim));
    }
  }

  private void start(int count, int voters) {
    List<NodeId> all = IntStream.range(10, 10 + count).mapToObj(i -> NodeId.of("n" + i)).toList();
    members = Electorate.of(all.subList(0, voters), all.subList(voters, count));
    peers = all.subList(1, count);
    peers.forEach(peer -> zones.put(peer, ""));
    plan = new ChainPlan(all.get(0), members, 2 * TICK_NANOS, nowNanos);
  }

  private void run(int ticks, long bytes) {
    for (int tick = 0; tick < ticks; tick++) {
      nowNanos += TICK_NANOS;
      for (NodeId peer : peers) {
        plan.sent(peer, bytes, !behind.contains(peer));
        if (!unreachable.contains(peer)) {
          plan.answered(peer, nowNanos);
        }
      }
      plan.review(nowNanos).stream()
          .filter(zones::containsKey)
          .forEach(peer -> plan.offered(peer, zones.get(peer)));
    }
  }

  private List<List<NodeId>> chains() {
    return peers.stream().map(plan::chainOf).filter(chain -> !chain.isEmpty()).distinct().toList();
  }
}
