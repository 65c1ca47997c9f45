package io.quorate.spring;

import static org.assertj.core.api.Assertions.assertThat;

import io.quorate.core.Environment;
import io.quorate.core.Registration;
import io.quorate.core.admin.Admin;
import io.quorate.core.admin.Report;
import io.quorate.core.codec.Codec;
import io.quorate.core.pubsub.Delivery;
import io.quorate.core.pubsub.Message;
import io.quorate.core.pubsub.MessageBus;
import io.quorate.core.pubsub.Overflow;
import io.quorate.core.pubsub.TopicKind;
import io.quorate.core.pubsub.TopicOptions;
import io.quorate.core.pubsub.TypedTopic;
import java.io.IOException;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.BlockingQueue;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.CyclicBarrier;
import java.util.concurrent.LinkedBlockingQueue;
import java.util.concurrent.atomic.AtomicInteger;
import javax.sql.DataSource;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;
import org.springframework.boot.LazyInitializationBeanFactoryPostProcessor;
import org.springframework.boot.test.context.runner.ApplicationContextRunner;
import org.springframework.context.ApplicationContext;
import org.springframework.context.SmartLifecycle;
import org.springframework.context.annotation.Bean;
import org.springframework.context.annotation.Configuration;
import org.springframework.core.ParameterizedTypeReference;
import org.springframework.jdbc.core.JdbcTemplate;
import org.springframework.jdbc.datasource.DataSourceTransactionManager;
import org.springframework.jdbc.datasource.embedded.EmbeddedDatabase;
import org.springframework.jdbc.datasource.embedded.EmbeddedDatabaseBuilder;
import org.springframework.jdbc.datasource.embedded.EmbeddedDatabaseType;
import org.springframework.transaction.annotation.EnableTransactionManagement;
import org.springframework.transaction.annotation.Transactional;
import org.springframework.transaction.interceptor.TransactionAspectSupport;
import org.springframework.transaction.support.TransactionSynchronization;
import org.springframework.transaction.support.TransactionSynchronizationManager;
import reactor.core.publisher.Mono;

/** Annotated methods receive the messages of declared topics on a real node. */
@Tag("slow")
@Timeout(180)
class TopicListenerTest {
  record Order(String id, long cents) {}

  /** The observations of the listeners, which outlive their application. */
  static final class Events {
    final BlockingQueue<String> seen = new LinkedBlockingQueue<>();
    final CountDownLatch release = new CountDownLatch(1);

    List<String> next(int count) throws InterruptedException {
      String[] next = new String[count];
      for (int i = 0; i < count; i++) {
        next[i] = seen.take();
      }
      return List.of(next);
    }
  }

  @TempDir private Path directory;
  private final Events events = new Events();

  private ApplicationContextRunner application(String... settings) {
    return GuardedTest.application()
        .withBean(Events.class, () -> events)
        .withPropertyValues("quorate.directory=" + directory, "quorate.topics.orders=")
        .withPropertyValues(settings);
  }

  /** A slow machine may finish the start in the background. */
  static QuorateTopics started(ApplicationContext context) throws InterruptedException {
    TopicLifecycle lifecycle = context.getBean(TopicLifecycle.class);
    while (lifecycle.objection().isPresent() && !lifecycle.hasFailed()) {
      Thread.sleep(20);
    }
    assertThat(lifecycle.objection()).isEmpty();
    return context.getBean(QuorateTopics.class);
  }

  @Configuration
  @EnableTransactionManagement
  static class Transactions {}

  /** The first delivery of each order fails in another way. */
  static class Books {
    private final JdbcTemplate database;
    private final Events events;

    Books(DataSource source, Events events) {
      this.database = new JdbcTemplate(source);
      this.events = events;
    }

    @TopicListener(topic = "orders", group = "books")
    @Transactional
    CompletableFuture<Void> book(Order order, Delivery delivery) throws IOException {
      database.update("insert into orders values (?, ?)", order.id(), delivery.attempt());
      if (order.cents() == 1 && delivery.attempt() == 1) {
        throw new IOException("reset");
      } else if (order.cents() == 3 && delivery.attempt() == 1) {
        return new CompletableFuture<>();
      } else if (order.cents() == 4 && delivery.attempt() == 1) {
        TransactionAspectSupport.currentTransactionStatus().setRollbackOnly();
      }
      TransactionSynchronizationManager.registerSynchronization(
          new TransactionSynchronization() {
            @Override
            public void beforeCommit(boolean readOnly) {
              if (order.cents() == 2 && delivery.attempt() == 1) {
                throw new IllegalStateException("the commit fails");
              }
            }

            @Override
            public void afterCommit() {
              events.seen.add(order.id());
            }
          });
      return CompletableFuture.allOf();
    }
  }

