package io.quorate.cli;

import static org.assertj.core.api.Assertions.assertThat;

import io.quorate.consensus.cluster.Cluster;
import io.quorate.consensus.sharded.ShardedStore;
import io.quorate.core.codec.Codec;
import io.quorate.core.pubsub.Message;
import io.quorate.core.pubsub.MessageBus;
import io.quorate.core.pubsub.StartPosition;
import io.quorate.core.pubsub.SubscribeOptions;
import io.quorate.core.pubsub.TopicKind;
import io.quorate.core.pubsub.TopicOptions;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.SplittableRandom;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.concurrent.atomic.AtomicLong;
import java.util.function.UnaryOperator;
import java.util.stream.IntStream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;

/** Backs up one cluster and restores another, on real sockets and disks. */
@Timeout(300)
class BackupTest {
  private static final int ACCOUNTS = 200;
  private static final TopicOptions ORDERS = TopicOptions.of(TopicKind.DURABLE).withPartitions(3);

  @TempDir private Path directory;

  private Running cluster(String name, int size, int shards) throws IOException {
    return new Running(directory.resolve(name), size, shards).start(UnaryOperator.identity());
  }

  private String file(String name) {
    return directory.resolve(name).toString();
  }

  @Test
  void the_total_of_concurrent_transfers_is_right_after_each_restore() throws Exception {
    try (Running source = cluster("source", 3, 8);
        Running target = cluster("target", 1, 2)) {
      ShardedStore<String, Long> accounts = source.first().accounts();
      IntStream.range(0, ACCOUNTS).forEach(i -> accounts.put("a" + i, 100L).join());
      AtomicBoolean going = new AtomicBoolean(true);
      AtomicLong transfers = new AtomicLong();
      List<CompletableFuture<Void>> workers = new ArrayList<>();
      for (int i = 0; i < 12; i++) {
        ShardedStore<String, Long> store = source.nodes.get(i % 3).accounts();
        SplittableRandom random = new SplittableRandom(i);
        workers.add(
            CompletableFuture.runAsync(
                () -> {
                  while (going.get()) {
                    transfer(store, random);
                    transfers.incrementAndGet();
                  }
                },
                task -> new Thread(task).start()));
      }

      for (int round = 0; round < 3; round++) {
        long before = transfers.get();
        Running.await(() -> transfers.get() > before + 50);
        source.quorate("backup", file("backup" + round)).text();
      }
      // The control: under this load, reading one shard after another gives a wrong total.
      Running.await(() -> total(balances(accounts)) != 100L * ACCOUNTS);
      going.set(false);
      workers.forEach(CompletableFuture::join);

      for (int round = 0; round < 3; round++) {
        target
            .quorate("restore", file("backup" + round), "--from-cluster=quorate", "--execute")
            .text();
        List<Long> balances = balances(target.first().accounts());
        assertThat(balances).hasSize(ACCOUNTS).anyMatch(balance -> balance != 100);
        assertThat(total(balances)).isEqualTo(100L * ACCOUNTS);
      }
    }
  }

  private static List<Long> balances(ShardedStore<String, Long> accounts) {
    List<Long> balances = new CopyOnWriteArrayList<>();
    accounts.forEach(item -> balances.add(item.value())).join();
    return balances;
  }

  private static long total(List<Long> balances) {
    return balances.stream().mapToLong(Long::longValue).sum();
  }

  private static void transfer(ShardedStore<String, Long> accounts, SplittableRandom random) {
    int first = random.nextInt(ACCOUNTS);
    String from = "a" + first;
    String to = "a" + (first + random.nextInt(1, ACCOUNTS)) % ACCOUNTS;
    long amount = random.nextLong(1, 1_000);
    accounts
        .transact(tx ->
            tx.get(from)
                .thenAcceptBoth(
                    tx.get(to),
                    (payer, payee) -> {
                      tx.put(from, payer.orElseThrow() - amount);
                      tx.put(to, payee.orElseThrow() + amount);
                    }))
        .join();
  }

