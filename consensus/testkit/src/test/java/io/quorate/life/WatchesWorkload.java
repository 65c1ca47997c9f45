package io.quorate.life;

import io.quorate.consensus.store.StoreEvent;
import io.quorate.consensus.store.StoreWatch;
import io.quorate.consensus.store.WatchOptions;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.function.BiFunction;
import java.util.function.Consumer;

/** Writes a key twice just after watching it. The first event must be the first write or a gap. */
final class WatchesWorkload {
  private static final String SECOND = "second";

  private final Life life;

  /** The watches whose writes were acknowledged, and that have had no event yet. */
  private final List<Trial> silent = new ArrayList<>();

  private int begun;

  private interface Watching {
    StoreWatch watch(WatchOptions<String> options, Consumer<StoreEvent<String, String>> listener);
  }

  private final class Trial {
    final Shop shop;
    final String key = "watched" + begun++;
    final long calledNanos = life.simulation().nowNanos();
    final int era = life.era();
    final CompletableFuture<StoreEvent<String, String>> first = new CompletableFuture<>();

    Trial(Shop shop) {
      this.shop = shop;
    }

    /** A restore or a forced recovery may take the writes back before the watch reads them. */
    boolean isOwed() {
      return era % 2 == 0
          && era == life.era()
          && life.owes(Durability.MAJORITY, calledNanos, life.simulation().nowNanos());
    }

    void judge(StoreEvent<String, String> event) {
      silent.remove(this);
      life.occurred.accept(event instanceof StoreEvent.Gap ? "watch with a gap" : "watch", 1);
      if (event instanceof StoreEvent.Put<String, String> put
          && put.value().equals(SECOND)
          && isOwed()) {
        life.fail(Check.ORDER, "a watch has missed the first write to " + key + " after its call");
      }
    }
  }

  WatchesWorkload(Life life) {
    this.life = life;
  }

  /** Tries a strong and a sharded store. The cluster need not be ready. */
  CompletableFuture<?> work(Shop shop) {
    return CompletableFuture.allOf(
        watchAndWrite(new Trial(shop), shop.settings::watch, shop.settings::put),
        watchAndWrite(new Trial(shop), shop.accounts::watch, shop.accounts::put));
  }

  private CompletableFuture<?> watchAndWrite(
      Trial trial, Watching store, BiFunction<String, String, CompletableFuture<?>> put) {
    StoreWatch watch = store.watch(WatchOptions.key(trial.key), trial.first::complete);
    watch.failure().thenAccept(trial.first::completeExceptionally);
    return put.apply(trial.key, "first")
        .thenCompose(written -> put.apply(trial.key, SECOND))
        .whenComplete((written, failure) -> {
          if (failure == null) {
            silent.add(trial);
            trial.first.thenAccept(trial::judge);
          } else {
            trial.first.completeExceptionally(failure);
          }
          trial.first.whenComplete((event, reason) -> watch.close());
        });
  }

  /** Requires an event or a failure for each watch of this process. */
  void check(Shop shop) {
    for (Trial trial : silent) {
      if (trial.shop == shop && !trial.first.isDone() && trial.isOwed()) {
        throw Check.ORDER.violated("a watch has missed both writes to " + trial.key);
      }
    }
  }
}
