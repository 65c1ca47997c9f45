package io.quorate.consensus.cluster;

import io.quorate.consensus.sharded.ShardOptions;
import io.quorate.core.Lifecycle;
import io.quorate.core.admin.keys.KeyActionHandler;
import io.quorate.core.catalog.ComponentId;
import io.quorate.core.catalog.Spec;
import io.quorate.core.cluster.ClusterNode;
import io.quorate.core.codec.Codec;
import io.quorate.core.maintenance.StoreProvider;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.function.Supplier;

/** Opens a sharded store that has a layout, for maintenance. */
record ShardedStoreProvider(Cluster owner) implements StoreProvider {
  @Override
  public List<String> kinds() {
    return List.of("sharded");
  }

  @Override
  public CompletableFuture<Optional<Supplier<Lifecycle>>> prepare(
      ComponentId id, Spec spec, ClusterNode cluster) {
    if (!spec.values().contains(id.name())) {
      // The application keeps the layout elsewhere.
      return CompletableFuture.completedFuture(Optional.empty());
    }
    Codec<byte[]> bytes = KeyActionHandler.UNKNOWN_CODEC;
    // The options apply only to a store without a layout.
    ShardOptions unused = ShardOptions.forNodes(1);
    return cluster
        .agreed(id.name())
        .read()
        .thenApply(
            layout -> layout.map(exists -> () -> owner.sharded(id.name(), bytes, bytes, unused)));
  }
}
