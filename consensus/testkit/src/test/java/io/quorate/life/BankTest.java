package io.quorate.life;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.catchThrowableOfType;

import io.quorate.consensus.cluster.Cluster;
import io.quorate.consensus.sharded.ShardOptions;
import io.quorate.consensus.sharded.ShardTransaction;
import io.quorate.consensus.sharded.ShardedStore;
import io.quorate.core.codec.Codec;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.function.BiFunction;
import java.util.random.RandomGenerator;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/** The example of the page: a user's service with a deliberate bug. */
class BankTest {
  private static CompletableFuture<?> add(
      ShardTransaction<String, Long> tx, String account, long amount) {
    return tx.get(account).thenAccept(balance -> tx.put(account, balance.orElse(0L) + amount));
  }

  private static ShardedStore<String, Long> open(Cluster cluster) {
    return cluster.sharded(
        "accounts", Codec.STRING, Codec.LONG, new ShardOptions(2, 3, Optional.empty()));
  }

  private static CompletableFuture<?> transfer(
      ShardedStore<String, Long> accounts, RandomGenerator random) {
    long amount = random.nextLong(1, 100);
    return accounts // The bug: two transactions instead of one.
        .transact(tx -> add(tx, "ada", -amount))
        .thenCompose(debited -> accounts.transact(tx -> add(tx, "bob", amount)));
  }

  private static CompletableFuture<?> balanced(ShardedStore<String, Long> accounts) {
    return accounts
        .transact(tx ->
            tx.get("ada").thenCombine(tx.get("bob"), (ada, bob) -> ada.orElse(0L) + bob.orElse(0L)))
        .thenAccept(total -> assertThat(total).as("the total").isZero());
  }

  private static void money_is_never_lost() {
    ClusterLife.of(BankTest::open, BankTest::transfer, BankTest::balanced).check(1, 100);
  }

  @Test
  @Tag("slow")
  void the_bug_is_found_and_the_mended_service_survives_the_same_life() {
    String story =
        catchThrowableOfType(AssertionError.class, BankTest::money_is_never_lost).getMessage();
    assertThat(story.lines().toList())
        .hasSizeLessThanOrEqualTo(30)
        .last()
        .asString()
        .contains("VIOLATED data: [the total]");
    long seed = Long.parseLong(story.replaceFirst("(?s).*? seed (\\d+):.*", "$1"));

    BiFunction<ShardedStore<String, Long>, RandomGenerator, CompletableFuture<?>> mended =
        (accounts, random) -> {
          long amount = random.nextLong(1, 100);
          return accounts.transact(
              tx -> add(tx, "ada", -amount).thenCompose(debited -> add(tx, "bob", amount)));
        };
    assertThat(ClusterLife.of(BankTest::open, mended, BankTest::balanced).run(seed).violated())
        .isEmpty();
  }
}
