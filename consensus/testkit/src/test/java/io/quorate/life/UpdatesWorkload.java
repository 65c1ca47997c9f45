package io.quorate.life;

import java.util.HashSet;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.function.BiFunction;
import java.util.function.Function;
import java.util.random.RandomGenerator;
import java.util.stream.Stream;

/** Calls {@code update} in one of five lives: in place of half the puts, and on contended keys. */
final class UpdatesWorkload {
  private static final int CONTENDING = 3;

  private final Life life;
  private final boolean isActive;

  /** The keys and values that a successful update has replaced. Each value is written once. */
  private final Set<String> replaced = new HashSet<>();

  private int begun;

  /** The method of either strong store. */
  interface Update {
    CompletableFuture<?> update(String key, Function<Optional<String>, String> change);
  }

  UpdatesWorkload(Life life) {
    this.life = life;
    this.isActive = life.seed() % 5 == 0;
  }

  /** Chooses the call for one write. */
  BiFunction<String, String, CompletableFuture<?>> writer(
      RandomGenerator random, BiFunction<String, String, CompletableFuture<?>> put, Update store) {
    return isActive && random.nextBoolean() ? (key, value) -> store.update(key, _ -> value) : put;
  }

  /** Updates a key that all nodes update. No two updates of an era may replace the same value. */
  CompletableFuture<?> contend(String name, Update store) {
    return CompletableFuture.allOf(
        Stream.generate(() -> replace(name, store))
            .limit(isActive && life.era() % 2 == 0 ? CONTENDING : 0)
            .toArray(CompletableFuture<?>[]::new));
  }

  private CompletableFuture<?> replace(String name, Update store) {
    int era = life.era();
    String key = "contended-" + name + "-" + era;
    String value = "u" + begun++;
    String[] seen = new String[1];
    return store
        .update(
            key,
            old -> {
              seen[0] = key + "=" + old.orElse("");
              return value;
            })
        .thenRun(() -> {
          life.occurred.accept("contended updates", 1);
          if (life.era() == era && !replaced.add(seen[0])) {
            life.fail(Check.ORDER, "two updates have replaced " + seen[0]);
          }
        });
  }
}
