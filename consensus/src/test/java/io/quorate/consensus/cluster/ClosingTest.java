package io.quorate.consensus.cluster;

import static org.assertj.core.api.Assertions.assertThat;

import io.quorate.consensus.election.DistributedLock;
import io.quorate.consensus.sharded.ShardOptions;
import io.quorate.consensus.sharded.ShardedStore;
import io.quorate.core.admin.Admin;
import io.quorate.core.codec.Codec;
import io.quorate.core.pubsub.Message;
import io.quorate.core.pubsub.SubscribeOptions;
import io.quorate.core.pubsub.TopicKind;
import io.quorate.core.pubsub.TopicOptions;
import java.nio.file.Path;
import java.time.Duration;
import java.time.LocalTime;
import java.time.ZoneOffset;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.function.Consumer;
import java.util.stream.LongStream;
import java.util.stream.Stream;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** Closes a node on real threads, while the application is at work. */
@Tag("slow")
class ClosingTest {
  @TempDir private Path directory;

  private Cluster open() {
    return Cluster.open(ClusterOptions.of("a", "a=127.0.0.1:0").withDirectory(directory));
  }

  private static ShardedStore<String, Long> done(Cluster cluster) {
    return cluster.sharded(
        "done", Codec.STRING, Codec.LONG, new ShardOptions(2, 1, Optional.empty()));
  }

  @ParameterizedTest
  @ValueSource(booleans = {true, false})
  void hooks_jobs_and_deliveries_finish_before_stores_and_locks(boolean byEnvironment)
      throws InterruptedException {
    Cluster cluster = open();
    CompletableFuture<Void> closing = new CompletableFuture<>();
    CompletableFuture<ShardedStore<String, Long>> opened = new CompletableFuture<>();
    CompletableFuture<DistributedLock.Held> lock = new CompletableFuture<>();
    AtomicInteger readyPage = new AtomicInteger();
    // The hook is older than the store and the lock that it uses.
    cluster
        .environment()
        .onClose(() -> {
          readyPage.set(Admin.of(cluster.environment()).page("/ready").join().status());
          closing.complete(null);
          return opened.join().put("hook", lock.join().isHeld() ? 1L : 0L);
        });
    ShardedStore<String, Long> store = done(cluster);
    opened.complete(store);
    cluster.ready().join();
    lock.complete(
        cluster.coordination().lock("import").acquire(Duration.ofMinutes(1)).join().orElseThrow());
    CountDownLatch begun = new CountDownLatch(2);
    Consumer<String> work =
        key -> {
          begun.countDown();
          closing.join();
          LongStream.rangeClosed(1, 200).forEach(step -> store.put(key, step).join());
        };
    LocalTime soon = LocalTime.now(ZoneOffset.UTC).plusSeconds(1);
    cluster.coordination().daily("billing", soon, ZoneOffset.UTC, run -> work.accept("job"));
    cluster.topics().create("orders", TopicOptions.of(TopicKind.DURABLE)).join();
    cluster
        .topics()
        .subscribe("orders", SubscribeOptions.defaults(), message -> work.accept("delivery"))
        .join();
    cluster.topics().publish("orders", Message.of("one")).join();
    begun.await();

    if (byEnvironment) {
      cluster.environment().close();
    } else {
      cluster.close();
    }

    assertThat(readyPage).hasValue(503);
    cluster.ended().join();
    try (Cluster again = open()) {
      ShardedStore<String, Long> stored = done(again);
      again.ready().join();
      assertThat(Stream.of("hook", "job", "delivery"))
          .map(key -> stored.get(key).join().orElseThrow().value())
          .containsExactly(1L, 200L, 200L);
    }
  }
}
