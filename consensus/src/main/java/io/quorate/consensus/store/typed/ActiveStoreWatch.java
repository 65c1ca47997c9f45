package io.quorate.consensus.store.typed;

import io.quorate.consensus.raft.Read;
import io.quorate.consensus.store.StoreWatch;
import io.quorate.consensus.store.access.PresentValuesReader;
import io.quorate.consensus.store.access.StoreAccess;
import io.quorate.consensus.store.access.StoreQueries;
import io.quorate.consensus.store.state.KeyChange;
import io.quorate.consensus.store.state.KeyFilter;
import io.quorate.core.Registration;
import io.quorate.core.callback.ReplyFuture;
import io.quorate.core.future.FailureInspector;
import java.util.OptionalLong;
import java.util.concurrent.CompletableFuture;

/**
 * An open watch of a store, which may have to determine the current index before it starts.
 * Thread-safe.
 */
public final class ActiveStoreWatch implements StoreWatch, StoreAccess.PageReader {
  private final StoreAccess access;
  private final KeyFilter filter;
  private final StoreAccess.PageReader reader;
  private final ReplyFuture<Long> begun;
  private final CompletableFuture<Throwable> failure = new CompletableFuture<>();
  private Registration reading;
  private boolean closed;

  /** The index at which the first gap ends; earlier changes are dropped. 0 if there is none. */
  private volatile long firstGapEnd;

  private boolean firstGapReported;

  public ActiveStoreWatch(StoreAccess access, KeyFilter filter, StoreAccess.PageReader reader) {
    this.access = access;
    this.filter = filter;
    this.reader = reader;
    this.begun = new ReplyFuture<>(access.environment());
  }

  ActiveStoreWatch begin(long fromIndex) {
    synchronized (this) {
      if (closed) {
        return this;
      }
      reading = access.watch(fromIndex, filter, this);
    }
    begun.settle(Math.max(fromIndex, firstGapEnd), null);
    return this;
  }

  /**
   * Starts at an index given by the user.
   *
   * @param knownLog the identity of the log to which the index belongs; empty if not given
   */
  public ActiveStoreWatch beginAt(long fromIndex, OptionalLong knownLog) {
    if (knownLog.isEmpty() && fromIndex <= access.appliedIndex() + 1) {
      return begin(fromIndex);
    }
    // All changes of another log are new to the watcher, which first receives a gap.
    StoreQueries.position(access, this::isClosed)
        .thenApply(now ->
            fromIndex > now.index() + 1 || knownLog.orElse(now.logId()) != now.logId()
                ? 0
                : fromIndex)
        .whenComplete(this::begin);
    return this;
  }

  /** Starts before all writes that begin after this call. */
  public ActiveStoreWatch beginNow() {
    long known = Math.max(access.appliedIndex(), access.acknowledgedIndex());
    return beginSince(access.environment().clock().monotonicNanos(), known);
  }

  /** See {@link StoreQueries#watchStart}. */
  public ActiveStoreWatch beginSince(long calledNanos, long knownIndex) {
    StoreQueries.watchStart(access, calledNanos, knownIndex, this::isClosed)
        .thenApply(start -> {
          firstGapEnd = start.complete() ? 0 : start.index();
          // A watch from index 0 begins with a gap.
          return start.complete() ? start.index() : 0;
        })
        .whenComplete(this::begin);
    return this;
  }

  /** Starts with the present values. */
  public ActiveStoreWatch beginWithValues() {
    PresentValuesReader.Source source =
        new PresentValuesReader.Source() {
          @Override
          public CompletableFuture<StoreAccess.Stretch> scan() {
            return access.scan(filter.range(), Read.LINEARIZABLE, found -> found);
          }

          @Override
          public Registration watch(long fromIndex, StoreAccess.PageReader changes) {
            return access.watch(fromIndex, filter, changes);
          }
        };
    PresentValuesReader values = new PresentValuesReader(access.environment(), source, this);
    synchronized (this) {
      reading = values;
    }
    values.begin().whenComplete(begun::settle);
    return this;
  }

  private void begin(Long fromIndex, Throwable error) {
    if (error == null) {
      begin(fromIndex);
    } else {
      begun.settle(null, error);
      failed(FailureInspector.cause(error));
    }
  }

  private synchronized boolean isClosed() {
    return closed;
  }

  @Override
  public CompletableFuture<Long> begun() {
    return begun;
  }

  @Override
  public CompletableFuture<Throwable> failure() {
    return ReplyFuture.of(access.environment(), failure.copy());
  }

  @Override
  public void gap(long resumeIndex) {
    if (firstGapReported) {
      firstGapEnd = 0;
    }
    firstGapReported = true;
    reader.gap(Math.max(resumeIndex, firstGapEnd));
  }

  @Override
  public void change(KeyChange change) {
    if (change.index() >= firstGapEnd) {
      reader.change(change);
    }
  }

  @Override
  public void failed(Throwable reason) {
    failure.complete(reason);
  }

  @Override
  public void close() {
    Registration open;
    synchronized (this) {
      closed = true;
      open = reading;
    }
    if (open != null) {
      open.close();
    }
    begun.cancel(false);
    failure.cancel(false);
  }
}
