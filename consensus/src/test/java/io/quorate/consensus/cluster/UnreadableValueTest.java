package io.quorate.consensus.cluster;

import static org.assertj.core.api.Assertions.assertThat;

import io.quorate.consensus.sharded.ShardOptions;
import io.quorate.consensus.sharded.ShardedStore;
import io.quorate.consensus.store.ConsistentStore;
import io.quorate.consensus.store.StoreEvent;
import io.quorate.consensus.store.StoreWatch;
import io.quorate.consensus.store.WatchOptions;
import io.quorate.core.codec.ByteReader;
import io.quorate.core.codec.ByteWriter;
import io.quorate.core.codec.Codec;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.TreeMap;
import java.util.concurrent.CompletableFuture;
import java.util.function.BiFunction;
import java.util.function.Consumer;
import java.util.function.Function;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** Watches of a program whose codec does not know a value that a newer program has written. */
class UnreadableValueTest {
  private static final WatchOptions<String> ALL = WatchOptions.<String>all().withPresentValues();
  private static final Codec<String> OLDER =
      new Codec<>() {
        @Override
        public void write(ByteWriter out, String state) {
          Codec.STRING.write(out, state);
        }

        @Override
        public String read(ByteReader in) {
          String state = Codec.STRING.read(in);
          if (state.equals("suspended")) {
            throw new IllegalArgumentException("no state " + state);
          }
          return state;
        }
      };

  private record Accounts(
      BiFunction<String, String, CompletableFuture<Long>> put,
      Function<Consumer<StoreEvent<String, String>>, StoreWatch> watch) {}

  private final Nodes nodes = new Nodes(1, "a");

  @AfterEach
  void close() {
    nodes.close();
  }

  private Accounts open(boolean isSharded) {
    nodes.run("a");
    Cluster node = nodes.on("a");
    if (isSharded) {
      ShardedStore<String, String> store =
          node.sharded("accounts", Codec.STRING, OLDER, new ShardOptions(2, 1, Optional.empty()));
      nodes.await(node.ready());
      return new Accounts(store::put, listener -> store.watch(ALL, listener));
    }
    ConsistentStore<String, String> store = node.store("accounts", Codec.STRING, OLDER);
    return new Accounts(store::put, listener -> store.watch(ALL, listener));
  }

  @ParameterizedTest
  @ValueSource(booleans = {false, true})
  void a_local_copy_loses_the_former_value_and_keeps_the_other_keys(boolean isSharded) {
    Accounts accounts = open(isSharded);
    nodes.await(accounts.put.apply("ada", "active"));
    Map<String, String> copy = new TreeMap<>();
    nodes.await(accounts.watch.apply(event -> event.applyTo(copy)).ready());
    assertThat(copy).containsKey("ada");

    nodes.await(accounts.put.apply("ada", "suspended"));
    nodes.await(accounts.put.apply("bob", "active"));
    nodes.pass(1);

    assertThat(copy).isEqualTo(Map.of("bob", "active"));
  }

  @ParameterizedTest
  @ValueSource(booleans = {false, true})
  void a_new_watch_reports_the_key_with_the_reason_before_it_is_ready(boolean isSharded) {
    Accounts accounts = open(isSharded);
    long version = nodes.await(accounts.put.apply("ada", "suspended"));
    List<StoreEvent<String, String>> events = new ArrayList<>();

    nodes.await(accounts.watch.apply(events::add).ready());

    assertThat(events)
        .singleElement()
        .isInstanceOfSatisfying(
            StoreEvent.Unreadable.class,
            event -> {
              assertThat(event.key()).isEqualTo("ada");
              assertThat(event.version()).isEqualTo(version);
              assertThat(event.failure()).hasStackTraceContaining("no state suspended");
            });
  }
}