  @Test
  void all_data_arrives_and_live_subscribers_get_only_what_their_group_had_not_settled()
      throws Exception {
    try (Running source = cluster("source", 3, 2);
        Running target = cluster("target", 1, 2)) {
      fill(source.first());
      source.nodes.get(2).flags().put("late", "yes").join();
      source.quorate("backup", file("all")).text();
      source.nodes.get(2).cluster().close();
      Running.await(() -> source.quorate("backup", file("without-n3")).code() == Main.DONE);
      Cluster restored = target.first().cluster();
      List<String> shipped = new CopyOnWriteArrayList<>();
      restored.topics().create("orders", ORDERS).join();
      restored
          .topics()
          .subscribe(
              "orders", SubscribeOptions.group("shipping"), it -> shipped.add(it.message().text()))
          .join();

      target.quorate("restore", file("all"), "--execute").text();

      Running.await(() -> shipped.size() >= 5);
      assertThat(shipped).containsExactlyInAnyOrder("30", "31", "32", "33", "34");
      assertThat(target.quorate("topics").text())
          .containsPattern("orders 35 \\S+ B 1 audit \\(lag 35, 0 subscribers\\), shipping");
      assertThat(target.quorate("get", "prices", "mug").text()).isEqualTo("250");
      assertThat(target.quorate("get", "flags", "dark").text()).isEqualTo("on");
      assertThat(target.quorate("get", "flags", "late").text()).isEqualTo("yes");
      assertThat(target.first().profiles().count().join()).isEqualTo(300);
      assertThat(restored.coordination().counter("visits").get().join()).isEqualTo(3);
      assertThat(restored.store("prices", Codec.STRING, Codec.LONG).timeLeft("sale").join())
          .hasValueSatisfying(left -> assertThat(left).isLessThanOrEqualTo(Duration.ofDays(1)));
      assertThat(source.quorate("remove", "n3", "--execute").text(Main.FAILED))
          .contains("the keys of quorum/profiles cannot move");
      assertThat(target.quorate("locks").text()).isEqualTo("There are no locks.");
      assertThat(restored.nodes().current().join()).hasSize(1);
    }
  }

  private static void fill(Running.Service service) throws InterruptedException {
    Cluster cluster = service.cluster();
    cluster.store("prices", Codec.STRING, Codec.LONG).put("mug", 250L).join();
    cluster.store("prices", Codec.STRING, Codec.LONG).put("sale", 1L, Duration.ofDays(1)).join();
    cluster.coordination().counter("visits").add(3).join();
    cluster.coordination().lock("billing").tryAcquire().join().orElseThrow();
    service.flags().put("dark", "on").join();
    IntStream.range(0, 300).forEach(i -> service.profiles().put("u" + i, "x".repeat(5_000)).join());
    MessageBus bus = cluster.topics();
    bus.create("orders", ORDERS).join();
    bus.createGroup("orders", "audit", StartPosition.EARLIEST).join();
    IntStream.range(0, 30).forEach(i -> bus.publish("orders", Message.of("" + i)).join());
    var shipping = bus.subscribe("orders", SubscribeOptions.group("shipping"), it -> {}).join();
    Running.await(() -> bus.topics("orders").join().get(0).groups().get("shipping").lag() == 0);
    shipping.unsubscribe().join();
    IntStream.range(30, 35).forEach(i -> bus.publish("orders", Message.of("" + i)).join());
    Instant tomorrow = Instant.now().plus(Duration.ofDays(1));
    bus.publish("orders", Message.of("later").withDeliverAt(tomorrow)).join();
  }

  @Test
  void truncated_damaged_and_foreign_archives_change_nothing() throws Exception {
    try (Running cluster = cluster("only", 1, 2)) {
      cluster.quorate("put", "prices", "mug", "250", "--execute").text();
      cluster.first().flags().put("dark", "on").join();
      cluster.quorate("backup", file("good")).text();
      cluster.quorate("put", "prices", "mug", "300", "--execute").text();
      byte[] good = Files.readAllBytes(Path.of(file("good")));
      SplittableRandom random = new SplittableRandom(1);
      List<byte[]> bad =
          new ArrayList<>(List.of(new byte[0], Arrays.copyOf(good, good.length + 1)));
      for (int i = 0; i < 8; i++) {
        bad.add(Arrays.copyOf(good, good.length - 1 - i * random.nextInt(good.length / 8)));
        bad.add(good.clone());
        bad.get(bad.size() - 1)[random.nextInt(good.length)] ^= (byte) (1 << i);
      }

      for (byte[] bytes : bad) {
        Files.write(Path.of(file("bad")), bytes);
        assertThat(cluster.quorate("restore", file("bad"), "--execute").text(Main.FAILED))
            .contains("nothing was restored");
      }
      assertThat(
              cluster
                  .quorate("restore", file("good"), "--from-cluster=other", "--execute")
                  .text(Main.FAILED))
          .contains("is from cluster quorate");
      cluster.first().flags().close();
      assertThat(cluster.quorate("restore", file("good"), "--execute").text(Main.FAILED))
          .contains("has not opened eventual/flags");
      assertThat(cluster.quorate("backup", file("good")).text(2)).contains("must be new");

      assertThat(cluster.quorate("get", "prices", "mug").text()).isEqualTo("300");
      cluster.quorate("restore", file("good"), "--only=coordination/coordination", "--execute");
      assertThat(cluster.quorate("get", "prices", "mug").text()).isEqualTo("250");
    }
  }
}
