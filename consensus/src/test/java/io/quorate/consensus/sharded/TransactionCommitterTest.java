package io.quorate.consensus.sharded;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.quorate.consensus.raft.Read;
import io.quorate.consensus.store.ConsistentStore;
import io.quorate.consensus.store.Scan;
import io.quorate.consensus.store.StoreEvent;
import io.quorate.consensus.store.StoreWatch;
import io.quorate.consensus.store.Transaction;
import io.quorate.consensus.store.WatchOptions;
import io.quorate.core.Clock;
import io.quorate.core.IndeterminateException;
import io.quorate.core.MemoryBudget;
import io.quorate.core.codec.ByteWriter;
import io.quorate.core.codec.Codec;
import io.quorate.core.future.FailureInspector;
import io.quorate.core.sim.NetworkOptions;
import io.quorate.core.sim.SimNetwork;
import io.quorate.core.sim.SimNode;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;
import java.util.Optional;
import java.util.SplittableRandom;
import java.util.TreeMap;
import java.util.concurrent.CompletableFuture;
import java.util.stream.Stream;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;

class TransactionCommitterTest {
  private static final ShardOptions OPTIONS = new ShardOptions(16, 3, Optional.of('/'));
  private static final List<String> NAMES = List.of("ada", "bob", "cyd", "dan", "eve", "fay");

  private final ShardCluster cluster = new ShardCluster(9, 3).form(3, OPTIONS);

  @AfterEach
  void close() {
    cluster.close();
  }

  private void fill(long amount) {
    NAMES.forEach(name -> cluster.await(cluster.store(0).put(name, amount)));
  }

  private long balance(int node, String name) {
    return cluster.await(cluster.store(node).get(name)).orElseThrow().value();
  }

  private static CompletableFuture<Boolean> transfer(
      ShardedStore<String, Long> store, String from, String to, long amount) {
    return store.transact(tx ->
        tx.get(from)
            .thenCombine(
                tx.get(to),
                (source, target) -> {
                  if (source.orElse(0L) < amount) {
                    return false;
                  }
                  tx.put(from, source.get() - amount);
                  tx.put(to, target.orElse(0L) + amount);
                  return true;
                }));
  }

  @Test
  void keys_of_different_shards_change_together() {
    fill(100);

    assertThat(cluster.await(transfer(cluster.store(1), "ada", "bob", 30))).isTrue();
    assertThat(cluster.await(transfer(cluster.store(2), "ada", "cyd", 80))).isFalse();
    assertThat(cluster.await(transfer(cluster.store(0), "bob", "new", 130))).isTrue();

    assertThat(balance(2, "ada")).isEqualTo(70);
    assertThat(balance(2, "bob")).isZero();
    assertThat(balance(2, "cyd")).isEqualTo(100);
    assertThat(balance(2, "new")).isEqualTo(130);
  }

  @Test
  void concurrent_transfers_keep_the_sum() {
    fill(1_000);
    List<CompletableFuture<Boolean>> transfers = new ArrayList<>();
    for (int i = 0; i < 60; i++) {
      String from = NAMES.get(i % 6);
      String to = NAMES.get((i + 1 + i / 6 % 5) % 6);
      transfers.add(transfer(cluster.store(i % 3), from, to, 1 + i));
    }

    transfers.forEach(cluster::await);

    assertThat(NAMES.stream().mapToLong(name -> balance(1, name)).sum()).isEqualTo(6_000);
  }

  @Test
  void a_transaction_sees_its_own_writes_and_ends_with_its_future() {
    List<ShardTransaction<String, Long>> kept = new ArrayList<>();

    List<Optional<Long>> seen =
        cluster.await(
            cluster
                .store(0)
                .transact(tx -> {
                  kept.add(tx);
                  tx.put("ada", 1L);
                  tx.delete("bob");
                  return tx.get("ada").thenCombine(tx.get("bob"), (ada, bob) -> List.of(ada, bob));
                }));

    assertThat(seen).containsExactly(Optional.of(1L), Optional.empty());
    assertThatThrownBy(() -> kept.get(0).put("ada", 2L)).isInstanceOf(IllegalStateException.class);
  }

