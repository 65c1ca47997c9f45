package io.quorate.cli;

import static org.assertj.core.api.Assertions.assertThat;

import io.quorate.consensus.coordination.Coordination;
import io.quorate.consensus.election.DistributedLock.Held;
import io.quorate.core.AgreedValue;
import io.quorate.core.admin.Admin;
import io.quorate.core.admin.Operable;
import io.quorate.core.admin.Report;
import io.quorate.core.codec.Codec;
import io.quorate.core.pubsub.Message;
import io.quorate.core.pubsub.MessageBus;
import io.quorate.core.pubsub.Overflow;
import io.quorate.core.pubsub.Retention;
import io.quorate.core.pubsub.StartPosition;
import io.quorate.core.pubsub.SubscribeOptions;
import io.quorate.core.pubsub.TopicKind;
import io.quorate.core.pubsub.TopicOptions;
import java.io.ByteArrayInputStream;
import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.io.InputStream;
import java.io.OutputStream;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.Base64;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.stream.IntStream;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Backs up and restores simulated clusters. */
@Tag("slow")
class RestoreTest {
  private static final TopicOptions ONE_PARTITION =
      TopicOptions.of(TopicKind.DURABLE).withPartitions(1);

  /** Written by release 4aa5a810. The group tills has settled the first of two orders. */
  private static final String RELEASED_ARCHIVE =
      """
      UVJBMQAAABJQQzWrAAAHcXVvcmF0ZQAAAaK7kmhYAAAAHE+lP7sBARljb29yZGluYXRpb24vY29vcmRpbmF0aW9uAAAA
      MQArCEoCAlFSUzEAAAAbdXEv1xBzdG9yZS9wcmljZXMvY3VwCAAAAAAAAAAHAAAAAABIZ0vHAAAAA/W+CL0DAwEAAAAS
      dcf3GQQBD3F1b3J1bS9wcm9maWxlcwAAACMXD3XEBQJRQksxAAAAC2uI4OABA2FkYQAEMTgxNQAAAALNa51qAgEAAAAD
      ziE+2QYDAQAAABNRUqmyBwEQc2hhcmRlZC9hY2NvdW50cwAAAAM0Y258CAIBAAAAJEufQm8JAlFSUzEAAAAOLQRv1QNh
      ZGEIAAAAAAAAAGQAAAAAAEhnS8cAAAADaK6kBgoDAQAAABi9bFitCwEVdG9waWNzL3F1b3JhdGUtdG9waWNzAAAAl346
      6PUMAlFSVDEAAAAmn0WJ5AEBBm9yZGVycwEBkE6AgIAIgIiyoAIAAQWw6gGAIACAgECACIACAAAAEi8xaLUBFQZvcmRl
      cnMAAQV0aWxscwAAAAAbrthPwAEVBm9yZGVycwABBXRpbGxzAQAAAAVmaXJzdAAAABYBoDHQARUGb3JkZXJzAAABAAAA
      BnNlY29uZAAAAABIZ0vHAAAAAw8OM5sNAwIAAAACKwQrEg4E
      """;

  @TempDir private Path directory;

  private String archive() {
    return directory.resolve("shop.backup").toString();
  }

  private static MessageBus topic(
      Simulated cluster, String name, TopicOptions options, int messages) {
    MessageBus bus = cluster.on(1).cluster().topics();
    cluster.await(bus.create(name, options));
    IntStream.range(0, messages)
        .forEach(i -> cluster.await(bus.publish(name, Message.of("m" + i))));
    return bus;
  }

  private static List<String> subscribe(Simulated cluster, String topic, SubscribeOptions options) {
    List<String> received = new ArrayList<>();
    cluster.await(
        cluster
            .on(1)
            .cluster()
            .topics()
            .subscribe(
                topic, options, it -> received.add(it.sequence() + ":" + it.message().text())));
    return received;
  }

  private Output restore(Simulated target, String options) {
    return target.quorate("restore " + archive() + " --from-cluster=quorate --execute" + options);
  }

