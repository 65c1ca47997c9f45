package io.quorate.examples.firstprograms;

import static io.quorate.core.Blocking.await;

import io.quorate.consensus.cluster.Cluster;
import io.quorate.core.pubsub.*;
import java.nio.file.Files;
import java.time.*;
import java.util.*;
import java.util.concurrent.*;

/** One reminder is due while many wait for tomorrow. Argument: thousands of waiting reminders. */
final class Reminders {
  public static void main(String... args) throws Exception {
    Cluster node = Cluster.local(Files.createTempDirectory("nodes"), 1, "a").get(0);
    await(node.ready());
    MessageBus bus = node.topics();
    await(bus.create("reminders", TopicOptions.of(TopicKind.DURABLE)));
    BlockingQueue<String> due = new LinkedBlockingQueue<>();
    Subscriber mailer = reminder -> due.add(reminder.message().text());
    await(bus.subscribe("reminders", SubscribeOptions.group("mailers"), mailer));
    Instant tomorrow = Instant.now().plus(Duration.ofDays(1));
    for (int i = 0; i < Integer.parseInt(args[0]); i++) {
      Message later = Message.of("x".repeat(200)).withDeliverAt(tomorrow.plusSeconds(i));
      CompletableFuture<?>[] stored = new CompletableFuture<?>[1_000];
      Arrays.setAll(stored, each -> bus.publish("reminders", later));
      await(CompletableFuture.allOf(stored));
    }
    Instant soon = Instant.ofEpochMilli(System.currentTimeMillis() + 500);
    await(bus.publish("reminders", Message.of("call Ada").withDeliverAt(soon)));
    System.out.println(due.take() + (Instant.now().isBefore(soon) ? ", early" : ", not early"));
    node.close();
  }
}
