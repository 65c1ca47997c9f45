package io.quorate.consensus.cluster;

import io.quorate.consensus.sharded.ShardOptions;
import io.quorate.core.Lifecycle;
import io.quorate.core.admin.keys.KeyActionHandler;
import io.quorate.core.catalog.ComponentId;
import io.quorate.core.catalog.Spec;
import io.quorate.core.cluster.ClusterNode;
import io.quorate.core.codec.ByteReader;
import io.quorate.core.codec.ByteWriter;
import io.quorate.core.codec.Codec;
import io.quorate.core.maintenance.StoreDefinition;
import io.quorate.core.maintenance.StoreProvider;
import java.util.List;
import java.util.Optional;
import java.util.UUID;
import java.util.concurrent.CompletableFuture;
import java.util.function.Supplier;

/**
 * Opens a sharded store for maintenance, if it has a layout or a restore has created it. The
 * options of such a store are an agreed value:
 *
 * <pre>
 * int8 version 1 | int32 shards | int8 replicas | int8 separator, or 0
 * </pre>
 */
record ShardedStoreProvider(Cluster owner) implements StoreProvider {
  private static final int VERSION = 1;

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
        .thenCompose(layout ->
            layout.isPresent()
                ? CompletableFuture.completedFuture(Optional.of(unused))
                : cluster
                    .agreed(optionsName(id))
                    .read()
                    .thenApply(found -> found.map(its -> decode(its.value()))))
        .thenApply(
            found -> found.map(options -> () -> owner.sharded(id.name(), bytes, bytes, options)));
  }

  /** The name of a store may leave no room for a prefix. */
  private static String optionsName(ComponentId id) {
    return "sharded-options." + UUID.nameUUIDFromBytes(Codec.STRING.encode(id.name()));
  }

  private static ShardOptions decode(byte[] bytes) {
    ByteReader in = new ByteReader(bytes);
    in.expectVersion(VERSION, "options of a sharded store");
    return new ShardOptions(
        in.int32(), in.uint8(), Optional.of((char) in.uint8()).filter(separator -> separator != 0));
  }

  static StoreDefinition definition(ComponentId id, ShardOptions options) {
    return new StoreDefinition(
        Spec.of(Spec.Data.CONSENSUS).withValues(id.name()),
        optionsName(id),
        new ByteWriter()
            .int8(VERSION)
            .int32(options.shards())
            .int8(options.replicas())
            .int8(options.separator().orElse('\0'))
            .toByteArray());
  }

  @Override
  public CompletableFuture<Optional<StoreDefinition>> define(
      ComponentId id, Spec spec, ClusterNode cluster) {
    return cluster
        .agreed(id.name())
        .read()
        .thenApply(layout -> layout.map(its -> definition(id, ShardOptions.ofLayout(its.value()))));
  }
}
