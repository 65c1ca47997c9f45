package io.quorate.life;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.quorate.consensus.cluster.Cluster;
import io.quorate.consensus.cluster.ClusterOptions;
import io.quorate.consensus.raft.Read;
import io.quorate.consensus.sharded.ShardOptions;
import io.quorate.consensus.store.typed.KeyTypeGate;
import io.quorate.core.MetricsRegistry;
import io.quorate.core.NodeId;
import io.quorate.core.OperationException;
import io.quorate.core.RefusedException;
import io.quorate.core.codec.ByteReader;
import io.quorate.core.codec.ByteWriter;
import io.quorate.core.codec.Codec;
import io.quorate.core.codec.evolution.EvolvingCodec;
import io.quorate.core.sim.SimNode;
import io.quorate.core.sim.Simulation;
import io.quorate.core.sim.SimulationOptions;
import io.quorate.replication.eventual.EventualStore;
import io.quorate.replication.eventual.MergingStore;
import io.quorate.replication.quorum.QuorumStore;
import java.time.Duration;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.function.BiFunction;
import java.util.function.Function;
import java.util.stream.IntStream;
import java.util.stream.LongStream;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** The metrics and the check of the key type, which the calls of every kind of store pass. */
class StoreCallsTest {
  private static final NodeId A = NodeId.of("a");

  private final Simulation simulation =
      Simulation.of(SimulationOptions.seeded(1).withBuggify(false));
  private final SimNode<Cluster> node =
      simulation.node(
          A,
          environment ->
              Cluster.open(environment, ClusterOptions.of("a", "a=" + SimNode.addressOf(A))));

  /** Writes {@code addedField} after the name, and ignores all fields but the name in a read. */
  private record Keys(String addedField) implements EvolvingCodec<String> {
    @Override
    public void write(ByteWriter out, String name) {
      Codec.STRING.write(out, name + addedField);
    }

    @Override
    public String read(ByteReader in) {
      return Codec.STRING.read(in).replaceFirst(",.*", "");
    }

    @Override
    public EvolvingCodec<String> withAllFields() {
      return this;
    }

    @Override
    public byte[] keepUnknownFields(byte[] former, byte[] next) {
      return next;
    }

    @Override
    public boolean hidesKey(byte[] stored) {
      return encode(decode(stored)).length > stored.length;
    }
  }

  private record Prices(
      BiFunction<String, Long, CompletableFuture<?>> put,
      Function<String, CompletableFuture<Long>> get) {}

  @BeforeEach
  void start() {
    await(node.service().ready());
  }

  @AfterEach
  void close() {
    simulation.close();
  }

  private <T> T await(CompletableFuture<T> future) {
    return simulation.await(future, Duration.ofMinutes(1));
  }

  private Prices open(String kind, Keys keys) {
    Cluster cluster = node.service();
    return switch (kind) {
      case "store" -> {
        var store = cluster.store("prices", keys, Codec.LONG);
        yield new Prices(store::put, key -> store.get(key).thenApply(it -> it.get().value()));
      }
      case "sharded" -> {
        var store =
            cluster.sharded("prices", keys, Codec.LONG, new ShardOptions(4, 1, Optional.empty()));
        yield new Prices(store::put, key -> store.get(key).thenApply(it -> it.get().value()));
      }
      case "quorum" -> {
        var store = QuorumStore.open(cluster, "prices", keys, Codec.LONG);
        yield new Prices(store::put, key -> store.get(key).thenApply(it -> it.value().get()));
      }
      case "eventual" -> {
        var store = EventualStore.open(cluster, "prices", keys, Codec.LONG);
        yield new Prices(store::put, key -> store.get(key).thenApply(it -> it.value().get()));
      }
      default -> {
        var store = MergingStore.open(cluster, "prices", keys, Codec.LONG, 0L, Math::max);
        yield new Prices((key, price) -> store.update(key, (old, actor) -> price), store::get);
      }
    };
  }

