package io.quorate.life;

import java.util.ArrayList;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.function.Function;

/** The acknowledged writes to one store, each with its own key. */
final class Ledger {
  private final Life life;
  private final String store;
  private final List<Write> writes = new ArrayList<>();
  private int begun;

  private record Write(String key, Durability level, long beganNanos, long acknowledgedNanos) {}

  Ledger(Life life, String store) {
    this.life = life;
    this.store = store;
  }

  /** The value of every key. A foreign cluster writes the same keys with another value. */
  String value() {
    return "seed " + life.seed();
  }

  /** The number in the next key. */
  int next() {
    return begun;
  }

  /** Passes a new key to {@code write}, and records its acknowledgement. */
  CompletableFuture<?> write(Durability level, Function<String, CompletableFuture<?>> write) {
    String key = "k" + begun++;
    long beganNanos = life.simulation().nowNanos();
    return write
        .apply(key)
        .thenRun(() -> writes.add(new Write(key, level, beganNanos, life.simulation().nowNanos())));
  }

  /** The keys whose writes may have come before that of {@code key}, and that key. */
  List<String> notAfter(String key) {
    // A write without an acknowledgement may take effect at any later time.
    long endNanos =
        writes.stream()
            .filter(write -> write.key().equals(key))
            .mapToLong(Write::acknowledgedNanos)
            .findFirst()
            .orElse(Long.MAX_VALUE);
    return writes.stream().filter(write -> write.beganNanos() <= endNanos).map(Write::key).toList();
  }

  /** Requires that {@code found} has all keys that the cluster owes, and no foreign value. */
  void require(Check check, Map<String, String> found) {
    found.forEach((key, value) -> {
      if (key.startsWith("k") && !value.equals(value())) {
        throw Check.DATA.violated(store + " has the foreign value \"" + value + "\" for " + key);
      }
    });
    List<Write> missing =
        writes.stream()
            .filter(write -> !found.containsKey(write.key()))
            .filter(
                write -> life.owes(write.level(), write.beganNanos(), write.acknowledgedNanos()))
            .toList();
    if (!missing.isEmpty()) {
      Write first = missing.get(0);
      throw check.violated(
          String.format(
              Locale.ROOT,
              "%s lacks %d of %d acknowledged writes, such as %s (%s) of %.1f s",
              store,
              missing.size(),
              writes.size(),
              first.key(),
              first.level(),
              first.acknowledgedNanos() / 1e9));
    }
  }
}
