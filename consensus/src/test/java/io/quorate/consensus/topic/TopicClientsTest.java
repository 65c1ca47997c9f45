package io.quorate.consensus.topic;

import static org.assertj.core.api.Assertions.assertThat;

import io.quorate.consensus.StormyGroup;
import io.quorate.consensus.raft.Raft;
import io.quorate.consensus.raft.RaftOptions;
import io.quorate.consensus.topic.TopicCampaign.Service;
import io.quorate.core.Environment;
import io.quorate.core.NodeId;
import io.quorate.core.sim.SimNode;
import java.time.Duration;
import java.util.List;
import org.junit.jupiter.api.Test;

/** The load that the clients of {@link TopicCampaign} generate. */
class TopicClientsTest {
  @Test
  void refused_subscriptions_are_retried_at_a_constant_rate() {
    try (StormyGroup<Service> group = new StormyGroup<>(1, service -> service.topics().node())) {
      group.add(NodeId.of("n0"), TopicClientsTest::open);
      group.simulation().run(Duration.ofSeconds(1));
      SimNode<Service> node = group.nodes().get(0);
      ReplicatedTopics refusing = node.service().topics();
      refusing.close();
      TopicHistory history = new TopicHistory(group::violated);

      new TopicClients(group, history, false)
          .subscribeTo(refusing, 0, node.incarnation(), TopicClients.ORDERS);
      group.simulation().run(Duration.ofMillis(550));

      assertThat(history.views.size()).as("attempts of the reader, 100 ms apart").isEqualTo(6);
    }
  }

  private static Service open(Environment environment) {
    Raft raft = Raft.open(environment, RaftOptions.defaults());
    return new Service(raft, ReplicatedTopics.open(raft, "topics", List.of(environment.self())));
  }
}