  @Test
  void an_exception_cancels_the_transaction() {
    fill(5);

    CompletableFuture<Object> failed =
        cluster
            .store(0)
            .transact(tx -> {
              tx.put("ada", 0L);
              throw new IllegalStateException("no");
            });

    assertThatThrownBy(() -> cluster.await(failed)).hasRootCauseMessage("no");
    assertThat(balance(1, "ada")).isEqualTo(5);
  }

  @Test
  void a_function_that_read_values_of_different_times_runs_again() {
    fill(50);
    List<Long> sums = new ArrayList<>();
    for (int i = 0; i < 20; i++) {
      transfer(cluster.store(0), NAMES.get(i % 6), NAMES.get((i + 1) % 6), 5);
      CompletableFuture<Long> sum =
          cluster
              .store(1)
              .transact(tx ->
                  tx.get("ada")
                      .thenCompose(ada -> tx.get("bob").thenApply(bob -> ada.get() + bob.get()))
                      .thenCompose(two -> tx.get("cyd").thenApply(cyd -> two + cyd.get()))
                      .thenCompose(three -> tx.get("dan").thenApply(dan -> three + dan.get()))
                      .thenCompose(four -> tx.get("eve").thenApply(eve -> four + eve.get()))
                      .thenCompose(five -> tx.get("fay").thenApply(fay -> sum(five + fay.get()))));
      sum.thenAccept(sums::add);
      cluster.simulation.run(Duration.ofMillis(50));
    }
    cluster.simulation.run(Duration.ofSeconds(10));

    assertThat(sums).hasSize(20).containsOnly(300L);
  }

  /** Fails for a sum that no moment had, as a user's function might. */
  private static long sum(long sum) {
    if (sum != 300) {
      throw new IllegalStateException("the sum is " + sum);
    }
    return sum;
  }

  @Test
  void a_caller_that_dies_blocks_its_keys_for_a_few_seconds_at_most() {
    fill(100);
    for (int i = 0; i < 40; i++) {
      SimNode<ShardedStore<String, Long>> client = cluster.client("client-" + i);
      cluster.await(client.service().ready());
      transfer(client.service(), "ada", "bob", 1);
      cluster.simulation.run(Duration.ofMillis(1).plusNanos(200_000L * i));
      client.crash();
      long before = now();

      cluster.await(cluster.store(0).put("cyd", 1L));
      long ada = balance(1, "ada");
      assertThat(balance(2, "bob")).isEqualTo(200 - ada);
      cluster.await(cluster.store(0).compareAndSet("ada", version("ada"), ada));

      assertThat(now() - before).isLessThan(4_000);
    }
    assertThat(balance(0, "ada")).isBetween(60L, 99L);
    cluster.simulation.run(Duration.ofMinutes(2));
    assertThat(verdicts()).isZero();
  }

  @Test
  void a_transaction_that_others_have_aborted_changes_nothing() {
    fill(100);
    ShardLayout layout = ShardLayout.of(cluster.ids, OPTIONS);
    ShardContext shards = shards();
    TransactionLockResolver locks = new TransactionLockResolver(shards);
    // This source of ids is not random, so another node can know the id in advance.
    byte[] id = new byte[ShardLock.ID_BYTES];
    TransactionHeartbeat.mark(id);
    TransactionCommitter transactions =
        new TransactionCommitter(shards, () -> 0L, cluster.nodes.get(0).clock());
    TransactionFootprint footprint = TransactionFootprint.empty();
    for (String key : List.of("ada", "bob")) {
      footprint.writes().put(Codec.STRING.encode(key), ShardWrite.of(Codec.LONG.encode(1L)));
    }
    int home = footprint.byShard(layout::shardOf).firstKey();
    assertThat(footprint.byShard(layout::shardOf)).hasSize(2);

    assertThat(cluster.await(locks.abort(home, id))).isTrue();

    assertThat(cluster.await(transactions.commit(footprint, PessimisticLocks.NONE))).isFalse();
    assertThat(balance(1, "ada")).isEqualTo(100);
    assertThat(balance(1, "bob")).isEqualTo(100);
  }