  @Test
  void orders_that_are_handled_during_a_backup_are_delivered_again() {
    try (Simulated source = new Simulated(1, 3);
        Simulated target = new Simulated(2, 3)) {
      MessageBus bus = topic(source, "orders", ONE_PARTITION, 1);
      List<String> handled =
          subscribe(
              source, "orders", SubscribeOptions.group("tills").withStart(StartPosition.EARLIEST));
      source.run(1);
      // This component is saved after the strong stores, and takes until another order is handled.
      Admin.of(source.on(1).cluster().environment())
          .register(
              "large",
              "large",
              new Operable() {
                @Override
                public CompletableFuture<Report> report() {
                  return CompletableFuture.completedFuture(Report.of("backup", true));
                }

                @Override
                public CompletableFuture<Long> backup(OutputStream out, Report arguments) {
                  CompletableFuture<Long> saved = new CompletableFuture<>();
                  bus.publish("orders", Message.of("late"));
                  source.simulation.at(Duration.ofSeconds(2), () -> saved.complete(0L));
                  return saved;
                }
              });
      source.quorate("backup " + archive()).text();
      assertThat(handled).containsExactly("0:m0", "1:late");

      restore(target, "").text();
      List<String> repeated = subscribe(target, "orders", SubscribeOptions.group("tills"));
      target.run(2);
      assertThat(repeated).containsExactly("1:late");
    }
  }

  @Test
  void messages_keep_their_sequences_even_if_a_member_is_silent_and_the_restore_is_repeated() {
    TopicOptions lastTwo =
        ONE_PARTITION
            .withOverflow(Overflow.DROP_OLDEST)
            .withRetention(Retention.defaults().withMaxMessages(2));
    try (Simulated source = new Simulated(1, 3);
        Simulated target = new Simulated(2, 3)) {
      topic(source, "events", lastTwo, 9);
      topic(
          source,
          "expired",
          ONE_PARTITION.withRetention(Retention.defaults().withMaxAge(Duration.ofSeconds(1))),
          4);
      source.run(5);
      source.quorate("backup " + archive()).text();

      MessageBus bus = topic(target, "events", lastTwo, 0);
      List<String> live =
          subscribe(target, "events", SubscribeOptions.defaults().withStart(StartPosition.LATEST));
      target.node(3).crash();
      target.run(5);
      restore(target, "").text();
      restore(target, "").text();
      List<String> all =
          subscribe(
              target, "events", SubscribeOptions.defaults().withStart(StartPosition.EARLIEST));
      target.run(1);
      target.await(bus.publish("events", Message.of("new")));
      target.run(1);
      assertThat(all).containsExactly("7:m7", "8:m8", "9:new");
      assertThat(live).containsExactly("9:new");
      assertThat(target.await(bus.publish("expired", Message.of("new"))).sequence()).isEqualTo(4);
    }
  }

  @Test
  void one_store_or_one_topic_is_restored_alone() {
    try (Simulated cluster = new Simulated(1, 3)) {
      var stock = cluster.on(1).cluster().store("prices2", Codec.STRING, Codec.LONG);
      cluster.await(stock.put("mug", 1L));
      MessageBus bus = topic(cluster, "orders", ONE_PARTITION, 1);
      topic(cluster, "other", ONE_PARTITION, 1);
      List<String> handled =
          subscribe(
              cluster, "orders", SubscribeOptions.group("tills").withStart(StartPosition.EARLIEST));
      cluster.run(1);
      cluster.quorate("backup " + archive()).text();
      cluster.await(cluster.on(1).prices().put("mug", 0L));
      cluster.await(stock.put("mug", 2L));
      cluster.await(bus.publish("orders", Message.of("later")));
      cluster.await(bus.delete("other"));

      cluster.quorate("restore " + archive() + " --only prices --execute").text();
      assertThat(cluster.quorate("get prices mug").text()).isEqualTo("250");
      assertThat(cluster.quorate("get prices2 mug").text()).isEqualTo("2");
      assertThat(handled).containsExactly("0:m0", "1:later");

      cluster.quorate("restore " + archive() + " --only topic/orders --execute").text();
      cluster.run(1);
      assertThat(handled).containsExactly("0:m0", "1:later", "1:later");
      assertThat(cluster.quorate("topics").text()).doesNotContain("other");
      assertThat(cluster.quorate("restore " + archive() + " --only price").text(2))
          .contains("view/prices");
      assertThat(
              cluster
                  .quorate("restore " + archive() + " --only topic/order --execute")
                  .text(Main.UNKNOWN))
          .contains("the archive lacks the topics [order]");
    }
  }

