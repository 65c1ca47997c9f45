package io.quorate.spring;

import io.netty.util.Version;
import io.quorate.consensus.cluster.Cluster;
import io.quorate.consensus.store.ConsistentStore;
import io.quorate.core.AgreedValue;
import io.quorate.core.Registration;
import io.quorate.core.codec.Codec;
import io.quorate.replication.quorum.PlacementRegister;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.function.Consumer;
import java.util.function.Supplier;

/**
 * Finds the placements of the quorum stores. The coordination holds them, except in a cluster that
 * has grown with {@code 4aa5a810} or earlier: those releases keep them in a Raft group of their
 * own.
 */
final class PlacementStoreLocator {
  static final String GROUP = "quorate-placements";

  private final CompletableFuture<ConsistentStore<String, byte[]>> store =
      new CompletableFuture<>();

  PlacementStoreLocator(
      MemberSettingsReconciler members, Supplier<ConsistentStore<String, byte[]>> ownGroup) {
    Cluster cluster = members.cluster();
    ConsistentStore<String, byte[]> shared =
        cluster
            .coordination()
            .all()
            .view(Codec.STRING.encode("placement/"), Codec.STRING, Codec.BYTES);
    members.repeat(
        "the placements of the quorum stores are not known yet",
        () -> hasOwnGroup(cluster).thenApply(own -> store.complete(own ? ownGroup.get() : shared)));
  }

  /** A node with an empty directory finds the group among those that the cluster has founded. */
  private static CompletableFuture<Boolean> hasOwnGroup(Cluster cluster) {
    return cluster
        .raft()
        .stored()
        .thenCompose(
            groups ->
                groups.contains(GROUP)
                    ? CompletableFuture.completedFuture(true)
                    : cluster
                        .coordination()
                        .all()
                        .get(Codec.STRING.encode("first/" + GROUP))
                        .thenApply(Optional::isPresent));
  }

  /** The register for the store in {@code directory}, which is the same on all nodes. */
  PlacementRegister register(String directory) {
    return PlacementRegister.on(new Item(store.thenApply(found -> found.item(directory))));
  }

  private record Item(CompletableFuture<AgreedValue<byte[]>> item) implements AgreedValue<byte[]> {
    @Override
    public CompletableFuture<Optional<Version<byte[]>>> read() {
      return item.thenCompose(AgreedValue::read);
    }

    @Override
    public CompletableFuture<Boolean> compareAndSet(long version, byte[] next) {
      return item.thenCompose(found -> found.compareAndSet(version, next));
    }

    @Override
    public Registration watch(Consumer<? super byte[]> listener) {
      CompletableFuture<Registration> watch = item.thenApply(found -> found.watch(listener));
      return () -> watch.thenAccept(Registration::close);
    }
  }
}
