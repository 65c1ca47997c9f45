package io.quorate.consensus.cluster;

import static org.assertj.core.api.Assertions.assertThat;

import io.quorate.core.pubsub.TopicKind;
import io.quorate.core.pubsub.TopicOptions;
import java.util.List;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

@Tag("slow")
class VotersTest {
  @ParameterizedTest
  @ValueSource(booleans = {true, false})
  void founders_keep_their_votes_and_get_them_back_after_an_absence(boolean hasZones) {
    try (Nodes nodes = new Nodes(1, "a", "b", "c")) {
      if (hasZones) {
        nodes.zone("one", "a");
        nodes.zone("two", "b", "p", "q");
        nodes.zone("three", "c", "r");
      }
      nodes.run("a", "b", "c");
      nodes.add("a", "p", "q", "r");
      nodes.pass(30);
      assertThat(nodes.voters("a")).hasSize(5).contains("a", "b", "c");

      nodes.node("b").kill();
      nodes.pass(120);
      assertThat(nodes.voters("a")).doesNotContain("b");
      nodes.run("b");
      nodes.pass(30);
      assertThat(nodes.voters("a")).hasSize(5).contains("a", "b", "c");
    }
  }

  @ParameterizedTest
  @ValueSource(ints = {0, 7})
  void no_sequence_of_orderly_stops_of_added_nodes_loses_the_majority(int pauseSeconds) {
    try (Nodes nodes = new Nodes(1, "a", "b", "c")) {
      nodes.run("a", "b", "c");
      nodes.add("a", "p", "q", "r", "s");
      nodes.pass(10);
      assertThat(nodes.voters("a")).hasSize(5);
      nodes.node("c").kill();
      nodes.pass(3);

      for (String name : List.of("p", "q", "r", "s")) {
        nodes.node(name).closeGradually();
        nodes.node(name).stop();
        nodes.pass(pauseSeconds);
      }
      nodes.pass(40);

      assertThat(nodes.succeeds(nodes.prices("a").put("mug", 1L))).isTrue();
      assertThat(
              nodes.succeeds(
                  nodes.on("a").topics().create("orders", TopicOptions.of(TopicKind.DURABLE))))
          .isTrue();
    }
  }
}
