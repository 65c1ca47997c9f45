package io.quorate.consensus.cluster;

import io.quorate.consensus.coordination.Coordination;
import io.quorate.consensus.sharded.ShardOptions;
import io.quorate.consensus.sharded.ShardedStore;
import io.quorate.core.AgreedValue;
import io.quorate.core.NodeId;
import io.quorate.core.RefusedException;
import io.quorate.core.cluster.ClusterNode;
import io.quorate.core.cluster.ListedNode;
import java.time.Duration;
import java.util.List;
import java.util.SortedSet;
import java.util.concurrent.CompletableFuture;

/** A sharded store as a component of its cluster, which forms the store if it is new. */
final class ClusterShards implements ClusterNode.Component {
  private static final Duration PATIENCE = Duration.ofSeconds(20);

  private final ShardedStore<?, ?> store;
  private final String name;
  private final ShardOptions options;
  private final Coordination coordination;
  private final Founding founding;
  private final AgreedValue<byte[]> layout;
  private final CompletableFuture<Void> formed;

  ClusterShards(ShardedStore<?, ?> store, String name, ShardOptions options, Founding founding) {
    this.store = store;
    this.name = name;
    this.options = options;
    this.coordination = founding.coordination();
    this.founding = founding;
    this.layout = coordination.item(name);
    this.formed =
        founding.insist(
            "sharded store " + name,
            () ->
                layout
                    .read()
                    .thenCompose(found -> found.isPresent() ? CompletableFuture.allOf() : form()));
  }

  private CompletableFuture<Void> form() {
    SortedSet<NodeId> members = founding.members();
    return Openers.of(coordination.all().environment(), members, "sharded/" + name)
        .thenCompose(
            openers -> {
              if (!openers.unopened().isEmpty() || 2 * openers.silent().size() >= members.size()) {
                throw new RefusedException(
                    "it begins once " + openers.missing() + " have opened it");
              }
              if (2 * openers.silent().size() < Math.min(options.replicas(), members.size())) {
                return store.form(members, options, PATIENCE);
              }
              // Some shards would have no majority. The silent nodes get theirs when they return.
              return store
                  .form(openers.opened(), options, PATIENCE)
                  .thenCompose(done -> coordination.nodes().reapply());
            });
  }

  @Override
  public CompletableFuture<?> use(List<ListedNode> nodes) {
    List<NodeId> ids = nodes.stream().map(ListedNode::id).toList();
    return layout
        .read()
        .thenCompose(
            found ->
                found.isPresent() ? store.changeNodes(ids, PATIENCE) : CompletableFuture.allOf());
  }

  @Override
  public CompletableFuture<Void> ready() {
    return formed.thenCompose(done -> store.ready());
  }

  @Override
  public CompletableFuture<Void> ended() {
    return store.ended();
  }

  @Override
  public void close() {
    store.close();
  }
}
