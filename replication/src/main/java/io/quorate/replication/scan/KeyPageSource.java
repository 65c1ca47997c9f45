package io.quorate.replication.scan;

import java.util.concurrent.CompletableFuture;

/** Reads the pages of a store, on its event loop. */
@FunctionalInterface
public interface KeyPageSource {
  /**
   * Reads the page that begins at leaf {@code from}.
   *
   * @param withValues whether values are needed; otherwise cells may come without them
   */
  CompletableFuture<KeyScanPage> page(int from, boolean withValues);
}
