package io.quorate.kafka;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.netty.util.concurrent.DefaultEventExecutor;
import io.netty.util.concurrent.EventExecutor;
import io.quorate.core.Environment;
import io.quorate.core.EnvironmentOptions;
import io.quorate.core.NodeId;
import io.quorate.core.RefusedException;
import io.quorate.core.lifecycle.ClosingStage;
import io.quorate.core.pubsub.DeadLetterReason;
import io.quorate.core.pubsub.DeadLetters;
import io.quorate.core.pubsub.Delivery;
import io.quorate.core.pubsub.FencedException;
import io.quorate.core.pubsub.Message;
import io.quorate.core.pubsub.Receipt;
import io.quorate.core.pubsub.Redelivery;
import io.quorate.core.pubsub.StartPosition;
import io.quorate.core.pubsub.SubscribeOptions;
import io.quorate.core.pubsub.Subscriber;
import io.quorate.core.pubsub.Subscription;
import io.quorate.core.pubsub.TopicOptions;
import io.quorate.core.pubsub.TopicStatus;
import java.lang.reflect.InvocationTargetException;
import java.lang.reflect.Proxy;
import java.nio.ByteBuffer;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Collection;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.SortedSet;
import java.util.concurrent.BlockingQueue;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.LinkedBlockingQueue;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.concurrent.atomic.AtomicReference;
import org.apache.kafka.clients.admin.Admin;
import org.apache.kafka.clients.admin.NewPartitions;
import org.apache.kafka.clients.admin.NewTopic;
import org.apache.kafka.clients.admin.OffsetSpec;
import org.apache.kafka.clients.consumer.Consumer;
import org.apache.kafka.clients.consumer.ConsumerRecords;
import org.apache.kafka.clients.consumer.KafkaConsumer;
import org.apache.kafka.clients.consumer.OffsetAndMetadata;
import org.apache.kafka.clients.consumer.OffsetCommitCallback;
import org.apache.kafka.clients.producer.Producer;
import org.apache.kafka.clients.producer.ProducerRecord;
import org.apache.kafka.common.TopicPartition;
import org.apache.kafka.common.errors.RebalanceInProgressException;
import org.apache.kafka.common.errors.TopicAuthorizationException;
import org.apache.kafka.common.serialization.ByteArrayDeserializer;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;

/** Operators and other applications change and use the same topics with Kafka's own tools. */
@Tag("campaign")
@Timeout(300)
class KafkaOperationsTest {
  @TempDir static Path directory;

  private static KafkaServer server;
  private static int prefixes;

  private final String prefix = "shop" + prefixes++;
  private final List<AutoCloseable> opened = new ArrayList<>();
  private final BlockingQueue<Delivery> got = new LinkedBlockingQueue<>();
  private Environment node;
  private Admin admin;

  @BeforeAll
  static void startServer() throws Exception {
    server = KafkaServer.start(directory);
  }

  @AfterAll
  static void stopServer() {
    if (server != null) {
      server.close();
    }
  }

  @BeforeEach
  void openNode() {
    node = Environment.real(EnvironmentOptions.of(NodeId.of("n"), "test"));
    admin = server.admin();
    opened.add(() -> admin.close(Duration.ZERO));
  }

  @AfterEach
  void closeAll() throws Exception {
    node.close();
    for (AutoCloseable each : opened) {
      each.close();
    }
  }

  private static <T> T get(CompletableFuture<T> future) throws Exception {
    return future.get(1, TimeUnit.MINUTES);
  }

  private KafkaBus bus() {
    return bus(server.clients(Map.of("max.request.size", 16 << 20)));
  }

  private KafkaBus bus(KafkaClients clients) {
    opened.add(() -> clients.producer().close(Duration.ZERO));
    opened.add(() -> clients.admin().close(Duration.ZERO));
    return KafkaBus.open(node, clients, KafkaBusOptions.of(prefix));
  }

  private String takeText() throws InterruptedException {
    return got.take().message().text();
  }

  private interface Before {
    void call(String method) throws Throwable;
  }

  /** Calls {@code before} before each call of {@code real}. */
  private static <T> T watched(Class<T> type, T real, Before before) {
    return type.cast(
        Proxy.newProxyInstance(
            type.getClassLoader(),
            new Class<?>[] {type},
            (proxy, method, arguments) -> {
              before.call(method.getName());
              try {
                return method.invoke(real, arguments);
              } catch (InvocationTargetException e) {
                throw e.getCause();
              }
            }));
  }

