package io.quorate.benchmarks;

import io.quorate.consensus.bench.Disk;
import io.quorate.consensus.bench.Load;
import io.quorate.consensus.bench.Peer;
import io.quorate.consensus.bench.Products;
import io.quorate.consensus.bench.TopicPeer;
import io.quorate.replication.peers.Candidate;
import io.quorate.replication.peers.Comparison;
import java.io.BufferedReader;
import java.io.InputStreamReader;
import java.lang.management.CompilationMXBean;
import java.lang.management.ManagementFactory;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.EnumSet;
import java.util.List;
import java.util.Locale;
import java.util.Set;
import java.util.concurrent.CompletionStage;
import java.util.function.IntFunction;
import java.util.logging.Level;
import java.util.logging.Logger;

/**
 * The process of one product in {@link SpeedTable}: {@code SpeedTurn SUBJECT PRODUCT DIRECTORY
 * SECONDS}. For each line that it reads it starts the product, measures all rows and closes it.
 */
final class SpeedTurn {
  static final String OVER = "-- over";

  /** Time before the first figure, and before the first one of another kind, for the compiler. */
  private static final double WARM_UP_SECONDS = 20;

  private static final double MORE_SECONDS = 4;

  /** The part of a measurement's time in which the compiler may work. */
  private static final double MAX_COMPILING = 0.25;

  /** The limit for all rows of one turn together. */
  private static final int MAX_REPETITIONS = 8;

  /** A strong reference keeps the logger's level; the products log much to it. */
  private static final Logger PEERS = Logger.getLogger("");

  private final double seconds;
  private final Set<SpeedRow.What> warm = EnumSet.noneOf(SpeedRow.What.class);
  private int repetitionsLeft;

  private SpeedTurn(double seconds) {
    this.seconds = seconds;
  }

  public static void main(String[] arguments) throws Exception {
    PEERS.setLevel(Level.OFF);
    Subject subject = Subject.valueOf(arguments[0]);
    String product = arguments[1];
    Path directory = Path.of(arguments[2]);
    SpeedTurn turn = new SpeedTurn(Double.parseDouble(arguments[3]));
    BufferedReader turns =
        new BufferedReader(new InputStreamReader(System.in, StandardCharsets.UTF_8));
    while (turns.readLine() != null) {
      Disk.delete(directory);
      Files.createDirectories(directory);
      System.out.printf(
          Locale.ROOT,
          "machine;%.1f;%.0f;%.0f%n",
          Load.loadAverage(),
          Disk.fsyncMicros(directory),
          RoundTrip.medianMicros());
      turn.repetitionsLeft = MAX_REPETITIONS;
      switch (subject) {
        case RAFT -> turn.raft(product, directory);
        case STORE -> turn.store(product, directory);
        case TOPICS -> turn.topics(product, directory);
      }
      Disk.delete(directory);
      System.out.println(OVER);
    }
    System.exit(0);
  }

  private void raft(String product, Path directory) throws Exception {
    try (Peer peer = Products.all().get(product).start(directory)) {
      // MicroRaft stores nothing here, so its writes are not comparable.
      boolean keepsNothing = product.startsWith("microraft");
      for (SpeedRow row : Subject.RAFT.rows()) {
        if (row.what() == SpeedRow.What.READ && row.depth() == 1) {
          row.fill(peer);
        }
        if (!keepsNothing || row.what() != SpeedRow.What.PUT) {
          measure(row, row.on(peer));
        }
      }
    }
  }

  private void store(String product, Path directory) throws Exception {
    try (Candidate map = Comparison.start(product, directory)) {
      for (SpeedRow row : Subject.STORE.rows()) {
        measure(row, row.on(map));
      }
    }
  }

  private void topics(String product, Path directory) throws Exception {
    try (TopicPeer topic = TopicPeer.start(product, directory)) {
      for (SpeedRow row : Subject.TOPICS.rows()) {
        if (row.what() == SpeedRow.What.PUBLISH) {
          warmUp(row, row.on(topic));
          List<Outcome> both = compiled(() -> publishedAndReceived(row, topic));
          print(row, both.get(0).encode());
          print(
              new SpeedRow(SpeedRow.What.DELIVER, row.valueBytes(), row.depth()),
              both.get(1).encode());
        }
      }
    }
  }

  private List<Outcome> publishedAndReceived(SpeedRow row, TopicPeer topic)
      throws InterruptedException {
    awaitSubscribers(topic);
    long before = topic.delivered();
    long begin = System.nanoTime();
    Outcome outcome = ClosedLoop.run(row.depth(), seconds, row.on(topic));
    double each = (double) (topic.delivered() - before) / TopicPeer.SUBSCRIBERS;
    return List.of(outcome, outcome.withPerSecond(each * 1e9 / (System.nanoTime() - begin)));
  }

  private interface Measurement<T> {
    T take() throws InterruptedException;
  }

  /** Repeats a measurement while the JIT compiler is busy, since it takes a whole core. */
  private <T> T compiled(Measurement<T> measurement) throws InterruptedException {
    CompilationMXBean compiler = ManagementFactory.getCompilationMXBean();
    while (true) {
      long beforeMillis = compiler.getTotalCompilationTime();
      T result = measurement.take();
      double busy = (compiler.getTotalCompilationTime() - beforeMillis) / 1e3 / seconds;
      if (busy < MAX_COMPILING || repetitionsLeft == 0) {
        return result;
      }
      repetitionsLeft--;
    }
  }

  /** Waits until the subscribers have caught up, so that a row does not pay for an earlier one. */
  private static void awaitSubscribers(TopicPeer topic) throws InterruptedException {
    long seen;
    do {
      seen = topic.delivered();
      Thread.sleep(200);
    } while (topic.delivered() > seen);
  }

  private void warmUp(SpeedRow row, IntFunction<CompletionStage<?>> operation)
      throws InterruptedException {
    boolean first = warm.isEmpty();
    if (warm.add(row.what())) {
      // Small batches warm up the code that runs once for each batch.
      for (int depth : new int[] {8, 256}) {
        ClosedLoop.run(depth, (first ? WARM_UP_SECONDS : MORE_SECONDS) / 2, operation);
      }
    }
  }

  private void measure(SpeedRow row, IntFunction<CompletionStage<?>> operation)
      throws InterruptedException {
    try {
      warmUp(row, operation);
      Outcome outcome = compiled(() -> ClosedLoop.run(row.depth(), seconds, operation));
      Load.Outcome second =
          Load.run(row.depth(), seconds, slot -> operation.apply(slot).toCompletableFuture());
      print(row, outcome.encode() + ";" + second.perSecond());
    } catch (UnsupportedOperationException e) {
      // The product does not offer this operation: its cell stays empty.
      return;
    }
  }

  private static void print(SpeedRow row, String results) {
    System.out.println("row;" + row + ";" + results);
  }
}
