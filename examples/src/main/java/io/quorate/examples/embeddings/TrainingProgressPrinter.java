package io.quorate.examples.embeddings;

import io.quorate.core.NodeId;
import io.quorate.replication.training.StepStats;
import io.quorate.replication.training.TrainingListener;
import java.io.PrintWriter;
import java.util.Locale;
import java.util.concurrent.CompletableFuture;

/** Prints the progress of training, and the length of the pause after a process was killed. */
final class TrainingProgressPrinter implements TrainingListener {
  private static final int LINES = 8;

  private final PrintWriter out;
  private final long steps;
  private final CompletableFuture<Void> third = new CompletableFuture<>();
  private long killedNanos;
  private long lastNanos;
  private long longestNanos;
  private long after;

  TrainingProgressPrinter(PrintWriter out, long steps) {
    this.out = out;
    this.steps = steps;
  }

  /** Completes when a third of the steps is done. */
  CompletableFuture<Void> third() {
    return third;
  }

  synchronized void killed(NodeId node) {
    killedNanos = System.nanoTime();
    lastNanos = killedNanos;
    out.println("  * " + node + " is killed, with its rows");
  }

  @Override
  public synchronized void onStep(StepStats stats) {
    long done = stats.step() + 1;
    if (done * 3 >= steps) {
      third.complete(null);
    }
    if (killedNanos != 0 && after < 20) {
      long now = System.nanoTime();
      longestNanos = Math.max(longestNanos, now - lastNanos);
      lastNanos = now;
      if (++after == 20) {
        out.printf(Locale.ROOT, "  * longest step since then: %.2f s%n", longestNanos / 1e9);
      }
    }
    if (done * LINES / steps > (done - 1) * LINES / steps) {
      out.printf(
          Locale.ROOT,
          "  step %d of %d, loss %.3f, %,.0f examples/s, %d workers%n",
          done,
          steps,
          stats.loss().mean(),
          stats.examplesPerSecond(),
          stats.workers());
    }
  }
}
