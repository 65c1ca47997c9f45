package io.quorate.consensus.store;

import static org.assertj.core.api.Assertions.assertThat;

import io.quorate.consensus.raft.Raft;
import io.quorate.consensus.raft.RaftOptions;
import io.quorate.consensus.store.access.StoreAccess;
import io.quorate.consensus.store.lease.KeptValues;
import io.quorate.consensus.store.state.StoreRecord;
import io.quorate.core.AgreedValue;
import io.quorate.core.Environment;
import io.quorate.core.EnvironmentOptions;
import io.quorate.core.NodeId;
import io.quorate.core.RefusedException;
import io.quorate.core.Registration;
import io.quorate.core.codec.Codec;
import io.quorate.core.sim.Simulation;
import java.lang.reflect.Proxy;
import java.nio.charset.StandardCharsets;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.BlockingQueue;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.LinkedBlockingQueue;
import java.util.concurrent.TimeUnit;
import java.util.function.BooleanSupplier;
import java.util.function.Function;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

class StoreItemTest {
  private static final RaftOptions PATIENT =
      RaftOptions.defaults().withOperationTimeout(Duration.ofMinutes(1));

  private static <T> T get(CompletableFuture<T> future) throws Exception {
    return future.get(1, TimeUnit.MINUTES);
  }

  @Test
  void of_two_that_replace_one_version_one_does(@TempDir Path directory) throws Exception {
    NodeId self = NodeId.of("a");
    try (Environment node =
            Environment.real(EnvironmentOptions.of(self, "item").withDataDirectory(directory));
        ConsistentStore<String, String> store =
            ConsistentStore.open(
                Raft.open(node, PATIENT), "s", List.of(self), Codec.STRING, Codec.STRING)) {
      AgreedValue<String> item = store.item("leader of the band");
      BlockingQueue<String> told = new LinkedBlockingQueue<>();
      Registration watching = item.watch(told::add);

      assertThat(get(item.read())).isEmpty();
      assertThat(get(item.compareAndSet(0, "ada"))).isTrue();
      assertThat(get(item.compareAndSet(0, "bob"))).isFalse();
      long version = get(item.read()).orElseThrow().version();
      assertThat(get(item.compareAndSet(version, "cleo"))).isTrue();
      assertThat(get(item.compareAndSet(version, "dan"))).isFalse();
      get(store.put("another key", "eve"));

      assertThat(get(item.read()).orElseThrow().value()).isEqualTo("cleo");
      assertThat(told.poll(1, TimeUnit.MINUTES)).isEqualTo("ada");
      assertThat(told.poll(1, TimeUnit.MINUTES)).isEqualTo("cleo");
      assertThat(told).isEmpty();
      watching.close();
    }
  }

  @Test
  void a_watcher_gets_the_newest_value_although_it_cannot_be_read_at_first() {
    try (Simulation simulation = Simulation.seeded(1)) {
      Environment environment = simulation.node(NodeId.of("a"), started -> started).service();
      int[] reads = new int[1];
      ConsistentStore<String, String> store =
          new ConsistentStore<>(
              access(environment, () -> reads[0]++ < 3),
              new KeptValues(environment, 1 << 20),
              Codec.STRING,
              Codec.STRING);
      List<String> told = new ArrayList<>();

      store.item("key").watch(told::add);
      simulation.run(Duration.ofSeconds(10));

      assertThat(told).containsExactly("newest");
      assertThat(reads[0]).isEqualTo(4);
    }
  }

  /** A replica that has forgotten all changes, and whose reads fail while {@code failing}. */
  private static StoreAccess access(Environment environment, BooleanSupplier failing) {
    StoreRecord newest = new StoreRecord("newest".getBytes(StandardCharsets.UTF_8), 7, 0);
    return (StoreAccess)
        Proxy.newProxyInstance(
            StoreItemTest.class.getClassLoader(),
            new Class<?>[] {StoreAccess.class},
            (proxy, method, arguments) ->
                switch (method.getName()) {
                  case "environment" -> environment;
                  case "appliedIndex" -> 7L;
                  case "markAgreed" -> null;
                  case "get" -> read(newest, (Function<?, ?>) arguments[2], failing);
                  case "watch" -> {
                    ((StoreAccess.PageReader) arguments[2]).gap(7);
                    yield (Registration) () -> {};
                  }
                  default -> throw new AssertionError(method);
                });
  }

  @SuppressWarnings("unchecked")
  private static CompletableFuture<Object> read(
      StoreRecord newest, Function<?, ?> answer, BooleanSupplier failing) {
    return failing.getAsBoolean()
        ? CompletableFuture.failedFuture(new RefusedException("still reading"))
        : CompletableFuture.completedFuture(((Function<StoreRecord, Object>) answer).apply(newest));
  }
}
