package io.quorate.consensus.cluster;

import io.quorate.consensus.coordination.Coordination;
import io.quorate.consensus.sharded.ShardOptions;
import io.quorate.consensus.sharded.ShardedStore;
import io.quorate.core.AgreedValue;
import io.quorate.core.Environment;
import io.quorate.core.NodeId;
import io.quorate.core.RefusedException;
import io.quorate.core.callback.Scope;
import io.quorate.core.cluster.ClusterNode;
import io.quorate.core.cluster.ListedNode;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.SortedSet;
import java.util.concurrent.CompletableFuture;
import java.util.function.Supplier;

/**
 * A sharded store as a component of its cluster, which forms the store if it is new. Shards cannot
 * move to a dead node, so a layout leaves out a minority that would block it. Such a node asks for
 * its shards when it returns. Thread-safe.
 */
final class ClusterShards implements ClusterNode.Component {
  private static final Duration PATIENCE = Duration.ofSeconds(20);
  private static final long RETURN_NANOS = 30_000_000_000L;

  private final ShardedStore<?, ?> store;
  private final String name;
  private final ShardOptions options;
  private final Coordination coordination;
  private final Founding founding;
  private final AgreedValue<byte[]> layout;
  private final CompletableFuture<Void> formed;
  private final Scope scope;

  /** The nodes that were silent at the last attempt of a change that is not complete. */
  private volatile List<NodeId> silentBefore = List.of();

  ClusterShards(
      ShardedStore<?, ?> store,
      String name,
      ShardOptions options,
      Founding founding,
      Supplier<List<ListedNode>> listed) {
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
    Environment environment = coordination.all().environment();
    this.scope =
        new Scope(environment.eventLoop(Cluster.LOOP), environment.clock(), "store " + name);
    scope.every(RETURN_NANOS, () -> askForShards(environment.self(), listed.get()));
  }

  private void askForShards(NodeId self, List<ListedNode> listed) {
    if (!store.members().isEmpty()
        && !store.members().contains(self)
        && listed.stream().anyMatch(node -> node.id().equals(self))
        && coordination.node().status().leader().isPresent()) {
      // The next round repeats a request that fails.
      scope.then(coordination.nodes().reapply(), (stored, failure) -> {});
    }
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
              boolean quorate =
                  2 * openers.silent().size() < Math.min(options.replicas(), members.size());
              return store.form(quorate ? members : openers.opened(), options, PATIENCE);
            });
  }

  @Override
  public CompletableFuture<?> use(List<ListedNode> nodes) {
    List<NodeId> ids = nodes.stream().map(ListedNode::id).toList();
    return layout
        .read()
        .thenCompose(found -> found.isPresent() ? change(ids) : CompletableFuture.allOf());
  }

  private CompletableFuture<Void> change(List<NodeId> ids) {
    return Openers.of(coordination.all().environment(), ids, "sharded/" + name)
        .thenCompose(
            openers -> {
              List<NodeId> dead = new ArrayList<>(openers.silent());
              dead.removeIf(id -> store.members().contains(id) && !silentBefore.contains(id));
              silentBefore = openers.silent();
              List<NodeId> next = new ArrayList<>(ids);
              if (2 * dead.size() < ids.size()) {
                next.removeAll(dead);
              }
              return store.changeNodes(next, PATIENCE);
            })
        .thenRun(() -> silentBefore = List.of());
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
    scope.close();
    store.close();
  }
}
