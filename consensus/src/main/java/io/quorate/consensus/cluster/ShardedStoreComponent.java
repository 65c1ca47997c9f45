package io.quorate.consensus.cluster;

import io.quorate.consensus.catalog.NodeListState;
import io.quorate.consensus.catalog.NodeObserver;
import io.quorate.consensus.coordination.Coordination;
import io.quorate.consensus.sharded.ShardOptions;
import io.quorate.consensus.sharded.ShardedStore;
import io.quorate.core.AgreedValue;
import io.quorate.core.Environment;
import io.quorate.core.NodeId;
import io.quorate.core.RefusedException;
import io.quorate.core.catalog.ComponentId;
import io.quorate.core.catalog.Spec;
import io.quorate.core.cluster.ClusterNode;
import io.quorate.core.cluster.ListedNode;
import io.quorate.core.future.FutureCombinators;
import io.quorate.core.lifecycle.Scope;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.SortedSet;
import java.util.concurrent.CompletableFuture;

/**
 * A sharded store as a component of its cluster, which bootstraps the store if it is new. Shards
 * cannot move to a dead node, so a layout leaves out a minority that would block it. Such a node
 * asks for its shards when it returns. Thread-safe.
 */
final class ShardedStoreComponent implements ClusterNode.Component {
  private static final Duration TIMEOUT = Duration.ofSeconds(20);
  private static final long RETURN_NANOS = 30_000_000_000L;

  private final ShardedStore<?, ?> store;
  private final String name;
  private final ShardOptions options;
  private final Coordination coordination;
  private final GroupBootstrap bootstrap;
  private final AgreedValue<byte[]> layout;
  private final CompletableFuture<Void> formed = new CompletableFuture<>();
  private final NodeObserver observer;
  private final Scope scope;

  /** The nodes that were unreachable at the last attempt of a change that is not complete. */
  private volatile List<NodeId> unreachableBefore = List.of();

  ShardedStoreComponent(
      ShardedStore<?, ?> store, String name, ShardOptions options, ClusterContext context) {
    this.store = store;
    this.name = name;
    this.options = options;
    this.coordination = context.coordination();
    this.bootstrap = context.bootstrap();
    this.observer = context.observer();
    this.layout = coordination.item(name);

    Environment environment = coordination.all().environment();
    this.scope =
        new Scope(environment.eventLoop(Cluster.LOOP), environment.clock(), "store " + name);
    scope.every(RETURN_NANOS, () -> askForShards(environment.self(), context.nodes().latest()));
  }

  /**
   * Forms the store after {@code declared} unless it exists, and completes when it has a layout.
   */
  CompletableFuture<Void> begin(CompletableFuture<Void> declared) {
    FutureCombinators.pipe(
        declared.thenCompose(stored ->
            bootstrap.insist(
                "sharded store " + name,
                () ->
                    layout
                        .read()
                        .thenCompose(found ->
                            found.isPresent() || scope.isClosed()
                                ? CompletableFuture.allOf()
                                : form()))),
        formed);
    return formed;
  }

  @Override
  public Spec spec() {
    return Spec.of(Spec.Data.CONSENSUS).withValues(name);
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
    SortedSet<NodeId> members = bootstrap.members();
    return observer
        .survey(members, "sharded")
        .thenCompose(survey -> {
          List<NodeId> opened =
              survey.openers(new ComponentId("sharded", name)).stream().map(NodeId::of).toList();
          List<NodeId> missing = NodeListState.without(members, opened);
          if (missing.size() > survey.unreachable().size()
              || 2 * missing.size() >= members.size()) {
            throw new RefusedException("it begins once " + missing + " have opened it");
          }
          boolean quorate = 2 * missing.size() < Math.min(options.replicas(), members.size());
          return store.form(quorate ? members : opened, options, TIMEOUT);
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
    return observer
        .survey(ids, "sharded")
        .thenCompose(survey -> {
          List<NodeId> unreachable = survey.unreachable().stream().map(NodeId::of).toList();
          List<NodeId> dead = new ArrayList<>(unreachable);
          dead.removeIf(id -> store.members().contains(id) && !unreachableBefore.contains(id));
          unreachableBefore = unreachable;
          List<NodeId> next = new ArrayList<>(ids);
          if (2 * dead.size() < ids.size()) {
            next.removeAll(dead);
          }
          return store.changeNodes(next, TIMEOUT);
        })
        .thenRun(() -> unreachableBefore = List.of());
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
