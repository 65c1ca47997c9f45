package shop;

import static org.assertj.core.api.Assertions.assertThat;

import io.quorate.consensus.cluster.Cluster;
import io.quorate.consensus.coordination.Coordination;
import io.quorate.consensus.store.ConsistentStore;
import io.quorate.core.codec.Codec;
import io.quorate.core.lifecycle.ClosingStage;
import io.quorate.core.pubsub.Delivery;
import io.quorate.core.pubsub.Message;
import io.quorate.core.pubsub.MessageBus;
import io.quorate.core.pubsub.SubscribeOptions;
import io.quorate.core.pubsub.TopicKind;
import io.quorate.core.pubsub.TopicOptions;
import io.quorate.replication.eventual.EventualStore;
import io.quorate.replication.quorum.QuorumStore;
import io.quorate.spring.QuorateAutoConfiguration;
import jakarta.annotation.PreDestroy;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Executor;
import java.util.function.Supplier;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;
import org.springframework.beans.factory.DisposableBean;
import org.springframework.beans.factory.ObjectProvider;
import org.springframework.beans.factory.annotation.Autowired;
import org.springframework.boot.autoconfigure.AutoConfigurations;
import org.springframework.boot.availability.ApplicationAvailabilityBean;
import org.springframework.boot.test.context.runner.ApplicationContextRunner;
import org.springframework.context.ApplicationContext;
import org.springframework.context.annotation.Bean;
import org.springframework.context.annotation.Configuration;

/**
 * The order in which Spring destroys beans. The test is outside {@code io.quorate}, since the
 * starter distinguishes the library's beans from the application's by their package.
 */
@Tag("slow")
@Timeout(120)
class ShutdownOrderTest {
  private static final Duration MINUTE = Duration.ofMinutes(1);

  @TempDir private Path directory;

  private ApplicationContextRunner application(Class<?>... configurations) {
    return new ApplicationContextRunner()
        .withConfiguration(AutoConfigurations.of(QuorateAutoConfiguration.class))
        .withBean(ApplicationAvailabilityBean.class)
        .withPropertyValues("quorate.directory=" + directory)
        .withUserConfiguration(configurations);
  }

  /** Stands for a connection pool, which does not use the node. */
  static final class Pool implements AutoCloseable {
    private volatile boolean closed;

    @Override
    public void close() {
      closed = true;
    }
  }

  /** Uses the node itself, so that Spring makes all its beans depend on the node. */
  @Configuration
  static class Stores {
    @Autowired Cluster cluster;

    @Bean
    ConsistentStore<String, String> prices() {
      return cluster.store("prices", Codec.STRING, Codec.STRING);
    }

    @Bean
    QuorumStore<String, String> carts() {
      return QuorumStore.open(cluster, "carts", Codec.STRING, Codec.STRING);
    }

    @Bean
    EventualStore<String, String> seen() {
      return EventualStore.open(cluster, "seen", Codec.STRING, Codec.STRING);
    }

    @Bean
    ConsistentStore<String, String> ownGroup() {
      var store =
          ConsistentStore.open(cluster.raft(), "own", List.of(), Codec.STRING, Codec.STRING);
      cluster.follow(store.node());
      return store;
    }

    @Bean
    Pool pool() {
      return new Pool();
    }

    /** Returns a task that writes to all stores, and fails if the pool is closed. */
    Supplier<CompletableFuture<Void>> writer() {
      ConsistentStore<String, String> prices = prices();
      ConsistentStore<String, String> own = ownGroup();
      QuorumStore<String, String> carts = carts();
      EventualStore<String, String> seen = seen();
      Pool pool = pool();
      CompletableFuture.allOf(cluster.ready(), own.ready(), carts.ready(), seen.ready()).join();
      return () ->
          CompletableFuture.allOf(
                  prices.put("tea", "9"),
                  own.put("tea", "9"),
                  carts.put("ada", "tea"),
                  seen.put("ada", "tea"))
              .thenRun(() -> assertThat(pool.closed).as("the pool is closed").isFalse());
    }
  }

  private static Supplier<CompletableFuture<Void>> writer(ApplicationContext context) {
    return context.getBean(Stores.class).writer();
  }

  /** Completes when closing begins to wait for the running work. */
  private static CompletableFuture<Void> waitForWork(ApplicationContext context) {
    CompletableFuture<Void> begun = new CompletableFuture<>();
    ClosingStage.DELIVERIES.add(
        context.getBean(Cluster.class).environment(),
        () -> {
          begun.complete(null);
          return begun;
        });
    return begun;
  }