  @Test
  void the_archive_of_another_cluster_needs_a_flag_unless_the_target_is_empty() {
    try (Simulated source = new Simulated(1, 3);
        Simulated target = new Simulated(2, 3)) {
      Admin.of(source.on(1).cluster().environment())
          .register("cache", "images", () -> CompletableFuture.completedFuture(Report.EMPTY));
      String omitted = "Not saved, for lack of a backup function: cache/images.";
      assertThat(source.quorate("backup " + archive()).text()).contains(omitted);
      String identity =
          source.await(Admin.of(source.on(1).cluster().environment()).report()).text("cluster");
      assertThat(source.quorate("restore " + archive()).text())
          .contains(
              omitted, "the backup of cluster quorate (" + identity + ") of 2027-01-15T08:00");

      assertThat(target.quorate("restore " + archive() + " --execute").text(Main.FAILED))
          .contains("coordination/coordination has data", "--from-cluster quorate");
      target.quorate("restore " + archive() + " --from-cluster " + identity).text();
      target.await(target.on(1).prices().delete("mug"));
      target.quorate("restore " + archive() + " --execute").text();
      assertThat(target.quorate("get prices mug").text()).isEqualTo("250");
    }
  }

  @Test
  void an_archive_passes_through_a_pipe() {
    try (Simulated cluster = new Simulated(1, 3)) {
      ByteArrayOutputStream pipe = new ByteArrayOutputStream();
      Output saved = cluster.quorate("backup -", InputStream.nullInputStream(), pipe);
      assertThat(saved.text()).contains("Saved");
      assertThat(saved.out()).isEmpty();
      cluster.await(cluster.on(1).prices().put("mug", 0L));

      InputStream cut = new ByteArrayInputStream(pipe.toByteArray(), 0, pipe.size() - 1);
      assertThat(cluster.quorate("restore - --execute", cut, pipe).text(Main.FAILED))
          .contains("nothing was restored");
      assertThat(cluster.quorate("get prices mug").text()).isEqualTo("0");
      cluster
          .quorate("restore - --execute", new ByteArrayInputStream(pipe.toByteArray()), pipe)
          .text();
      assertThat(cluster.quorate("get prices mug").text()).isEqualTo("250");
    }
  }

  @Test
  void an_archive_of_the_last_release_is_restored_whole() throws IOException {
    Files.write(Path.of(archive()), Base64.getMimeDecoder().decode(RELEASED_ARCHIVE));
    try (Simulated cluster = new Simulated(1, 3)) {
      cluster.quorate("restore " + archive() + " --execute").text();
      assertThat(cluster.quorate("get prices cup").text()).isEqualTo("7");
      assertThat(cluster.quorate("get accounts ada").text()).isEqualTo("100");
      assertThat(cluster.quorate("get profiles ada").text()).isEqualTo("1815");
      List<String> all =
          subscribe(
              cluster, "orders", SubscribeOptions.defaults().withStart(StartPosition.EARLIEST));
      List<String> tills = subscribe(cluster, "orders", SubscribeOptions.group("tills"));
      cluster.run(1);
      assertThat(all).containsExactly("0:first", "1:second");
      assertThat(tills).containsExactly("1:second");
    }
  }

  @Test
  void restoring_all_keys_in_code_leaves_agreed_values_alone() {
    try (Simulated cluster = new Simulated(1, 3)) {
      Coordination shared = cluster.on(1).cluster().coordination();
      AgreedValue<byte[]> placement = shared.item("layout");
      cluster.await(placement.compareAndSet(0, new byte[] {1}));
      ByteArrayOutputStream backup = new ByteArrayOutputStream();
      cluster.await(shared.all().backup(backup));
      cluster.await(
          placement.compareAndSet(
              cluster.await(placement.read()).orElseThrow().version(), new byte[] {2}));
      cluster.await(cluster.on(1).prices().put("mug", 0L));

      cluster.await(shared.all().restore(new ByteArrayInputStream(backup.toByteArray())));
      assertThat(cluster.await(placement.read()).orElseThrow().value()).containsExactly(2);
      assertThat(cluster.quorate("get prices mug").text()).isEqualTo("250");
    }
  }

  @Test
  void restoring_all_keys_in_code_takes_no_lock_from_its_holder() {
    try (Simulated cluster = new Simulated(1, 3)) {
      Coordination shared = cluster.on(1).cluster().coordination();
      Held former = cluster.await(shared.lock("report").tryAcquire()).orElseThrow();
      ByteArrayOutputStream backup = new ByteArrayOutputStream();
      cluster.await(shared.all().backup(backup));
      former.close();
      cluster.run(1);
      Held present =
          cluster
              .await(cluster.on(2).cluster().coordination().lock("report").tryAcquire())
              .orElseThrow();

      cluster.await(shared.all().restore(new ByteArrayInputStream(backup.toByteArray())));
      cluster.run(30);

      assertThat(present.isHeld()).isTrue();
    }
  }

