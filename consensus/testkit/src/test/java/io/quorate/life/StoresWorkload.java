package io.quorate.life;

import io.quorate.consensus.raft.Read;
import io.quorate.consensus.sharded.ShardTransaction;
import io.quorate.consensus.sharded.ShardedStore;
import io.quorate.consensus.store.ConsistentStore;
import io.quorate.replication.checkpoint.CheckpointInfo;
import io.quorate.replication.checkpoint.SaveProgress;
import io.quorate.replication.checkpoint.ShardSource;
import io.quorate.replication.quorum.Consistency;
import io.quorate.replication.quorum.KeyValue;
import io.quorate.replication.quorum.WriteOptions;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.SortedMap;
import java.util.TreeMap;
import java.util.concurrent.CompletableFuture;
import java.util.function.BiConsumer;
import java.util.function.Function;
import java.util.function.Supplier;
import java.util.random.RandomGenerator;
import java.util.stream.IntStream;
import java.util.stream.Stream;

/** Writes to every kind of store and to the checkpoints, and requires that the writes stay. */
final class StoresWorkload {
  private static final int ALL = 1_000_000;
  private static final List<Consistency> WEAK = List.of(Consistency.ONE, Consistency.LOCAL_QUORUM);
  private static final List<Consistency> STRONG =
      List.of(Consistency.QUORUM, Consistency.EACH_QUORUM, Consistency.LINEARIZABLE);

  /** The writes of one request. */
  private static final int BATCH = 40;

  private static final int BALANCES = 20;
  private static final String BALLAST = "x".repeat(100_000);

  private final Life life;
  private final SortedMap<String, Contents> models = new TreeMap<>();
  private boolean counted;
  private final Ledger views;
  private final Ledger checkpoints;
  private final Registers registers;
  private final UpdatesWorkload updates;
  private final List<Saved> saved = new ArrayList<>();

  private record Saved(CheckpointInfo info, long beganNanos, long acknowledgedNanos) {}

  StoresWorkload(Life life) {
    this.life = life;
    this.views = new Ledger(life, "the merging store");
    this.checkpoints = new Ledger(life, "the checkpoint store");
    this.registers = new Registers(life);
    this.updates = new UpdatesWorkload(life);
  }

  CompletableFuture<?> work(Shop shop, RandomGenerator random) {
    return switch (random.nextInt(18)) {
      case 0, 13 ->
          batch(() ->
              model("settings")
                  .change(
                      Durability.MAJORITY,
                      random,
                      updates.writer(random, shop.settings::put, shop.settings::update),
                      shop.settings::delete));
      case 15 ->
          CompletableFuture.allOf(
              shop.counter.work(random),
              updates.contend("strong", shop.settings::update),
              updates.contend("sharded", shop.accounts::update));
      case 1, 14 -> batch(() -> change("accounts", shop.accounts, random));
      case 2 ->
          changeProfiles(shop, Durability.TWO_DISKS, SimulatedSite.pick(STRONG, random), random);
      case 3 -> changeProfiles(shop, Durability.ONE_DISK, SimulatedSite.pick(WEAK, random), random);
      case 4 -> transfer(shop, random);
      case 5, 6 ->
          batch(() ->
              model("clicks")
                  .change(Durability.ONE_DISK, random, shop.clicks()::put, shop.clicks()::delete));
      case 7 ->
          views.write(
              Durability.ONE_DISK,
              key -> shop.views().update(key, (count, actor) -> count.add(actor, 1)));
      case 8, 9 ->
          registers.use(
              "strong",
              random,
              key -> shop.settings.get(key).thenApply(found -> found.map(each -> each.value())),
              updates.writer(random, shop.settings::put, shop.settings::update));
      case 10 ->
          registers.use(
              "sharded",
              random,
              key -> shop.accounts.get(key).thenApply(found -> found.map(each -> each.value())),
              updates.writer(random, shop.accounts::put, shop.accounts::update));
      case 11, 16, 17 -> changeFurtherStores(shop, random);
      default -> random.nextInt(3) == 0 ? save(shop) : shop.profiles().get("k0");
    };
  }

  void clear(String store) {
    model(store).clear();
  }

  private Contents model(String store) {
    return models.computeIfAbsent(store, first -> new Contents(life, store));
  }