  private Prices restartWith(String kind, Keys keys) {
    node.crash();
    node.restart();
    start();
    return open(kind, keys);
  }

  @ParameterizedTest
  @ValueSource(strings = {"store", "sharded", "quorum", "eventual", "merging"})
  void a_changed_key_type_is_refused_and_the_former_one_still_finds_its_keys(String kind) {
    Prices former = open(kind, new Keys(""));
    await(former.put().apply("tea", 450L));
    IntStream.range(0, 40).forEach(i -> await(former.put().apply("item" + i, 1L)));

    Prices changed = restartWith(kind, new Keys(",region=0"));
    for (CompletableFuture<?> call :
        List.of(changed.get().apply("tea"), changed.put().apply("mug", 1L))) {
      assertThatThrownBy(() -> await(call))
          .hasRootCauseInstanceOf(OperationException.class)
          .hasMessageContaining("were not written with Keys[addedField=,region=0]");
    }

    assertThat(await(restartWith(kind, new Keys("")).get().apply("tea"))).isEqualTo(450);
  }

  @Test
  void a_check_of_the_key_type_that_times_out_lets_no_later_call_miss_its_key() {
    CompletableFuture<List<byte[]>> timedOut = new CompletableFuture<>();
    List<byte[]> stored = List.of(new Keys("").encode("tea"));
    KeyTypeGate gate =
        new KeyTypeGate(
            node.environment(),
            new Keys(",region=0"),
            mode -> timedOut.isDone() ? CompletableFuture.completedFuture(stored) : timedOut);
    CompletableFuture<String> read = new CompletableFuture<>();
    CompletableFuture<String> answer = gate.pass(Read.LINEARIZABLE, () -> read);

    timedOut.completeExceptionally(new RefusedException("no leader"));
    read.complete("absent");

    assertThatThrownBy(() -> await(answer)).hasMessageContaining("were not written with");
  }

  @ParameterizedTest
  @ValueSource(strings = {"store", "sharded", "quorum", "eventual", "merging"})
  void writes_that_wait_for_the_check_of_the_key_type_keep_their_order(String kind) {
    Prices prices = open(kind, new Keys(""));
    LongStream.rangeClosed(1, 50)
        .<CompletableFuture<?>>mapToObj(price -> prices.put().apply("tea", price))
        .toList()
        .forEach(this::await);

    assertThat(await(prices.get().apply("tea"))).isEqualTo(50);
  }

  @ParameterizedTest
  @ValueSource(strings = {"store", "sharded", "quorum", "eventual", "merging"})
  void calls_failures_and_latency_are_reported(String kind) {
    Prices prices = open(kind, new Keys(""));
    await(prices.put().apply("tea", 450L));
    await(prices.get().apply("tea"));
    node.disk().stall(Duration.ofSeconds(30));
    CompletableFuture<?> late = prices.put().apply("tea", 460L);
    simulation.run(Duration.ofSeconds(20));
    assertThat(late).isCompletedExceptionally();

    MetricsRegistry metrics = (MetricsRegistry) node.environment().metrics();
    String[] writes = {"kind", kind, "store", "prices", "operation", "write"};
    String[] reads = {"kind", kind, "store", "prices", "operation", "read"};
    assertThat(metrics.value("store_calls_total", writes)).isEqualTo(2);
    assertThat(metrics.value("store_call_failures_total", writes)).isEqualTo(1);
    assertThat(metrics.value("store_calls_total", reads)).isEqualTo(1);
    assertThat(metrics.value("store_call_failures_total", reads)).isZero();
    assertThat(metrics.readings())
        .filteredOn(reading -> reading.name().equals("store_call_latency_nanos"))
        .as("the library's own calls are left out")
        .hasSize(2)
        .filteredOn(reading -> reading.labels().containsValue("write"))
        .extracting(reading -> ((MetricsRegistry.Distribution) reading).values().max())
        .allMatch(nanos -> nanos >= Duration.ofSeconds(1).toNanos());
  }
}