  @Test
  void new_topics_ask_for_a_replica_on_each_broker_instead_of_the_default() throws Exception {
    KafkaClients real = server.clients(Map.of());
    List<Short> replicas = new CopyOnWriteArrayList<>();
    Admin recording =
        (Admin)
            Proxy.newProxyInstance(
                Admin.class.getClassLoader(),
                new Class<?>[] {Admin.class},
                (proxy, method, arguments) -> {
                  // Calls with options only validate.
                  if (method.getName().equals("createTopics") && arguments.length == 1) {
                    ((Collection<?>) arguments[0])
                        .forEach(topic -> replicas.add(((NewTopic) topic).replicationFactor()));
                  }
                  return method.invoke(real.admin(), arguments);
                });
    KafkaBus bus = bus(new KafkaClients(recording, real.producer(), real.consumers()));

    get(bus.create("replicated", KafkaBus.topicOptions()));

    assertThat(replicas).containsOnly((short) 1);
  }

  @Test
  void partitions_that_are_added_are_read_from_their_beginning() throws Exception {
    KafkaBus bus = bus();
    get(bus.create("prices", KafkaBus.topicOptions().withPartitions(1)));
    BlockingQueue<Delivery> group = new LinkedBlockingQueue<>();
    get(bus.subscribe("prices", SubscribeOptions.defaults(), got::add));
    get(
        bus.subscribe(
            "prices", SubscribeOptions.group("g").withStart(StartPosition.LATEST), group::add));

    NewPartitions more = NewPartitions.increaseTo(4);
    admin.createPartitions(Map.of(prefix + ".prices", more)).all().get();
    try (Producer<byte[], byte[]> theirs = server.producer(Map.of())) {
      for (int i = 0; i < 4; i++) {
        theirs.send(new ProducerRecord<>(prefix + ".prices", i, null, new byte[] {'x'})).get();
      }
    }

    Set<Integer> alone = new HashSet<>();
    Set<Integer> shared = new HashSet<>();
    for (int i = 0; i < 4; i++) {
      alone.add(got.take().partition());
      shared.add(group.take().partition());
    }
    assertThat(alone).containsExactlyInAnyOrder(0, 1, 2, 3);
    assertThat(shared).containsExactlyInAnyOrder(0, 1, 2, 3);
    get(bus.create("prices", KafkaBus.topicOptions().withPartitions(1)));
    get(bus.create("prices", KafkaBus.topicOptions().withPartitions(4)));
    assertThat(get(bus.topics("prices")).get(0).partitions()).hasSize(4);
  }

  @Test
  void all_partitions_count_even_if_the_bus_could_not_create_as_many() throws Exception {
    int last = 1_029;
    String clicks = prefix + ".clicks";
    admin.createTopics(List.of(new NewTopic(clicks, last + 1, (short) 1))).all().get();
    KafkaBus bus = bus();
    try (Producer<byte[], byte[]> theirs = server.producer(Map.of())) {
      theirs.send(new ProducerRecord<>(clicks, last, null, new byte[] {'1'})).get();
      SubscribeOptions all = SubscribeOptions.defaults().withStart(StartPosition.EARLIEST);
      get(bus.subscribe("clicks", all, got::add));
      assertThat(takeText()).isEqualTo("1");

      BlockingQueue<Delivery> group = new LinkedBlockingQueue<>();
      get(
          bus.subscribe(
              "clicks", SubscribeOptions.group("g").withStart(StartPosition.LATEST), group::add));
      theirs.send(new ProducerRecord<>(clicks, last, null, new byte[] {'2'})).get();
      assertThat(group.take().message().text()).isEqualTo("2");
    }
    assertThat(get(bus.topics("clicks")).get(0).partitions()).hasSize(last + 1);
  }

  @Test
  void subscribers_do_not_create_a_topic_that_was_deleted() throws Exception {
    KafkaClients real = server.clients(Map.of());
    List<Map<String, Object>> opened = new CopyOnWriteArrayList<>();
    KafkaClients.Consumers consumers =
        settings -> {
          opened.add(settings);
          return real.consumers().open(settings);
        };
    KafkaBus bus = bus(new KafkaClients(real.admin(), real.producer(), consumers));
    get(bus.create("orders", KafkaBus.topicOptions()));

    get(bus.subscribe("orders", SubscribeOptions.group("g"), got::add));
    get(bus.subscribe("orders", SubscribeOptions.defaults(), got::add));

    assertThat(opened)
        .hasSizeGreaterThan(2)
        .allSatisfy(its -> assertThat(its).containsEntry("allow.auto.create.topics", "false"));
  }

