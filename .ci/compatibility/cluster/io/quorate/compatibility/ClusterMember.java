package io.quorate.compatibility;

import io.quorate.consensus.cluster.Cluster;
import io.quorate.consensus.cluster.ClusterOptions;
import io.quorate.consensus.raft.Raft;
import io.quorate.consensus.sharded.ShardOptions;
import io.quorate.consensus.sharded.ShardedStore;
import io.quorate.consensus.store.ConsistentStore;
import io.quorate.core.Environment;
import io.quorate.core.NodeId;
import io.quorate.core.codec.Codec;
import io.quorate.replication.eventual.EventualOptions;
import io.quorate.replication.eventual.EventualStore;
import io.quorate.replication.quorum.Placement;
import io.quorate.replication.quorum.QuorumOptions;
import io.quorate.replication.quorum.QuorumStore;
import java.nio.file.Path;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.function.Consumer;
import java.util.function.Predicate;
import java.util.stream.Stream;

/**
 * A node of {@link ClusterUpgrade}, written for {@code 4aa5a810}. It accepts a key to write it to
 * all its stores, and tests whether all of them have a key.
 */
public final class ClusterMember implements Consumer<String>, Predicate<String>, AutoCloseable {
  private final Environment environment;
  private final ConsistentStore<String, String> strong;
  private final Optional<ShardedStore<String, String>> sharded;
  private final QuorumStore<String, String> quorum;
  private final EventualStore<String, String> eventual;

  /** Opens the stores on a {@link Cluster}, or each by itself, and waits until they are ready. */
  public ClusterMember(String name, String founders, Path directory, boolean separate) {
    ClusterOptions options = ClusterOptions.of(name, founders).withDirectory(directory);
    List<NodeId> members =
        Stream.of(founders.split(",")).map(each -> NodeId.of(each.split("=")[0])).sorted().toList();
    Codec<String> text = Codec.STRING;
    CompletableFuture<Void> ready;
    if (separate) {
      environment = Environment.real(options.environment());
      strong = ConsistentStore.open(Raft.open(environment), "strong", members, text, text);
      sharded = Optional.empty();
      ready = CompletableFuture.completedFuture(null);
    } else {
      Cluster cluster = Cluster.open(options);
      environment = cluster.environment();
      strong = cluster.store("strong", text, text);
      ShardOptions layout = new ShardOptions(2, 3, Optional.empty());
      sharded = Optional.of(cluster.sharded("sharded", text, text, layout));
      ready = cluster.ready();
    }
    Placement placement = Placement.everywhere(1, members);
    quorum = QuorumStore.open(environment, placement, text, text, QuorumOptions.in("q")).join();
    eventual = EventualStore.open(environment, members, text, text, EventualOptions.in("e")).join();
    ready.join();
  }

  @Override
  public void accept(String key) {
    strong.put(key, key).join();
    sharded.ifPresent(store -> store.put(key, key).join());
    quorum.put(key, key).join();
    eventual.put(key, key).join();
  }

  @Override
  public boolean test(String key) {
    return strong.get(key).join().isPresent()
        && sharded.map(store -> store.get(key).join().isPresent()).orElse(true)
        && quorum.get(key).join().value().isPresent()
        && eventual.get(key).join().value().isPresent();
  }

  @Override
  public void close() {
    environment.close();
  }
}
