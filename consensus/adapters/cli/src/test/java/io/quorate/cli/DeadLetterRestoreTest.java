package io.quorate.cli;

import static org.assertj.core.api.Assertions.assertThat;

import io.quorate.core.pubsub.Message;
import io.quorate.core.pubsub.MessageBus;
import io.quorate.core.pubsub.SubscribeOptions;
import io.quorate.core.pubsub.TopicKind;
import io.quorate.core.pubsub.TopicOptions;
import java.io.IOException;
import java.nio.file.Path;
import java.util.function.UnaryOperator;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;

/** Restores letters that were marked out of order. Marking blocks, so the nodes are real. */
@Tag("slow")
@Timeout(120)
class DeadLetterRestoreTest {
  private static final String LETTERS = "quorate-failed.orders";

  @TempDir private static Path directory;

  private static String archive() {
    return directory.resolve("shop.backup").toString();
  }

  private static Running start(String name) throws IOException {
    Running cluster = new Running(directory.resolve(name), 1, 2).start(UnaryOperator.identity());
    cluster.first().cluster().topics().ready().join();
    return cluster;
  }

  private static void makeLetters(Running cluster, String... texts) throws InterruptedException {
    MessageBus bus = cluster.first().cluster().topics();
    bus.create("orders", TopicOptions.of(TopicKind.DURABLE).withPartitions(1)).join();
    for (String text : texts) {
      bus.publish("orders", Message.of(text)).join();
    }
    var billing =
        bus.subscribe("orders", SubscribeOptions.group("billing"), order -> order.reject("closed"))
            .join();
    Running.await(() -> cluster.quorate("topics").text().contains("billing (lag 0,"));
    billing.unsubscribe().join();
  }

  @BeforeAll
  static void backUp() throws Exception {
    try (Running source = start("source")) {
      makeLetters(source, "undecided", "fraud", "repaired");
      source.quorate("discard", LETTERS, "--id", "1", "--execute").text();
      source.quorate("resend", LETTERS, "--id", "2", "--execute").text();
      source.quorate("backup", archive()).text();
    }
  }

  private static void restore(Running target) {
    String only = "--only=topic/" + LETTERS;
    target
        .quorate("restore", archive(), only, "--from-cluster=quorate", "--merge", "--execute")
        .text();
  }

  @Test
  void letters_that_were_discarded_or_resent_by_their_ids_stay_done() throws Exception {
    try (Running target = start("empty")) {
      restore(target);
      restore(target);

      assertThat(target.quorate("peek", LETTERS).text())
          .contains("undecided")
          .doesNotContain("fraud", "repaired");
    }
  }

  @Test
  void a_restore_marks_no_other_letter_that_has_the_id_of_a_discarded_one() throws Exception {
    try (Running target = start("used")) {
      makeLetters(target, "pen", "mug");

      restore(target);

      assertThat(target.quorate("peek", LETTERS).text()).contains("pen", "mug", "undecided");
    }
  }
}