  @Test
  void a_transaction_whose_answer_was_lost_is_not_applied_twice() {
    List<CompletableFuture<Boolean>> calls = new ArrayList<>();
    for (int i = 0; i < 20; i++) {
      SimNode<ShardedStore<String, Long>> client = cluster.client("client-" + i);
      String prefix = i + "-";
      cluster.await(client.service().transact(tx -> putAll(tx, "warm-" + prefix)));
      calls.add(client.service().transact(tx -> putAll(tx, prefix)));
      // Some clients are cut off between the decision and its answer.
      cluster.simulation.run(Duration.ofNanos(1 + 250_000L * i));
      cluster.simulation.network().isolate(client.id());
      cluster.ids.forEach(id -> cluster.simulation.network().breakConnections(client.id(), id));
      client.pause(Duration.ofSeconds(90));
    }
    cluster.simulation.run(Duration.ofSeconds(80));
    cluster.simulation.network().heal();
    cluster.simulation.run(Duration.ofSeconds(30));

    int unknown = 0;
    for (int i = 0; i < calls.size(); i++) {
      Throwable failure = calls.get(i).handle((done, e) -> FailureInspector.cause(e)).getNow(null);
      if (cluster.await(cluster.store(0).get(i + "-ada")).isPresent() && failure != null) {
        assertThat(failure).isInstanceOf(IndeterminateException.class);
        unknown++;
      }
    }
    assertThat(unknown).isPositive();
  }

  @Test
  void an_abort_that_arrives_after_a_forgotten_commit_is_not_taken_for_a_conflict() {
    ShardLayout layout = ShardLayout.of(cluster.ids, OPTIONS);
    List<CompletableFuture<Boolean>> calls = new ArrayList<>();
    List<Runnable> lateAborts = new ArrayList<>();
    for (int i = 0; i < 12; i++) {
      SimNode<?> client = cluster.client("client-" + i);
      ShardContext shards = cluster.shards(OPTIONS, client.environment());
      TransactionFootprint footprint = TransactionFootprint.empty();
      for (String name : NAMES) {
        byte[] key = Codec.STRING.encode(i + "-" + name);
        footprint.writes().put(key, ShardWrite.of(Codec.LONG.encode(1L)));
        cluster.await(shards.get(layout.shardOf(key)).delete(key));
      }
      byte[] id = new byte[ShardLock.ID_BYTES];
      new SplittableRandom(i).nextBytes(id);
      TransactionHeartbeat.mark(id);
      int home = footprint.byShard(layout::shardOf).firstKey();
      lateAborts.add(() -> cluster.await(new TransactionLockResolver(shards()).abort(home, id)));
      TransactionCommitter transactions =
          new TransactionCommitter(shards, new SplittableRandom(i), client.clock());
      calls.add(transactions.commit(footprint, PessimisticLocks.NONE));
      // Some clients are cut off between the decision and its answer.
      cluster.simulation.run(Duration.ofNanos(1 + 400_000L * i));
      cluster.simulation.network().isolate(client.id());
      cluster.ids.forEach(node -> cluster.simulation.network().breakConnections(client.id(), node));
      client.pause(Duration.ofSeconds(90));
    }
    cluster.simulation.run(Duration.ofSeconds(80));
    lateAborts.forEach(Runnable::run);
    cluster.simulation.network().heal();
    cluster.simulation.run(Duration.ofSeconds(30));

    List<String> committed = new ArrayList<>();
    for (int i = 0; i < calls.size(); i++) {
      if (cluster.await(cluster.store(0).get(i + "-ada")).isPresent()) {
        committed.add(calls.get(i).handle((held, e) -> e == null ? "" + held : "unknown").join());
      }
    }
    assertThat(committed).contains("unknown").doesNotContain("false");
  }

  private static CompletableFuture<Boolean> putAll(
      ShardTransaction<String, Long> tx, String prefix) {
    NAMES.forEach(name -> tx.put(prefix + name, 1L));
    return CompletableFuture.completedFuture(true);
  }

  @Test
  void a_caller_that_was_suspended_for_hours_does_not_commit_with_its_old_locks() {
    fill(100);
    long[] wallMillis = {0};
    Clock suspended =
        new Clock() {
          @Override
          public long monotonicNanos() {
            return 0;
          }

          @Override
          public long wallMillis() {
            return wallMillis[0];
          }
        };
    TransactionCommitter transactions = new TransactionCommitter(shards(), () -> 0L, suspended);
    TransactionFootprint footprint = TransactionFootprint.empty();
    for (String key : List.of("ada", "bob")) {
      footprint.writes().put(Codec.STRING.encode(key), ShardWrite.of(Codec.LONG.encode(1L)));
    }

    CompletableFuture<Boolean> committed = transactions.commit(footprint, PessimisticLocks.NONE);
    wallMillis[0] = Duration.ofHours(3).toMillis();

    assertThat(cluster.await(committed)).isFalse();
    assertThat(balance(1, "ada") + balance(1, "bob")).isEqualTo(200);
  }

