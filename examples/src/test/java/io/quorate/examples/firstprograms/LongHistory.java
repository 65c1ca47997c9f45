package io.quorate.examples.firstprograms;

import static io.quorate.core.Blocking.await;

import io.quorate.consensus.raft.Raft;
import io.quorate.consensus.topic.*;
import io.quorate.core.Environment;
import io.quorate.core.pubsub.*;
import java.nio.file.Files;
import java.util.*;
import java.util.concurrent.*;

/** Keeps more events than the heap holds, and replays them. Argument: thousands of events. */
final class LongHistory {
  public static void main(String... args) throws Exception {
    int thousands = Integer.parseInt(args[0]);
    Environment node = Environment.local(Files.createTempDirectory("nodes"), "a").get(0);
    MessageBus bus = ReplicatedTopics.open(Raft.open(node), "events", Set.of(node.self()));
    Retention week = Retention.defaults().withMaxMessages(Integer.MAX_VALUE).withMaxBytes(1L << 40);
    await(bus.create("clicks", TopicOptions.of(TopicKind.DURABLE).withRetention(week)));
    for (int i = 0; i < thousands; i++) {
      CompletableFuture<?>[] stored = new CompletableFuture<?>[1_000];
      Arrays.setAll(stored, each -> bus.publish("clicks", Message.of(new byte[200])));
      await(CompletableFuture.allOf(stored));
    }
    CountDownLatch missing = new CountDownLatch(thousands * 1_000);
    SubscribeOptions all = SubscribeOptions.defaults().withStart(StartPosition.EARLIEST);
    await(bus.subscribe("clicks", all, click -> missing.countDown()));
    while (!missing.await(10, TimeUnit.MILLISECONDS)) {
      await(bus.publish("clicks", Message.of("live")));
    }
    System.out.println(thousands * 1_000 + " events replayed");
    node.close();
  }
}
