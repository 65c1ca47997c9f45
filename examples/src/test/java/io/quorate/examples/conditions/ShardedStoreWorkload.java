package io.quorate.examples.conditions;

import io.quorate.consensus.coordination.Coordination;
import io.quorate.consensus.raft.Raft;
import io.quorate.consensus.raft.RaftOptions;
import io.quorate.consensus.sharded.ShardOptions;
import io.quorate.consensus.sharded.ShardTransaction;
import io.quorate.consensus.sharded.ShardedStore;
import io.quorate.core.Environment;
import io.quorate.core.NodeId;
import io.quorate.core.OperationException;
import io.quorate.core.codec.Codec;
import java.nio.ByteBuffer;
import java.time.Duration;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.function.Function;

/** Transfers units between accounts of a {@link ShardedStore}, in transactions across shards. */
final class ShardedStoreWorkload extends KeyValueWorkload implements Workload.Reversible {
  private static final int ACCOUNTS = 4;
  private static final int CONTENDERS = 24;

  private Function<NodeId, ShardedStore<String, byte[]>> stores;
  private RaftOptions options = RaftOptions.defaults();
  private int acknowledged;
  private int uncertain;

  private record Totals(long paid, long received) {}

  ShardedStoreWorkload(Cluster cluster) {
    super(cluster);
  }

  @Override
  void start() {
    stores = cluster.start(cluster.members(), this::open);
    ShardOptions layout = new ShardOptions(4, 3, Optional.empty());
    cluster.await(
        stores.apply(cluster.victim()).form(cluster.members(), layout, Duration.ofMinutes(2)));
  }

  private ShardedStore<String, byte[]> open(Environment environment) {
    Raft raft = Raft.open(environment, options);
    Coordination shared = Coordination.open(raft, cluster.members());
    return ShardedStore.open(raft, "accounts", shared.item("layout"), Codec.STRING, Codec.BYTES);
  }

  /** Parallel reads, then locking, committing and unlocking: each through a leader. */
  @Override
  Optional<Cost> cost() {
    return Optional.of(Cost.trips(0, 8));
  }

  @Override
  CompletableFuture<?> operate(int number) {
    String payer = "payer-" + number % ACCOUNTS;
    String payee = "payee-" + number / ACCOUNTS % ACCOUNTS;
    CompletableFuture<Void> transfer =
        stores
            .apply(cluster.caller(number))
            .transact(tx -> CompletableFuture.allOf(increment(tx, payer), increment(tx, payee)));
    return transfer.whenComplete((result, failure) -> {
      if (failure == null) {
        acknowledged++;
      } else if (!OperationException.hadNoEffect(failure)) {
        uncertain++;
      }
    });
  }

  @Override
  void verify() {
    super.verify();
    for (NodeId node : cluster.members()) {
      Totals totals = cluster.retry("reading all accounts", () -> totals(node));
      cluster.requireSafe(totals.paid() == totals.received(), "half a transfer: " + totals);
      cluster.requireSafe(
          totals.paid() >= acknowledged && totals.paid() <= acknowledged + uncertain,
          totals + " after " + acknowledged + " acknowledged and " + uncertain + " uncertain");
    }
  }

  @Override
  CompletableFuture<?> put(NodeId node, String key, byte[] value) {
    return stores.apply(node).put(key, value);
  }

  @Override
  CompletableFuture<Optional<byte[]>> get(NodeId node, String key) {
    return stores.apply(node).get(key).thenApply(found -> found.map(item -> item.value()));
  }

  @Override
  CompletableFuture<?> delete(NodeId node, String key) {
    return stores.apply(node).delete(key);
  }

  @Override
  void probe(Condition condition) {
    switch (condition) {
      case FAR -> contend();
      case NARROW -> readHugeKey();
      default -> {}
    }
  }

  /** Callers pay into one account, three times each. */
  private void contend() {
    int[] served = {0};
    CompletableFuture<?>[] callers = new CompletableFuture<?>[CONTENDERS];
    for (int i = 0; i < CONTENDERS; i++) {
      int caller = i;
      callers[i] =
          pay(caller, served)
              .thenCompose(first -> pay(caller, served))
              .thenCompose(second -> pay(caller, served));
    }
    cluster.sim().await(CompletableFuture.allOf(callers), Duration.ofMinutes(10));
  }

  private CompletableFuture<Void> pay(int caller, int[] served) {
    int before = served[0];
    return stores
        .apply(cluster.caller(caller))
        .transact(
            tx -> CompletableFuture.allOf(increment(tx, "user-" + caller), increment(tx, "shop")))
        .thenRun(() -> {
          int ahead = served[0]++ - before;
          cluster.require(
              Check.LATENCY,
              ahead <= CONTENDERS * 2,
              "one of " + CONTENDERS + " callers has waited for " + ahead + " calls");
        });
  }

  private void readHugeKey() {
    CompletableFuture<?> read =
        CompletableFuture.completedFuture("x".repeat(3 << 20))
            .thenCompose(key -> get(cluster.victim(), key));
    cluster.run(Duration.ofSeconds(1));
    cluster.require(Check.PROGRESS, read.isDone(), "a read that is too large to send still waits");
    String answer = read.handle((found, failure) -> String.valueOf(failure)).getNow("");
    cluster.require(
        Check.PROGRESS,
        answer.contains("IllegalArgumentException: key"),
        "a read of a huge key ends with " + answer);
  }

  /** With a longer time-out, a write outlasts an outage. */
  @Override
  public void goBack(Runnable work) {
    NodeId node = cluster.victim();
    restart(node, RaftOptions.defaults().withOperationTimeout(Duration.ofSeconds(30)));
    work.run();
    cluster.sim().network().isolate(node);
    cluster.sim().at(Duration.ofSeconds(10), cluster.sim().network()::heal);
    cluster.await(put(node, "patient", new byte[1]));
    restart(node, RaftOptions.defaults());
  }

  private void restart(NodeId node, RaftOptions changed) {
    options = changed;
    cluster.stop(node);
    cluster.restart(node);
    cluster.retry("reading all accounts", () -> totals(node));
  }

  private CompletableFuture<Totals> totals(NodeId node) {
    return stores
        .apply(node)
        .transact(tx -> sum(tx, "payer-").thenCombine(sum(tx, "payee-"), Totals::new));
  }

  private static CompletableFuture<Long> sum(ShardTransaction<String, byte[]> tx, String prefix) {
    CompletableFuture<Long> sum = CompletableFuture.completedFuture(0L);
    for (int i = 0; i < ACCOUNTS; i++) {
      sum = sum.thenCombine(units(tx, prefix + i), Long::sum);
    }
    return sum;
  }

  private static CompletableFuture<Void> increment(
      ShardTransaction<String, byte[]> tx, String account) {
    return units(tx, account)
        .thenAccept(
            units -> tx.put(account, ByteBuffer.allocate(Long.BYTES).putLong(units + 1).array()));
  }

  private static CompletableFuture<Long> units(
      ShardTransaction<String, byte[]> tx, String account) {
    return tx.get(account)
        .thenApply(found -> found.map(bytes -> ByteBuffer.wrap(bytes).getLong()).orElse(0L));
  }
}
