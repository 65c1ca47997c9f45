package io.quorate.cli;

import static org.assertj.core.api.Assertions.assertThat;

import io.quorate.core.admin.Admin;
import io.quorate.core.admin.Operable;
import io.quorate.core.admin.Report;
import io.quorate.core.codec.Codec;
import io.quorate.core.pubsub.Message;
import io.quorate.core.pubsub.MessageBus;
import io.quorate.core.pubsub.Overflow;
import io.quorate.core.pubsub.Retention;
import io.quorate.core.pubsub.SubscribeOptions;
import io.quorate.core.pubsub.TopicKind;
import io.quorate.core.pubsub.TopicOptions;
import io.quorate.core.pubsub.TopicStatus;
import io.quorate.replication.eventual.MergingStore;
import java.io.IOException;
import java.io.OutputStream;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.function.Function;
import java.util.stream.LongStream;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** Backups that take long, or that meet components which cannot be saved. */
@Tag("slow")
class SecuredBackupTest {
  private static final Retention TEN = Retention.defaults().withMaxMessages(10);
  private static final int ORDERS = 30;

  @TempDir private Path directory;

  private String archive() {
    return directory.resolve("shop.backup").toString();
  }

  private static void register(
      Simulated cluster, Function<OutputStream, CompletableFuture<Long>> backup) {
    Admin.of(cluster.node(1).environment())
        .register(
            "files",
            "large",
            new Operable() {
              @Override
              public CompletableFuture<Report> report() {
                return CompletableFuture.completedFuture(Report.of("backup", true));
              }

              @Override
              public CompletableFuture<Long> backup(OutputStream out, Report arguments) {
                return backup.apply(out);
              }
            });
  }

  /** Workers handle orders during a backup that takes longer than the lease of a transfer. */
  private Output backUpSlowly(Simulated cluster, Retention retention, Overflow overflow) {
    MessageBus bus = cluster.on(1).cluster().topics();
    cluster.await(
        bus.create(
            "orders",
            TopicOptions.of(TopicKind.DURABLE)
                .withPartitions(1)
                .withRetention(retention)
                .withOverflow(overflow)));
    cluster.await(bus.subscribe("orders", SubscribeOptions.group("tills"), order -> {}));
    register(
        cluster,
        out -> {
          CompletableFuture<Long> saved = new CompletableFuture<>();
          for (int i = 0; i < ORDERS; i++) {
            cluster.simulation.at(
                Duration.ofSeconds(i), () -> bus.publish("orders", Message.of("order")));
          }
          cluster.on(1).prices().put("mug", 0L);
          cluster.simulation.at(Duration.ofSeconds(130), () -> saved.complete(0L));
          return saved;
        });
    return cluster.quorate("backup " + archive());
  }

  @ParameterizedTest
  @ValueSource(booleans = {true, false})
  void messages_that_retention_drops_during_a_backup_are_restored(boolean byAge) {
    Retention retention = byAge ? Retention.defaults().withMaxAge(Duration.ofSeconds(20)) : TEN;
    try (Simulated source = new Simulated(1, 3);
        Simulated target = new Simulated(2, 3)) {
      backUpSlowly(source, retention, Overflow.REFUSE).text();
      assertThat(orders(source).partitions().get(0).fromSequence()).isGreaterThan(10);

      target.quorate("restore " + archive() + " --from-cluster quorate --execute").text();
      List<Long> repeated = new ArrayList<>();
      target.await(
          target
              .on(1)
              .cluster()
              .topics()
              .subscribe(
                  "orders",
                  SubscribeOptions.group("tills"),
                  order -> repeated.add(order.sequence())));
      target.run(2);

      assertThat(repeated).isEqualTo(LongStream.range(0, ORDERS).boxed().toList());
      assertThat(orders(target).options().retention()).isEqualTo(retention);
      assertThat(target.quorate("get prices mug").text()).isEqualTo("250");
    }
  }

  private static TopicStatus orders(Simulated cluster) {
    return cluster.await(cluster.on(1).cluster().topics().topics("orders")).get(0);
  }

  @Test
  void a_backup_fails_if_the_restored_topic_would_drop_its_messages() {
    try (Simulated cluster = new Simulated(1, 3)) {
      assertThat(backUpSlowly(cluster, TEN, Overflow.DROP_OLDEST).text(Main.FAILED))
          .contains("outlasted the retention of topic orders");
      assertThat(directory).isEmptyDirectory();
    }
  }

  @Test
  void a_partial_backup_saves_the_healthy_stores_and_names_the_others() {
    List<MergingStore<String, Long>> invoices = new ArrayList<>();
    try (Simulated cluster =
        new Simulated(
            1,
            3,
            node ->
                invoices.add(
                    MergingStore.open(
                        node, "invoices", Codec.STRING, Codec.LONG, 0L, Math::max)))) {
      cluster.await(invoices.get(0).update("first", (old, actor) -> 1L));
      invoices.forEach(store -> cluster.await(store.shutdown()));
      cluster.run(2);
      assertThat(cluster.quorate("backup " + archive()).text(Main.FAILED))
          .contains("merging/invoices", "--partial");

      register(cluster, out -> CompletableFuture.failedFuture(new IOException("disk error")));
      assertThat(cluster.quorate("backup --partial " + archive()).text(Main.NO))
          .contains("lacks merging/invoices", "lacks files/large", "disk error");

      cluster.await(cluster.on(1).prices().put("mug", 0L));
      assertThat(cluster.quorate("restore " + archive() + " --execute").text(Main.FAILED))
          .contains("files/large", "--partial");
      cluster.quorate("restore " + archive() + " --partial --replace --execute").text();
      assertThat(cluster.quorate("get prices mug").text()).isEqualTo("250");
    }
  }
}