  @Test
  void locked_work_ends_before_stores_and_other_beans_are_destroyed() {
    application(Stores.class)
        .run(context -> {
          Supplier<CompletableFuture<Void>> writer = writer(context);
          Pool pool = context.getBean(Pool.class);
          CompletableFuture<Void> closing = waitForWork(context);
          CompletableFuture<Void> begun = new CompletableFuture<>();
          CompletableFuture<Void> work =
              context
                  .getBean(Coordination.class)
                  .lock("payouts")
                  .withLock(
                      MINUTE,
                      held -> {
                        begun.complete(null);
                        return closing.thenCompose(now -> writer.get());
                      });
          begun.join();

          context.close();

          assertThat(work).succeedsWithin(MINUTE);
          assertThat(pool.closed).isTrue();
        });
  }

  @Configuration
  static class Farewell {
    private final List<String> destroyed = new ArrayList<>();
    @Autowired Cluster cluster;

    @Bean
    QuorumStore<String, String> carts() {
      return QuorumStore.open(cluster, "carts", Codec.STRING, Codec.STRING);
    }

    @Bean
    DisposableBean buffer() {
      return () -> destroyed.add("buffer");
    }

    @PreDestroy
    void destroy() {
      destroyed.add("configuration");
    }
  }

  @Test
  void a_configuration_is_destroyed_once_after_its_own_beans_and_before_its_stores() {
    application(Farewell.class)
        .run(context -> {
          Farewell configuration = context.getBean(Farewell.class);
          QuorumStore<String, String> carts = configuration.carts();
          carts.ready().join();
          CompletableFuture<?> written =
              waitForWork(context).thenApply(now -> carts.put("ada", "tea").join());

          context.close();

          assertThat(written).succeedsWithin(MINUTE);
          assertThat(configuration.destroyed).containsExactly("buffer", "configuration");
        });
  }

  @Test
  void a_running_handler_ends_before_the_stores_are_destroyed() {
    application(Stores.class)
        .run(context -> {
          Supplier<CompletableFuture<Void>> writer = writer(context);
          MessageBus bus = busWithOrders(context.getBean(MessageBus.class));
          CompletableFuture<Void> begun = new CompletableFuture<>();
          CompletableFuture<Void> work = waitForWork(context).thenCompose(now -> writer.get());
          bus.subscribe(
                  "orders",
                  SubscribeOptions.group("billing"),
                  order -> {
                    begun.complete(null);
                    work.join();
                  })
              .join();
          bus.publish("orders", Message.of("tea")).join();
          begun.join();

          context.close();

          assertThat(work).succeedsWithin(MINUTE);
        });
  }

  private static MessageBus busWithOrders(MessageBus bus) {
    bus.ready().join();
    bus.create("orders", TopicOptions.of(TopicKind.DURABLE)).join();
    return bus;
  }

  /** Takes a lock when it is destroyed. */
  static class LastLock {
    private final Coordination shared;
    private Optional<String> outcome = Optional.empty();

    LastLock(Coordination shared) {
      this.shared = shared;
    }

    final void flush() {
      shared.ready().join();
      outcome =
          shared
              .lock("totals")
              .withLock(MINUTE, held -> CompletableFuture.completedFuture(Optional.of("stored")))
              .join();
    }
  }

  @Configuration
  static class Annotated extends LastLock {
    Annotated(Coordination shared) {
      super(shared);
    }

    @PreDestroy
    void destroy() {
      flush();
    }
  }

  @Configuration
  static class Named {
    @Autowired Coordination shared;

    @Bean(destroyMethod = "flush")
    LastLock usage() {
      return new LastLock(shared);
    }
  }

  @Configuration
  static class Inferred {
    @Bean
    LastLock usage(Coordination shared) {
      return new WithShutdown(shared);
    }
  }

  @Configuration
  static class Provided {
    @Bean
    LastLock usage(ObjectProvider<Coordination> shared) {
      return new WithShutdown(shared.getObject());
    }
  }

  /** Runs its tasks when it is destroyed, as a scheduler that awaits termination does. */
  static final class Queue implements Executor, DisposableBean {
    private final List<Runnable> tasks = new ArrayList<>();

    @Override
    public void execute(Runnable task) {
      tasks.add(task);
    }

    @Override
    public void destroy() {
      tasks.forEach(Runnable::run);
    }
  }

