package io.quorate.consensus.store.lease;

import io.quorate.consensus.store.access.StoreAccess;
import io.quorate.consensus.store.state.KeyChange;
import io.quorate.consensus.store.state.KeyFilter;
import io.quorate.core.Registration;
import java.util.concurrent.CompletableFuture;

/** Finds out from the recent changes of a store whether a key was deleted between two versions. */
final class DeletionSearch implements StoreAccess.PageReader {
  private final long laterVersion;
  private final CompletableFuture<Boolean> deleted = new CompletableFuture<>();

  private DeletionSearch(long laterVersion) {
    this.laterVersion = laterVersion;
  }

  /** Completes with false if the changes are no longer known. Cancel it to end the search. */
  static CompletableFuture<Boolean> between(
      StoreAccess access, byte[] key, long version, long laterVersion) {
    DeletionSearch search = new DeletionSearch(laterVersion);
    Registration watch = access.watch(version + 1, new KeyFilter(key, true), search);
    search.deleted.whenComplete((deleted, error) -> watch.close());
    return search.deleted;
  }

  @Override
  public void gap(long resumeIndex) {
    deleted.complete(false);
  }

  @Override
  public void change(KeyChange change) {
    if (change.value() == null || change.index() >= laterVersion) {
      deleted.complete(change.value() == null);
    }
  }
}