  @Test
  void the_messages_of_another_cluster_are_newer_data() {
    try (Simulated source = new Simulated(1, 3);
        Simulated target = new Simulated(2, 3)) {
      topic(source, "orders", ONE_PARTITION, 1);
      source.quorate("backup " + archive()).text();
      MessageBus bus = topic(target, "orders", ONE_PARTITION, 0);
      target.await(bus.publish("orders", Message.of("under the sequence of an archived one")));
      assertThat(restore(target, "").text(Main.FAILED)).contains("--replace", "--merge");

      target.await(bus.delete("orders"));
      topic(target, "orders", ONE_PARTITION, 2);
      target.await(target.on(1).prices().put("mug", 0L));
      assertThat(restore(target, "").text(Main.FAILED)).contains("keep newer data in topics");
      assertThat(target.quorate("get prices mug").text()).isEqualTo("0");
    }
  }

  @Test
  void a_missing_key_is_a_deletion_in_a_cluster_that_was_restored_or_forked() {
    try (Simulated source = new Simulated(1, 3);
        Simulated target = new Simulated(2, 3)) {
      source.await(source.on(1).prices().delete("mug"));
      source.await(source.on(1).prices().put("pending", 1L));
      source.quorate("backup " + archive()).text();
      target.await(target.on(1).prices().put("started", 1L));
      restore(target, "").text();
      IntStream.rangeClosed(1, 3).forEach(node -> source.node(node).stop());
      source.run(5);
      source.quorate("fork n1 n2 n3 --execute").text();
      IntStream.rangeClosed(1, 3).forEach(node -> source.node(node).restart());
      source.run(20);

      for (Simulated heir : List.of(target, source)) {
        heir.await(heir.on(1).prices().delete("pending"));
        heir.await(heir.on(1).prices().put("paid", 1L));
        assertThat(restore(heir, "").text(Main.FAILED)).contains("mix two states");
      }
    }
  }

  @Test
  void a_total_that_is_equal_by_chance_does_not_hide_a_mix() {
    try (Simulated source = new Simulated(1, 3);
        Simulated target = new Simulated(2, 3)) {
      source.await(source.on(1).prices().transaction().put("total", 1L).put("ada", 1L).commit());
      target.await(target.on(1).prices().transaction().put("total", 1L).put("bob", 1L).commit());
      source.quorate("backup " + archive()).text();

      assertThat(restore(target, "").text(Main.FAILED)).contains("mix two states");
    }
  }

  @Test
  void repeated_restores_keep_the_number_of_equal_delayed_messages() {
    try (Simulated cluster = new Simulated(1, 3)) {
      MessageBus bus = topic(cluster, "reminders", ONE_PARTITION, 0);
      Instant tomorrow =
          Instant.ofEpochMilli(cluster.node(1).environment().clock().wallMillis())
              .plus(Duration.ofDays(1));
      for (int i = 0; i < 7; i++) {
        cluster.await(
            bus.publish("reminders", Message.of("x".repeat(100_000)).withDeliverAt(tomorrow)));
      }
      cluster.quorate("backup " + archive()).text();

      restore(cluster, " --replace").text();
      restore(cluster, " --merge").text();

      assertThat(cluster.quorate("backup " + archive() + ".again").text())
          .containsPattern("topics/\\S+ +7 ");
    }
  }

  @Test
  void a_delayed_message_is_newer_data_unless_the_archive_has_it() {
    try (Simulated cluster = new Simulated(1, 3)) {
      MessageBus bus = topic(cluster, "reminders", ONE_PARTITION, 0);
      Instant tomorrow =
          Instant.ofEpochMilli(cluster.node(1).environment().clock().wallMillis())
              .plus(Duration.ofDays(1));
      cluster.await(bus.publish("reminders", Message.of("saved").withDeliverAt(tomorrow)));
      cluster.quorate("backup " + archive()).text();
      cluster.await(cluster.on(1).prices().put("mug", 0L));
      cluster.quorate("restore " + archive()).text();

      cluster.await(bus.publish("reminders", Message.of("newer").withDeliverAt(tomorrow)));

      assertThat(restore(cluster, "").text(Main.FAILED)).contains("keep newer data in topics");
    }
  }
}
