package io.quorate.spring;

import static org.assertj.core.api.Assertions.assertThat;

import io.quorate.core.codec.Codec;
import io.quorate.core.pubsub.Delivery;
import io.quorate.core.pubsub.MessageBus;
import java.lang.reflect.Proxy;
import java.util.List;
import java.util.Map;
import java.util.concurrent.Future;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.Arguments;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.MethodSource;
import org.springframework.boot.test.context.runner.ApplicationContextRunner;
import org.springframework.context.annotation.Bean;
import org.springframework.context.annotation.Configuration;
import org.springframework.context.annotation.Scope;
import org.springframework.core.env.SystemEnvironmentPropertySource;
import org.springframework.scheduling.annotation.Async;
import org.springframework.scheduling.annotation.EnableAsync;
import org.springframework.transaction.annotation.EnableTransactionManagement;
import org.springframework.transaction.annotation.Transactional;

/** A wrong topic or listener fails the start, before the application calls its bus. */
class TopicMistakesTest {
  @Configuration
  @EnableAsync
  @EnableTransactionManagement
  static class Application {
    @Bean(destroyMethod = "")
    MessageBus bus() {
      return (MessageBus)
          Proxy.newProxyInstance(
              MessageBus.class.getClassLoader(),
              new Class<?>[] {MessageBus.class},
              (bus, method, arguments) -> {
                if (method.getName().equals("close")) {
                  return null;
                }
                throw new AssertionError("the start has reached " + method);
              });
    }

    @Bean
    Codec<Long> cents() {
      return Codec.LONG;
    }
  }

  private static ApplicationContextRunner application() {
    return GuardedTest.application()
        .withUserConfiguration(Application.class)
        .withPropertyValues(
            "quorate.topics.orders.kind=durable",
            "quorate.topics.prices.codec=cents",
            "quorate.topics.mails.codec=missing");
  }

  static class Undeclared {
    @TopicListener(topic = "order", group = "books")
    void handle(String order) {}
  }

  static class WithoutValue {
    @TopicListener(topic = "orders", group = "books")
    void handle(Delivery delivery) {}
  }

  static class WithKey {
    @TopicListener(topic = "orders", group = "books")
    void handle(String order, String key) {}
  }

  static class WithPlainFuture {
    @TopicListener(topic = "orders", group = "books")
    Future<?> handle(String order) {
      return null;
    }
  }

  static class FireAndForget {
    @Async
    @TopicListener(topic = "orders", group = "books")
    void handle(String order) {}
  }

  static class Hidden {
    @Transactional
    void other() {}

    @TopicListener(topic = "orders", group = "books")
    private void handle(String order) {}
  }

  static class Rivals {
    @TopicListener(topic = "orders", group = "books")
    void book(String order) {}

    @TopicListener(topic = "orders", group = "books")
    void handle(String order) {}
  }

  static class Idle {
    @TopicListener(topic = "orders", group = "books", concurrency = "0")
    void handle(String order) {}
  }

  static class WithoutGroup {
    @TopicListener(topic = "orders", group = "${team:}")
    void handle(String order) {}
  }

  static class OtherType {
    @TopicListener(topic = "prices", group = "books")
    void handle(String price) {}
  }

  static class WithoutCodec {
    @TopicListener(topic = "mails", group = "books")
    void handle(String mail) {}
  }

  @Scope("prototype")
  static class Prototype {
    @TopicListener(topic = "orders", group = "books")
    void handle(String order) {}
  }

  static class Batches {
    record Order(String id) {}

    Batches(QuorateTopics topics) {
      topics.get("orders", Order.class);
    }

    @TopicListener(topic = "orders", group = "books")
    void handle(List<Order> orders) {}
  }

  static class OtherStart {
    @TopicListener(topic = "orders", group = "books", start = "now")
    void handle(String order) {}
  }

  static List<Arguments> listeners() {
    return List.of(
        Arguments.of(Undeclared.class, "declare it with quorate.topics.order.kind: durable"),
        Arguments.of(WithoutValue.class, "must be the value and optionally its Delivery"),
        Arguments.of(WithKey.class, "must be the value and optionally its Delivery"),
        Arguments.of(WithPlainFuture.class, "must return void, CompletionStage"),
        Arguments.of(FireAndForget.class, "acknowledged before the work"),
        Arguments.of(Hidden.class, "must not be private"),
        Arguments.of(Rivals.class, "book(String) has the group books of orders too"),
        Arguments.of(Idle.class, "concurrency must be 1 to 1024, was 0"),
        Arguments.of(WithoutGroup.class, "group must"),
        Arguments.of(OtherType.class, "the bean cents, which is no Codec<java.lang.String>"),
        Arguments.of(WithoutCodec.class, "quorate.topics.mails.codec must name a Codec bean"),
        Arguments.of(Batches.class, "the messages of orders are single values; take one Order"),
        Arguments.of(OtherStart.class, "start must be earliest or latest, was now"),
        Arguments.of(Prototype.class, "must be a singleton"));
  }

  @ParameterizedTest
  @MethodSource("listeners")
  void a_wrong_listener_names_its_method_and_the_remedy(Class<?> listener, String remedy) {
    application()
        .withUserConfiguration(listener)
        .run(context ->
            assertThat(context)
                .getFailure()
                .hasMessageStartingWith("@TopicListener on " + listener.getName() + ".handle(")
                .hasMessageContaining(remedy));
  }

  @ParameterizedTest
  @CsvSource(
      delimiter = '|',
      textBlock =
          """
          orders.partition=8          | the nearest one is quorate.topics.orders.partitions
          orders.paid.kind=durable    | in brackets
          orders.partitions=0         | quorate.topics.orders: partitions must be
          orders.max-age=7            | quorate.topics.orders.max-age must have a unit
          orders.max-message-size=4GB | quorate.topics.orders: max-message-size must be
          orders.kind=lasting         | quorate.topics.orders.kind
          refunds.dead-letter-topic=refunds | dead-letter-topic must be another topic
          refunds=durable             | such as quorate.topics.refunds.kind: durable
          """)
  void a_wrong_setting_names_its_key(String setting, String message) {
    application()
        .withPropertyValues("quorate.topics." + setting)
        .run(context -> assertThat(context).getFailure().hasStackTraceContaining(message));
  }

  @Test
  void an_application_without_topics_starts_no_node_even_beside_a_service_of_that_name() {
    Map<String, Object> variables =
        Map.of(
            "QUORATE_TOPICS_PORT", "tcp://10.0.0.7:80",
            "QUORATE_TOPICS_PORT_80_TCP", "tcp://10.0.0.7:80",
            "QUORATE_TOPICS_ORDERS", "orders-v2",
            "QUORATE_TOPICS_PREFIX", "",
            "QUORATE_TOPICS_SERVICE_HOST", "10.0.0.7");
    GuardedTest.application()
        .withInitializer(context ->
            context
                .getEnvironment()
                .getPropertySources()
                .addFirst(new SystemEnvironmentPropertySource("systemEnvironment", variables)))
        .run(context -> {
          assertThat(context.getBean(QuorateTopics.class).all()).isEmpty();
          assertThat(context.getBean(NodeAdminHolder.class).get()).isEmpty();
        });
  }
}