  @Test
  void a_group_begins_with_a_second_topic_where_its_member_says() throws Exception {
    KafkaBus bus = bus();
    SubscribeOptions mailer = SubscribeOptions.group("mailer").withStart(StartPosition.LATEST);
    get(bus.create("orders", KafkaBus.topicOptions()));
    get(bus.create("invoices", KafkaBus.topicOptions()));
    get(bus.publish("invoices", Message.of("old")));
    get(bus.subscribe("orders", mailer, got::add));
    assertThatThrownBy(() -> get(bus.createGroup("invoices", "mailer", StartPosition.LATEST)))
        .hasMessageContaining("group mailer has members");

    get(bus.subscribe("invoices", mailer, got::add));
    get(bus.publish("invoices", Message.of("new")));

    assertThat(takeText()).isEqualTo("new");
  }

  @Test
  void a_dead_letter_keeps_its_bytes_and_fits_however_large_its_message_was() throws Exception {
    KafkaBus bus = bus();
    Redelivery once = Redelivery.defaults().withMaxDeliveries(1).withDeadLetterTopic("letters");
    get(
        bus.create(
            "scans", KafkaBus.topicOptions().withMaxMessageBytes(4 << 20).withRedelivery(once)));
    get(bus.subscribe("letters", SubscribeOptions.group("operators"), got::add));
    get(
        bus.subscribe(
            "scans",
            SubscribeOptions.group("readers"),
            delivery -> {
              throw new IllegalStateException("x".repeat(100_000));
            }));
    byte[] key = {(byte) 0x80, 0, 1};
    try (Producer<byte[], byte[]> theirs = server.producer(Map.of("max.request.size", 16 << 20))) {
      theirs.send(new ProducerRecord<>(prefix + ".scans", key, new byte[4_100_000])).get();
    }

    Delivery letter = got.take();

    assertThat(KafkaBus.record(letter).key()).isEqualTo(key);
    assertThat(letter.message().payload().remaining()).isEqualTo(4_100_000);
    assertThat(DeadLetterReason.of(letter.message()).orElseThrow().topic()).isEqualTo("scans");
  }

  @Test
  void a_message_whose_dead_letter_does_not_fit_stays_in_its_topic() throws Exception {
    KafkaBus bus = bus();
    Map<String, String> small = Map.of("max.message.bytes", "1000");
    admin
        .createTopics(List.of(new NewTopic(prefix + ".letters", 1, (short) 1).configs(small)))
        .all()
        .get();
    Redelivery once =
        Redelivery.defaults()
            .withMaxDeliveries(1)
            .withAckTimeout(Duration.ofSeconds(2))
            .withDeadLetterTopic("letters");
    get(bus.create("scans", KafkaBus.topicOptions().withRedelivery(once)));
    BlockingQueue<Delivery> scans = new LinkedBlockingQueue<>();
    get(bus.subscribe("scans", SubscribeOptions.group("readers").acknowledgedByHand(), scans::add));
    get(bus.publish("scans", Message.of(new byte[2_000])));

    get(scans.take().reject("not a picture"));

    assertThat(scans.take().message().bytes()).hasSize(2_000);
  }

  @Test
  void a_failed_message_becomes_a_dead_letter_without_a_setting() throws Exception {
    KafkaBus bus = bus();
    get(bus.create("scans", KafkaBus.topicOptions()));
    get(bus.subscribe("scans", SubscribeOptions.group("readers"), scan -> scan.reject("blurred")));
    BlockingQueue<Delivery> letters = new LinkedBlockingQueue<>();
    SubscribeOptions all = SubscribeOptions.defaults().withStart(StartPosition.EARLIEST);
    get(bus.subscribe("quorate-failed.**", all, letters::add));

    get(bus.publish("scans", Message.of("scan")));

    Delivery letter = letters.take();
    assertThat(letter.topic()).isEqualTo(DeadLetters.defaultTopicOf("scans"));
    assertThat(letter.message().text()).isEqualTo("scan");
    assertThat(get(bus.topics("**"))).extracting(TopicStatus::topic).containsExactly("scans");
  }

