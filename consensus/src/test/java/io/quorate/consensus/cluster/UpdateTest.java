package io.quorate.consensus.cluster;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.quorate.consensus.store.Versioned;
import io.quorate.core.IndeterminateException;
import io.quorate.core.NodeId;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.atomic.AtomicInteger;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;

/** Reading, changing and writing a key in one call. */
class UpdateTest {
  private final Nodes nodes = new Nodes(1, "a", "b", "c");

  @BeforeEach
  void start() {
    nodes.application = nodes::openFiles;
    nodes.run("a", "b", "c");
  }

  @AfterEach
  void close() {
    nodes.close();
  }

  @Test
  void concurrent_updates_of_all_nodes_lose_no_change() {
    List<CompletableFuture<?>> updates = new ArrayList<>();
    for (int i = 0; i < 30; i++) {
      for (String node : List.of("a", "b", "c")) {
        updates.add(nodes.prices(node).update("sold", old -> old.orElse(0L) + 1));
        updates.add(
            nodes.files(node).update("log", old -> new byte[old.map(b -> b.length).orElse(0) + 1]));
      }
    }
    updates.forEach(nodes::await);

    assertThat(nodes.price("a", "sold")).isEqualTo(90);
    assertThat(nodes.await(nodes.files("a").get("log")).orElseThrow().value()).hasSize(90);
  }

  @Test
  void an_update_keeps_the_time_to_live() {
    nodes.await(nodes.prices("a").put("offer", 1L, Duration.ofSeconds(60)));
    nodes.await(nodes.files("a").put("offer", new byte[1], Duration.ofSeconds(60)));
    nodes.pass(40);
    nodes.await(nodes.remotePrices("web").update("offer", old -> 2L));
    nodes.await(nodes.files("b").update("offer", old -> new byte[2]));

    nodes.pass(15);
    assertThat(nodes.price("a", "offer")).isEqualTo(2);
    assertThat(nodes.await(nodes.files("a").get("offer")).orElseThrow().value()).hasSize(2);
    nodes.pass(8);
    assertThat(nodes.await(nodes.prices("a").get("offer"))).isEmpty();
    assertThat(nodes.await(nodes.files("a").get("offer"))).isEmpty();
  }

  @Test
  void an_exception_of_the_function_prevents_the_write_and_not_the_next_update() {
    CompletableFuture<?> failed = nodes.prices("a").update("mug", old -> old.orElseThrow() + 1);
    Versioned<Long> next = nodes.await(nodes.prices("a").update("mug", old -> old.orElse(7L)));

    assertThatThrownBy(() -> nodes.await(failed)).hasStackTraceContaining("NoSuchElementException");
    assertThat(nodes.await(nodes.prices("b").get("mug"))).contains(next);
  }

  @Test
  void an_unknown_outcome_is_not_repeated() {
    String leader = nodes.leader();
    AtomicInteger calls = new AtomicInteger();
    CompletableFuture<?> update =
        nodes
            .prices(leader)
            .update(
                "mug",
                old -> {
                  nodes.simulation.network().isolate(NodeId.of(leader));
                  return (long) calls.incrementAndGet();
                });
    nodes.pass(8);
    nodes.simulation.network().heal();
    nodes.pass(8);

    assertThatThrownBy(() -> update.getNow(null)).hasCauseInstanceOf(IndeterminateException.class);
    assertThat(calls).hasValue(1);
  }
}
