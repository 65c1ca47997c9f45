package io.quorate.core.admin.checks;

import java.util.concurrent.CompletableFuture;

/** A component that tries a read for a probe, and shows the outcome in its next report. */
public interface ReadCheck {
  /**
   * Completes when the report is current, within a few seconds.
   *
   * @param forPeer true if another node wants to know whether this one serves
   */
  CompletableFuture<?> tryRead(boolean forPeer);
}
