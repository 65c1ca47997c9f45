package io.quorate.benchmarks.features;

import io.quorate.consensus.coordination.Coordination;
import io.quorate.consensus.store.ConsistentStore;
import io.quorate.core.codec.Codec;
import io.quorate.replication.quorum.QuorumStore;
import java.util.List;
import java.util.concurrent.ThreadLocalRandom;
import java.util.stream.Collectors;
import java.util.stream.IntStream;

/** Measures reads of the consistent store from outside, and bulk reads of the quorum store. */
record StoreReadRows(FeatureCluster cluster, Turns turns) {
  private static final int CALLERS = 64;
  private static final int BULK_KEYS = 20_000;

  List<FeatureFigure> remoteGets() throws Exception {
    try (Coordination remote = Coordination.remote(cluster.client(), cluster.members())) {
      Turns.Rounds rounds = turns.compare(gets(remote, 1_000), gets(remote, 100));
      return List.of(
          rounds.figure("a remote get of 1,000 B", "100 B", "µs of CPU", OperationCost::cpuMicros));
    }
  }

  private Turns.Contender gets(Coordination remote, int bytes) throws Exception {
    ConsistentStore<String, byte[]> store = remote.store("of" + bytes, Codec.STRING, Codec.BYTES);
    List<String> keys = keys(CALLERS);
    for (String key : keys) {
      store.put(key, new byte[bytes]).get();
    }
    return turns.inFlight(CALLERS, cluster::frames, caller -> store.get(keys.get(caller)));
  }

  List<FeatureFigure> getAll() throws Exception {
    List<QuorumStore<String, byte[]>> stores =
        cluster.open(node -> QuorumStore.open(node, "quorum", Codec.STRING, Codec.BYTES));
    QuorumStore<String, byte[]> store = stores.get(0);
    List<String> keys = keys(BULK_KEYS);
    store.putAll(keys.stream().collect(Collectors.toMap(key -> key, key -> new byte[100]))).get();
    Turns.Rounds rounds =
        turns.compare(
            turns.repeating(BULK_KEYS, () -> store.getAll(keys).get()),
            turns.inFlight(
                CALLERS,
                cluster::frames,
                caller -> store.get(keys.get(ThreadLocalRandom.current().nextInt(BULK_KEYS)))));
    stores.forEach(QuorumStore::close);
    return List.of(
        rounds.figure(
            "a key of a quorum `getAll`", "`get`", "µs of CPU", OperationCost::cpuMicros));
  }

  private static List<String> keys(int count) {
    return IntStream.range(0, count).mapToObj(i -> "k" + i).toList();
  }
}
