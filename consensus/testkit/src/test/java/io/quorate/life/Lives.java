package io.quorate.life;

import java.util.List;
import java.util.SortedMap;
import java.util.TreeMap;

/**
 * Runs many lives, and prints each failure and the table of occurrences. Arguments: {@code
 * FIRST_SEED COUNT [SECONDS]}, or {@code explain SEED}, or {@code story SEED} for all events. The
 * property {@code service} is {@code shop}, {@code counter}, {@code payments} or {@code report}.
 */
public final class Lives {
  private Lives() {}

  /** The line that names the violation; empty if there is none. */
  static String verdict(ClusterLife.Outcome outcome) {
    return outcome.violated().isEmpty() ? "" : outcome.story().get(outcome.story().size() - 1);
  }

  static ClusterLife<?> of(String service) {
    return switch (service) {
      case "shop" -> ShopApplication.lives();
      case "counter" -> CounterService.lives(true);
      case "payments" -> PaymentService.lives(PaymentService.Bug.NONE);
      case "report" -> ReportService.lives(true);
      default ->
          throw new IllegalArgumentException(
              "service must be shop, counter, payments or report, was " + service);
    };
  }

  /** Exits with 1 if a life fails. */
  public static void main(String[] arguments) {
    ClusterLife<?> lives = of(System.getProperty("service", "shop"));
    if (List.of("explain", "story").contains(arguments[0])) {
      for (String word : List.of(arguments).subList(1, arguments.length)) {
        long seed = Long.parseLong(word);
        (arguments[0].equals("story") ? lives.run(seed) : lives.explain(seed))
            .story()
            .forEach(System.out::println);
      }
      return;
    }
    long first = Long.parseLong(arguments[0]);
    int count = Integer.parseInt(arguments[1]);
    long limitNanos =
        arguments.length > 2 ? Long.parseLong(arguments[2]) * 1_000_000_000L : Long.MAX_VALUE;
    long beganNanos = System.nanoTime();
    SortedMap<String, Integer> occurrences = new TreeMap<>();
    int done = 0;
    int failed = 0;
    for (; done < count && System.nanoTime() - beganNanos < limitNanos; done++) {
      ClusterLife.Outcome outcome = lives.run(first + done);
      outcome.occurrences().forEach((kind, times) -> occurrences.merge(kind, times, Integer::sum));
      if (done % 20 == 19) {
        System.out.println((done + 1) + " lives");
      }
      if (outcome.violated().isPresent()) {
        failed++;
        outcome.story().forEach(System.err::println);
        System.out.println("seed " + outcome.seed() + verdict(outcome));
      }
    }
    occurrences.forEach((kind, times) -> System.out.printf("| %s | %d |%n", kind, times));
    System.out.printf("%d of %d lives from seed %d failed%n", failed, done, first);
    System.exit(failed == 0 ? 0 : 1);
  }
}
