package io.quorate.consensus.store.access;

import io.quorate.consensus.store.state.KeyFilter;
import io.quorate.consensus.store.state.RecentChanges;
import io.quorate.core.Registration;
import java.util.concurrent.Executor;
import java.util.concurrent.RejectedExecutionException;

/** Reads the changes of this node's replica for one watcher, page by page. */
final class LocalWatch implements Registration {
  private final RecentChanges recent;
  private final StoreAccess.PageReader reader;
  private final Executor executor;
  private final RecentChanges.Watcher watcher;
  private volatile boolean closed;

  LocalWatch(
      RecentChanges recent,
      long fromIndex,
      KeyFilter filter,
      StoreAccess.PageReader reader,
      Executor executor) {
    this.recent = recent;
    this.reader = reader;
    this.executor = executor;
    this.watcher = recent.watch(fromIndex, filter, this::execute);
  }

  LocalWatch begin() {
    execute();
    return this;
  }

  @Override
  public void close() {
    closed = true;
    recent.forget(watcher);
  }

  private void execute() {
    try {
      executor.execute(this::turn);
    } catch (RejectedExecutionException e) {
      // The environment is closed, so there are no more changes.
      close();
    }
  }

  private void turn() {
    RecentChanges.Page page = recent.next(watcher);
    reader.page(page.gap(), page.changes(), () -> closed);
    if (!closed && !recent.rest(watcher)) {
      execute();
    }
  }
}