  @Test
  void subscriptions_and_requests_go_on_when_a_lost_right_is_back() throws Exception {
    AtomicReference<CountDownLatch> denied = new AtomicReference<>();
    KafkaClients real = server.clients(Map.of());
    @SuppressWarnings("unchecked")
    KafkaClients.Consumers consumers =
        settings ->
            watched(
                Consumer.class,
                real.consumers().open(settings),
                method -> {
                  CountDownLatch refusals = denied.get();
                  if (refusals != null && method.equals("poll")) {
                    refusals.countDown();
                    throw new TopicAuthorizationException(Set.of("orders"));
                  }
                });
    KafkaBus bus = bus(new KafkaClients(real.admin(), real.producer(), consumers));
    get(bus.create("orders", KafkaBus.topicOptions()));
    Subscription subscription =
        get(
            bus.subscribe(
                "orders",
                SubscribeOptions.group("g"),
                delivery -> delivery.reply(Message.of("yes"))));
    get(bus.request("orders", Message.of("1"), Duration.ofMinutes(1)));

    CountDownLatch refusals = new CountDownLatch(4);
    denied.set(refusals);
    refusals.await();
    denied.set(null);

    assertThat(subscription.isOpen()).isTrue();
    Message answer = get(bus.request("orders", Message.of("2"), Duration.ofMinutes(1)));
    assertThat(answer.text()).isEqualTo("yes");
  }

  @Test
  void an_error_of_the_client_ends_futures_and_subscriptions_with_its_reason() throws Exception {
    KafkaClients real = server.clients(Map.of());
    Before lacks =
        method -> {
          if (method.equals("describeCluster") || method.equals("poll")) {
            throw new NoClassDefFoundError("org/xerial/snappy/Snappy");
          }
        };
    @SuppressWarnings("unchecked")
    KafkaClients.Consumers consumers =
        settings ->
            settings.containsKey("group.id")
                ? watched(Consumer.class, real.consumers().open(settings), lacks)
                : real.consumers().open(settings);
    KafkaBus bus =
        bus(
            new KafkaClients(
                watched(Admin.class, real.admin(), lacks), real.producer(), consumers));
    get(bus().create("orders", KafkaBus.topicOptions()));

    assertThatThrownBy(() -> get(bus.topics("orders"))).hasMessageContaining("Snappy");
    assertThatThrownBy(() -> get(bus.subscribe("orders", SubscribeOptions.group("g"), got::add)))
        .hasMessageContaining("Snappy");
  }

  @Test
  void a_deleted_topic_is_refused_and_delays_neither_callers_nor_other_topics() throws Exception {
    KafkaBus bus = bus();
    for (String topic : List.of("old", "orders")) {
      get(bus.create(topic, KafkaBus.topicOptions()));
      get(bus.publish(topic, Message.of("first")));
    }
    admin.deleteTopics(List.of(prefix + ".old")).all().get();

    CompletableFuture<?> refused = new CompletableFuture<>();
    while (!refused.isDone()) {
      bus.publish("old", Message.of("late"))
          .whenComplete((stored, failure) -> {
            if (failure instanceof RefusedException) {
              refused.complete(null);
            }
          });
      get(bus.publish("orders", Message.of("order")));
    }
  }

  @Test
  void topics_of_operators_need_no_right_to_create() throws Exception {
    admin
        .createTopics(
            List.of(
                new NewTopic(prefix + ".orders", 2, (short) 1),
                new NewTopic(prefix + ".quorate-answers", 1, (short) 1)))
        .all()
        .get();
    KafkaClients real = server.clients(Map.of());
    Admin denied =
        watched(
            Admin.class,
            real.admin(),
            method -> {
              if (method.equals("createTopics")) {
                throw new TopicAuthorizationException("Authorization failed.");
              }
            });
    KafkaBus bus = bus(new KafkaClients(denied, real.producer(), real.consumers()));
    get(
        bus.subscribe(
            "orders", SubscribeOptions.group("g"), delivery -> delivery.reply(Message.of("yes"))));

    Message answer = get(bus.request("orders", Message.of("?"), Duration.ofMinutes(1)));

    assertThat(answer.text()).isEqualTo("yes");
    assertThatThrownBy(() -> get(bus.create("new", KafkaBus.topicOptions())))
        .isInstanceOf(ExecutionException.class)
        .hasMessageContaining("Authorization failed");
  }