  @Test
  void a_message_comes_again_until_its_transaction_has_committed() {
    EmbeddedDatabase source =
        new EmbeddedDatabaseBuilder()
            .generateUniqueName(true)
            .setType(EmbeddedDatabaseType.H2)
            .build();
    JdbcTemplate database = new JdbcTemplate(source);
    database.execute("create table orders (id varchar(9), attempt int)");
    try {
      application()
          .withUserConfiguration(Transactions.class)
          .withBean(DataSourceTransactionManager.class, source)
          .withBean(Books.class, source, events)
          .run(context -> {
            TypedTopic<Order> orders = started(context).get("orders", Order.class);
            orders.publish("a", new Order("method", 1)).join();
            orders.publish("b", new Order("commit", 2)).join();
            orders.publish("c", new Order("pending", 3)).join();
            orders.publish("d", new Order("marked", 4)).join();

            assertThat(events.next(4))
                .containsExactlyInAnyOrder("method", "commit", "pending", "marked");
          });
      assertThat(database.queryForList("select attempt from orders", Integer.class))
          .containsExactly(2, 2, 2, 2);
    } finally {
      source.shutdown();
    }
  }

  record Styles(Events events) {
    @TopicListener(topic = "orders", group = "future")
    CompletableFuture<Void> future(List<Order> orders, Delivery delivery) {
      return CompletableFuture.runAsync(() -> failOnce("future", orders, delivery));
    }

    @TopicListener(topic = "orders", group = "mono")
    Mono<Void> mono(List<Order> orders, Delivery delivery) {
      return Mono.fromRunnable(() -> failOnce("mono", orders, delivery));
    }

    @TopicListener(topic = "orders", group = TopicListener.EVERY_PROCESS)
    private void text(String json) {
      events.seen.add(json);
    }

    private void failOnce(String style, List<Order> orders, Delivery delivery) {
      if (delivery.attempt() == 1) {
        throw new IllegalStateException("down");
      }
      events.seen.add(style + " " + orders.get(0).id());
    }
  }

  @Test
  void a_failed_future_or_mono_of_a_lazy_bean_gets_its_generic_value_again() {
    application()
        .withInitializer(context ->
            context.addBeanFactoryPostProcessor(new LazyInitializationBeanFactoryPostProcessor()))
        .withBean(Styles.class)
        .run(context -> {
          started(context)
              .get("orders", new ParameterizedTypeReference<List<Order>>() {})
              .publish(List.of(new Order("tea", 9)))
              .join();

          assertThat(events.next(3))
              .containsExactlyInAnyOrder(
                  "future tea", "mono tea", "[{\"cents\":9,\"id\":\"tea\"}]");
        });
  }

  interface Index {}

  record OrderIndex(Events events) implements Index {
    @TopicListener(topic = "orders", group = "index")
    void update(Optional<Order> order, Delivery delivery) {
      events.seen.add(delivery.message().key().orElseThrow() + " " + order.map(Order::cents));
    }
  }

  @Configuration
  static class Indexes {
    @Bean
    Index index(Events events) {
      return new OrderIndex(events);
    }
  }

  @Test
  void a_lazy_bean_behind_an_interface_gets_the_values_and_deletions_of_a_compacted_topic() {
    application("quorate.topics.orders.compacted=true")
        .withInitializer(context ->
            context.addBeanFactoryPostProcessor(new LazyInitializationBeanFactoryPostProcessor()))
        .withUserConfiguration(Indexes.class)
        .run(context -> {
          QuorateTopics topics = started(context);
          topics.get("orders", Order.class).publish("tea", new Order("tea", 9)).join();
          assertThat(events.next(1)).containsExactly("tea Optional[9]");

          topics
              .get("orders", new ParameterizedTypeReference<Optional<Order>>() {})
              .publish("tea", Optional.empty())
              .join();
          assertThat(events.next(1)).containsExactly("tea Optional.empty");
        });
  }

  @Test
  void an_application_whose_listener_has_lost_its_subscription_is_not_ready() {
    application("quorate.topics.orders.compacted=true")
        .withUserConfiguration(Indexes.class)
        .run(context -> {
          started(context).bus().shutdown().join();

          TopicLifecycle lifecycle = context.getBean(TopicLifecycle.class);
          assertThat(lifecycle.hasFailed()).isTrue();
          assertThat(lifecycle.objection().orElseThrow()).contains("@TopicListener");
        });
  }

  @Configuration
  static class Prices {
    private final CyclicBarrier together = new CyclicBarrier(3);
    private final Events events;

    Prices(Events events) {
      this.events = events;
    }

    @Bean
    static Codec<Long> cents() {
      return Codec.LONG;
    }

    @TopicListener(topic = "prices.new", group = "${team}", concurrency = "${threads}")
    void index(long cents) throws Exception {
      together.await();
      events.seen.add("price " + cents);
    }

    @TopicListener(topic = "rejects", group = "audit")
    void rejected(String payload) {
      events.seen.add("rejected " + payload);
    }
  }

