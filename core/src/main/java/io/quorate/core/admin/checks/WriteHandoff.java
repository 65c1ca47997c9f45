package io.quorate.core.admin.checks;

import java.util.concurrent.CompletableFuture;

/** A component whose node may have the only copy of a write, and that can pass such writes on. */
public interface WriteHandoff {
  /**
   * Completes once other nodes have durably stored all writes that this node had before the call.
   * The node stays a member, and keeps its data.
   */
  CompletableFuture<?> handOffWrites();
}