  private static CompletableFuture<?> batch(Supplier<CompletableFuture<?>> write) {
    return all(Stream.generate(write).limit(BATCH).toList());
  }

  private static CompletableFuture<?> all(List<CompletableFuture<?>> requests) {
    return CompletableFuture.allOf(requests.toArray(CompletableFuture<?>[]::new));
  }

  private CompletableFuture<?> change(
      String name, ShardedStore<String, String> store, RandomGenerator random) {
    return model(name)
        .change(
            Durability.MAJORITY,
            random,
            updates.writer(random, store::put, store::update),
            store::delete);
  }

  private CompletableFuture<?> changeProfiles(
      Shop shop, Durability promised, Consistency level, RandomGenerator random) {
    WriteOptions options = WriteOptions.at(level);
    return batch(() ->
        model("profiles")
            .change(
                promised,
                random,
                (key, value) -> shop.profiles().put(key, value, options),
                key -> shop.profiles().delete(key, options)));
  }

  private CompletableFuture<?> changeFurtherStores(Shop shop, RandomGenerator random) {
    List<CompletableFuture<?>> writes = new ArrayList<>();
    shop.stock.ifPresent(machine ->
        writes.add(
            model("stock")
                .change(
                    Durability.MAJORITY,
                    random,
                    (key, value) -> machine.submit(key + "=" + value),
                    key -> machine.submit(key).thenApply(Optional::of))));
    shop.furtherSharded.forEach((name, store) -> writes.add(change(name, store, random)));
    shop.furtherQuorum.forEach((name, store) ->
        writes.add(model(name).change(Durability.TWO_DISKS, random, store::put, store::delete)));
    return all(writes);
  }

  /** Moves money between two balances, which are often on different shards. */
  private static CompletableFuture<?> transfer(Shop shop, RandomGenerator random) {
    int from = random.nextInt(BALANCES);
    int to = (from + random.nextInt(1, BALANCES)) % BALANCES;
    return shop.accounts.transact(tx -> add(tx, from, -1).thenCompose(debited -> add(tx, to, 1)));
  }

  private static CompletableFuture<Void> add(
      ShardTransaction<String, String> tx, int account, long amount) {
    String key = "balance" + account;
    return tx.get(key)
        .thenAccept(
            balance -> tx.put(key, "" + (balance.map(Long::parseLong).orElse(0L) + amount)));
  }

  /** Each life fills one kind of store. */
  CompletableFuture<Integer> grow(Shop shop, RandomGenerator random) {
    String key = "ballast" + random.nextLong();
    CompletableFuture<?> write =
        switch (Math.floorMod(life.seed(), 5)) {
          case 0 -> shop.accounts.put(key, BALLAST);
          case 1 -> shop.clicks().put(key, BALLAST);
          default -> shop.profiles().put(key, BALLAST);
        };
    return write.thenApply(done -> BALLAST.length());
  }

  private CompletableFuture<?> save(Shop shop) {
    long beganNanos = life.simulation().nowNanos();
    return checkpoints.write(
        Durability.TWO_DISKS,
        key ->
            shop.checkpoints
                .save(
                    Long.parseLong(key.substring(1)),
                    Map.of("owner", checkpoints.value()),
                    Map.of("weights", ShardSource.of(new byte[100])),
                    SaveProgress.NONE)
                .thenAccept(
                    info -> saved.add(new Saved(info, beganNanos, life.simulation().nowNanos()))));
  }

  /** Retention keeps three checkpoints, and a save without an answer may be among them. */
  private CompletableFuture<?> fetchRetained(Shop shop) {
    return all(
        saved.stream()
            .filter(each -> each.info().step() >= checkpoints.next() - 2)
            .filter(each ->
                life.owes(Durability.TWO_DISKS, each.beganNanos(), each.acknowledgedNanos()))
            .<CompletableFuture<?>>map(each ->
                shop.checkpoints
                    .fetch(each.info().id())
                    .thenAccept(found -> {
                      if (!found.equals(each.info())) {
                        throw Check.DATA.violated(
                            "checkpoint " + each.info() + " has become " + found);
                      }
                    }))
            .toList());
  }

