package io.quorate.life.sample;

import static io.quorate.core.Blocking.await;
import static org.junit.jupiter.api.Assertions.assertEquals;

import io.quorate.core.codec.Codec;
import io.quorate.life.TestCluster;
import org.junit.jupiter.api.Test;

class GreetingsTest {
  @Test
  void another_node_reads_the_greeting() {
    try (TestCluster cluster = TestCluster.start(3)) {
      var stores = cluster.open(node -> node.store("greetings", Codec.STRING, Codec.STRING));
      await(stores.get(0).put("en", "hello"));
      cluster.node(0).close();
      assertEquals("hello", await(stores.get(2).get("en")).orElseThrow().value());
    }
  }
}
