package io.quorate.compatibility;

import io.quorate.consensus.sharded.ShardOptions;
import io.quorate.consensus.sharded.ShardTransaction;
import io.quorate.consensus.sharded.ShardedStore;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.atomic.AtomicInteger;

/** Pairs of accounts in a sharded store. Each transfer moves one unit within a pair. */
final class StoredTransfers {
  private static final int PAIRS = 16;
  private static final long TOTAL = 1_000_000;
  private static final int ROUNDS = 3;

  /** After this number of conflicts, a transaction locks its keys before its function runs. */
  private static final int CONFLICTS = 3;

  private final ShardedStore<String, Long> accounts;

  StoredTransfers(ShardedStore<String, Long> accounts) {
    this.accounts = accounts;
  }

  void write(Acknowledged acknowledged) {
    ShardOptions options = new ShardOptions(8, 3, Optional.empty());
    Services.await(accounts.form(Data.MEMBERS, options, Services.PATIENCE));
    for (int pair = 0; pair < PAIRS; pair++) {
      Services.await(accounts.put("from-" + pair, TOTAL));
      Services.await(accounts.put("to-" + pair, 0L));
    }
    for (int round = 0; round < ROUNDS; round++) {
      transferInAllPairs();
      for (int pair = 0; pair < PAIRS; pair++) {
        acknowledged.note("transfer", pair);
      }
    }
  }

  /** Returns while a transaction has locked the first pair, and transfers run in all others. */
  void leaveOpen(Acknowledged acknowledged) {
    for (int pair = 1; pair < PAIRS; pair++) {
      transferEndlessly(pair, acknowledged);
    }
    AtomicInteger attempts = new AtomicInteger();
    CompletableFuture<Void> locked = new CompletableFuture<>();
    CompletableFuture<Long> open =
        accounts.transact(tx -> move(tx, 0).thenCompose(from -> obstruct(from, attempts, locked)));
    Services.await(CompletableFuture.anyOf(locked, open));
    Components.require(!open.isDone(), "the transaction has ended instead of staying open");
  }

  /** Causes conflicts by rewriting a balance, and then leaves the function incomplete. */
  private CompletableFuture<Long> obstruct(
      long balance, AtomicInteger attempts, CompletableFuture<Void> locked) {
    if (attempts.incrementAndGet() <= CONFLICTS) {
      return accounts.put("from-0", balance);
    }
    locked.complete(null);
    return new CompletableFuture<>();
  }

  private void transferEndlessly(int pair, Acknowledged acknowledged) {
    CompletableFuture<Long> transferred = transfer(pair);
    transferred.whenComplete((balance, failure) -> {
      if (failure != null) {
        failure.printStackTrace();
        Runtime.getRuntime().halt(1);
      }
      acknowledged.note("transfer", pair);
      transferEndlessly(pair, acknowledged);
    });
  }

  private void transferInAllPairs() {
    List<CompletableFuture<Long>> transfers = new ArrayList<>();
    for (int pair = 0; pair < PAIRS; pair++) {
      transfers.add(transfer(pair));
    }
    transfers.forEach(Services::await);
  }

  private CompletableFuture<Long> transfer(int pair) {
    return accounts.transact(tx -> move(tx, pair));
  }

  /** Returns the former balance of the paying account. */
  private static CompletableFuture<Long> move(ShardTransaction<String, Long> tx, int pair) {
    CompletableFuture<Optional<Long>> paying = tx.get("from-" + pair);
    return paying.thenCombine(
        tx.get("to-" + pair),
        (from, to) -> {
          tx.put("from-" + pair, from.orElseThrow() - 1);
          tx.put("to-" + pair, to.orElseThrow() + 1);
          return from.orElseThrow();
        });
  }

  void check(List<String[]> notes) throws InterruptedException {
    Components.retry(accounts::ready);
    long[] moved = new long[PAIRS];
    long[] acknowledged = new long[PAIRS];
    for (String[] note : notes) {
      if (note[0].equals("transfer")) {
        acknowledged[Integer.parseInt(note[1])]++;
      }
    }
    for (int pair = 0; pair < PAIRS; pair++) {
      moved[pair] = moved(pair);
      // One transfer may have committed without an acknowledgement, except in the locked pair.
      long extra = moved[pair] - acknowledged[pair];
      boolean possible = extra == 0 || (extra == 1 && pair > 0);
      Components.require(possible, "pair " + pair + " has " + extra + " additional transfers");
    }
    // These transfers must first remove the locks of the dead caller.
    transferInAllPairs();
    for (int pair = 0; pair < PAIRS; pair++) {
      Components.require(moved(pair) == moved[pair] + 1, "a new transfer failed in pair " + pair);
    }
  }

  /** Checks the total of a pair, and returns its number of transfers. */
  private long moved(int pair) {
    long from = Services.await(accounts.get("from-" + pair)).orElseThrow().value();
    long to = Services.await(accounts.get("to-" + pair)).orElseThrow().value();
    Components.require(from + to == TOTAL, "pair " + pair + " has a total of " + (from + to));
    return to;
  }
}
