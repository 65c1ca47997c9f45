package io.quorate.core.maintenance;

import io.quorate.core.Lifecycle;
import io.quorate.core.catalog.ComponentId;
import io.quorate.core.catalog.Spec;
import io.quorate.core.cluster.ClusterNode;
import io.quorate.core.storage.Storage;
import java.util.List;
import java.util.Optional;
import java.util.ServiceLoader;
import java.util.concurrent.CompletableFuture;
import java.util.function.Supplier;

/**
 * Opens the stores of one module from their catalog entries, without the application's codecs. A
 * service, since a cluster does not depend on the modules of its stores. Thread-safe.
 */
public interface StoreProvider {
  /** The providers on the class path or the module path. */
  static List<StoreProvider> installed() {
    return ServiceLoader.load(StoreProvider.class, StoreProvider.class.getClassLoader()).stream()
        .map(ServiceLoader.Provider::get)
        .toList();
  }

  /** The kinds of entries that this provider knows. */
  List<String> kinds();

  /**
   * Reads the settings of a store, and completes with a function that opens the store and may
   * block. Completes empty if the store needs code of the application, or has not been formed.
   */
  CompletableFuture<Optional<Supplier<Lifecycle>>> prepare(
      ComponentId id, Spec spec, ClusterNode cluster);

  /** The definition of a store that {@link #prepare} can open, for a backup; empty if unknown. */
  CompletableFuture<Optional<StoreDefinition>> define(
      ComponentId id, Spec spec, ClusterNode cluster);

  /** Returns whether stores of {@code kind} may be maintained while other nodes use them. */
  default boolean joinsOpenStores(String kind) {
    return true;
  }

  /** Returns true only if the files of a closed store on this node hold no write. Blocks. */
  default boolean isEmpty(ComponentId id, Spec spec, Storage storage) {
    return false;
  }
}
