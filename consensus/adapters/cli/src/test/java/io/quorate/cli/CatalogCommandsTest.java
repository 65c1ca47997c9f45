package io.quorate.cli;

import static org.assertj.core.api.Assertions.assertThat;

import io.quorate.core.NodeId;
import io.quorate.core.codec.Codec;
import io.quorate.replication.eventual.MergingStore;
import java.util.Map;
import java.util.TreeMap;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

@Tag("slow")
class CatalogCommandsTest {
  private boolean opens = true;
  private final Map<NodeId, MergingStore<String, Long>> stores = new TreeMap<>();
  private final Simulated cluster =
      new Simulated(
          1,
          4,
          node -> {
            if (opens) {
              stores.put(
                  node.environment().self(),
                  MergingStore.open(node, "invoices", Codec.STRING, Codec.LONG, 0L, Math::max));
            }
          });

  @AfterEach
  void close() {
    cluster.close();
  }

  @Test
  void an_unopened_store_is_named_until_it_is_dropped() {
    cluster.await(stores.get(NodeId.of("n4")).update("a", (old, actor) -> 1L));
    opens = false;
    for (int i = 1; i <= 4; i++) {
      cluster.node(i).stop();
      cluster.node(i).restart();
      cluster.run(20);
    }

    assertThat(cluster.quorate("catalog").text())
        .contains("merging/invoices active 1 -", "view/prices active");
    assertThat(cluster.quorate("status").text()).contains("merging/invoices");
    assertThat(cluster.quorate("doctor").text(Main.NO))
        .contains("quorate drop merging/invoices --execute");
    assertThat(cluster.quorate("remove n4 --execute").text(Main.FAILED))
        .contains("merging/invoices is not open");
    assertThat(cluster.quorate("drop invoices").text(2)).contains("KIND/NAME");
    assertThat(cluster.quorate("drop merging/invoices").text()).contains("Nothing was changed");

    assertThat(cluster.quorate("drop merging/invoices --execute").text()).endsWith("Done.");
    assertThat(cluster.quorate("doctor").text()).contains("No problems");
    assertThat(cluster.quorate("remove n4 --execute").text()).contains("Done.");
    assertThat(cluster.quorate("catalog").text()).contains("n4 removed 3 -");
  }

  @ParameterizedTest
  @ValueSource(strings = {"merging/invoices", "sharded/accounts"})
  void an_open_store_is_dropped_only_on_request(String store) {
    assertThat(cluster.quorate("drop " + store + " --execute").text(Main.FAILED))
        .contains("--even-if-open");

    cluster.quorate("drop " + store + " --even-if-open --execute").text();

    assertThat(cluster.quorate("catalog").text()).contains(store + " dropped 1 -");
    assertThat(cluster.quorate("doctor").text()).contains("No problems");
  }

  @Test
  void a_missed_handoff_fails_the_command_and_names_the_store() {
    cluster.node(4).disk().failNextSync();
    cluster.await(
        stores
            .get(NodeId.of("n4"))
            .update("a", (old, actor) -> 1L)
            .handle((tag, failure) -> failure));

    assertThat(cluster.quorate("remove n4 --execute").text(Main.NO))
        .contains("n4 has not handed off merging/invoices (its disk has failed)")
        .doesNotContain("Done");
  }
}
