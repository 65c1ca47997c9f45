package io.quorate.cli;

import static org.assertj.core.api.Assertions.assertThat;

import io.quorate.consensus.cluster.Cluster;
import io.quorate.core.Environment;
import io.quorate.core.admin.Admin;
import io.quorate.core.admin.Report;
import io.quorate.core.pubsub.DeadLetterReason;
import io.quorate.core.pubsub.Message;
import io.quorate.core.pubsub.MessageBus;
import io.quorate.core.pubsub.Redelivery;
import io.quorate.core.pubsub.SubscribeOptions;
import io.quorate.core.pubsub.TopicKind;
import io.quorate.core.pubsub.TopicOptions;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Collections;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.function.Supplier;
import java.util.function.UnaryOperator;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;

/** Tests the commands for topics and for stopped nodes, which need real threads and files. */
@Timeout(300)
@Tag("slow")
class ThreadsAndFilesTest {
  @TempDir private Path directory;

  @Test
  void a_live_group_is_rewound_and_dead_letters_are_sent_again_once() throws Exception {
    try (Running cluster = new Running(directory, 1, 2).start(UnaryOperator.identity())) {
      MessageBus bus = cluster.first().cluster().topics();
      Redelivery once = Redelivery.defaults().withMaxDeliveries(1).withDeadLetterTopic("failed");
      TopicOptions options = TopicOptions.of(TopicKind.DURABLE).withPartitions(1);
      bus.create("orders", options.withRedelivery(once)).join();
      AtomicBoolean broken = new AtomicBoolean();
      List<Message> handled = new CopyOnWriteArrayList<>();
      bus.subscribe(
              "orders",
              SubscribeOptions.group("shipping"),
              order -> {
                if (broken.get()) {
                  throw new IllegalStateException("no stamps");
                }
                handled.add(order.message());
              })
          .join();
      Message first = Message.of("first");
      Message second = Message.of("second").withKey("ada").withHeader("trace", "7");
      bus.publish("orders", first).join();
      Running.await(() -> cluster.quorate("topics").text().contains("lag 0, 1 subscriber"));

      assertThat(cluster.quorate("rewind", "orders", "shipping", "1h", "--execute").text())
          .contains("receives 1 message again, and skips 0");
      Running.await(() -> handled.size() == 2);

      broken.set(true);
      bus.publish("orders", second).join();
      Running.await(() -> cluster.quorate("peek", "failed").text().contains("no stamps"));
      broken.set(false);
      assertThat(cluster.quorate("resend", "failed", "--execute").text())
          .contains("Done: 1 letter to orders");
      Running.await(() -> handled.size() == 3);
      assertThat(handled).containsExactly(first, first, second);
      assertThat(cluster.quorate("resend", "failed", "--execute").text()).contains("has no dead");

      for (int i = 0; i < 50; i++) {
        bus.publish("failed", letterOf("orders", first)).join();
      }
      resendTwiceAtOnce(cluster.first().cluster());
      bus.publish("orders", second).join();
      Running.await(() -> Collections.frequency(handled, second) == 2);
      assertThat(handled).hasSize(3 + 50 + 1);
      assertThat(cluster.quorate("rewind", "orders", "shipping", "2999-01-01T00:00Z").text(2))
          .contains("TIME must not be in the future");

      bus.publish("failed", letterOf("orders", first)).join();
      bus.publish("failed", letterOf("gone", first)).join();
      assertThat(cluster.quorate("resend", "failed", "--execute").text(Main.UNKNOWN))
          .contains("there is no topic gone");
      assertThat(cluster.quorate("resend", "failed").text()).contains("Publish 1 letter to gone");
      assertThat(cluster.quorate("rewind", "orders", "other", "1h").text(Main.FAILED))
          .contains("there is no group \"other\"; the topic has [shipping]");
    }
  }

  private static Message letterOf(String topic, Message message) {
    return new DeadLetterReason(topic, 0, 0, "shipping", 1, "").onto(message);
  }

  @Test
  void doctor_names_dead_letters_until_they_are_discarded_or_resent() throws Exception {
    try (Running cluster = new Running(directory, 1, 2).start(UnaryOperator.identity())) {
      MessageBus bus = cluster.first().cluster().topics();
      bus.create("orders", TopicOptions.of(TopicKind.DURABLE).withPartitions(1)).join();
      bus.create("clicks", TopicOptions.of(TopicKind.DURABLE)).join();
      bus.publish("clicks", Message.of("click")).join();
      AtomicBoolean broken = new AtomicBoolean(true);
      List<String> billed = new CopyOnWriteArrayList<>();
      bus.subscribe(
              "orders",
              SubscribeOptions.group("billing"),
              order -> {
                if (broken.get()) {
                  order.reject("no price");
                } else {
                  billed.add(order.message().text());
                }
              })
          .join();
      bus.publish("orders", Message.of("junk")).join();
      bus.publish("orders", Message.of("mug")).join();
      String letters = "quorate-failed.orders";
      Running.await(() -> cluster.quorate("topics").text().contains("quorate-resent (lag 2,"));

      assertThat(cluster.quorate("doctor").text(Main.NO))
          .contains("Topic quorate-failed.orders holds 2 dead letters.")
          .contains("Topic clicks has no subscriber");
      assertThat(cluster.quorate("discard", "orders", "--execute").text(Main.FAILED))
          .contains("orders is not a dead-letter topic");
      assertThat(cluster.quorate("discard", letters, "--limit", "1", "--execute").text())
          .contains("Done: 1 letter.");
      broken.set(false);
      assertThat(cluster.quorate("resend", letters, "--execute").text())
          .contains("Only the groups that failed");

      Running.await(() -> !billed.isEmpty());
      assertThat(billed).containsExactly("mug");
      assertThat(cluster.quorate("doctor").text()).doesNotContain("dead letter");
    }
  }

