package io.quorate.core.sim;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.quorate.core.Environment;
import io.quorate.core.NodeId;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import org.junit.jupiter.api.Test;

class SimClusterTest extends SimCluster<String> {
  private static final Duration LIMIT = Duration.ofSeconds(5);

  private final List<String> events = new ArrayList<>();

  SimClusterTest() {
    super(Simulation.seeded(1), LIMIT);
    startAll(ids("b", "c", "a"), this::open);
  }

  private String open(Environment environment) {
    connect(environment, ids("a", "b", "c"));
    events.add("open " + environment.self());
    return "service of " + environment.self();
  }

  @Test
  void nodes_are_numbered_and_listed_with_their_addresses() {
    assertThat(addresses(numbered(1, 2))).isEqualTo("n1=n1:7100,n2=n2:7100");
  }

  @Test
  void indexes_follow_the_order_of_starts_and_names_are_sorted() {
    node("b").kill();

    assertThat(service(1)).isEqualTo("service of c");
    assertThat(service("a")).isEqualTo("service of a");
    assertThat(names()).containsExactly("a", "b", "c");
    assertThat(running()).containsExactly("a", "c");
  }

  @Test
  void an_unknown_name_is_refused() {
    assertThatThrownBy(() -> node("d"))
        .isInstanceOf(IllegalArgumentException.class)
        .hasMessage("name must be one of [a, b, c], was d");
  }

  @Test
  void all_nodes_end_before_the_first_starts_again() {
    events.clear();

    restartAll(node -> {
      events.add("end " + node.id());
      node.crash();
    });

    assertThat(events).containsExactly("end b", "end c", "end a", "open b", "open c", "open a");
  }

  @Test
  void futures_are_awaited_up_to_the_limit() {
    CompletableFuture<String> early = new CompletableFuture<>();
    CompletableFuture<String> late = new CompletableFuture<>();
    simulation.at(LIMIT.minusSeconds(1), () -> early.complete("early"));
    simulation.at(LIMIT.multipliedBy(2), () -> late.complete("late"));

    assertThat(await(early)).isEqualTo("early");
    assertThat(succeeds(early)).isTrue();
    assertThat(succeeds(CompletableFuture.failedFuture(new IllegalStateException()))).isFalse();
    assertThatThrownBy(() -> await(late))
        .isInstanceOf(SimulationFailure.class)
        .hasMessageContaining("not within PT5S");
  }

  @Test
  void a_seed_gives_the_same_run_as_with_direct_calls() {
    List<NodeId> ids = numbered(0, 3);
    try (SimCluster<Environment> cluster = new SimCluster<>(Simulation.seeded(2));
        Simulation direct = Simulation.seeded(2)) {
      cluster.startAll(ids, SimClusterTest::withTimer);
      cluster.simulation.run(LIMIT);
      ids.forEach(id -> direct.node(id, SimClusterTest::withTimer));
      direct.run(LIMIT);

      assertThat(direct.eventCount()).isPositive();
      assertThat(cluster.simulation.digest()).isEqualTo(direct.digest());
    }
  }

  private static Environment withTimer(Environment environment) {
    environment.eventLoop("test").schedule(1_000_000L, () -> {});
    return environment;
  }
}
