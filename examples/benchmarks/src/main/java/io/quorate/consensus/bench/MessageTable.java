package io.quorate.consensus.bench;

import com.sun.management.OperatingSystemMXBean;
import io.quorate.consensus.coordination.Coordination;
import io.quorate.consensus.coordination.SharedLimit;
import io.quorate.consensus.raft.Raft;
import io.quorate.consensus.topic.ReplicatedTopics;
import io.quorate.consensus.topic.TopicsOptions;
import io.quorate.core.Clock;
import io.quorate.core.Environment;
import io.quorate.core.NodeId;
import io.quorate.core.pubsub.Message;
import io.quorate.core.pubsub.MessageBus;
import io.quorate.core.pubsub.Retention;
import io.quorate.core.pubsub.StartPosition;
import io.quorate.core.pubsub.SubscribeOptions;
import io.quorate.core.pubsub.Subscription;
import io.quorate.core.pubsub.TopicKind;
import io.quorate.core.pubsub.TopicOptions;
import io.quorate.core.sim.SimNode;
import io.quorate.core.sim.Simulation;
import io.quorate.core.sim.SimulationOptions;
import java.lang.management.ManagementFactory;
import java.lang.management.ThreadMXBean;
import java.nio.ByteBuffer;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.Locale;
import java.util.SplittableRandom;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.function.Consumer;
import java.util.function.Supplier;
import java.util.stream.Stream;

/**
 * Measures messages for later, replay and the shared limit: {@code MessageTable DIRECTORY ROW
 * MESSAGES [SECONDS]}. The rows:
 *
 * <ul>
 *   <li>{@code later}: messages of 1 KB wait on one real member, from {@code SECONDS} after the
 *       start on they are due within 200 s;
 *   <li>{@code night}: three simulated members lose power for eight hours, and the messages are due
 *       within 100 s in the morning;
 *   <li>{@code replay}: a subscriber reads messages of 200 B from the disk of one real member;
 *   <li>{@code limit}: one thread asks a limit of three real members.
 * </ul>
 */
public final class MessageTable {
  private static final String TOPIC = "t";
  private static final TopicOptions DURABLE = TopicOptions.of(TopicKind.DURABLE);
  private static final Duration PATIENCE = Duration.ofMinutes(10);
  private static final int UNDER_WAY = 2_000;

  private final Path directory;
  private final int messages;
  private final AtomicInteger received = new AtomicInteger();

  private MessageTable(Path directory, int messages) {
    this.directory = directory;
    this.messages = messages;
  }

  public static void main(String[] arguments) throws Exception {
    Path directory = Path.of(arguments[0]);
    Disk.delete(directory);
    Files.createDirectories(directory);
    MessageTable table = new MessageTable(directory, Integer.parseInt(arguments[2]));
    switch (arguments[1]) {
      case "later" -> table.later(Duration.ofSeconds(Long.parseLong(arguments[3])));
      case "night" -> table.night();
      case "replay" -> table.replay();
      case "limit" -> table.limit();
      default -> throw new IllegalArgumentException("no row " + arguments[1]);
    }
    Disk.delete(directory);
    System.exit(0);
  }

  private MessageBus open(Environment node) {
    return ReplicatedTopics.open(
        Raft.open(node),
        "topics",
        List.of(node.self()),
        TopicsOptions.defaults().withOnDisk(true),
        ReplicatedTopics.busDefaults());
  }

  private void later(Duration lead) throws Exception {
    try (Environment node = Environment.local(directory, "a").get(0)) {
      MessageBus bus = open(node);
      bus.create(TOPIC, DURABLE).join();
      long began = node.clock().wallMillis();
      long first = began + lead.toMillis();
      publish(bus, dueWithin(first, 200_000, 1_000), CompletableFuture::join);
      System.gc();
      print(
          "stored in %,d ms, heap %,d MB",
          node.clock().wallMillis() - began,
          ManagementFactory.getMemoryMXBean().getHeapMemoryUsage().getUsed() >> 20);
      int[] late = new int[messages];
      CountDownLatch all = new CountDownLatch(messages);
      long cpuNanos = cpuNanos();
      subscribe(bus, node.clock(), late, all).join();
      all.await();
      print("%,d ns of CPU time a message", (cpuNanos() - cpuNanos) / messages);
      printLateness(late);
    }
  }

  private void night() {
    List<NodeId> ids = Stream.of("a", "b", "c").map(NodeId::of).toList();
    SimulationOptions options =
        SimulationOptions.seeded(1).withBuggify(false).withMaxEvents(Long.MAX_VALUE);
    try (Simulation simulation = Simulation.of(options)) {
      List<SimNode<ReplicatedTopics>> nodes = new ArrayList<>();
      ids.forEach(id -> nodes.add(simulation.node(id, node -> openSimulated(node, ids))));
      // Simulated clocks drift apart by seconds in a night, which NTP prevents.
      for (SimNode<?> node : nodes) {
        node.clock().driftPpm(0);
      }
      Consumer<CompletableFuture<?>> await = future -> simulation.await(future, PATIENCE);
      Clock clock = nodes.get(0).clock();
      Duration night = Duration.ofHours(8);
      await.accept(nodes.get(0).service().create(TOPIC, DURABLE));
      long first = clock.wallMillis() + night.plusMinutes(1).toMillis();
      publish(nodes.get(0).service(), dueWithin(first, 100_000, Long.BYTES), await);
      nodes.forEach(SimNode::crash);
      simulation.run(night);
      nodes.forEach(SimNode::restart);
      int[] late = new int[messages];
      CountDownLatch all = new CountDownLatch(messages);
      await.accept(subscribe(nodes.get(0).service(), clock, late, all));
      simulation.runUntil(() -> all.getCount() == 0, PATIENCE);
      printLateness(late);
    }
  }