  /** Needs a majority of every store that promises one. */
  CompletableFuture<?> probe(Shop shop) {
    List<CompletableFuture<?>> requests = new ArrayList<>();
    requests.add(shop.settings.put("probe", "").thenCompose(written -> shop.settings.get("probe")));
    for (String key : List.of("probe-a", "probe-b", "probe-c", "probe-d")) {
      requests.add(shop.accounts.get(key));
      requests.add(shop.profiles().get(key));
    }
    shop.furtherSharded.values().forEach(store -> requests.add(store.put("probe", "")));
    shop.furtherQuorum.forEach((name, store) -> {
      if (!name.equals(Shop.OPTIONAL)) {
        requests.add(store.put("probe", ""));
      }
    });
    return all(requests);
  }

  CompletableFuture<?> check(Shop shop) {
    registers.check();
    if (!counted) {
      counted = true;
      models.values().forEach(Contents::count);
    }
    return CompletableFuture.allOf(
        compare(shop, Contents::require),
        fetchRetained(shop),
        require(
            views,
            found ->
                shop.views()
                    .forEach((key, count) ->
                        found.put(
                            key, count.value() == 1 ? views.value() : count.value() + " views"))),
        require(
            checkpoints,
            found ->
                shop.checkpoints
                    .latest()
                    .thenAccept(latest -> latest.ifPresent(info -> supersede(info, found)))));
  }

  CompletableFuture<?> checkRestored(Shop restored, long backupNanos) {
    return compare(restored, (model, found) -> model.requireArchived(found, backupNanos));
  }

  /** Reads every store that was ever written, and checks the invariants across keys. */
  private CompletableFuture<?> compare(
      Shop shop, BiConsumer<Contents, Map<String, String>> require) {
    List<CompletableFuture<?>> checks = new ArrayList<>();
    models.forEach((name, model) ->
        checks.add(read(shop, name).thenAccept(found -> require.accept(model, found))));
    if (!life.isMixed()) {
      checks.add(shop.counter.check());
      checks.add(read(shop, "accounts").thenAccept(StoresWorkload::requireBalanced));
    }
    return all(checks);
  }

  private static void requireBalanced(Map<String, String> accounts) {
    long sum =
        IntStream.range(0, BALANCES)
            .mapToLong(account -> Long.parseLong(accounts.getOrDefault("balance" + account, "0")))
            .sum();
    if (sum != 0) {
      throw Check.DATA.violated("the balances add up to " + sum);
    }
  }

  private static CompletableFuture<Map<String, String>> read(Shop shop, String name) {
    Map<String, String> found = new TreeMap<>();
    CompletableFuture<?> read =
        switch (name) {
          case "settings" -> contents(shop.settings).thenAccept(found::putAll);
          case "stock" ->
              shop.stock
                  .orElseThrow()
                  .read(StockMachine::copy, Read.LINEARIZABLE)
                  .thenAccept(found::putAll);
          case "accounts" -> copy(shop.accounts, found);
          case "profiles" -> copy(shop.profiles(), found);
          case "clicks" -> copy(shop.clicks(), found);
          default ->
              shop.furtherSharded.containsKey(name)
                  ? copy(shop.furtherSharded.get(name), found)
                  : copy(shop.furtherQuorum.get(name), found);
        };
    return read.thenApply(done -> found);
  }

  private static CompletableFuture<?> copy(
      ShardedStore<String, String> store, Map<String, String> found) {
    return store.forEach(item -> found.put(item.key(), item.value()));
  }

  /** The newest checkpoint stands for all that were saved before it. */
  private void supersede(CheckpointInfo latest, Map<String, String> found) {
    checkpoints
        .notAfter("k" + latest.step())
        .forEach(key -> found.put(key, latest.metadata().get("owner")));
  }

  private static CompletableFuture<?> copy(
      KeyValue<String, String> store, Map<String, String> found) {
    return store.forEach((key, value) -> found.put(key, value.value().orElseThrow()));
  }

  private static CompletableFuture<?> require(
      Ledger ledger, Function<Map<String, String>, CompletableFuture<?>> read) {
    Map<String, String> found = new TreeMap<>();
    return read.apply(found).thenRun(() -> ledger.require(Check.DATA, found));
  }

  static <V> CompletableFuture<Map<String, V>> contents(ConsistentStore<String, V> store) {
    return store
        .scanAll(ALL, Read.LINEARIZABLE)
        .thenApply(scan -> {
          Map<String, V> found = new TreeMap<>();
          scan.items().forEach(item -> found.put(item.key(), item.value()));
          return found;
        });
  }
}
