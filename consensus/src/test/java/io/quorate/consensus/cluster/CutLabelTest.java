package io.quorate.consensus.cluster;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import org.junit.jupiter.api.Test;

class CutLabelTest {
  @Test
  void a_label_that_was_cut_inside_an_emoji_is_refused_and_later_labels_work() {
    try (Nodes nodes = new Nodes(1, "a")) {
      nodes.run("a");

      assertThatThrownBy(() -> nodes.on("a").label("commit", "Faster \uD83D"))
          .isInstanceOf(IllegalArgumentException.class)
          .hasMessageContaining("value has half a surrogate pair");
      nodes.await(nodes.on("a").label("http", "shop-1:8080"));
      nodes.pass(1);
      assertThat(nodes.on("a").labels("http")).containsExactly("shop-1:8080");
    }
  }
}
