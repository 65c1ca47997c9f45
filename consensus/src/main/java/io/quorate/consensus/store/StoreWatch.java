package io.quorate.consensus.store;

import io.quorate.core.Registration;
import java.util.concurrent.CompletableFuture;

/**
 * A subscription to the changes of a store. Close it to unsubscribe.
 *
 * <p>On a member, a watch reports the changes that this node applies: none while the node is cut
 * off, and none after it has stopped or was removed. {@link #failure} reports the last two cases.
 */
public interface StoreWatch extends Registration {
  /**
   * Completes with the index from which on changes are reported. Takes a moment if the watcher
   * starts with the present, and until the store has a leader. A watch that begins with the present
   * values has reported them by then.
   */
  CompletableFuture<Long> begun();

  /** As {@link #begun}, without the index. */
  default CompletableFuture<Void> ready() {
    return begun().thenApply(index -> null);
  }

  /**
   * Completes with the reason when this watch gets no more changes: the store was closed, or this
   * member has stopped or was removed from the group. An outage is no failure. A watch that has
   * begun stays open, and continues if the member is added again. The future fails if the watch or
   * its environment is closed first.
   *
   * <p>Watches of a sharded store follow their shards to other nodes. They fail if the store is
   * closed or was formed again with other shards, or if they cannot begin.
   */
  default CompletableFuture<Throwable> failure() {
    return new CompletableFuture<>();
  }
}
