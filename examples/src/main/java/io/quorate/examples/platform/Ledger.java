package io.quorate.examples.platform;

import io.quorate.core.NodeId;
import io.quorate.core.codec.Codec;
import io.quorate.replication.quorum.Consistency;
import io.quorate.replication.quorum.Placement;
import io.quorate.replication.quorum.ReadOptions;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.TreeMap;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentSkipListMap;
import java.util.concurrent.TimeUnit;
import java.util.function.Function;

/**
 * Writes all the time, to the strongly consistent store and to the quorum store; remembers what was
 * acknowledged; looks in the end whether it is there.
 */
final class Ledger {
  private static final long INTERVAL_NANOS = TimeUnit.MILLISECONDS.toNanos(20);
  private static final long READ_SECONDS = 30;
  private static final int READS_AT_ONCE = 500;

  /**
   * An acknowledged write.
   *
   * @param beganNanos when it was begun, by the monotonic clock
   */
  private record Write(long number, long beganNanos) {}

  private final Platform platform;
  /** Acknowledged by the strongly consistent store, by key. */
  private final Map<String, Write> facts = new ConcurrentSkipListMap<>();
  /** Acknowledged by the quorum store, by key. */
  private final Map<String, Write> features = new ConcurrentSkipListMap<>();
  private final Thread thread;
  private volatile boolean stopped;

  /** Begins to write. */
  Ledger(Platform platform) {
    this.platform = platform;
    this.thread = new Thread(this::write, "ledger");
    thread.setDaemon(true);
    thread.start();
  }

  /** Writes that have been acknowledged. */
  int acknowledged() {
    return facts.size() + features.size();
  }

  /**
   * Returns whether the strong store has acknowledged a write that began after {@code nanoTime}.
   */
  boolean hasWrittenFactSince(long nanoTime) {
    return facts.values().stream().anyMatch(write -> write.beganNanos() - nanoTime > 0);
  }

  /**
   * Returns whether a write that began after {@code nanoTime} and is for {@code node} is
   * acknowledged.
   */
  boolean hasWrittenFeatureSince(long nanoTime, NodeId node) throws Exception {
    Placement placement = platform.any().features.placement().get().current();
    return features.entrySet().stream()
        .filter(x -> x.getValue().beganNanos() - nanoTime > 0)
        .anyMatch(x -> placement.replicasOf(Codec.STRING.encode(x.getKey())).contains(node));
  }

  private void write() {
    for (long i = 0; !stopped; i++) {
      String key = String.format("ledger-%09d", i);
      byte[] value = Codec.LONG.encode(i);
      Write write = new Write(i, System.nanoTime());
      List<PlatformNode> nodes = platform.live().toList();
      if (!nodes.isEmpty()) {
        PlatformApplication node = nodes.get((int) (i % nodes.size())).application();
        record(facts, key, write, node.facts.put(key, value));
        record(features, key, write, node.features.put(key, value));
      }
      Waiting.untilNanos(write.beganNanos() + INTERVAL_NANOS);
    }
  }

  /** Records a write once it is acknowledged. Nothing is expected of a write that failed. */
  private static void record(
      Map<String, Write> acknowledged, String key, Write write, CompletableFuture<?> result) {
    result.thenRun(() -> acknowledged.put(key, write));
  }

  /** Writes no more. */
  void stop() throws InterruptedException {
    stopped = true;
    thread.join();
  }

  /** Acknowledged writes that cannot be read any more, at any node, by reads that promise it. */
  long lost() throws Exception {
    PlatformApplication node = platform.any();
    ReadOptions patiently =
        ReadOptions.at(Consistency.QUORUM).withTimeout(Duration.ofSeconds(READ_SECONDS));
    return lost(facts, key -> node.facts.get(key).thenApply(its -> its.map(x -> x.value())))
        + lost(features, key -> node.features.get(key, patiently).thenApply(its -> its.value()));
  }

  /** Reads many keys at once, since each read crosses regions. */
  private static long lost(
      Map<String, Write> writes, Function<String, CompletableFuture<Optional<byte[]>>> read)
      throws Exception {
    List<Map.Entry<String, Write>> all = List.copyOf(new TreeMap<>(writes).entrySet());
    long lost = 0;
    for (int from = 0; from < all.size(); from += READS_AT_ONCE) {
      List<CompletableFuture<Boolean>> reads = new ArrayList<>();
      for (var entry : all.subList(from, Math.min(all.size(), from + READS_AT_ONCE))) {
        reads.add(
            read.apply(entry.getKey())
                .thenApply(found -> found.filter(x -> isWrite(entry.getValue(), x)).isPresent()));
      }
      for (CompletableFuture<Boolean> isThere : reads) {
        lost += isThere.get(READ_SECONDS, TimeUnit.SECONDS) ? 0 : 1;
      }
    }
    return lost;
  }

  private static boolean isWrite(Write write, byte[] found) {
    return Codec.LONG.decode(found) == write.number();
  }
}
