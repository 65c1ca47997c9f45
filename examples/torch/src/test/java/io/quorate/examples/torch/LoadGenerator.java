package io.quorate.examples.torch;

import io.quorate.examples.torch.LoadSender.Tally;
import java.util.ArrayList;
import java.util.List;
import java.util.Locale;
import java.util.concurrent.Callable;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.Future;
import java.util.function.ToLongFunction;

/**
 * Sends HTTP requests of one row to a port of the loopback address, and checks each answer. For
 * each {@link LoadPlan} on its input, it prints the counts in a second.
 */
final class LoadGenerator {
  private LoadGenerator() {}

  /** The arguments are the port, the threads, and the connections of all threads. */
  static void main(String[] arguments) throws Exception {
    int threads = Integer.parseInt(arguments[1]);
    List<LoadSender> senders = new ArrayList<>();
    for (int i = 0; i < threads; i++) {
      senders.add(
          new LoadSender(
              Integer.parseInt(arguments[0]), Integer.parseInt(arguments[2]) / threads, i));
    }
    try (ExecutorService pool = Executors.newFixedThreadPool(threads)) {
      for (String line; (line = IO.readln()) != null; ) {
        LoadPlan plan = LoadPlan.parse(line);
        List<Callable<Tally>> runs =
            senders.stream()
                .<Callable<Tally>>map(sender -> () -> sender.run(plan, threads))
                .toList();
        List<Tally> tallies = new ArrayList<>();
        for (Future<Tally> run : pool.invokeAll(runs)) {
          tallies.add(run.get());
        }
        IO.println(summary(tallies, plan.seconds()));
      }
    }
  }

  private static String summary(List<Tally> tallies, double seconds) {
    long left = Math.round(0.99 * sum(tallies, each -> each.good + each.late));
    int millis = 0;
    while (left > 0) {
      int bucket = millis++;
      left -= sum(tallies, each -> each.times[bucket]);
    }
    return String.format(
        Locale.ROOT,
        "offered=%.0f good=%.0f late=%.0f refused=%.0f rejected=%.0f wrong=%.1f p99=%d",
        sum(tallies, each -> each.offered) / seconds,
        sum(tallies, each -> each.good) / seconds,
        sum(tallies, each -> each.late) / seconds,
        sum(tallies, each -> each.refused) / seconds,
        sum(tallies, each -> each.rejected) / seconds,
        sum(tallies, each -> each.wrong) / seconds,
        millis);
  }

  private static long sum(List<Tally> tallies, ToLongFunction<Tally> count) {
    return tallies.stream().mapToLong(count).sum();
  }
}
