package io.quorate.examples.embeddings;

import static io.quorate.core.Blocking.await;

import io.quorate.core.OperationException;
import io.quorate.examples.recommender.ItemModel;
import io.quorate.examples.recommender.Visits;
import io.quorate.replication.parameters.Lookup;
import io.quorate.replication.parameters.ParameterReader;
import io.quorate.replication.training.TrainingReport;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.Locale;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.locks.LockSupport;
import java.util.stream.IntStream;
import java.util.stream.LongStream;

/** Looks rows up while they are trained, and finally evaluates the model. */
final class VisitorLookups implements AutoCloseable {
  private static final int ROWS = 100;
  private static final int AT_ONCE = 64;
  private static final int LISTED = 10;
  private static final Duration TIMEOUT = Duration.ofSeconds(10);

  private final ParameterReader reader;
  private final NextAreaModel model;
  private final Visits visits;
  private final List<Visitor> judged;
  private final List<Long> nanos = new ArrayList<>();
  private final Thread thread = new Thread(this::visit, "visitors");
  private volatile boolean ended;

  /** Starts the lookups. */
  VisitorLookups(ParameterReader reader, NextAreaModel model, Visits visits) {
    this.reader = reader;
    this.model = model;
    this.visits = visits;
    this.judged =
        visits.byUser().entrySet().stream()
            .map(entry -> new Visitor(entry.getKey(), entry.getValue()))
            .filter(Visitor::isJudged)
            .toList();
    thread.start();
  }

  private static long[] keys(int[] history) {
    LongStream.Builder keys = LongStream.builder();
    NextAreaModel.combinations(history, keys::add);
    return keys.build().toArray();
  }

  /** Looks up a hundred rows at a time, visitor by visitor. */
  private void visit() {
    int next = 0;
    boolean served = false;
    while (!ended) {
      LongStream.Builder keys = LongStream.builder();
      for (int count = 0; count < ROWS; next = (next + 1) % judged.size()) {
        long[] more = keys(judged.get(next).known());
        Arrays.stream(more).limit(ROWS - count).forEach(keys);
        count += more.length;
      }
      long before = System.nanoTime();
      try {
        await(reader.lookup(model.table(), keys.build().toArray(), TIMEOUT));
        if (served) {
          nanos.add(System.nanoTime() - before);
        }
        served = true;
      } catch (OperationException e) {
        // Before the first checkpoint, lookups fail.
        if (served) {
          nanos.add(System.nanoTime() - before);
        }
      }
      LockSupport.parkNanos(TimeUnit.MILLISECONDS.toNanos(2));
    }
  }

  /** Ends the lookups; returns their latencies. */
  String latencies() throws InterruptedException {
    close();
    thread.join();
    long[] sorted = nanos.stream().mapToLong(Long::longValue).sorted().toArray();
    if (sorted.length == 0) {
      return "No rows were looked up: training ended before the first checkpoint.\n";
    }
    return String.format(
        Locale.ROOT,
        "%nServed during training: %,d lookups of %d rows, p50 %.2f ms, p99 %.2f ms%n",
        sorted.length,
        ROWS,
        sorted[sorted.length / 2] / 1e6,
        sorted[(int) (sorted.length * 0.99)] / 1e6);
  }

  /** Measures how often the held-out area is among the ten best. */
  String judge(TrainingReport report) throws Exception {
    CompletableFuture<Void> last = new CompletableFuture<>();
    reader.listen(step -> {
      if (step == report.steps()) {
        last.complete(null);
      }
    });
    last.get(1, TimeUnit.MINUTES);
    int hits = 0;
    double reciprocals = 0;
    for (int from = 0; from < judged.size(); from += AT_ONCE) {
      List<Visitor> some = judged.subList(from, Math.min(judged.size(), from + AT_ONCE));
      List<CompletableFuture<Lookup>> lookups =
          some.stream()
              .map(visitor -> reader.lookup(model.table(), keys(visitor.known()), TIMEOUT))
              .toList();
      for (int i = 0; i < some.size(); i++) {
        Visitor visitor = some.get(i);
        int rank =
            model.rank(
                report.parameters(),
                lookups.get(i).get().values(),
                visitor.known(),
                visitor.heldOut());
        hits += rank < LISTED ? 1 : 0;
        reciprocals += 1.0 / (rank + 1);
      }
    }
    return String.format(
        Locale.ROOT,
        "Top-10 prediction of the held-out next visit of %,d users%n"
            + "  HR@10 %.3f, MRR %.3f%n  item-item cosine: HR@10 %.3f%n",
        judged.size(),
        (double) hits / judged.size(),
        reciprocals / judged.size(),
        cosine());
  }

  private double cosine() {
    List<int[]> histories =
        visits.byUser().entrySet().stream()
            .map(entry -> new Visitor(entry.getKey(), entry.getValue()).known())
            .toList();
    ItemModel cosine = ItemModel.train(histories, visits.items());
    long hits =
        judged.stream()
            .filter(visitor ->
                cosine
                    .recommend(IntStream.of(visitor.known()).boxed().toList())
                    .contains(visitor.heldOut()))
            .count();
    return (double) hits / judged.size();
  }

  @Override
  public void close() {
    ended = true;
  }
}
