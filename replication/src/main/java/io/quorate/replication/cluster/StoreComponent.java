package io.quorate.replication.cluster;

import io.quorate.core.Lifecycle;
import io.quorate.core.admin.Operable;
import io.quorate.core.catalog.Spec;
import io.quorate.core.cluster.ClusterNode;
import io.quorate.core.cluster.Handoff;
import io.quorate.core.cluster.ListedNode;
import io.quorate.core.cluster.Reconfiguration;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;

/**
 * The part of a store's {@link ClusterNode.Component} that is the same for all kinds. Its {@code
 * ready()} waits only for this node's data.
 */
public abstract class StoreComponent implements ClusterNode.Component {
  private final Lifecycle store;
  private final Spec spec;
  private final String nodesRecord;
  private final Operable operations;

  protected StoreComponent(Lifecycle store, Spec spec, String nodesRecord, Operable operations) {
    this.store = store;
    this.spec = spec;
    this.nodesRecord = nodesRecord;
    this.operations = operations;
  }

  @Override
  public abstract CompletableFuture<Handoff> converge(Reconfiguration change);

  @Override
  public final CompletableFuture<?> use(List<ListedNode> nodes) {
    return converge(new Reconfiguration(nodes, List.of(), false, false));
  }

  @Override
  public final Spec spec() {
    return spec;
  }

  @Override
  public final Optional<String> nodesRecord() {
    return Optional.of(nodesRecord);
  }

  @Override
  public final Optional<Operable> operations() {
    return Optional.of(operations);
  }

  @Override
  public final CompletableFuture<Void> ended() {
    return store.ended();
  }

  @Override
  public final CompletableFuture<Void> shutdown() {
    return store.shutdown();
  }

  @Override
  public final void close() {
    store.close();
  }
}