  @Test
  void a_transaction_that_is_too_large_for_its_last_step_changes_nothing() {
    ShardLayout layout = ShardLayout.of(cluster.ids, OPTIONS);
    List<String> groups =
        Stream.of("ada/", "bob/")
            .sorted(Comparator.comparingInt(key -> layout.shardOf(Codec.STRING.encode(key))))
            .toList();

    CompletableFuture<Boolean> large =
        cluster
            .store(0)
            .transact(tx -> {
              tx.put(groups.get(0), 1L);
              for (int i = 0; i < 45; i++) {
                tx.put(groups.get(1) + i + "k".repeat(10_000), 1L);
              }
              return CompletableFuture.completedFuture(true);
            });

    assertThatThrownBy(() -> cluster.await(large))
        .hasCauseInstanceOf(IllegalArgumentException.class)
        .hasMessageContaining("split the transaction");
    assertThat(cluster.await(cluster.store(1).forEach(item -> {}))).isZero();
  }

  @Test
  void contending_transactions_all_commit_on_slow_links() {
    fill(100);
    cluster.simulation.network().options(NetworkOptions.wan());
    List<CompletableFuture<?>> transfers = new ArrayList<>();
    for (int i = 0; i < 15; i++) {
      transfers.add(transfer(cluster.store(i % 3), "ada", "bob", 0));
    }

    transfers.forEach(cluster::await);
  }

  @Test
  void a_dead_caller_blocks_its_keys_for_a_few_seconds_even_on_slow_links() {
    fill(100);
    cluster.simulation.network().options(NetworkOptions.wan());
    long longestNanos = 0;
    for (int i = 0; i < 6; i++) {
      SimNode<ShardedStore<String, Long>> client = cluster.client("client-" + i);
      cluster.await(transfer(client.service(), "ada", "bob", 0));
      cluster.simulation.run(Duration.ofSeconds(2));
      transfer(client.service(), "ada", "bob", 0);
      cluster.simulation.run(Duration.ofMillis(200 + 30 * i));
      client.crash();
      cluster.simulation.run(Duration.ofMillis(500));
      long beforeNanos = cluster.simulation.nowNanos();

      cluster.await(transfer(cluster.store(0), "ada", "bob", 0));
      longestNanos = Math.max(longestNanos, cluster.simulation.nowNanos() - beforeNanos);
    }

    assertThat(Duration.ofNanos(longestNanos))
        .isBetween(Duration.ofSeconds(2), Duration.ofSeconds(8));
  }

  @Test
  void a_scan_passes_the_many_locks_of_a_dead_caller_at_once() {
    SimNetwork network = cluster.simulation.network();
    network.options(network.options().withLatency(Duration.ofMillis(1), Duration.ZERO));
    for (int i = 0; i < 6; i++) {
      SimNode<ShardedStore<String, Long>> client = cluster.client("client-" + i);
      List<String> groups = List.of("ada/" + i, "bob/" + i);
      groups.forEach(group -> cluster.await(client.service().delete(group)));
      client
          .service()
          .transact(tx -> {
            for (int key = 0; key < 200; key++) {
              tx.put(groups.get(key % 2) + "-" + key, 1L);
            }
            return CompletableFuture.completedFuture(true);
          });
      cluster.simulation.run(Duration.ofMillis(1 + 2 * i));
      client.crash();
      cluster.simulation.run(Duration.ofSeconds(1));
      long before = now();

      int ada = size(groups.get(0));
      int bob = size(groups.get(1));

      assertThat(ada).isIn(0, 100).isEqualTo(bob);
      assertThat(now() - before).isLessThan(200);
    }
  }

