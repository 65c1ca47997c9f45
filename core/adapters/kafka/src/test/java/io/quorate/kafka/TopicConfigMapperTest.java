package io.quorate.kafka;

import static org.assertj.core.api.Assertions.assertThat;

import io.quorate.core.pubsub.Retention;
import io.quorate.core.pubsub.TopicOptions;
import java.time.Duration;
import java.util.HashMap;
import java.util.Map;
import org.apache.kafka.common.config.TopicConfig;
import org.junit.jupiter.api.Test;

class TopicConfigMapperTest {
  private final TopicOptions declared =
      KafkaBus.topicOptions().withPartitions(2).withMaxMessageBytes(5_000);

  @Test
  void unchanged_settings_keep_the_declared_options() {
    assertThat(TopicConfigMapper.merge(declared, 2, TopicConfigMapper.of(declared)))
        .isEqualTo(declared);
    assertThat(TopicConfigMapper.merge(declared, 2, Map.of())).isEqualTo(declared);
  }

  @Test
  void settings_that_kafkas_tools_have_changed_hold() {
    Map<String, String> changed = new HashMap<>(TopicConfigMapper.of(declared));
    changed.put(TopicConfig.CLEANUP_POLICY_CONFIG, "compact,delete");
    changed.put(TopicConfig.RETENTION_MS_CONFIG, "-1");
    changed.put(TopicConfig.RETENTION_BYTES_CONFIG, "100000");
    changed.put(TopicConfig.MAX_MESSAGE_BYTES_CONFIG, "70000");

    TopicOptions merged = TopicConfigMapper.merge(declared, 7, changed);

    assertThat(merged.partitions()).isEqualTo(7);
    assertThat(merged.retention().compacted()).isTrue();
    assertThat(merged.retention().maxAge()).isEqualTo(Duration.ofDays(36_500));
    assertThat(merged.retention().maxBytes()).isEqualTo(100_000);
    assertThat(merged.maxMessageBytes()).isEqualTo(70_000);
  }

  @Test
  void the_default_size_of_embedded_topics_sets_no_limit_and_an_existing_limit_stays() {
    TopicOptions unstated =
        declared.withRetention(Retention.defaults().withMaxMessages(Integer.MAX_VALUE));
    TopicOptions stated = unstated.withRetention(unstated.retention().withMaxBytes(1 << 30));

    assertThat(TopicConfigMapper.of(unstated)).containsEntry("retention.bytes", "-1");
    assertThat(TopicConfigMapper.of(stated)).containsEntry("retention.bytes", "1073741824");
    assertThat(TopicConfigMapper.merge(unstated, 2, TopicConfigMapper.of(unstated)))
        .isEqualTo(declared);
    assertThat(TopicConfigMapper.merge(unstated, 2, Map.of("retention.bytes", "16777216")))
        .isEqualTo(unstated);
  }

  @Test
  void a_small_retention_does_not_limit_the_size_of_messages() {
    TopicOptions purged = TopicConfigMapper.merge(declared, 4, Map.of("retention.bytes", "1"));

    assertThat(purged.maxMessageBytes()).isEqualTo(declared.maxMessageBytes());
  }

  @Test
  void a_small_limit_for_messages_leaves_room_for_a_batch() {
    TopicOptions small = KafkaBus.topicOptions().withMaxMessageBytes(1_024);

    assertThat(Long.parseLong(TopicConfigMapper.of(small).get("max.message.bytes")))
        .isGreaterThanOrEqualTo(1 << 20);
    assertThat(TopicConfigMapper.merge(small, 4, TopicConfigMapper.of(small))).isEqualTo(small);
    assertThat(TopicConfigMapper.merge(small, 4, Map.of("max.message.bytes", "7168")))
        .isEqualTo(small);
  }
}