  @Configuration
  static class Scheduled {
    @Bean
    LastLock usage(Coordination shared, Queue queue) {
      LastLock usage = new LastLock(shared);
      queue.execute(usage::flush);
      return usage;
    }

    @Bean
    Queue queue() {
      return new Queue();
    }
  }

  public static final class WithShutdown extends LastLock {
    WithShutdown(Coordination shared) {
      super(shared);
    }

    public void shutdown() {
      flush();
    }
  }

  @ParameterizedTest
  @ValueSource(
      classes = {Annotated.class, Named.class, Inferred.class, Provided.class, Scheduled.class})
  void a_destroy_method_may_take_a_lock(Class<?> configuration) {
    application(configuration)
        .run(context -> {
          LastLock bean = context.getBean(LastLock.class);

          context.close();

          assertThat(bean.outcome).contains("stored");
        });
  }

  /** Stands for a client with a listener that uses the node. */
  static final class Client implements AutoCloseable {
    private volatile Object component = new Object();
    private volatile boolean closed;

    @Override
    public void close() {
      closed = true;
    }
  }

  /** Flushes to its clients when it is destroyed. Spring knows no dependency between them. */
  static final class Buffer implements DisposableBean {
    private final List<Client> clients;
    private boolean flushed;

    Buffer(List<Client> clients) {
      this.clients = clients;
    }

    @Override
    public void destroy() {
      flushed = clients.stream().noneMatch(client -> client.closed);
    }
  }

  @Configuration
  static class Buffered {
    @Bean
    Client client(Coordination shared) {
      Client client = new Client();
      client.component = shared;
      return client;
    }

    @Bean
    Buffer buffer(ObjectProvider<Client> clients) {
      return new Buffer(clients.orderedStream().toList());
    }
  }

  @Test
  void a_bean_is_destroyed_before_the_users_of_the_node_in_its_list() {
    application(Buffered.class)
        .run(context -> {
          Buffer buffer = context.getBean(Buffer.class);
          assertThat(buffer.clients).hasSize(1);

          context.close();

          assertThat(buffer.flushed).isTrue();
        });
  }

  @Configuration
  static class OlderClient {
    @Bean
    Client client() {
      return new Client();
    }

    @Bean
    String listener(Client client, Coordination shared) {
      client.component = shared;
      return "registered";
    }
  }

  @Test
  void a_client_that_is_older_than_the_node_outlives_the_work_despite_its_listener() {
    application(OlderClient.class)
        .run(context -> {
          Client client = context.getBean(Client.class);
          CompletableFuture<Boolean> wasClosed =
              waitForWork(context).thenApply(now -> client.closed);

          context.close();

          assertThat(wasClosed).isCompletedWithValue(false);
        });
  }

  static final class BatchWriter implements DisposableBean {
    private final CompletableFuture<Delivery> batch = new CompletableFuture<>();
    private boolean acknowledged;

    BatchWriter(MessageBus bus) {
      busWithOrders(bus)
          .subscribe("orders", SubscribeOptions.group("g").acknowledgedByHand(), batch::complete)
          .join();
    }

    @Override
    public void destroy() {
      batch.join().ack().join();
      acknowledged = true;
    }
  }

  @Test
  void a_destroy_method_may_acknowledge_its_last_batch() {
    application(BatchWriter.class)
        .run(context -> {
          BatchWriter bean = context.getBean(BatchWriter.class);
          context.getBean(MessageBus.class).publish("orders", Message.of("tea")).join();
          bean.batch.join();

          context.close();

          assertThat(bean.acknowledged).isTrue();
        });
  }

  static final class Worker implements DisposableBean {
    private final CompletableFuture<Void> begun = new CompletableFuture<>();
    private final CompletableFuture<Void> stopped = new CompletableFuture<>();
    private final CompletableFuture<Boolean> heldToTheEnd;

    Worker(Coordination shared) {
      shared.ready().join();
      heldToTheEnd =
          shared
              .lock("index")
              .withLock(
                  MINUTE,
                  held -> {
                    begun.complete(null);
                    return stopped.thenApply(now -> held.isHeld());
                  });
    }

    @Override
    public void destroy() {
      stopped.complete(null);
    }
  }

  @Test
  void a_bean_stops_its_own_worker_before_the_node_asks() {
    application(Worker.class)
        .run(context -> {
          Worker bean = context.getBean(Worker.class);
          bean.begun.join();

          context.close();

          assertThat(bean.heldToTheEnd).succeedsWithin(MINUTE).isEqualTo(true);
        });
  }
}
