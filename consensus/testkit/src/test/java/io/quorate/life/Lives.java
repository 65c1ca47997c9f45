package io.quorate.life;

import java.util.List;
import java.util.SortedMap;
import java.util.TreeMap;

/**
 * Runs many lives of the shop, and prints each failure and the table of occurrences. Arguments:
 * {@code FIRST_SEED COUNT [SECONDS]}, or {@code explain SEED}, or {@code story SEED} for all
 * events.
 */
public final class Lives {
  private Lives() {}

  /** Exits with 1 if a life fails. */
  public static void main(String[] arguments) {
    ClusterLife<Shop> lives = ClusterLife.of(ShopApplication::new);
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
        System.out.println(
            "seed " + outcome.seed() + outcome.story().get(outcome.story().size() - 1));
      }
    }
    occurrences.forEach((kind, times) -> System.out.printf("| %s | %d |%n", kind, times));
    System.out.printf("%d of %d lives from seed %d failed%n", failed, done, first);
    System.exit(failed == 0 ? 0 : 1);
  }
}
