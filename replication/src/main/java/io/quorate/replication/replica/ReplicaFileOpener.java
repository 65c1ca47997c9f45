package io.quorate.replication.replica;

import io.quorate.core.Environment;
import io.quorate.core.EventLoop;
import io.quorate.core.future.FutureCombinators;
import io.quorate.replication.calls.ClosingStoreTracker;
import io.quorate.replication.calls.StoreCallRunner;
import io.quorate.replication.local.LocalOptions;
import io.quorate.replication.local.store.LocalStore;
import java.time.Duration;
import java.util.concurrent.CompletableFuture;
import java.util.function.BiFunction;

/** Opens the files of a replica: its cells, its identity, and the table over both. */
public final class ReplicaFileOpener {
  private ReplicaFileOpener() {}

  /**
   * Opens the files and gives them to {@code node}; closes them again after a failure. The future
   * completes on {@code loop}.
   */
  public static <N> CompletableFuture<N> open(
      Environment environment,
      EventLoop loop,
      LocalOptions options,
      Duration maxDrift,
      Topology topology,
      BiFunction<Identity, CellTable, CompletableFuture<N>> node) {
    BiFunction<LocalStore, Identity, CompletableFuture<N>> withTable =
        (store, identity) ->
            CellTable.over(store, loop, identity.clock(), topology, options.onDisk())
                .thenCompose(table -> node.apply(identity, table))
                .whenComplete((opened, failure) -> {
                  if (failure != null) {
                    identity.close();
                  }
                });
    return ClosingStoreTracker.of(environment)
        .ended(loop)
        .thenCompose(ended -> LocalStore.open(environment, loop, options))
        .thenCompose(store ->
            FutureCombinators.endingOnFailure(
                Identity.begin(environment, loop, options, StoreCallRunner.millisOf(maxDrift))
                    .thenCompose(identity -> withTable.apply(store, identity)),
                store::shutdown));
  }
}
