package io.quorate.consensus.store.access;

import io.quorate.consensus.replica.InternalKeyCodec;
import io.quorate.core.Environment;
import io.quorate.core.RefusedException;
import io.quorate.core.admin.Admin;
import io.quorate.core.codec.Codec;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.ConcurrentSkipListMap;

/** The stores with a replica on a node, for operators and for direct reads. Thread-safe. */
public final class LocalStores {
  private final Map<String, LocalAccess> stores = new ConcurrentSkipListMap<>();

  private LocalStores() {}

  public static LocalStores of(Environment environment) {
    return environment.shared(LocalStores.class, LocalStores::new);
  }

  /** Adds a store until it closes, and shows it to operators unless it is part of a component. */
  public <K, V> void add(String name, LocalAccess access, Codec<K> keys, Codec<V> values) {
    stores.put(name, access);
    access.closeWithStore(() -> stores.remove(name, access));
    if (!(keys instanceof InternalKeyCodec)) {
      access.closeWithStore(
          Admin.of(access.environment())
              .register("store", name, new StoreOperations<>(access, keys, values)));
    }
  }

  /** The store called {@code name}; refused if it is not open on this node. */
  public LocalAccess get(String name) {
    return find(name)
        .orElseThrow(() -> new RefusedException("this node has no replica of " + name));
  }

  /** The store called {@code name}; empty if it is not open on this node. */
  public Optional<LocalAccess> find(String name) {
    return Optional.ofNullable(stores.get(name));
  }
}
