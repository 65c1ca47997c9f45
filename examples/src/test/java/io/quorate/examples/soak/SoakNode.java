package io.quorate.examples.soak;

import io.quorate.consensus.coordination.Coordination;
import io.quorate.consensus.coordination.SharedLimit;
import io.quorate.consensus.election.DistributedLock;
import io.quorate.consensus.raft.Raft;
import io.quorate.consensus.sharded.ShardOptions;
import io.quorate.consensus.sharded.ShardedStore;
import io.quorate.consensus.store.ConsistentStore;
import io.quorate.consensus.store.StoreOptions;
import io.quorate.consensus.store.Versioned;
import io.quorate.consensus.topic.ReplicatedTopics;
import io.quorate.core.Environment;
import io.quorate.core.EnvironmentOptions;
import io.quorate.core.NodeId;
import io.quorate.core.OperationException;
import io.quorate.core.codec.Codec;
import io.quorate.core.pubsub.Message;
import io.quorate.core.pubsub.Retention;
import io.quorate.core.pubsub.StartPosition;
import io.quorate.core.pubsub.SubscribeOptions;
import io.quorate.core.pubsub.TopicKind;
import io.quorate.core.pubsub.TopicOptions;
import io.quorate.core.transport.Address;
import io.quorate.replication.eventual.EventualOptions;
import io.quorate.replication.eventual.EventualStore;
import io.quorate.replication.quorum.Placement;
import io.quorate.replication.quorum.QuorumOptions;
import io.quorate.replication.quorum.QuorumStore;
import java.io.IOException;
import java.io.OutputStream;
import java.lang.management.ManagementFactory;
import java.nio.file.Path;
import java.time.Duration;
import java.util.Arrays;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionException;
import java.util.concurrent.locks.LockSupport;
import java.util.function.LongConsumer;
import java.util.function.Supplier;

/**
 * One process of the soak. It uses each component from a thread of its own, and prints a line for
 * each event, which {@link SoakLog} reads. It ends when its standard input is closed.
 */
final class SoakNode {
  static final List<NodeId> MEMBERS = List.of(NodeId.of("a"), NodeId.of("b"), NodeId.of("c"));

  /** The components whose steps each write {@link Churn#VALUE_BYTES}. */
  static final List<String> WRITERS =
      List.of(
          "heap-store", "disk-store", "sharded-store", "quorum-store", "eventual-store", "topic");

  private static final Duration STEP = Duration.ofMillis(2_800);
  private static final Duration SAMPLE = Duration.ofSeconds(30);

  private final Environment node;
  private final Raft raft;
  private final Coordination shared;
  private final long firstStep;

  private SoakNode(Environment node, long firstStep) {
    this.node = node;
    this.raft = Raft.open(node);
    this.shared = Coordination.open(raft, MEMBERS);
    this.firstStep = firstStep;
  }

  /** Arguments: the member's position, its directory, its first step, and all addresses. */
  public static void main(String... args) throws IOException {
    Thread.setDefaultUncaughtExceptionHandler((thread, failure) -> {
      failure.printStackTrace();
      Runtime.getRuntime().halt(1);
    });
    int position = Integer.parseInt(args[0]);
    List<Address> addresses = Arrays.stream(args).skip(3).map(Address::parse).toList();
    EnvironmentOptions options =
        EnvironmentOptions.of(MEMBERS.get(position), "soak")
            .withDataDirectory(Path.of(args[1]))
            .withListen(addresses.get(position))
            .withPeers(addresses);
    new SoakNode(Environment.real(options), Long.parseLong(args[2])).start();
    System.in.transferTo(OutputStream.nullOutputStream());
    Runtime.getRuntime().halt(0);
  }

  private void start() {
    run("heap-store", () -> consistent("heap", false));
    run("disk-store", () -> consistent("disk", true));
    run("sharded-store", this::sharded);
    run("quorum-store", this::quorum);
    run("eventual-store", this::eventual);
    run("topic", this::topic);
    run("lock", this::locks);
    run("limit", this::limit);
    new Thread(SoakNode::sample).start();
  }

  private LongConsumer consistent(String name, boolean onDisk) {
    StoreOptions options = StoreOptions.defaults().withOnDisk(onDisk);
    var store = ConsistentStore.open(raft, name, MEMBERS, Codec.STRING, Codec.BYTES, options);
    retry(store::ready);
    return churn(
        new Churn.Store(
            store::put,
            key -> store.get(key).thenApply(found -> found.map(Versioned::value)),
            store::delete));
  }