  private static ReplicatedTopics openSimulated(Environment node, List<NodeId> ids) {
    ids.stream()
        .filter(peer -> !peer.equals(node.self()))
        .forEach(peer -> node.transport().setPeer(peer, SimNode.addressOf(peer)));
    return ReplicatedTopics.open(Raft.open(node), "topics", ids);
  }

  /** Messages with random delivery times, which are also the start of their payloads. */
  private static Supplier<Message> dueWithin(long firstMillis, int spanMillis, int bytes) {
    SplittableRandom random = new SplittableRandom(1);
    return () -> {
      long millis = firstMillis + random.nextInt(spanMillis);
      return Message.wrap(ByteBuffer.allocate(bytes).putLong(millis).array())
          .withDeliverAt(Instant.ofEpochMilli(millis));
    };
  }

  private void publish(
      MessageBus bus, Supplier<Message> next, Consumer<CompletableFuture<?>> await) {
    for (int sent = 0; sent < messages; sent += UNDER_WAY) {
      Stream.generate(() -> bus.publish(TOPIC, next.get()))
          .limit(Math.min(UNDER_WAY, messages - sent))
          .toList()
          .forEach(await);
    }
  }

  private CompletableFuture<?> subscribe(
      MessageBus bus, Clock clock, int[] late, CountDownLatch all) {
    return bus.subscribe(
        TOPIC,
        SubscribeOptions.group("workers"),
        delivery -> {
          long millis = clock.wallMillis() - delivery.message().payload().getLong();
          late[received.getAndIncrement() % messages] = (int) millis;
          all.countDown();
        });
  }

  private void printLateness(int[] late) {
    Arrays.sort(late);
    print(
        "%,d received, ms late: least %d, p50 %d, p99 %d, most %d",
        received.get(), late[0], late[messages / 2], late[messages / 100 * 99], late[messages - 1]);
  }

  private void replay() throws Exception {
    try (Environment node = Environment.local(directory, "a").get(0)) {
      MessageBus bus = open(node);
      Retention everything =
          Retention.defaults().withMaxMessages(Integer.MAX_VALUE).withMaxBytes(10L << 30);
      bus.create(TOPIC, DURABLE.withRetention(everything)).join();
      bus.create("live", DURABLE).join();
      publish(bus, () -> Message.of(new byte[200]), CompletableFuture::join);
      for (int credits : new int[] {4_096, 4_096, 4_096, 256}) {
        long idleEnd = System.nanoTime() + 2_000_000_000L;
        long idleMicros = publishLive(bus, () -> System.nanoTime() < idleEnd);
        CountDownLatch all = new CountDownLatch(messages);
        long began = System.nanoTime();
        long cpuNanos = cpuNanos();
        SubscribeOptions hour =
            SubscribeOptions.defaults()
                .withStart(new StartPosition.Since(Duration.ofHours(1)))
                .withCredits(credits);
        Subscription replay = bus.subscribe(TOPIC, hour, delivery -> all.countDown()).join();
        long busyMicros = publishLive(bus, () -> all.getCount() > 0);
        print(
            "%d credits: %,.0f/s, %,.0f a CPU second; p99 of live publishes %,d us, before %,d us",
            credits,
            messages * 1e9 / (System.nanoTime() - began),
            messages * 1e9 / (cpuNanos() - cpuNanos),
            busyMicros,
            idleMicros);
        replay.unsubscribe().join();
      }
    }
  }

  /** Publishes a message every few milliseconds; returns the 99th percentile of the latency. */
  private static long publishLive(MessageBus bus, Supplier<Boolean> goesOn) throws Exception {
    List<Long> micros = new ArrayList<>();
    do {
      long began = System.nanoTime();
      bus.publish("live", Message.of(new byte[200])).join();
      micros.add((System.nanoTime() - began) / 1_000);
      Thread.sleep(2);
    } while (goesOn.get());
    micros.sort(null);
    return micros.get(micros.size() * 99 / 100);
  }

  private void limit() {
    List<Environment> nodes = Environment.local(directory, "a", "b", "c");
    List<NodeId> ids = nodes.stream().map(Environment::self).toList();
    List<Coordination> shared =
        nodes.stream().map(node -> Coordination.open(Raft.open(node), ids)).toList();
    ThreadMXBean threads = ManagementFactory.getThreadMXBean();
    for (long permits : new long[] {1_000_000_000, 1_000}) {
      SharedLimit limit = shared.get(0).limit("calls-" + permits, permits, Duration.ofSeconds(1));
      limit.acquire(1, PATIENCE).join();
      for (int round = 0; round < 3; round++) {
        long cpuNanos = threads.getCurrentThreadCpuTime();
        long granted = 0;
        for (int i = 0; i < messages; i++) {
          granted += limit.tryAcquire() ? 1 : 0;
        }
        print(
            "limit %,d: %,.0f decisions a CPU second, %,d of %,d granted",
            permits,
            messages * 1e9 / (threads.getCurrentThreadCpuTime() - cpuNanos),
            granted,
            messages);
      }
      limit.close();
    }
    nodes.forEach(Environment::close);
  }

  private static long cpuNanos() {
    return ManagementFactory.getPlatformMXBean(OperatingSystemMXBean.class).getProcessCpuTime();
  }

  private static void print(String format, Object... values) {
    System.out.println(String.format(Locale.ROOT, format, values));
  }
}