  @Test
  void peek_and_plans_show_the_waiting_letters_which_can_be_selected() throws Exception {
    try (Running cluster = new Running(directory, 1, 2).start(UnaryOperator.identity())) {
      MessageBus bus = cluster.first().cluster().topics();
      bus.create("orders", TopicOptions.of(TopicKind.DURABLE).withPartitions(1)).join();
      AtomicBoolean broken = new AtomicBoolean(true);
      List<String> handled = new CopyOnWriteArrayList<>();
      for (String text : List.of("pen", "junk", "mug")) {
        bus.publish("orders", Message.of(text)).join();
      }
      String letters = "quorate-failed.orders";
      for (String group : List.of("billing", "mail")) {
        bus.subscribe(
                "orders",
                SubscribeOptions.group(group),
                order -> {
                  if (broken.get()) {
                    order.reject("no price");
                  } else {
                    handled.add(group + " " + order.message().text());
                  }
                })
            .join();
        Running.await(() -> cluster.quorate("topics").text().contains(group + " (lag 0,"));
      }

      assertThat(cluster.quorate("discard", letters, "--id", "1,4", "--execute").text())
          .containsPattern("1 +20\\S+Z +billing +no price")
          .contains("Done: 2 letters.");
      assertThat(cluster.quorate("peek", letters).text())
          .containsSubsequence("billing", "pen", "billing", "mug", "mail", "pen", "mail", "mug")
          .doesNotContain("junk");
      assertThat(cluster.quorate("peek", letters, "--from", "0").text()).contains("junk");
      assertThat(cluster.quorate("resend", letters, "--id", "1").text(Main.FAILED))
          .contains("no waiting letters with ids [1]");
      broken.set(false);
      cluster.quorate("resend", letters, "--group", "mail", "--execute").text();

      Running.await(() -> handled.size() == 2);
      assertThat(handled).containsExactly("mail pen", "mail mug");
      assertThat(cluster.quorate("peek", letters).text())
          .contains("billing")
          .doesNotContain("mail");
      assertThat(cluster.quorate("doctor").text(Main.NO)).contains("holds 2 dead letters");
    }
  }

  private static void resendTwiceAtOnce(Cluster cluster) {
    Environment node = cluster.environment();
    Report request =
        Admin.of(node).report().join().reports("components").stream()
            .filter(part -> part.text("kind").equals("topics"))
            .map(part -> Report.of("kind", "topics").with("name", part.text("name")))
            .findFirst()
            .orElseThrow()
            .with("topic", "failed")
            .with("execute", true);
    Supplier<CompletableFuture<Report>> resend =
        () -> Admin.of(node).ask(node.self(), "resend", request, ClusterSession.TIMEOUT);
    for (CompletableFuture<Report> run : List.of(resend.get(), resend.get())) {
      Throwable failure = run.handle((done, why) -> why).join();
      if (failure != null) {
        assertThat(failure).hasMessageContaining("are still being sent");
      }
    }
  }

  @Test
  void a_stopped_node_is_inspected_and_recovered_with_all_its_shards() throws Exception {
    try (Running cluster = new Running(directory, 3, 4).start(UnaryOperator.identity())) {
      String survivor = cluster.directoryOf(1).toString();
      for (int i = 0; i < 20; i++) {
        cluster.first().accounts().put("a" + i, 1L).join();
      }
      assertThat(cluster.quorate("verify").text()).contains("equal on n1, n2, n3");
      assertThat(cluster.quorate("recover", survivor, "--execute").text(Main.FAILED))
          .containsPattern("in use|locked");
      cluster.stop();
      Files.move(cluster.directoryOf(2), directory.resolve("lost2"));
      Files.move(cluster.directoryOf(3), directory.resolve("lost3"));

      assertThat(cluster.quorate("recover", survivor).text())
          .contains("accounts.3", "those that only n2, n3 stored", "Nothing was changed");
      assertThat(cluster.quorate("inspect", survivor).text()).doesNotContain("recovers");
      cluster.quorate("recover", survivor, "--execute").text();
      cluster.start(UnaryOperator.identity());

      assertThat(cluster.nodes.get(2).accounts().forEach(item -> {}).join()).isEqualTo(20);
      assertThat(cluster.directoryOf(1).resolve("raft-recovery")).isEmptyDirectory();
      assertThat(cluster.quorate("inspect", directory.toString()).text(2))
          .contains("must be the data directory of a node");
    }
  }

  @Test
  void inspect_names_a_damaged_snapshot() throws Exception {
    try (Running cluster = new Running(directory, 1, 2).start(UnaryOperator.identity())) {
      cluster.first().cluster().coordination().node().snapshot().join();
      cluster.stop();
      Path group = cluster.directoryOf(1).resolve("raft/coordination");
      try (var files = Files.list(group)) {
        Path snapshot = files.filter(file -> file.toFile().length() > 0).findFirst().orElseThrow();
        byte[] bytes = Files.readAllBytes(snapshot);
        bytes[bytes.length / 2] ^= 1;
        Files.write(snapshot, bytes);
      }

      String node = cluster.directoryOf(1).toString();
      assertThat(cluster.quorate("inspect", node).text(Main.NO)).contains("coordination - - DAMAG");
      cluster.quorate("recover", node, "--execute").text(Main.FAILED);
    }
  }
}
