package io.quorate.kafka;

import static org.assertj.core.api.Assertions.assertThat;

import io.quorate.core.Environment;
import io.quorate.core.EnvironmentOptions;
import io.quorate.core.NodeId;
import io.quorate.core.pubsub.MessageBus;
import io.quorate.core.pubsub.RealBusConformance;
import io.quorate.core.pubsub.TopicKind;
import io.quorate.core.pubsub.TopicOptions;
import io.quorate.core.pubsub.TopicStatus;
import java.lang.reflect.Proxy;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.EnumSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.atomic.AtomicInteger;
import org.apache.kafka.clients.admin.Admin;
import org.apache.kafka.clients.admin.NewTopic;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/**
 * Runs the conformance tests for buses on a real Kafka broker, except for features that Kafka
 * lacks.
 */
class KafkaBusConformanceTest extends RealBusConformance {
  @TempDir static Path directory;

  private static KafkaServer server;
  private static int prefixes;

  private final List<Environment> nodes = new ArrayList<>();
  private final List<KafkaClients> clients = new ArrayList<>();

  @BeforeAll
  static void startServer() throws Exception {
    server = KafkaServer.start(directory);
  }

  @AfterAll
  static void stopServer() throws Exception {
    if (server != null) {
      server.close();
    }
  }

  @Override
  protected Set<TopicKind> kinds() {
    return EnumSet.of(TopicKind.DURABLE);
  }

  @Override
  protected Set<Promise> promises() {
    return EnumSet.of(Promise.TELLS_TOPICS);
  }

  @Override
  protected TopicOptions topic(TopicKind kind) {
    TopicOptions can = KafkaBus.topicOptions();
    return kind == TopicKind.DURABLE
        ? can
        : TopicOptions.of(kind).withOverflow(can.overflow()).withRetention(can.retention());
  }

  @Override
  protected List<MessageBus> start() {
    String prefix = "test" + prefixes++;
    List<MessageBus> buses = new ArrayList<>();
    for (int i = 0; i < 3; i++) {
      Environment node = Environment.real(EnvironmentOptions.of(NodeId.of("n" + i), "test"));
      KafkaClients own = server.clients(Map.of());
      nodes.add(node);
      clients.add(own);
      KafkaBusOptions options = KafkaBusOptions.of(prefix).withTimeout(Duration.ofMinutes(2));
      buses.add(KafkaBus.open(node, own, options));
    }
    return buses;
  }

  @Override
  protected void end() {
    nodes.forEach(Environment::close);
    for (KafkaClients each : clients) {
      each.producer().close(Duration.ofSeconds(10));
      each.admin().close(Duration.ofSeconds(10));
    }
  }

  @Test
  void topics_that_others_have_created_are_learned_with_one_question() throws Exception {
    List<NewTopic> theirs = new ArrayList<>();
    for (int i = 1; i <= 5; i++) {
      Map<String, String> config = Map.of("cleanup.policy", i == 5 ? "compact" : "delete");
      theirs.add(new NewTopic("theirs.t" + i, i, (short) 1).configs(config));
    }
    AtomicInteger questions = new AtomicInteger();
    try (Admin admin = server.admin();
        Environment node = Environment.real(EnvironmentOptions.of(NodeId.of("n"), "test"))) {
      admin.createTopics(theirs).all().get();
      Admin counting =
          (Admin)
              Proxy.newProxyInstance(
                  Admin.class.getClassLoader(),
                  new Class<?>[] {Admin.class},
                  (proxy, method, arguments) -> {
                    if (method.getName().equals("describeConfigs")) {
                      questions.incrementAndGet();
                    }
                    return method.invoke(admin, arguments);
                  });
      KafkaClients own = new KafkaClients(counting, server.producer(Map.of()), server::consumer);
      clients.add(own);
      KafkaBusOptions options = KafkaBusOptions.of("theirs").withTimeout(Duration.ofMinutes(2));
      List<TopicStatus> found = await(KafkaBus.open(node, own, options).topics("*"));

      assertThat(found).hasSize(5);
      for (int i = 1; i <= 5; i++) {
        TopicStatus each = found.get(i - 1);
        assertThat(each.topic()).isEqualTo("t" + i);
        assertThat(each.options().partitions()).isEqualTo(i);
        assertThat(each.options().retention().compacted()).isEqualTo(i == 5);
      }
      assertThat(questions).hasValue(1);
    }
  }
}
