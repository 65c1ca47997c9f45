package io.quorate.examples.node;

import io.quorate.replication.Tag;
import io.quorate.replication.eventual.EventualStore;
import io.quorate.replication.quorum.Consistency;
import io.quorate.replication.quorum.KeyValue;
import io.quorate.replication.quorum.QuorumStore;
import io.quorate.replication.quorum.ReadOptions;
import io.quorate.replication.quorum.WriteOptions;
import java.time.Duration;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.CompletableFuture;

/** {@code /quorum} or {@code /eventual}, with the consistency that each request asks for. */
record ReplicatedKeys(
    KeyValue<String, byte[]> store, Map<String, Consistency> levels, Duration timeout)
    implements KeyValueStore {
  static ReplicatedKeys quorum(QuorumStore<String, byte[]> store, Duration timeout) {
    Map<String, Consistency> levels =
        Map.of(
            "", Consistency.QUORUM,
            "quorum", Consistency.QUORUM,
            "linearizable", Consistency.LINEARIZABLE,
            "one", Consistency.ONE);
    return new ReplicatedKeys(store, levels, timeout);
  }

  static ReplicatedKeys eventual(EventualStore<String, byte[]> store, Duration timeout) {
    return new ReplicatedKeys(store, Map.of("", Consistency.ONE), timeout);
  }

  @Override
  public Set<String> readConsistencies() {
    return levels.keySet();
  }

  @Override
  public Set<String> writeConsistencies() {
    return levels.keySet();
  }

  @Override
  public boolean takesConditions() {
    return false;
  }

  @Override
  public CompletableFuture<Answer> get(String key, String consistency) {
    ReadOptions options = ReadOptions.at(levels.get(consistency)).withTimeout(timeout);
    return store
        .get(key, options)
        .thenApply(found ->
            found
                .value()
                .<Answer>map(value -> new Answer.Value(value, found.tag().toString()))
                .orElseGet(Answer.Absent::new));
  }

  @Override
  public CompletableFuture<Answer> put(
      String key, byte[] value, Condition condition, String consistency) {
    return store.put(key, value, options(consistency)).thenApply(ReplicatedKeys::written);
  }

  @Override
  public CompletableFuture<Answer> delete(String key, Condition condition, String consistency) {
    return store
        .delete(key, options(consistency))
        .thenApply(tag -> tag.map(ReplicatedKeys::written).orElseGet(Answer.Absent::new));
  }

  private WriteOptions options(String consistency) {
    return WriteOptions.at(levels.get(consistency)).withTimeout(timeout);
  }

  private static Answer written(Tag tag) {
    return new Answer.Written(tag.toString());
  }
}