  /** Writes and deletes two keys at a time, in transactions that mostly span two shards. */
  private LongConsumer sharded() {
    var store = ShardedStore.open(raft, "shards", shared.item("layout"), Codec.STRING, Codec.BYTES);
    if (firstStep == 0 && node.self().equals(MEMBERS.get(0))) {
      retry(shared::ready);
      store.form(MEMBERS, new ShardOptions(4, 3, Optional.empty()), Duration.ofMinutes(2)).join();
    }
    retry(store::ready);
    return churn(
        new Churn.Store(
            (key, value) ->
                store.transact(tx -> {
                  tx.put(key, value);
                  tx.put("index/" + key, new byte[1]);
                  return CompletableFuture.completedFuture(true);
                }),
            key -> store.get(key).thenApply(found -> found.map(Versioned::value)),
            key -> CompletableFuture.allOf(store.delete(key), store.delete("index/" + key))));
  }

  private LongConsumer quorum() {
    Placement placement = Placement.everywhere(1, MEMBERS);
    QuorumOptions options = QuorumOptions.in("quorum").withOnDisk(true);
    var store = QuorumStore.open(node, placement, Codec.STRING, Codec.BYTES, options).join();
    retry(store::ready);
    return churn(
        new Churn.Store(
            store::put, key -> store.get(key).thenApply(item -> item.value()), store::delete));
  }

  private LongConsumer eventual() {
    EventualOptions options = EventualOptions.in("eventual");
    var store = EventualStore.open(node, MEMBERS, Codec.STRING, Codec.BYTES, options).join();
    return churn(
        new Churn.Store(
            store::put, key -> store.get(key).thenApply(item -> item.value()), store::delete));
  }

  private LongConsumer churn(Churn.Store store) {
    return new Churn(node.self() + "/", store, firstStep);
  }

  private LongConsumer topic() {
    ReplicatedTopics bus = ReplicatedTopics.open(raft, "topics", MEMBERS);
    Retention retention = Retention.defaults().withMaxBytes(4 << 20);
    SubscribeOptions workers = SubscribeOptions.group("workers").withStart(StartPosition.EARLIEST);
    retry(() -> bus.create("jobs", TopicOptions.of(TopicKind.DURABLE).withRetention(retention)));
    retry(() ->
        bus.subscribe(
            "jobs", workers, job -> print("delivered", job.message().key().orElseThrow())));
    return step -> {
      String key = node.self() + "/" + step;
      bus.publish("jobs", Message.wrap(Churn.value(step)).withKey(key)).join();
      print("published", key);
    };
  }

  /** All processes compete for the lock of a step, and each step has a new lock. */
  private LongConsumer locks() {
    retry(shared::ready);
    return step ->
        shared.lock("order-" + step).tryAcquire().join().ifPresent(DistributedLock.Held::close);
  }

  private LongConsumer limit() {
    retry(shared::ready);
    SharedLimit quota = shared.limit("quota", 10_000_000, Duration.ofDays(1));
    return step -> {
      if (!quota.acquire(1, Duration.ofSeconds(10)).join()) {
        print("failed", "limit", step, "no permit");
      }
    };
  }

  private void run(String component, Supplier<LongConsumer> open) {
    new Thread(() -> repeat(component, open.get()), component).start();
  }

  private void repeat(String component, LongConsumer work) {
    long startNanos = System.nanoTime();
    for (long step = firstStep; ; step++) {
      pauseUntil(startNanos + (step - firstStep) * STEP.toNanos());
      long beganNanos = System.nanoTime();
      try {
        work.accept(step);
        print("done", component, step, System.nanoTime() - beganNanos);
      } catch (CompletionException e) {
        print("failed", component, step, expected(e));
      }
    }
  }

  private static void sample() {
    while (true) {
      pauseUntil(System.nanoTime() + SAMPLE.toNanos());
      System.gc();
      print(
          "sample",
          ManagementFactory.getMemoryMXBean().getHeapMemoryUsage().getUsed(),
          ManagementFactory.getThreadMXBean().getThreadCount());
    }
  }

  private static void retry(Supplier<CompletableFuture<?>> call) {
    while (true) {
      try {
        call.get().join();
        return;
      } catch (CompletionException e) {
        System.err.println("not ready: " + expected(e));
        pauseUntil(System.nanoTime() + STEP.toNanos());
      }
    }
  }

  /** Returns the failure of a distributed operation. Any other failure ends the process. */
  private static OperationException expected(CompletionException failure) {
    if (failure.getCause() instanceof OperationException cause) {
      return cause;
    }
    throw failure;
  }

  private static void pauseUntil(long nanos) {
    while (nanos - System.nanoTime() > 0) {
      LockSupport.parkNanos(nanos - System.nanoTime());
    }
  }

  private static void print(Object... words) {
    System.out.println(String.join(" ", Arrays.stream(words).map(String::valueOf).toList()));
  }
}
