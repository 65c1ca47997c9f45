package io.quorate.core.pubsub;

import static org.assertj.core.api.Assertions.assertThat;

import io.quorate.core.Environment;
import io.quorate.core.EnvironmentOptions;
import io.quorate.core.NodeId;
import io.quorate.core.codec.Codec;
import io.quorate.core.wal.WalOptions;
import io.quorate.core.wal.WriteAheadLog;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.concurrent.atomic.AtomicLongArray;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** Buses on real sockets, threads and files. */
class RealBusTest {
  private static final NodeId HOST = NodeId.of("host");

  @TempDir Path directory;

  private static <T> T get(CompletableFuture<T> future) throws Exception {
    return future.get(60, TimeUnit.SECONDS);
  }

  private static long busThreads() {
    return Thread.getAllStackTraces().keySet().stream()
        .filter(thread -> thread.isAlive() && thread.getName().contains("subscriber-"))
        .count();
  }

  private Environment environment(String node) {
    return Environment.real(
        EnvironmentOptions.of(NodeId.of(node), "test")
            .withDataDirectory(directory.resolve(node)));
  }

  @Test
  void blocking_handlers_run_at_once_and_in_the_order_of_each_key() throws Exception {
    CountDownLatch together = new CountDownLatch(4);
    CountDownLatch all = new CountDownLatch(4_000);
    AtomicLongArray latest = new AtomicLongArray(8);
    AtomicInteger outOfOrder = new AtomicInteger();
    try (Environment host = environment("host");
        MessageBus bus =
            MessageBus.open(host, Broker.openInMemory(host, "main"), BusOptions.defaults())) {
      get(bus.create("t", TopicOptions.of(TopicKind.DURABLE)));
      TypedTopic<Long> topic = TypedTopic.of(bus, "t", Codec.LONG);
      get(
          topic.subscribe(
              SubscribeOptions.group("g").withConcurrency(4).withRetryDelay(Duration.ZERO),
              (value, delivery) -> {
                together.countDown();
                together.await();
                if (value % 101 == 0 && delivery.attempt() == 1) {
                  throw new IllegalStateException("once");
                }
                if (latest.getAndIncrement((int) (value % 8)) != value / 8) {
                  outOfOrder.incrementAndGet();
                }
                all.countDown();
              }));

      for (long value = 0; value < 4_000; value++) {
        topic.publish("key " + value % 8, value);
      }

      assertThat(all.await(60, TimeUnit.SECONDS)).isTrue();
      assertThat(outOfOrder).hasValue(0);
    }
  }

  @ParameterizedTest
  @ValueSource(ints = {1, 2})
  void a_subscription_continues_on_another_thread_after_its_handlers_hang(int concurrency)
      throws Exception {
    CountDownLatch hung = new CountDownLatch(1);
    Set<String> handled = ConcurrentHashMap.newKeySet();
    CountDownLatch all = new CountDownLatch(20);
    AtomicInteger calls = new AtomicInteger();
    try (Environment host = environment("host");
        MessageBus bus =
            MessageBus.open(host, Broker.openInMemory(host, "main"), BusOptions.defaults())) {
      Redelivery soon =
          Redelivery.defaults().withAckTimeout(Duration.ofMillis(500)).withMaxDeliveries(100);
      get(bus.create("t", TopicOptions.of(TopicKind.DURABLE).withRedelivery(soon)));
      get(
          bus.subscribe(
              "t",
              SubscribeOptions.group("g")
                  .withConcurrency(concurrency)
                  .withHandlingLimit(Duration.ofMillis(500)),
              delivery -> {
                int call = calls.incrementAndGet();
                if (call > 3 && call <= 3 + concurrency) {
                  hung.await();
                } else if (handled.add(delivery.message().text())) {
                  all.countDown();
                }
              }));

      for (int i = 0; i < 20; i++) {
        bus.publish("t", Message.of("job " + i).withKey("key " + i % 7));
      }

      try {
        assertThat(all.await(60, TimeUnit.SECONDS)).isTrue();
      } finally {
        hung.countDown();
      }
    }
  }

  @Test
  void a_subscriber_that_blocks_or_throws_holds_up_nobody_else() throws Exception {
    CountDownLatch blocked = new CountDownLatch(1);
    CountDownLatch all = new CountDownLatch(2_000);
    AtomicInteger calls = new AtomicInteger();
    try (Environment host = environment("host");
        Environment client = environment("client")) {
      Broker local = Broker.openInMemory(host, "main");
      BrokerHost.open(host, local, "main");
      client.transport().setPeer(HOST, host.transport().address());
      Broker remote = Broker.remote(client, HOST, "main", Duration.ofSeconds(30));
      MessageBus bus = MessageBus.open(client, remote, BusOptions.defaults());
      get(bus.create("t", TopicOptions.of(TopicKind.MEMORY)));
      SubscribeOptions options = SubscribeOptions.defaults().withCredits(10);
      get(
          bus.subscribe(
              "t",
              options,
              delivery -> {
                calls.incrementAndGet();
                blocked.await();
              }));
      get(
          bus.subscribe(
              "t",
              options,
              delivery -> {
                throw new IllegalStateException("always");
              }));
      get(bus.subscribe("t", SubscribeOptions.defaults(), delivery -> all.countDown()));

      List<CompletableFuture<Receipt>> receipts = new ArrayList<>();
      for (int i = 0; i < 2_000; i++) {
        receipts.add(bus.publish("t", Message.of("m" + i).withKey("k" + i % 7)));
      }
      for (CompletableFuture<Receipt> receipt : receipts) {
        get(receipt);
      }

      assertThat(all.await(60, TimeUnit.SECONDS)).isTrue();
      assertThat(calls).hasValue(1);
      blocked.countDown();
      bus.close();
      remote.close();
      local.close();
    }
    assertThat(busThreads()).isZero();
  }

  @Test
  void what_was_acknowledged_is_there_after_a_restart_on_a_real_disk() throws Exception {
    try (Environment node = environment("host")) {
      WriteAheadLog wal = wal(node);
      Broker broker = get(Broker.openDurable(node, "main", wal, 1, 1 << 20));
      MessageBus bus = MessageBus.open(node, broker, BusOptions.defaults());
      get(bus.create("t", TopicOptions.of(TopicKind.DURABLE)));
      for (int i = 0; i < 20; i++) {
        get(bus.publish("t", Message.of("m" + i).withKey("k")));
      }
      bus.close();
      broker.close();
      get(wal.shutdown());
    }
    CountDownLatch all = new CountDownLatch(20);
    try (Environment node = environment("host")) {
      WriteAheadLog wal = wal(node);
      Broker broker = get(Broker.openDurable(node, "main", wal, 1, 1 << 20));
      MessageBus bus = MessageBus.open(node, broker, BusOptions.defaults());
      get(bus.subscribe("t", SubscribeOptions.group("g"), delivery -> all.countDown()));

      assertThat(all.await(60, TimeUnit.SECONDS)).isTrue();
      bus.close();
      broker.close();
      get(wal.shutdown());
    }
  }

  private static WriteAheadLog wal(Environment node) throws Exception {
    WalOptions options = WalOptions.of("test").withSegmentBytes(1 << 20);
    return get(WriteAheadLog.open(node, "wal", node.eventLoop("broker-main"), options));
  }
}
