package io.quorate.consensus.sharded;

import static org.assertj.core.api.Assertions.assertThat;

import io.quorate.consensus.raft.Raft;
import io.quorate.consensus.store.ConsistentStore;
import io.quorate.consensus.store.Kept;
import io.quorate.consensus.store.StoreEvent;
import io.quorate.consensus.store.WatchOptions;
import io.quorate.core.Environment;
import io.quorate.core.NodeId;
import io.quorate.core.codec.Codec;
import io.quorate.core.future.UninterruptibleWait;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.SortedMap;
import java.util.TreeMap;
import java.util.concurrent.BlockingQueue;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.LinkedBlockingQueue;
import java.util.concurrent.TimeUnit;
import java.util.stream.IntStream;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;

/** Tests with real threads that user code which blocks delays none of the library's own steps. */
@Tag("campaign")
@Timeout(120)
class BlockedCallbacksTest {
  private final CountDownLatch release = new CountDownLatch(1);
  private Environment environment;
  private ConsistentStore<String, byte[]> settings;
  private ShardedStore<String, String> store;

  @BeforeEach
  void open(@TempDir Path directory) {
    environment = Environment.local(directory, "a").get(0);
    List<NodeId> ids = List.of(environment.self());
    Raft raft = Raft.open(environment);
    settings = ConsistentStore.open(raft, "settings", ids, Codec.STRING, Codec.BYTES);
    store = ShardedStore.open(raft, "data", settings.item("data"), Codec.STRING, Codec.STRING);
    settings.ready().join();
    store.form(ids, new ShardOptions(4, 1, Optional.empty()), Duration.ofMinutes(1)).join();
  }

  @AfterEach
  void close() {
    release.countDown();
    environment.close();
  }

  private void block() {
    UninterruptibleWait.await(
        Long.MAX_VALUE / 2, nanos -> release.await(nanos, TimeUnit.NANOSECONDS));
  }

  @Test
  void reads_writes_and_renewals_continue_while_20_000_callbacks_block() throws Exception {
    Kept lock = settings.keep("lock", new byte[1], Duration.ofSeconds(3)).join();
    CountDownLatch blocked = new CountDownLatch(20_000);
    for (int i = 0; i < 20_000; i++) {
      environment
          .callbackExecutor()
          .execute(() -> {
            blocked.countDown();
            block();
          });
    }
    blocked.await();

    long renewed = settings.get("lock").get().orElseThrow().version();
    int renewals = 0;
    while (renewals < 2) {
      store.put("key", "value").get();
      assertThat(store.get("key").get()).isPresent();
      long version = settings.get("lock").get().orElseThrow().version();
      renewals += version > renewed ? 1 : 0;
      renewed = version;
    }

    assertThat(lock.isKept()).isTrue();
  }

  @Test
  void more_functions_than_threads_may_wait_for_callbacks_of_their_reads() {
    List<CompletableFuture<Boolean>> calls =
        IntStream.range(0, 1_500)
            .mapToObj(i ->
                store.transact(tx ->
                    CompletableFuture.completedFuture(
                        tx.get("key-" + i).thenApply(Optional::isEmpty).join())))
            .toList();

    assertThat(calls).allMatch(CompletableFuture::join);
  }

  @Test
  void a_watcher_that_has_blocked_receives_each_change_once_and_in_order() throws Exception {
    BlockingQueue<StoreEvent<String, String>> events = new LinkedBlockingQueue<>();
    store
        .watch(
            WatchOptions.all(),
            event -> {
              block();
              events.add(event);
            })
        .ready()
        .join();
    // The queue of the watch holds 4 MiB, and the shards remember the rest.
    String padding = "x".repeat(100_000);
    for (int i = 0; i < 100; i++) {
      store.put("key-" + i % 10, i + " " + padding).join();
    }

    release.countDown();

    SortedMap<String, List<Integer>> seen = new TreeMap<>();
    for (int i = 0; i < 100; i++) {
      StoreEvent.Put<String, String> put = (StoreEvent.Put<String, String>) events.take();
      seen.computeIfAbsent(put.key(), key -> new ArrayList<>())
          .add(Integer.valueOf(put.value().split(" ", 2)[0]));
    }
    assertThat(seen.values())
        .hasSize(10)
        .allSatisfy(values -> assertThat(values).hasSize(10).isSorted().doesNotHaveDuplicates());
  }
}
