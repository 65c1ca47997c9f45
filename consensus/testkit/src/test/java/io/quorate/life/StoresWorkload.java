package io.quorate.life;

import io.quorate.consensus.raft.Read;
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
import java.util.TreeMap;
import java.util.concurrent.CompletableFuture;
import java.util.function.Function;
import java.util.random.RandomGenerator;

/** Writes to every kind of store and to the checkpoints, and requires that the writes stay. */
final class StoresWorkload {
  private static final int ALL = 1_000_000;
  private static final List<Consistency> WEAK = List.of(Consistency.ONE, Consistency.LOCAL_QUORUM);
  private static final List<Consistency> STRONG =
      List.of(Consistency.QUORUM, Consistency.EACH_QUORUM, Consistency.LINEARIZABLE);

  private final Ledger settings;
  private final Ledger accounts;
  private final Ledger profiles;
  private final Ledger clicks;
  private final Ledger views;
  private final Ledger checkpoints;
  private final Registers registers;

  StoresWorkload(Life life) {
    this.settings = new Ledger(life, "the strong store");
    this.accounts = new Ledger(life, "the sharded store");
    this.profiles = new Ledger(life, "the quorum store");
    this.clicks = new Ledger(life, "the eventual store");
    this.views = new Ledger(life, "the merging store");
    this.checkpoints = new Ledger(life, "the checkpoint store");
    this.registers = new Registers(life);
  }

  CompletableFuture<?> work(Shop shop, RandomGenerator random) {
    String value = settings.value();
    return switch (random.nextInt(13)) {
      case 0 -> settings.write(Durability.MAJORITY, key -> shop.settings.put(key, value));
      case 1 -> accounts.write(Durability.MAJORITY, key -> shop.accounts.put(key, value));
      case 2 -> putProfile(shop, Durability.TWO_DISKS, Site.pick(STRONG, random));
      case 3, 4 -> putProfile(shop, Durability.ONE_DISK, Site.pick(WEAK, random));
      case 5, 6 -> clicks.write(Durability.ONE_DISK, key -> shop.clicks().put(key, value));
      case 7 ->
          views.write(
              Durability.ONE_DISK,
              key -> shop.views().update(key, (count, actor) -> count.add(actor, 1)));
      case 8, 9 ->
          registers.use(
              "strong",
              random,
              key -> shop.settings.get(key).thenApply(found -> found.map(each -> each.value())),
              shop.settings::put);
      case 10 ->
          registers.use(
              "sharded",
              random,
              key -> shop.accounts.get(key).thenApply(found -> found.map(each -> each.value())),
              shop.accounts::put);
      case 11 ->
          shop.added.isEmpty()
              ? shop.settings.get("k0")
              : Site.pick(shop.added, random).apply("key");
      default -> random.nextInt(3) == 0 ? save(shop) : shop.profiles().get("k0");
    };
  }

  private CompletableFuture<?> putProfile(Shop shop, Durability promised, Consistency level) {
    return profiles.write(
        promised, key -> shop.profiles().put(key, profiles.value(), WriteOptions.at(level)));
  }

  private CompletableFuture<?> save(Shop shop) {
    return checkpoints.write(
        Durability.TWO_DISKS,
        key ->
            shop.checkpoints.save(
                Long.parseLong(key.substring(1)),
                Map.of("owner", checkpoints.value()),
                Map.of("weights", ShardSource.of(new byte[100])),
                SaveProgress.NONE));
  }

  /** Needs a majority of every store that promises one. */
  CompletableFuture<?> probe(Shop shop) {
    List<CompletableFuture<?>> requests = new ArrayList<>();
    requests.add(shop.settings.put("probe", "").thenCompose(written -> shop.settings.get("probe")));
    for (String key : List.of("probe-a", "probe-b", "probe-c", "probe-d")) {
      requests.add(shop.accounts.get(key));
      requests.add(shop.profiles().get(key));
    }
    shop.added.forEach(store -> requests.add(store.apply("probe")));
    return CompletableFuture.allOf(requests.toArray(CompletableFuture<?>[]::new));
  }

  CompletableFuture<?> check(Shop shop) {
    registers.check();
    return CompletableFuture.allOf(
        contents(shop.settings).thenAccept(found -> settings.require(Check.DATA, found)),
        require(
            accounts, found -> shop.accounts.forEach(item -> found.put(item.key(), item.value()))),
        require(profiles, found -> copy(shop.profiles(), found)),
        require(clicks, found -> copy(shop.clicks(), found)),
        require(
            views, found -> shop.views().forEach((key, count) -> found.put(key, views.value()))),
        require(
            checkpoints,
            found ->
                shop.checkpoints
                    .latest()
                    .thenAccept(latest -> latest.ifPresent(info -> supersede(info, found)))));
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

  static CompletableFuture<Map<String, String>> contents(ConsistentStore<String, String> store) {
    return store
        .scanAll(ALL, Read.LINEARIZABLE)
        .thenApply(
            scan -> {
              Map<String, String> found = new TreeMap<>();
              scan.items().forEach(item -> found.put(item.key(), item.value()));
              return found;
            });
  }
}