  @Test
  void transactions_of_dead_callers_end_while_the_memory_is_full() {
    SimNetwork network = cluster.simulation.network();
    network.options(network.options().withLatency(Duration.ofMillis(1), Duration.ZERO));
    for (int i = 0; i < 12; i++) {
      fill(100);
      SimNode<ShardedStore<String, Long>> client = cluster.client("client-" + i);
      cluster.await(transfer(client.service(), "ada", "bob", 0));
      cluster.simulation.run(Duration.ofSeconds(1));
      transfer(client.service(), "ada", "bob", 1);
      cluster.simulation.run(Duration.ofMillis(4 + 2 * i));
      client.crash();
      List<MemoryBudget.Account> others = new ArrayList<>();
      for (SimNode<?> node : cluster.nodes) {
        MemoryBudget budget = MemoryBudget.of(node.environment());
        MemoryBudget.Account other = budget.account("other data");
        other.add(budget.limitBytes());
        others.add(other);
      }

      assertThat(balance(0, "ada") + balance(1, "bob")).isEqualTo(200);
      assertThat(cluster.await(cluster.store(2).delete("ada"))).isPresent();
      assertThat(cluster.await(cluster.store(2).delete("bob"))).isPresent();
      assertThatThrownBy(() -> fill(100)).hasMessageContaining("no memory");
      others.forEach(MemoryBudget.Account::close);
    }
  }

  @Test
  void a_transaction_that_the_caller_has_cancelled_does_not_run_again() {
    int[] runs = {0};
    CompletableFuture<Void> conflicting =
        cluster
            .store(0)
            .transact(tx -> {
              runs[0]++;
              return tx.get("ada")
                  .thenCompose(ada -> cluster.store(1).put("ada", 1L))
                  .thenAccept(version -> tx.put("bob", 1L));
            });
    cluster.simulation.runUntil(() -> runs[0] == 1, ShardCluster.LIMIT);

    conflicting.cancel(false);
    cluster.simulation.run(Duration.ofSeconds(5));

    assertThat(runs[0]).isEqualTo(1);
  }

  private int size(String prefix) {
    return cluster
        .await(cluster.store(0).scanPrefix(prefix, 1_000, Read.LINEARIZABLE))
        .items()
        .size();
  }

  @Test
  void the_commit_of_a_dead_caller_is_forgotten_behind_many_aborts() {
    ConsistentStore<byte[], byte[]> home = shards().get(0);
    Transaction<byte[], byte[]> verdicts = home.transaction();
    for (int i = 0; i < 1_500; i++) {
      verdicts.put(verdictKey(i), TransactionVerdict.CODEC.encode(TransactionVerdict.ABORTED));
    }
    verdicts.put(
        verdictKey(1_500),
        TransactionVerdict.CODEC.encode(new TransactionVerdict(true, new TreeMap<>())));
    cluster.await(verdicts.commit());

    cluster.simulation.run(Duration.ofSeconds(70));

    assertThat(cluster.await(home.get(verdictKey(1_500)))).isEmpty();
    assertThat(cluster.await(home.get(verdictKey(0)))).isPresent();
  }

  private static byte[] verdictKey(long number) {
    return ShardKeyFormat.transaction(new ByteWriter().int64(0).int64(number).finish());
  }

  @Test
  void a_reader_never_misses_a_value_that_moves_between_two_keys() {
    fill(0);
    ShardLayout layout = ShardLayout.of(cluster.ids, OPTIONS);
    TransactionCommitter transactions =
        new TransactionCommitter(shards(), () -> 0L, cluster.nodes.get(0).clock());
    TransactionFootprint none = TransactionFootprint.empty();
    none.reads().put(Codec.STRING.encode("to do"), Optional.empty());
    none.reads().put(Codec.STRING.encode("done"), Optional.empty());
    assertThat(none.byShard(layout::shardOf)).hasSize(2);
    cluster.await(cluster.store(0).put("to do", 1L));
    boolean[] ended = new boolean[1];
    move(cluster.store(1), "to do", "done", ended);

    for (int i = 0; i < 200; i++) {
      assertThat(cluster.await(transactions.areCurrent(none))).isFalse();
    }
    ended[0] = true;
  }

  /** Moves a value to and fro until {@code ended}. */
  private static void move(
      ShardedStore<String, Long> store, String from, String to, boolean[] ended) {
    if (!ended[0]) {
      store
          .transact(tx ->
              tx.get(from)
                  .thenAccept(found -> {
                    tx.put(to, found.orElseThrow());
                    tx.delete(from);
                  }))
          .thenRun(() -> move(store, to, from, ended));
    }
  }

