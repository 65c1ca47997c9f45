package io.quorate.kafka;

import static org.assertj.core.api.Assertions.assertThat;

import java.util.Map;
import org.apache.kafka.clients.admin.NewTopic;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

class TopicReplicationTest {
  /** A factor of -1, and a missing setting, leave the choice to the brokers. */
  @ParameterizedTest
  @CsvSource({
    "1, 1, 1, 1,",
    "2, 1, 1, 2,",
    "5, 1, 1, 3, 2",
    "5, 3, 1, -1, 2",
    "5, 2, 1, -1,",
    "5, 5, 3, -1,"
  })
  void a_topic_with_three_replicas_acknowledges_no_message_with_one_copy(
      int brokers, String defaultFactor, String defaultInSync, short factor, String inSync) {
    Map<String, String> defaults =
        Map.of("default.replication.factor", defaultFactor, "min.insync.replicas", defaultInSync);

    NewTopic topic = new TopicReplication(brokers, defaults).newTopic("orders", 1, Map.of());

    assertThat(topic.replicationFactor()).isEqualTo(factor);
    assertThat(topic.configs().get("min.insync.replicas")).isEqualTo(inSync);
  }

  @ParameterizedTest
  @CsvSource({"2, 3, 3", "1, 3, 3", "1, 2, 2", "1, 1, 1", "4, 5, 3"})
  void brokers_that_restart_get_replicas_too(int running, int registered, short factor) {
    TopicReplication replication =
        TopicReplication.of(running, Map.of(), replicas -> replicas <= registered);

    assertThat(replication.newTopic("orders", 1, Map.of()).replicationFactor()).isEqualTo(factor);
  }
}
