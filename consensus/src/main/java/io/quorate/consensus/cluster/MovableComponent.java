package io.quorate.consensus.cluster;

import io.quorate.consensus.catalog.LegacyComponentLayout;
import io.quorate.core.admin.Operable;
import io.quorate.core.catalog.ComponentId;
import io.quorate.core.catalog.Spec;
import io.quorate.core.cluster.ClusterNode;
import io.quorate.core.cluster.ListedNode;
import java.util.List;
import java.util.TreeSet;
import java.util.concurrent.CompletableFuture;

/** Adapts a store that was opened on the environment. The application awaits and closes it. */
record MovableComponent(ComponentId id, Operable.Movable store) implements ClusterNode.Component {
  @Override
  public CompletableFuture<?> use(List<ListedNode> nodes) {
    return store.use(new TreeSet<>(nodes.stream().map(ListedNode::id).toList()));
  }

  @Override
  public Spec spec() {
    return Spec.of(LegacyComponentLayout.specOf(id).data());
  }

  @Override
  public CompletableFuture<Void> ready() {
    return CompletableFuture.allOf();
  }

  @Override
  public CompletableFuture<Void> ended() {
    return new CompletableFuture<>();
  }

  @Override
  public void close() {
    throw new IllegalStateException(
        id + " was opened without the cluster, so the application must close it");
  }
}