  @Test
  void a_member_keeps_its_jobs_in_progress_when_another_joins() throws Exception {
    KafkaBus bus = bus();
    get(bus.create("jobs", KafkaBus.topicOptions().withPartitions(2)));
    SubscribeOptions workers = SubscribeOptions.group("workers").acknowledgedByHand();
    get(bus.subscribe("jobs", workers, got::add));
    try (Producer<byte[], byte[]> theirs = server.producer(Map.of())) {
      theirs.send(new ProducerRecord<>(prefix + ".jobs", 0, null, new byte[] {'x'})).get();
      theirs.send(new ProducerRecord<>(prefix + ".jobs", 1, null, new byte[] {'x'})).get();
    }
    List<Delivery> jobs = List.of(got.take(), got.take());

    BlockingQueue<Integer> moved = new LinkedBlockingQueue<>();
    Subscriber second =
        new Subscriber() {
          @Override
          public void onDelivery(Delivery delivery) {}

          @Override
          public void onAssignment(String topic, long generation, SortedSet<Integer> partitions) {
            moved.addAll(partitions);
          }
        };
    get(bus.subscribe("jobs", workers, second));
    int lost = moved.take();

    for (Delivery job : jobs) {
      if (job.partition() == lost) {
        assertThatThrownBy(() -> get(job.ack())).hasCauseInstanceOf(FencedException.class);
      } else {
        get(job.ack());
      }
    }
  }

  @Test
  void a_group_with_a_pattern_reads_new_topics_beside_names_that_the_bus_does_not_show()
      throws Exception {
    KafkaBus bus = bus();
    admin
        .createTopics(
            List.of(
                new NewTopic(prefix, 1, (short) 1), new NewTopic(prefix + ".a..b", 1, (short) 1)))
        .all()
        .get();
    get(bus.create("orders.eu", KafkaBus.topicOptions()));
    get(bus.subscribe("**", SubscribeOptions.group("audit"), got::add));

    get(bus.create("orders.us", KafkaBus.topicOptions()));
    get(bus.publish("orders.us", Message.of("1")));

    assertThat(got.take().topic()).isEqualTo("orders.us");
  }

  @Test
  void a_group_that_has_read_all_transactions_has_no_lag() throws Exception {
    KafkaBus bus = bus();
    get(bus.create("payments", KafkaBus.topicOptions().withPartitions(1)));
    get(bus.subscribe("payments", SubscribeOptions.group("ledger"), got::add));
    try (Producer<byte[], byte[]> theirs = server.producer(Map.of("transactional.id", prefix))) {
      theirs.initTransactions();
      theirs.beginTransaction();
      theirs.send(new ProducerRecord<>(prefix + ".payments", new byte[] {'x'})).get();
      theirs.commitTransaction();
    }
    got.take();

    long endNanos = System.nanoTime() + Duration.ofMinutes(1).toNanos();
    while (get(bus.topics("payments")).get(0).groups().get("ledger").lag() > 0) {
      assertThat(endNanos - System.nanoTime()).as("time left to wait").isPositive();
      Thread.onSpinWait();
    }
  }

  @Test
  void a_late_subscriber_gets_all_keys_that_are_no_text() throws Exception {
    Map<String, String> compacted = Map.of("cleanup.policy", "compact");
    admin
        .createTopics(List.of(new NewTopic(prefix + ".users", 1, (short) 1).configs(compacted)))
        .all()
        .get();
    try (Producer<byte[], byte[]> theirs = server.producer(Map.of())) {
      for (long id = 0; id < 256; id++) {
        byte[] key = ByteBuffer.allocate(Long.BYTES).putLong(id).array();
        theirs.send(new ProducerRecord<>(prefix + ".users", key, key));
      }
    }

    SubscribeOptions retained = SubscribeOptions.defaults().withStart(StartPosition.RETAINED);
    get(bus().subscribe("users", retained, got::add));

    for (long id = 0; id < 256; id++) {
      assertThat(ByteBuffer.wrap(KafkaBus.record(got.take()).key()).getLong()).isEqualTo(id);
    }
  }

