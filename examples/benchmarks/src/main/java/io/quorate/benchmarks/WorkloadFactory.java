package io.quorate.benchmarks;

import io.quorate.consensus.bench.Load;
import io.quorate.consensus.bench.Peer;
import io.quorate.consensus.bench.Products;
import io.quorate.consensus.bench.TopicPeer;
import io.quorate.replication.peers.Candidate;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.SplittableRandom;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.atomic.AtomicReference;
import java.util.function.LongFunction;
import java.util.stream.IntStream;

/** Starts the product of a {@link BenchmarkSubject}, fills it and defines its operations. */
final class WorkloadFactory {
  /** A running product, which ends with its process. */
  interface Workload {
    SpeedMeasurement measure(SpeedRow row, double seconds) throws Exception;
  }

  static final int FEW_KEYS = 20_000;

  private WorkloadFactory() {}

  static Workload start(BenchmarkSubject subject, String product, Path directory) throws Exception {
    Files.createDirectories(directory);
    byte[] value = subject.rows().get(0).value();
    return switch (subject) {
      case SINGLE, LIMIT, RAFT, LEADER, FOLLOWER, CLUSTER_SHARDS ->
          raft(Products.all().get(product).start(directory));
      case YOUNG -> MemberProcesses.young(product, directory);
      case PROCESSES -> new MemberProcesses(subject, product, directory);
      case READS, CLUSTER_ROUTED -> filled(product, directory, value);
      case YCSB_QUORUM -> YcsbWorkload.on(RemoteMap.start(product, directory), value);
      case STORE -> store(Candidate.start(product, directory));
      case TOPICS_TUNED, RETENTION -> topic(TopicPeer.start(product, directory));
    };
  }

  /** Returns 16 bytes whose order has nothing to do with that of the numbers. */
  static byte[] key(long number) {
    return ByteBuffer.allocate(16).putLong(number * 0x9E3779B97F4A7C15L).putLong(number).array();
  }

  static void fill(long keys, int depth, LongFunction<CompletableFuture<?>> put)
      throws InterruptedException {
    long[] next = {0};
    AtomicReference<Throwable> failure = new AtomicReference<>();
    Load.runWhile(
        depth,
        () -> next[0] < keys && failure.get() == null,
        slot ->
            put.apply(next[0]++).whenComplete((done, error) -> failure.compareAndSet(null, error)));
    if (failure.get() != null) {
      throw new IllegalStateException("an initial put failed after " + next[0], failure.get());
    }
  }

  private static Workload filled(String product, Path directory, byte[] first) throws Exception {
    Peer peer = Products.all().get(product).start(directory);
    fill(FEW_KEYS, 1024, number -> peer.put(key(number), first));
    return raft(peer);
  }

  private static Workload raft(Peer peer) {
    SplittableRandom random = new SplittableRandom(1);
    return (row, seconds) -> {
      byte[] value = row.value();
      return ClosedLoop.run(
          1,
          row.depth(),
          seconds,
          () -> {
            byte[] key = key(random.nextLong(FEW_KEYS));
            return row.what() == SpeedRow.What.PUT ? peer.put(key, value) : peer.read(key);
          });
    };
  }

  private static Workload store(Candidate map) {
    String[] keys = IntStream.range(0, FEW_KEYS).mapToObj(i -> "key-" + i).toArray(String[]::new);
    SplittableRandom random = new SplittableRandom(2);
    return (row, seconds) -> {
      byte[] value = row.value();
      return ClosedLoop.run(
          1,
          row.depth(),
          seconds,
          () -> {
            int member = random.nextInt(3);
            String key = keys[random.nextInt(keys.length)];
            return random.nextDouble() < row.what().reads
                ? map.get(member, key)
                : map.put(member, key, value);
          });
    };
  }

  /**
   * A message counts only when it is published and the subscribers have received it. The topic is
   * overfilled first, so that each measurement includes the dropping of old messages.
   */
  private static Workload topic(TopicPeer topic) throws Exception {
    byte[] filler = new SpeedRow(SpeedRow.What.PUBLISH, 16 << 10, 1).value();
    fill(topic.retentionBytes() * 7 / 4 / filler.length, 512, number -> topic.publish(filler));
    topic.awaitSteadyState();
    return (row, seconds) -> {
      syncAllFiles();
      long before;
      do {
        before = topic.delivered();
        Thread.sleep(200);
      } while (topic.delivered() > before);
      topic.findLeader();
      byte[] value = row.value();
      long[] last = {0, 0};
      long[] begin = {0};
      SpeedMeasurement published =
          ClosedLoop.run(
              1,
              row.depth(),
              seconds,
              () -> {
                last[0] = System.nanoTime();
                last[1] = topic.delivered();
                begin[0] = begin[0] == 0 ? last[0] : begin[0];
                return topic.publish(value);
              });
      double received = (double) (last[1] - before) / TopicPeer.SUBSCRIBERS;
      return published.atMost(received * 1e9 / (last[0] - begin[0]));
    };
  }

  /** Keeps a product from paying for the writes that the one before it has left unsynced. */
  private static void syncAllFiles() throws IOException, InterruptedException {
    int status = new ProcessBuilder("sync").start().waitFor();
    if (status != 0) {
      throw new IOException("sync has ended with status " + status);
    }
  }
}
