package io.quorate.examples.platform;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.quorate.consensus.raft.Role;
import io.quorate.core.NodeId;
import io.quorate.core.codec.Codec;
import io.quorate.core.sim.SimNode;
import io.quorate.examples.platform.PlatformNode.Mood;
import io.quorate.models.ReleaseOptions;
import io.quorate.models.RolledBackException;
import io.quorate.replication.quorum.Placement;
import java.time.Duration;
import java.util.Map;
import java.util.TreeMap;
import java.util.concurrent.CompletableFuture;
import java.util.function.BooleanSupplier;
import java.util.function.Predicate;
import java.util.stream.IntStream;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.EnumSource;

/** The demo's limits for recovery hold on virtual time, where a busy machine changes nothing. */
@Tag("slow")
class RecoveryTimesTest {
  private static final Duration LIMIT = Duration.ofSeconds(2);
  private static final NodeId VICTIM = NodeId.of("ap-serve-2");

  private final SimulatedPlatform platform = new SimulatedPlatform(1);

  @AfterEach
  void close() {
    platform.close();
  }

  @ParameterizedTest
  @EnumSource(ReplicaFault.Kind.class)
  void a_sick_replica_loses_its_calls(ReplicaFault.Kind kind) {
    assertThat(shareOfVictim(LIMIT)).as("while it is well").isGreaterThan(kind.largestShare);

    switch (kind) {
      case KILLED -> platform.node(VICTIM.value()).kill();
      case SLOW -> platform.moods.put(VICTIM, Mood.SLOW);
      case FAILING -> platform.moods.put(VICTIM, Mood.FAILING);
    }
    platform.sim.run(LIMIT.dividedBy(2));

    assertThat(shareOfVictim(LIMIT.dividedBy(2))).isLessThan(kind.largestShare);
  }

  private double shareOfVictim(Duration period) {
    long own = picks(VICTIM::equals);
    long all = picks(any -> true);
    platform.sim.run(period);
    return (double) (picks(VICTIM::equals) - own) / (picks(any -> true) - all);
  }

  private long picks(Predicate<NodeId> counted) {
    return platform.front.balancers().get("ap").stats().replicas().stream()
        .filter(stats -> counted.test(stats.replica().target()))
        .mapToLong(stats -> stats.picks())
        .sum();
  }

  @Test
  void the_users_of_a_lost_region_move() {
    BooleanSupplier moved =
        () ->
            platform.front.routers().get("ap").stats().stream()
                .anyMatch(stats -> stats.region().equals("ap") && stats.share() == 0);
    assertThat(moved.getAsBoolean()).isFalse();

    SimulatedPlatform.replicasIn("ap").forEach(platform.sim.network()::isolate);

    assertThat(platform.timeUntil(moved)).isLessThan(LIMIT);
  }

  @Test
  void the_strong_store_writes_again_after_its_leader_is_killed() {
    platform.nodes.stream()
        .filter(node -> node.service().facts.node().status().role() == Role.LEADER)
        .findFirst()
        .orElseThrow()
        .kill();

    CompletableFuture<?> written =
        CompletableFuture.anyOf(
            platform.applications().stream()
                .map(node -> node.facts.put("key", new byte[8]))
                .toArray(CompletableFuture<?>[]::new));

    assertThat(platform.timeUntil(written::isDone)).isLessThan(LIMIT);
    assertThat(written).isCompleted();
  }

  @Test
  void the_feature_store_writes_the_keys_of_a_killed_node() {
    PlatformApplication node = platform.applications().get(0);
    Placement placement = platform.await(node.features.placement()).current();
    String key =
        profiles().keySet().stream()
            .filter(each -> placement.replicasOf(Codec.STRING.encode(each)).contains(VICTIM))
            .findFirst()
            .orElseThrow();
    platform.node(VICTIM.value()).kill();

    CompletableFuture<?> written = node.features.put(key, new byte[8]);

    assertThat(platform.timeUntil(written::isDone)).isLessThan(LIMIT);
    assertThat(written).isCompleted();
  }

  @Test
  void a_node_with_an_empty_disk_gets_its_data_back() {
    platform.await(platform.applications().get(0).features.putAll(profiles()));
    SimNode<PlatformApplication> node = platform.node(VICTIM.value());
    node.wipe();
    node.restart();

    CompletableFuture<?> ready = node.service().features.ready();

    assertThat(platform.timeUntil(ready::isDone)).isLessThan(Duration.ofSeconds(10));
    assertThat(platform.await(node.service().features.status()).caughtUp()).isTrue();
  }

  private static Map<String, byte[]> profiles() {
    Map<String, byte[]> profiles = new TreeMap<>();
    IntStream.range(0, 2_000).forEach(user -> profiles.put("user-" + user, new byte[100]));
    return profiles;
  }

  @Test
  void a_bad_model_is_rolled_back() {
    CompletableFuture<Void> release =
        platform.release("2", Float.NaN, ReleaseOptions.defaults().withSteps(25, 50));

    assertThat(platform.timeUntil(release::isDone)).isLessThan(Duration.ofSeconds(15));
    assertThatThrownBy(release::join).hasCauseInstanceOf(RolledBackException.class);
  }
}
