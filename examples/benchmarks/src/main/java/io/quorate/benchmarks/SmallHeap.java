package io.quorate.benchmarks;

import io.quorate.consensus.raft.Raft;
import io.quorate.consensus.store.ConsistentStore;
import io.quorate.consensus.store.Versioned;
import io.quorate.consensus.topic.ReplicatedTopics;
import io.quorate.core.Environment;
import io.quorate.core.EnvironmentOptions;
import io.quorate.core.NodeId;
import io.quorate.core.RefusedException;
import io.quorate.core.codec.Codec;
import io.quorate.core.pubsub.Message;
import io.quorate.core.pubsub.MessageBus;
import io.quorate.core.pubsub.SubscribeOptions;
import io.quorate.core.pubsub.TopicKind;
import io.quorate.core.pubsub.TopicOptions;
import io.quorate.core.transport.Address;
import io.quorate.replication.quorum.Placement;
import io.quorate.replication.quorum.QuorumOptions;
import io.quorate.replication.quorum.QuorumStore;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.BitSet;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Random;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionException;
import java.util.concurrent.ConcurrentSkipListMap;
import java.util.concurrent.TimeUnit;
import java.util.function.Function;
import java.util.stream.IntStream;

/**
 * Writes more than fits to three processes with 128 MB of heap: {@code SmallHeap DIRECTORY PORT
 * MINUTES}. Each has three topics, a strong store and a quorum store with default options, and
 * reads acknowledged keys all the time. Fails if a node ends or an acknowledged value is missing.
 */
public final class SmallHeap {
  private static final List<NodeId> IDS = List.of(NodeId.of("a"), NodeId.of("b"), NodeId.of("c"));

  /** The last topic has no subscriber. */
  private static final List<String> TOPICS = List.of("orders", "clicks", "audit");

  private static final String VALUE = "v".repeat(1_000);

  /** The calls of each kind that a node makes twice a second. */
  private static final int BURST = 40;

  private final Environment environment;
  private final Map<String, Long> counts = new ConcurrentSkipListMap<>();
  private final Map<String, String> lastFailures = new ConcurrentSkipListMap<>();
  private final Random random = new Random(1);
  private volatile boolean missing;

  private SmallHeap(Environment environment) {
    this.environment = environment;
  }

  public static void main(String[] arguments) throws Exception {
    if (arguments.length > 3) {
      Environment environment =
          environment(
              Path.of(arguments[0]),
              Integer.parseInt(arguments[1]),
              Integer.parseInt(arguments[3]));
      System.exit(new SmallHeap(environment).run(Integer.parseInt(arguments[2])) ? 0 : 1);
    }
    Path directory =
        Files.createTempDirectory(Files.createDirectories(Path.of(arguments[0])), "run");
    List<Process> processes = new ArrayList<>();
    Runtime.getRuntime()
        .addShutdownHook(new Thread(() -> processes.forEach(Process::destroyForcibly)));
    for (int node = 0; node < IDS.size(); node++) {
      processes.add(
          new ProcessBuilder(
                  Path.of(System.getProperty("java.home"), "bin", "java").toString(),
                  "-Xmx128m",
                  "-Dorg.slf4j.simpleLogger.defaultLogLevel=warn",
                  "-cp",
                  System.getProperty("java.class.path"),
                  SmallHeap.class.getName(),
                  directory.toString(),
                  arguments[1],
                  arguments[2],
                  "" + node)
              .inheritIO()
              .start());
    }
    for (Process process : processes) {
      if (process.waitFor() != 0) {
        throw new IllegalStateException("a node ended with code " + process.exitValue());
      }
    }
  }

  private static Environment environment(Path directory, int port, int node) {
    List<Address> all =
        IntStream.range(0, IDS.size()).mapToObj(i -> new Address("127.0.0.1", port + i)).toList();
    return Environment.real(
        EnvironmentOptions.of(IDS.get(node), "small")
            .withDataDirectory(directory.resolve(IDS.get(node).value()))
            .withListen(all.get(node))
            .withPeers(all));
  }

