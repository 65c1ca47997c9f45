package io.quorate.kafka;

import static io.quorate.core.Blocking.await;
import static org.assertj.core.api.Assertions.assertThat;

import io.quorate.core.Environment;
import io.quorate.core.MetricsRegistry;
import io.quorate.core.pubsub.DeadLetterReason;
import io.quorate.core.pubsub.MessageBus;
import io.quorate.core.pubsub.SubscribeOptions;
import io.quorate.core.pubsub.TypedTopic;
import io.quorate.spring.QuorateAutoConfiguration;
import io.quorate.spring.QuorateTopics;
import io.quorate.spring.TopicListener;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Map;
import java.util.concurrent.BlockingQueue;
import java.util.concurrent.LinkedBlockingQueue;
import org.apache.kafka.clients.admin.Admin;
import org.apache.kafka.clients.producer.Producer;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;
import org.springframework.boot.autoconfigure.AutoConfigurations;
import org.springframework.boot.availability.ApplicationAvailabilityBean;
import org.springframework.boot.test.context.runner.ApplicationContextRunner;
import org.springframework.context.annotation.Bean;
import org.springframework.context.annotation.Configuration;

/** Runs the page's recipe for Spring's listeners on a real broker. */
@Timeout(600)
class SpringRecipeTest {
  private static final Path PAGE = Path.of("../../../examples/manual/integrations/kafka.md");

  @Configuration(proxyBeanMethods = false)
  static class Shop {
    final BlockingQueue<String> mails = new LinkedBlockingQueue<>();

    @Bean
    MessageBus bus(Environment environment, KafkaClients clients) {
      return KafkaBus.open(environment, clients, KafkaBusOptions.of("shop"));
    }

    @TopicListener(topic = "orders", group = "mail", rejectOn = IllegalArgumentException.class)
    void confirm(String order) {
      mails.add(address(order));
    }

    private static String address(String order) {
      if (!order.contains("@")) {
        throw new IllegalArgumentException("no address");
      }
      return order;
    }
  }

  /** The settings of the page's YAML. */
  private static String[] settings() throws Exception {
    List<String> lines = Files.readAllLines(PAGE);
    return lines.stream()
        .skip(lines.indexOf("quorate.topics.orders:") + 1L)
        .takeWhile(line -> line.startsWith("  "))
        .map(line -> "quorate.topics.orders." + line.strip().replace(": ", "="))
        .toArray(String[]::new);
  }

  @Test
  void a_listener_handles_and_rejects_messages_from_kafka(
      @TempDir Path directory, @TempDir Path node) throws Exception {
    try (KafkaServer server = KafkaServer.start(directory);
        Admin admin = server.admin();
        Producer<byte[], byte[]> producer = server.producer(Map.of())) {
      new ApplicationContextRunner()
          .withConfiguration(AutoConfigurations.of(QuorateAutoConfiguration.class))
          .withBean(ApplicationAvailabilityBean.class)
          .withBean(KafkaClients.class, () -> new KafkaClients(admin, producer, server::consumer))
          .withUserConfiguration(Shop.class)
          .withPropertyValues("quorate.directory=" + node)
          .withPropertyValues(settings())
          .run(context -> {
            MessageBus bus = context.getBean(MessageBus.class);
            BlockingQueue<String> mails = context.getBean(Shop.class).mails;
            TypedTopic<String> orders =
                context.getBean(QuorateTopics.class).get("orders", String.class);
            while (await(bus.topics("orders")).isEmpty()) {
              Thread.sleep(100); // A slow start continues in the background.
            }

            await(orders.publish("ada", "nowhere"));
            await(orders.publish("ada", "ada@example.com"));

            assertThat(bus).isInstanceOf(KafkaBus.class);
            assertThat(mails.take()).isEqualTo("ada@example.com");
            await(
                bus.subscribe(
                    "quorate-failed.orders",
                    SubscribeOptions.group("audit"),
                    letter ->
                        mails.add(DeadLetterReason.of(letter.message()).orElseThrow().reason())));
            assertThat(mails.take())
                .isEqualTo("Shop.confirm threw java.lang.IllegalArgumentException: no address");
            assertThat(
                    context
                        .getBean(MetricsRegistry.class)
                        .value(
                            "subscriber_call_failures_total",
                            "topic",
                            "orders",
                            "group",
                            "mail",
                            "listener",
                            "Shop.confirm"))
                .isOne();
          });
    }
  }
}
