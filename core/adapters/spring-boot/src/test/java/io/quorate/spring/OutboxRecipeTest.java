package io.quorate.spring;

import static io.quorate.core.Blocking.await;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.quorate.core.OperationException;
import io.quorate.core.RefusedException;
import io.quorate.core.pubsub.MessageBus;
import io.quorate.core.pubsub.TopicOptions;
import io.quorate.core.pubsub.TypedTopic;
import io.quorate.spring.TopicListenerTest.Events;
import java.nio.file.Path;
import javax.sql.DataSource;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;
import org.springframework.context.annotation.Bean;
import org.springframework.context.annotation.Configuration;
import org.springframework.jdbc.core.JdbcTemplate;
import org.springframework.jdbc.datasource.embedded.EmbeddedDatabaseBuilder;
import org.springframework.jdbc.datasource.embedded.EmbeddedDatabaseType;
import org.springframework.jdbc.support.JdbcTransactionManager;
import org.springframework.scheduling.annotation.Scheduled;
import org.springframework.transaction.PlatformTransactionManager;
import org.springframework.transaction.annotation.EnableTransactionManagement;
import org.springframework.transaction.annotation.Transactional;
import org.springframework.transaction.support.TransactionTemplate;

/** The manual's recipe that publishes after a commit. The test calls the relay itself. */
@Tag("slow")
@Timeout(180)
class OutboxRecipeTest {
  record Order(String customer, long cents) {}

  static class Shop {
    private final JdbcTemplate database;
    private final TypedTopic<Order> orders;

    Shop(DataSource source, QuorateTopics topics) {
      this.database = new JdbcTemplate(source);
      this.orders = topics.get("orders", Order.class);
      database.execute("create table orders (customer varchar(100), cents bigint)");
      database.execute(
          "create table outbox (id bigint generated always as identity primary key, customer"
              + " varchar(100), cents bigint)");
    }

    @Transactional
    void place(Order order) {
      database.update("insert into orders values (?, ?)", order.customer(), order.cents());
      database.update(
          "insert into outbox (customer, cents) values (?, ?)", order.customer(), order.cents());
    }

    @Scheduled(fixedDelay = 200)
    @Transactional(noRollbackFor = OperationException.class) // keeps the earlier deletions
    void relay() {
      database.query(
          "select * from outbox order by id limit 100 for update",
          row -> {
            Order order = new Order(row.getString("customer"), row.getLong("cents"));
            String id = row.getString("id");
            await(
                orders.publishWith(order, it -> it.withKey(order.customer()).withHeader("id", id)));
            database.update("delete from outbox where id = ?", row.getLong("id"));
          });
    }
  }

  record Mails(Events events) {
    @TopicListener(topic = "orders", group = "mail")
    void send(Order order) {
      events.seen.add(order.customer() + " " + order.cents());
    }
  }

  @Configuration
  @EnableTransactionManagement
  static class Database {
    @Bean
    DataSource source() {
      return new EmbeddedDatabaseBuilder()
          .setType(EmbeddedDatabaseType.H2)
          .generateUniqueName(true)
          .build();
    }

    @Bean
    PlatformTransactionManager transactions(DataSource source) {
      return new JdbcTransactionManager(source);
    }
  }

  @Test
  void only_committed_orders_are_published_even_after_a_refusal(@TempDir Path directory) {
    Events events = new Events();
    GuardedTest.application()
        .withUserConfiguration(Database.class)
        .withBean(Events.class, () -> events)
        .withBean(Shop.class)
        .withBean(Mails.class)
        .withPropertyValues("quorate.directory=" + directory, "quorate.topics.orders.partitions=1")
        .run(context -> {
          TopicListenerTest.started(context);
          Shop shop = context.getBean(Shop.class);
          MessageBus bus = context.getBean(MessageBus.class);
          new TransactionTemplate(context.getBean(PlatformTransactionManager.class))
              .executeWithoutResult(transaction -> {
                shop.place(new Order("ada", 1));
                transaction.setRollbackOnly();
              });
          shop.place(new Order("ada", 2));
          shop.place(new Order("long".repeat(20), 5));

          TopicOptions usual = await(bus.topics("orders")).getFirst().options();
          await(bus.change("orders", usual.withMaxMessageBytes(100)));
          assertThatThrownBy(shop::relay).isInstanceOf(RefusedException.class);
          await(bus.change("orders", usual));
          shop.relay();
          shop.place(new Order("ada", 3));
          shop.relay();

          assertThat(events.next(3)).containsExactly("ada 2", "long".repeat(20) + " 5", "ada 3");
        });
  }
}
