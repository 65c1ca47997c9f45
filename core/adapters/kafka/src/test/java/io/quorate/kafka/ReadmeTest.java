package io.quorate.kafka;

import static io.quorate.core.Blocking.await;
import static org.assertj.core.api.Assertions.assertThat;

import io.quorate.core.Environment;
import io.quorate.core.EnvironmentOptions;
import io.quorate.core.NodeId;
import io.quorate.core.pubsub.Message;
import io.quorate.core.pubsub.MessageBus;
import io.quorate.core.pubsub.TopicStatus;
import java.nio.file.Path;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import org.apache.kafka.clients.admin.Admin;
import org.apache.kafka.clients.consumer.KafkaConsumer;
import org.apache.kafka.clients.producer.KafkaProducer;
import org.apache.kafka.clients.producer.Producer;
import org.apache.kafka.common.serialization.ByteArrayDeserializer;
import org.apache.kafka.common.serialization.ByteArraySerializer;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;

/** Runs the example of this module's page. */
@Timeout(600)
class ReadmeTest {
  @Test
  void a_message_is_published_on_kafka(@TempDir Path directory) throws Exception {
    try (KafkaServer server = KafkaServer.start(directory);
        Environment environment = Environment.real(EnvironmentOptions.of(NodeId.of("n"), "page"))) {
      String servers = "127.0.0.1:" + server.process.port();

      Map<String, Object> cluster = Map.of("bootstrap.servers", servers); // host:port,...
      Admin admin = Admin.create(cluster);
      Producer<byte[], byte[]> producer =
          new KafkaProducer<>(cluster, new ByteArraySerializer(), new ByteArraySerializer());
      KafkaClients clients =
          new KafkaClients(
              admin,
              producer,
              settings -> {
                Map<String, Object> all = new HashMap<>(cluster);
                all.putAll(settings);
                return new KafkaConsumer<>(
                    all, new ByteArrayDeserializer(), new ByteArrayDeserializer());
              });

      MessageBus bus = KafkaBus.open(environment, clients, KafkaBusOptions.of("shop"));
      await(bus.create("model.updated", KafkaBus.topicOptions()));
      await(bus.publish("model.updated", Message.of("v124").withKey("ranker")));

      List<TopicStatus> topics = bus.topics("model.*").join();
      assertThat(topics).singleElement().extracting(TopicStatus::topic).isEqualTo("model.updated");
      bus.close();
      producer.close();
      admin.close();
    }
  }
}