  @Test
  void closing_passes_published_messages_to_the_producer() throws Exception {
    KafkaBus bus = bus();
    get(bus.create("mails", KafkaBus.topicOptions()));
    List<CompletableFuture<Receipt>> published = new ArrayList<>();
    for (int i = 0; i < 1_000; i++) {
      published.add(bus.publish("mails", Message.of("m" + i)));
    }

    bus.close();

    get(CompletableFuture.allOf(published.toArray(CompletableFuture[]::new)));
    assertThatThrownBy(() -> get(bus.publish("mails", Message.of("late"))))
        .hasCauseInstanceOf(RefusedException.class);
  }

  @Test
  void the_time_outs_of_waiting_messages_do_not_add_up_during_an_outage() throws Exception {
    get(bus().create("mails", KafkaBus.topicOptions()));
    AtomicInteger queries = new AtomicInteger();
    Admin counting = watched(Admin.class, admin, method -> queries.incrementAndGet());
    Producer<byte[], byte[]> producer = server.producer(Map.of());
    opened.add(() -> producer.close(Duration.ZERO));
    KafkaBus bus =
        KafkaBus.open(
            node,
            new KafkaClients(counting, producer, server::consumer),
            KafkaBusOptions.of(prefix).withTimeout(Duration.ofSeconds(1)));
    List<CompletableFuture<Receipt>> published = new ArrayList<>();

    server.process.pause();
    try {
      for (int i = 0; i < 20; i++) {
        published.add(bus.publish("mails", Message.of("m" + i)));
      }
      for (CompletableFuture<Receipt> each : published) {
        assertThatThrownBy(() -> get(each))
            .hasCauseInstanceOf(RefusedException.class)
            .hasMessageContaining("was not sent");
      }
    } finally {
      server.process.resume();
    }

    assertThat(queries).hasValueLessThan(10);
  }

  @Test
  void a_publisher_is_never_slowed_down_on_an_event_loop_of_netty() throws Exception {
    KafkaBus bus = bus();
    EventExecutor netty = new DefaultEventExecutor();
    opened.add(() -> netty.shutdownGracefully(0, 0, TimeUnit.SECONDS));

    assertThat(netty.submit(bus::mayPause).get()).isFalse();
    assertThat(bus.mayPause()).isTrue();
  }

  @Test
  void a_foreign_record_in_the_options_topic_is_skipped() throws Exception {
    KafkaBus bus = bus();
    get(bus.create("first", KafkaBus.topicOptions()));
    try (Producer<byte[], byte[]> theirs = server.producer(Map.of())) {
      theirs
          .send(
              new ProducerRecord<>(prefix + ".quorate-options", new byte[] {'k'}, new byte[] {'x'}))
          .get();
    }
    TopicOptions options =
        KafkaBus.topicOptions().withRedelivery(Redelivery.defaults().withMaxDeliveries(2));

    get(bus.create("second", options));

    assertThat(get(bus().topics("second")).get(0).options()).isEqualTo(options);
  }

  @Test
  void an_interrupt_does_not_reach_the_next_call_of_a_subscriber() throws Exception {
    KafkaBus bus = bus();
    get(bus.create("jobs", KafkaBus.topicOptions().withPartitions(1)));
    get(bus.publish("jobs", Message.of("a")));
    get(bus.publish("jobs", Message.of("b")));
    BlockingQueue<Boolean> interrupted = new LinkedBlockingQueue<>();

    get(
        bus.subscribe(
            "jobs",
            SubscribeOptions.defaults().withStart(StartPosition.EARLIEST),
            delivery -> {
              interrupted.add(Thread.currentThread().isInterrupted());
              Thread.currentThread().interrupt();
            }));

    assertThat(List.of(interrupted.take(), interrupted.take())).containsOnly(false);
  }

  @Test
  void a_transaction_that_commits_after_a_subscription_began_is_delivered() throws Exception {
    KafkaClients.Consumers committed =
        settings -> {
          Map<String, Object> all = new HashMap<>(settings);
          all.put("isolation.level", "read_committed");
          return server.consumer(all);
        };
    KafkaBus bus = bus(new KafkaClients(server.admin(), server.producer(Map.of()), committed));
    get(bus.create("orders", KafkaBus.topicOptions().withPartitions(1)));
    try (Producer<byte[], byte[]> theirs = server.producer(Map.of("transactional.id", prefix))) {
      theirs.initTransactions();
      theirs.beginTransaction();
      theirs.send(new ProducerRecord<>(prefix + ".orders", new byte[] {'1'})).get();
      get(bus.subscribe("orders", SubscribeOptions.defaults(), got::add));
      theirs.commitTransaction();
    }
    get(bus.publish("orders", Message.of("2")));

    assertThat(takeText()).isEqualTo("1");
  }