  @Test
  void the_settings_the_codec_and_the_concurrency_take_effect() {
    application(
            "team=search",
            "threads=3",
            "quorate.topics[prices.new].codec=cents",
            "quorate.topics[prices.new].kind=dedup",
            "quorate.topics[prices.new].max-age=2d",
            "quorate.topics[prices.new].max-size=64KB",
            "quorate.topics[prices.new].max-messages=50",
            "quorate.topics[prices.new].max-deliveries=7",
            "quorate.topics[prices.new].overflow=drop-oldest",
            "quorate.topics[prices.new].dead-letter-topic=rejects",
            "quorate.topics.rejects.partitions=3")
        .withUserConfiguration(Prices.class)
        .run(context -> {
          TypedTopic<Long> prices = started(context).get("prices.new", Long.class);
          MessageBus bus = context.getBean(MessageBus.class);
          for (long cents = 1; cents <= 3; cents++) {
            prices.publish("item" + cents, cents).join();
          }
          bus.publish("prices.new", Message.of("12")).join();

          assertThat(events.next(4))
              .containsExactlyInAnyOrder("price 1", "price 2", "price 3", "rejected 12");
          assertThat(bus.topics("prices.new").join().get(0).groups()).containsKey("search");
          TopicOptions options = bus.topics("prices.new").join().get(0).options();
          assertThat(options.kind()).isEqualTo(TopicKind.DEDUP);
          assertThat(options.overflow()).isEqualTo(Overflow.DROP_OLDEST);
          assertThat(options.retention().maxAge()).isEqualTo(Duration.ofDays(2));
          assertThat(options.retention().maxBytes()).isEqualTo(64 << 10);
          assertThat(options.retention().maxMessages()).isEqualTo(50);
          assertThat(options.redelivery().maxDeliveries()).isEqualTo(7);
        });
  }

  record Slow(Events events) {
    @TopicListener(topic = "orders", group = "slow")
    void handle(String order) throws InterruptedException {
      events.seen.add("began " + order);
      events.release.await();
      events.seen.add("ended " + order);
    }
  }

  /** Stands for a connection factory, which Spring stops before it destroys any bean. */
  static final class Client implements SmartLifecycle {
    private final Events events;
    private volatile boolean running;

    Client(Events events) {
      this.events = events;
    }

    @Override
    public void start() {
      running = true;
    }

    @Override
    public void stop() {
      running = false;
      events.seen.add("client stopped");
    }

    @Override
    public boolean isRunning() {
      return running;
    }

    @Override
    public int getPhase() {
      return 0;
    }
  }

  @Test
  void a_running_delivery_ends_before_clients_stop_and_is_not_repeated_after_a_restart() {
    application()
        .withBean(Slow.class)
        .withBean(Client.class)
        .run(context -> {
          started(context).get("orders", String.class).publish("key", "tea").join();
          assertThat(events.next(1)).containsExactly("began tea");
          TopicLifecycle lifecycle = context.getBean(TopicLifecycle.class);
          Thread closing = new Thread(context::close);
          closing.start();
          while (lifecycle.isRunning()) {
            Thread.sleep(10);
          }
          closing.join(200);
          events.release.countDown();
          closing.join();

          assertThat(events.next(2)).containsExactly("ended tea", "client stopped");
        });
    application()
        .withBean(Slow.class)
        .run(context -> {
          started(context).get("orders", String.class).publish("key", "mug").join();

          assertThat(events.next(1)).containsExactly("began mug");
        });
  }

  @Test
  void a_listener_waits_until_the_node_is_ready() {
    events.release.countDown();
    application()
        .withBean(Slow.class)
        .run(context -> {
          TypedTopic<String> orders = started(context).get("orders", String.class);
          TopicLifecycle lifecycle = context.getBean(TopicLifecycle.class);
          lifecycle.stop();
          orders.publish("tea").join();
          AtomicInteger probes = new AtomicInteger();
          Registration loading =
              Admin.of(context.getBean(Environment.class))
                  .register(
                      "index",
                      "search",
                      () -> {
                        probes.incrementAndGet();
                        return CompletableFuture.completedFuture(Report.of("ready", false));
                      });
          CompletableFuture<Void> start = CompletableFuture.runAsync(lifecycle::start);
          while (probes.get() < 4 || !lifecycle.isRunning()) {
            Thread.sleep(10);
          }

          assertThat(events.seen).isEmpty();
          assertThat(lifecycle.objection()).isPresent();
          loading.close();
          assertThat(events.next(1)).containsExactly("began tea");
          start.join();
        });
  }

  @Test
  void other_partitions_than_those_of_the_existing_topic_name_the_key_and_the_remedy() {
    application().run(TopicListenerTest::started);

    application("quorate.topics.orders.partitions=8")
        .run(context -> {
          String problem;
          if (context.getStartupFailure() != null) {
            problem = context.getStartupFailure().getCause().getMessage();
          } else {
            // The node needed longer than the start waits.
            TopicLifecycle lifecycle = context.getBean(TopicLifecycle.class);
            while (!lifecycle.hasFailed()) {
              Thread.sleep(20);
            }
            problem = lifecycle.objection().orElseThrow();
          }
          assertThat(problem)
              .isEqualTo(
                  "quorate.topics.orders has {kind: DURABLE, partitions: 8, compacted: false},"
                      + " but the topic exists with {kind: DURABLE, partitions: 4, compacted:"
                      + " false}; state those values, or use a new topic");
        });
  }
}
