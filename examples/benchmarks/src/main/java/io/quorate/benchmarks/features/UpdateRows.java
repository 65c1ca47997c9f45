package io.quorate.benchmarks.features;

import io.quorate.consensus.coordination.Coordination;
import io.quorate.consensus.sharded.ShardOptions;
import io.quorate.consensus.sharded.ShardedStore;
import io.quorate.consensus.store.ConsistentStore;
import io.quorate.consensus.store.Versioned;
import io.quorate.core.codec.Codec;
import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.atomic.AtomicLong;
import java.util.function.BiFunction;
import java.util.function.Function;
import java.util.function.IntFunction;

/** Measures contended updates of one key. Each update adds one to a counter within the value. */
record UpdateRows(FeatureCluster cluster, Turns turns) {
  private static final Load SMALL = new Load(3, 100);
  private static final Load LARGE = new Load(64, 16_384);

  private record Load(int callers, int bytes) {
    @Override
    public String toString() {
      return callers + " callers, " + bytes + " B";
    }
  }

  private interface Update {
    CompletableFuture<Versioned<byte[]>> apply(
        String key, Function<Optional<byte[]>, byte[]> change);
  }

  /** The calls that both kinds of store have. */
  private record Store(Update update, BiFunction<String, byte[], CompletableFuture<Long>> put) {
    static Store ofStrong(ConsistentStore<String, byte[]> store) {
      return new Store(store::update, store::put);
    }

    static Store ofSharded(ShardedStore<String, byte[]> store) {
      return new Store(store::update, store::put);
    }
  }

  List<FeatureFigure> updates() throws Exception {
    List<ConsistentStore<String, byte[]>> strong =
        cluster.open(node -> node.coordination().store("updates", Codec.STRING, Codec.BYTES));
    List<Store> members = strong.stream().map(Store::ofStrong).toList();
    List<FeatureFigure> figures = new ArrayList<>(besidePuts("strong", members));

    Load many = new Load(LARGE.callers, SMALL.bytes);
    strong.getFirst().put("loop", new byte[many.bytes]).get();
    figures.add(
        compare("strong", members, many, i -> addInLoop(strong.get(i % strong.size()), "loop"))
            .micros("a strong `update`, " + many, "a loop of `compareAndSet`"));

    try (Coordination remote = Coordination.remote(cluster.client(), cluster.members())) {
      Store client = Store.ofStrong(remote.store("updates", Codec.STRING, Codec.BYTES));
      figures.addAll(besidePuts("remote", List.of(client)));
    }
    ShardOptions layout = ShardOptions.forNodes(FeatureCluster.NODES);
    List<ShardedStore<String, byte[]>> sharded =
        cluster.open(node -> node.sharded("updated-shards", Codec.STRING, Codec.BYTES, layout));
    figures.addAll(besidePuts("sharded", sharded.stream().map(Store::ofSharded).toList()));
    sharded.forEach(ShardedStore::close);
    return figures;
  }

  private List<FeatureFigure> besidePuts(String kind, List<Store> stores) throws Exception {
    List<FeatureFigure> figures = new ArrayList<>();
    for (Load load : List.of(SMALL, LARGE)) {
      byte[] value = new byte[load.bytes];
      figures.add(
          compare(kind, stores, load, i -> stores.get(i % stores.size()).put.apply("put", value))
              .micros("a " + kind + " `update`, " + load, "`put` of one key"));
    }
    return figures;
  }

  /** Fails unless the counter has each update once. */
  private Turns.Rounds compare(
      String kind, List<Store> stores, Load load, IntFunction<CompletableFuture<?>> reference)
      throws Exception {
    String key = kind + ", " + load;
    AtomicLong calls = new AtomicLong();
    IntFunction<CompletableFuture<Versioned<byte[]>>> add =
        caller -> {
          calls.incrementAndGet();
          return stores
              .get(caller % stores.size())
              .update
              .apply(key, present -> plusOne(present.orElseGet(() -> new byte[load.bytes])));
        };
    Turns.Rounds rounds =
        turns.compare(
            turns.inFlight(load.callers, cluster::frames, add::apply),
            turns.inFlight(load.callers, cluster::frames, reference));
    long counted = ByteBuffer.wrap(add.apply(0).get().value()).getLong();
    if (counted != calls.get()) {
      throw new IllegalStateException(key + ": " + calls + " updates have counted " + counted);
    }
    return rounds;
  }

  private static CompletableFuture<Long> addInLoop(
      ConsistentStore<String, byte[]> store, String key) {
    return store
        .get(key)
        .thenApply(found -> found.orElseThrow())
        .thenCompose(found -> store.compareAndSet(key, found.version(), plusOne(found.value())))
        .thenCompose(written ->
            written.isPresent()
                ? CompletableFuture.completedFuture(written.get())
                : addInLoop(store, key));
  }

  private static byte[] plusOne(byte[] value) {
    ByteBuffer next = ByteBuffer.wrap(value.clone());
    return next.putLong(0, next.getLong(0) + 1).array();
  }
}