  @Test
  void a_long_transaction_commits_although_its_keys_change_all_the_time() {
    fill(0);
    boolean[] ended = new boolean[1];
    for (int i = 0; i < NAMES.size(); i++) {
      count(cluster.store(i % 3), NAMES.get(i), ended);
    }
    cluster.simulation.run(Duration.ofSeconds(1));

    CompletableFuture<Long> sum =
        cluster
            .store(0)
            .transact(tx -> {
              CompletableFuture<Long> all = CompletableFuture.completedFuture(0L);
              for (String name : NAMES) {
                all =
                    all.thenCompose(
                        before -> tx.get(name).thenApply(found -> before + found.orElseThrow()));
              }
              return all.thenApply(total -> {
                tx.put("sum", total);
                return total;
              });
            });

    assertThat(cluster.await(sum)).isPositive();
    ended[0] = true;
    assertThat(balance(1, "sum")).isEqualTo(sum.join());
  }

  /** Increments a value without a pause until {@code ended}. */
  private static void count(ShardedStore<String, Long> store, String key, boolean[] ended) {
    if (!ended[0]) {
      store
          .get(key)
          .thenCompose(found -> store.put(key, found.orElseThrow().value() + 1))
          .thenRun(() -> count(store, key, ended));
    }
  }

  private long now() {
    return cluster.nodes.get(0).environment().clock().monotonicNanos() / 1_000_000;
  }

  private long version(String key) {
    return cluster.await(cluster.store(0).get(key)).orElseThrow().version();
  }

  /** The committed transactions that some shard still remembers. */
  private long verdicts() {
    return cluster.storedItems(OPTIONS, ShardKeyFormat::isTransaction).stream()
        .filter(verdict -> TransactionVerdict.isCommit(verdict.value()))
        .count();
  }

  private ShardContext shards() {
    return cluster.shards(OPTIONS);
  }

  @Test
  void watchers_receive_the_values_of_transactions_and_no_locks() {
    List<StoreEvent<String, Long>> all = new ArrayList<>();
    List<StoreEvent<String, Long>> one = new ArrayList<>();
    List<StoreEvent<String, Long>> group = new ArrayList<>();
    StoreWatch watch = cluster.store(0).watch(WatchOptions.all(), all::add);
    cluster.await(watch.begun());
    cluster.await(cluster.store(1).watch(WatchOptions.key("bob"), one::add).begun());
    cluster.await(cluster.store(1).watch(WatchOptions.prefix("a/"), group::add).begun());

    cluster.await(
        cluster
            .store(2)
            .transact(tx -> {
              tx.put("ada", 1L);
              tx.put("bob", 2L);
              tx.put("a/1", 3L);
              return CompletableFuture.completedFuture(true);
            }));
    cluster.simulation.run(Duration.ofSeconds(5));
    watch.close();
    cluster.await(cluster.store(0).delete("bob"));
    cluster.simulation.run(Duration.ofSeconds(5));

    assertThat(all).hasSize(3).allMatch(StoreEvent.Put.class::isInstance);
    assertThat(one)
        .hasSize(2)
        .first()
        .isInstanceOfSatisfying(StoreEvent.Put.class, put -> assertThat(put.value()).isEqualTo(2L));
    assertThat(group).hasSize(1);
    assertThatThrownBy(() -> cluster.store(0).watch(WatchOptions.<String>all().from(1), all::add))
        .hasMessageContaining("cannot begin at an index");
  }

  @Test
  void keys_may_contain_any_character() {
    List<String> keys = List.of("\0", "\0\0", "a\0b", "a\0", "a", "", "ÿ", "a\u0001");
    for (String key : keys) {
      cluster.await(cluster.store(0).put(key + "/", (long) key.length()));
    }

    for (String key : keys) {
      assertThat(balance(1, key + "/")).isEqualTo(key.length());
      assertThat(
              cluster.await(cluster.store(2).scanPrefix(key + "/", 10, Read.LINEARIZABLE)).items())
          .extracting(Scan.Item::key)
          .containsExactly(key + "/");
    }
    assertThat(cluster.await(cluster.store(1).forEach(item -> {}))).isEqualTo(keys.size());
  }
}
