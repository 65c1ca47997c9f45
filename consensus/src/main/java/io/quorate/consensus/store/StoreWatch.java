package io.quorate.consensus.store;

import io.quorate.core.Registration;
import java.util.concurrent.CompletableFuture;

/**
 * A subscription to the changes of a store. Close it to unsubscribe.
 *
 * <p>On a member, a watch reports the changes that this node applies: none while the node is cut
 * off, and none after it has stopped or was removed. Linearizable reads then fail with the reason.
 */
public interface StoreWatch extends Registration {
  /**
   * Completes with the index from which on changes are reported: no later write is missed. Takes a
   * moment if the watcher starts with the present, and until the store has a leader.
   */
  CompletableFuture<Long> begun();

  /** Completes when no later write can be missed; as {@link #begun}, without the index. */
  default CompletableFuture<Void> ready() {
    return begun().thenApply(index -> null);
  }
}
