package io.quorate.consensus.store.typed;

import io.quorate.consensus.store.access.StoreAccess;
import io.quorate.consensus.store.state.KeyedRecord;
import io.quorate.consensus.store.state.ScanRange;
import io.quorate.consensus.store.state.StoreMachine;
import io.quorate.core.codec.Codec;
import io.quorate.core.codec.evolution.KeyTypeCheck;
import java.util.List;
import java.util.Map;
import java.util.concurrent.ConcurrentHashMap;

/** The gates of a strong store and its views, which may be created for each call. Thread-safe. */
public final class KeyTypeGateCache {
  private static final int MAX_GATES = 1_000;
  private static final int PAGE_KEYS = 1_000;

  private final Map<Object, KeyTypeGate> gates = new ConcurrentHashMap<>();

  /** Returns the gate of the view {@code access} with this key type. */
  public KeyTypeGate gateOf(StoreAccess access, Codec<?> keys) {
    if (!KeyTypeCheck.appliesTo(keys)) {
      return create(access, keys);
    }
    if (gates.size() > MAX_GATES) {
      gates.clear();
    }
    return gates.computeIfAbsent(
        List.of(access.identityOf(StoreMachine.lowest()), keys.toString()),
        first -> create(access, keys));
  }

  private static KeyTypeGate create(StoreAccess access, Codec<?> keys) {
    return new KeyTypeGate(
        access.environment(),
        keys,
        mode ->
            access.scan(
                new ScanRange(StoreMachine.lowest(), null, PAGE_KEYS, true),
                mode,
                page -> page.found().stream().map(KeyedRecord::key).toList()));
  }
}