  @Test
  void the_messages_of_an_aborted_transaction_are_not_delivered() throws Exception {
    KafkaBus bus = bus();
    get(bus.create("orders", KafkaBus.topicOptions().withPartitions(1)));
    get(bus.subscribe("orders", SubscribeOptions.defaults(), got::add));
    try (Producer<byte[], byte[]> theirs = server.producer(Map.of("transactional.id", prefix))) {
      theirs.initTransactions();
      theirs.beginTransaction();
      theirs.send(new ProducerRecord<>(prefix + ".orders", new byte[] {'1'})).get();
      theirs.abortTransaction();
    }
    get(bus.publish("orders", Message.of("2")));

    assertThat(takeText()).isEqualTo("2");
  }

  @Test
  void subscriptions_and_requests_fail_while_and_after_the_environment_closes() throws Exception {
    KafkaBus bus = bus();
    get(bus.create("jobs", KafkaBus.topicOptions()));
    CompletableFuture<?> joining = bus.subscribe("jobs", SubscribeOptions.group("g"), got::add);

    node.close();

    get(joining.handle((subscription, failure) -> "completed"));
    CompletableFuture<?> late = bus.subscribe("jobs", SubscribeOptions.defaults(), got::add);
    assertThatThrownBy(() -> get(late)).hasCauseInstanceOf(RefusedException.class);
    CompletableFuture<?> asked = bus.request("jobs", Message.of("?"), Duration.ofSeconds(1));
    assertThatThrownBy(() -> get(asked)).hasCauseInstanceOf(RefusedException.class);
  }

  @Test
  void the_topics_of_the_bus_are_created_again_after_a_deletion() throws Exception {
    KafkaBus bus = bus();
    get(bus.create("jobs", KafkaBus.topicOptions()));
    get(bus.subscribe("jobs", SubscribeOptions.defaults(), job -> job.reply(Message.of("!"))));
    get(bus.request("jobs", Message.of("?"), Duration.ofMinutes(1)));

    admin
        .deleteTopics(List.of(prefix + ".quorate-answers", prefix + ".quorate-options"))
        .all()
        .get();

    boolean answered = false;
    for (int i = 0; i < 15 && !answered; i++) {
      answered =
          get(
              bus.request("jobs", Message.of("?"), Duration.ofSeconds(2))
                  .handle((answer, failure) -> failure == null));
    }
    assertThat(answered).isTrue();
    TopicOptions options =
        KafkaBus.topicOptions().withRedelivery(Redelivery.defaults().withMaxDeliveries(2));
    get(bus.create("mails", options));
    assertThat(get(bus.topics("mails")).get(0).options()).isEqualTo(options);
  }

  @Test
  void a_replay_may_reach_back_before_1970() throws Exception {
    KafkaBus bus = bus();
    get(bus.create("jobs", KafkaBus.topicOptions()));
    get(bus.publish("jobs", Message.of("a")));
    StartPosition century = new StartPosition.Since(Duration.ofDays(36_500));

    get(bus.subscribe("jobs", SubscribeOptions.defaults().withStart(century), got::add));

    assertThat(takeText()).isEqualTo("a");
  }

  @Test
  void the_retained_message_is_found_before_the_marker_of_its_transaction() throws Exception {
    KafkaBus bus = bus();
    get(bus.create("model", KafkaBus.topicOptions().withPartitions(1)));
    TopicPartition where = new TopicPartition(prefix + ".model", 0);
    try (Producer<byte[], byte[]> theirs = server.producer(Map.of("transactional.id", prefix))) {
      theirs.initTransactions();
      theirs.beginTransaction();
      theirs.send(new ProducerRecord<>(where.topic(), new byte[] {'1'}));
      theirs.send(new ProducerRecord<>(where.topic(), new byte[] {'2'}));
      theirs.commitTransaction();
    }
    long end = 0;
    while (end < 3) {
      end =
          admin
              .listOffsets(Map.of(where, OffsetSpec.latest()))
              .partitionResult(where)
              .get()
              .offset();
    }

    get(
        bus.subscribe(
            "model", SubscribeOptions.defaults().withStart(StartPosition.RETAINED), got::add));
    get(bus.publish("model", Message.of("3")));

    assertThat(takeText()).isEqualTo("2");
  }