  /** Returns whether the node has kept running and has found all acknowledged values. */
  private boolean run(int minutes) throws Exception {
    Raft raft = Raft.open(environment);
    ConsistentStore<String, String> strong =
        ConsistentStore.open(raft, "strong", IDS, Codec.STRING, Codec.STRING);
    MessageBus bus = ReplicatedTopics.open(raft, "events", IDS);
    QuorumStore<String, String> quorum =
        QuorumStore.open(
                environment,
                Placement.everywhere(1, IDS),
                Codec.STRING,
                Codec.STRING,
                QuorumOptions.in("quorum"))
            .get();
    CompletableFuture.allOf(strong.ready(), quorum.ready()).get();
    for (String topic : TOPICS) {
      bus.create(topic, TopicOptions.of(TopicKind.DURABLE)).get();
    }
    for (String topic : TOPICS.subList(0, 2)) {
      bus.subscribe(topic, SubscribeOptions.group("workers"), delivery -> count("delivered"));
    }
    List<Keys> stores =
        List.of(
            new Keys(
                "strong",
                key -> strong.put(key, VALUE),
                key -> strong.get(key).thenApply(found -> found.map(Versioned::value))),
            new Keys(
                "quorum",
                key -> quorum.put(key, VALUE),
                key -> quorum.get(key).thenApply(found -> found.value())));

    for (int minute = 1; minute <= minutes && !environment.ended().isDone(); minute++) {
      long endNanos = System.nanoTime() + TimeUnit.MINUTES.toNanos(1);
      while (System.nanoTime() - endNanos < 0) {
        for (int i = 0; i < BURST; i++) {
          TOPICS.forEach(topic -> track("publish", bus.publish(topic, Message.of(VALUE))));
          stores.forEach(Keys::write);
        }
        stores.forEach(Keys::read);
        Thread.sleep(500);
      }
      System.out.println(environment.self() + " minute " + minute + " " + counts);
    }
    lastFailures.forEach((kind, failure) -> System.out.println(kind + ": " + failure));
    return !missing && !environment.ended().isDone();
  }

  private void count(String kind) {
    counts.merge(kind, 1L, Long::sum);
  }

  private <T> CompletableFuture<T> track(String kind, CompletableFuture<T> call) {
    return call.whenComplete(
        (result, error) -> {
          if (error == null) {
            count(kind);
            return;
          }
          Throwable cause = error instanceof CompletionException ? error.getCause() : error;
          String outcome = kind + (cause instanceof RefusedException ? " refused" : " failed");
          count(outcome);
          lastFailures.put(outcome, cause.toString());
        });
  }

  /** The keys that this node writes to one store. */
  private final class Keys {
    private final String name;
    private final Function<String, CompletableFuture<?>> put;
    private final Function<String, CompletableFuture<Optional<String>>> get;
    private final BitSet acknowledged = new BitSet();
    private int next;

    Keys(
        String name,
        Function<String, CompletableFuture<?>> put,
        Function<String, CompletableFuture<Optional<String>>> get) {
      this.name = name;
      this.put = put;
      this.get = get;
    }

    private String key(int number) {
      return environment.self() + "/" + number;
    }

    void write() {
      int number = next++;
      track(name + " put", put.apply(key(number))).thenRun(() -> acknowledge(number));
    }

    private synchronized void acknowledge(int number) {
      acknowledged.set(number);
    }

    private synchronized int anyAcknowledged() {
      return acknowledged.nextSetBit(random.nextInt(Math.max(1, acknowledged.length())));
    }

    void read() {
      int number = anyAcknowledged();
      if (number >= 0) {
        track(name + " get", get.apply(key(number)))
            .thenAccept(
                found -> {
                  if (!found.equals(Optional.of(VALUE))) {
                    missing = true;
                    count(name + " missing");
                  }
                });
      }
    }
  }
}
