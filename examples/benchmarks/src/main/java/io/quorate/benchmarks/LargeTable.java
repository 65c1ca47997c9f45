package io.quorate.benchmarks;

import io.quorate.consensus.bench.Disk;
import io.quorate.consensus.bench.Load;
import io.quorate.consensus.bench.Peer;
import io.quorate.consensus.bench.Products;
import java.lang.management.ManagementFactory;
import java.nio.ByteBuffer;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Locale;
import java.util.SplittableRandom;

/**
 * Compares replicated maps with few and with many keys: {@code LargeTable DIRECTORY SECONDS KEYS
 * PRODUCT...}. The products run one after the other, with three members each.
 */
public final class LargeTable {
  private static final int FEW_KEYS = 20_000;
  private static final int VALUE_BYTES = 200;
  private static final double WARM_UP_SECONDS = 15;

  private final SplittableRandom random = new SplittableRandom(1);
  private final byte[] value = new byte[VALUE_BYTES];
  private final String product;
  private final Peer peer;

  private LargeTable(String product, Peer peer) {
    this.product = product;
    this.peer = peer;
    random.nextBytes(value);
  }

  public static void main(String[] arguments) throws Exception {
    Path directory = Path.of(arguments[0]);
    double seconds = Double.parseDouble(arguments[1]);
    long keys = Long.parseLong(arguments[2]);
    System.out.println(
        "| | keys | live heap | in flight | puts per s; p50; p99; CPU; allocation | load |");
    System.out.println("| --- | --- | --- | --- | --- | --- |");
    for (String product : List.of(arguments).subList(3, arguments.length)) {
      Disk.delete(directory);
      try (Peer peer = Products.all().get(product).start(Files.createDirectories(directory))) {
        LargeTable table = new LargeTable(product, peer);
        table.put(FEW_KEYS, 256, WARM_UP_SECONDS);
        table.measure(FEW_KEYS, seconds);
        table.fill(keys);
        table.measure(keys, seconds);
      }
    }
    Disk.delete(directory);
    System.exit(0);
  }

  private void fill(long keys) throws InterruptedException {
    long[] next = {0};
    Load.Outcome outcome =
        Load.runWhile(1024, () -> next[0] < keys, slot -> peer.put(key(next[0]++), value));
    if (outcome.failures() > 0) {
      throw new IllegalStateException(product + " failed " + outcome.failures() + " puts");
    }
  }

  private void measure(long keys, double seconds) throws InterruptedException {
    List<Outcome> outcomes = List.of(put(keys, 64, seconds), put(keys, 256, seconds));
    // After the measurements, which a freshly compacted heap would flatter.
    System.gc();
    long live = ManagementFactory.getMemoryMXBean().getHeapMemoryUsage().getUsed();
    for (int i = 0; i < outcomes.size(); i++) {
      System.out.printf(
          Locale.ROOT,
          "| %s | %,d | %.1f GB | %d | %s | %.1f |%n",
          product,
          keys,
          live / 1e9,
          i == 0 ? 64 : 256,
          outcomes.get(i),
          Load.loadAverage());
    }
  }

  private Outcome put(long keys, int depth, double seconds) throws InterruptedException {
    return ClosedLoop.run(depth, seconds, slot -> peer.put(key(random.nextLong(keys)), value));
  }

  /** Returns 16 bytes whose order has nothing to do with that of the numbers. */
  private static byte[] key(long number) {
    return ByteBuffer.allocate(16).putLong(number * 0x9E3779B97F4A7C15L).putLong(number).array();
  }
}
