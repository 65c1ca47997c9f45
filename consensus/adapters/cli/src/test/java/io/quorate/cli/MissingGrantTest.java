package io.quorate.cli;

import static org.assertj.core.api.Assertions.assertThat;

import io.quorate.consensus.topic.ReplicatedTopics;
import io.quorate.core.Environment;
import io.quorate.core.NodeId;
import io.quorate.core.pubsub.SubscribeOptions;
import io.quorate.core.pubsub.TopicKind;
import io.quorate.core.pubsub.TopicOptions;
import io.quorate.core.rights.AccessRules;
import io.quorate.core.rights.PeerAuthorizer;
import java.util.List;
import org.junit.jupiter.api.Test;

class MissingGrantTest {
  @Test
  void doctor_suggests_the_grant_for_a_worker_that_may_only_read() {
    AccessRules rules =
        AccessRules.parse("members n*\noperators operator*\nclient web read topic/orders");
    try (Simulated cluster =
        new Simulated(1, 3, node -> PeerAuthorizer.of(node.environment()).use(rules))) {
      cluster.await(
          cluster.on(1).cluster().topics().create("orders", TopicOptions.of(TopicKind.DURABLE)));
      Environment web = cluster.simulation.environment(NodeId.of("web"));
      cluster.await(
          ReplicatedTopics.remote(web, "quorate-topics", List.of(NodeId.of("n1")))
              .subscribe("orders", SubscribeOptions.group("shipping"), order -> {}));

      assertThat(cluster.quorate("doctor").text())
          .contains("client web consume topic/orders/shipping", "No problems");
    }
  }
}