  /** Creates a bus whose consumers answer the next {@code refusals} commits as in a rebalance. */
  private KafkaBus rebalancingBus(AtomicInteger refusals) {
    KafkaClients.Consumers consumers =
        settings -> {
          Map<String, Object> all = new HashMap<>(settings);
          all.put("bootstrap.servers", "127.0.0.1:" + server.process.port());
          return new KafkaConsumer<>(
              all, new ByteArrayDeserializer(), new ByteArrayDeserializer()) {
            private boolean endsAtNextPoll;

            @Override
            public ConsumerRecords<byte[], byte[]> poll(Duration timeout) {
              if (endsAtNextPoll) {
                refusals.set(0);
              }
              return super.poll(timeout);
            }

            @Override
            public void commitAsync(
                Map<TopicPartition, OffsetAndMetadata> offsets, OffsetCommitCallback callback) {
              if (refusals.getAndDecrement() > 0) {
                callback.onComplete(offsets, new RebalanceInProgressException());
              } else {
                super.commitAsync(offsets, callback);
              }
            }

            @Override
            public void commitSync(
                Map<TopicPartition, OffsetAndMetadata> offsets, Duration timeout) {
              if (refusals.get() > 0) {
                endsAtNextPoll = true;
                throw new RebalanceInProgressException();
              }
              super.commitSync(offsets, timeout);
            }
          };
        };
    return bus(new KafkaClients(server.admin(), server.producer(Map.of()), consumers));
  }

  @Test
  void an_acknowledgement_during_a_rebalance_is_committed_afterwards() throws Exception {
    AtomicInteger refusals = new AtomicInteger();
    KafkaBus bus = rebalancingBus(refusals);
    get(bus.create("jobs", KafkaBus.topicOptions().withPartitions(1)));
    get(bus.subscribe("jobs", SubscribeOptions.group("g").acknowledgedByHand(), got::add));
    get(bus.publish("jobs", Message.of("job")));
    Delivery job = got.take();

    refusals.set(5);
    get(job.ack());

    assertThat(committed("jobs")).isEqualTo(1);
  }

  @Test
  void a_member_that_ends_during_a_rebalance_commits_its_work() throws Exception {
    KafkaBus bus = rebalancingBus(new AtomicInteger(Integer.MAX_VALUE));
    get(bus.create("jobs", KafkaBus.topicOptions().withPartitions(1)));
    Subscription member = get(bus.subscribe("jobs", SubscribeOptions.group("g"), got::add));
    get(bus.publish("jobs", Message.of("job")));
    got.take();

    get(member.unsubscribe());

    assertThat(committed("jobs")).isEqualTo(1);
  }

  private long committed(String topic) throws Exception {
    return admin
        .listConsumerGroupOffsets(prefix + ".g")
        .partitionsToOffsetAndMetadata()
        .get()
        .get(new TopicPartition(prefix + "." + topic, 0))
        .offset();
  }

  @Test
  void large_messages_are_refused_during_an_outage_before_they_fill_the_heap() throws Exception {
    KafkaBus bus = bus(server.clients(Map.of()));
    get(bus.create("images", KafkaBus.topicOptions()));
    Message image = Message.wrap(new byte[512 << 10]);
    long accepted = 0;

    server.process.pause();
    try {
      while (!bus.publish("images", image).isCompletedExceptionally()) {
        accepted += image.sizeBytes();
        assertThat(accepted).isLessThan(Runtime.getRuntime().maxMemory() / 4);
      }
      // Spares the broker the accepted messages.
      bus.clients().producer().close(Duration.ZERO);
    } finally {
      server.process.resume();
    }
  }

  @Test
  void work_under_a_lock_can_publish_while_a_cluster_node_closes() throws Exception {
    ClosingStage.NOTICE.add(node, CompletableFuture::allOf);
    KafkaBus bus = bus();
    get(bus.create("bills", KafkaBus.topicOptions()));
    Subscription reader = get(bus.subscribe("bills", SubscribeOptions.defaults(), got::add));
    CompletableFuture<Boolean> wasReading = new CompletableFuture<>();
    ClosingStage.LOCKED_WORK.add(
        node,
        () ->
            bus.publish("bills", Message.of("last"))
                .thenRun(() -> wasReading.complete(reader.isOpen())));

    node.close();

    assertThat(wasReading).isCompletedWithValue(false);
  }
}
