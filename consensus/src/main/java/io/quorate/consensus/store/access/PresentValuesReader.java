package io.quorate.consensus.store.access;

import io.quorate.consensus.replica.FinalFailureClassifier;
import io.quorate.consensus.store.state.KeyChange;
import io.quorate.consensus.store.state.KeyedRecord;
import io.quorate.core.Environment;
import io.quorate.core.OperationException;
import io.quorate.core.Registration;
import io.quorate.core.future.FailureInspector;
import io.quorate.core.future.FutureCombinators;
import io.quorate.core.lifecycle.Scope;
import java.util.Arrays;
import java.util.SortedSet;
import java.util.TreeSet;
import java.util.concurrent.CompletableFuture;

/**
 * Reports the present values of some keys, and then their changes. After a gap, it reports the keys
 * that have vanished as deleted, and the present values again. Thread-safe.
 */
public final class PresentValuesReader implements Registration {
  /** The pause after a failed scan, and after a gap, so that a slow watcher causes little load. */
  private static final long PAUSE_NANOS = 200_000_000;

  /** The watched keys. */
  public interface Source {
    /** Reads the keys at one index. */
    CompletableFuture<StoreAccess.Stretch> scan();

    /** As {@link StoreAccess#watch}. */
    Registration watch(long fromIndex, StoreAccess.PageReader reader);
  }

  private final Environment environment;
  private final Source source;
  private final StoreAccess.PageReader target;
  private final Scope scope;
  private final CompletableFuture<Long> begun = new CompletableFuture<>();

  /** The keys whose last reported event had a value. Used by one callback at a time. */
  private SortedSet<byte[]> reported = new TreeSet<>(Arrays::compareUnsigned);

  /** Guarded by this. */
  private Registration changes = () -> {};

  private volatile boolean closed;

  public PresentValuesReader(
      Environment environment, Source source, StoreAccess.PageReader target) {
    this.environment = environment;
    this.source = source;
    this.target = target;
    this.scope = new Scope(environment.eventLoop(StoreService.LOOP), environment.clock(), "watch");
  }

  /** Starts. Completes with the index of the first change, once the values have been reported. */
  public CompletableFuture<Long> begin() {
    scan();
    return begun;
  }

  private void scan() {
    if (!closed) {
      FutureCombinators.begun(source::scan)
          .thenAcceptAsync(this::report, environment.callbackExecutor())
          .exceptionally(this::scanFailed);
    }
  }

  private Void scanFailed(Throwable failure) {
    Throwable cause = FailureInspector.cause(failure);
    if (cause instanceof OperationException
        && !FinalFailureClassifier.isHopeless(cause)
        && !FinalFailureClassifier.isDenied(cause)) {
      scope.later(PAUSE_NANOS, this::scan);
    } else {
      begun.completeExceptionally(cause);
      target.failed(cause);
    }
    return null;
  }

  private void report(StoreAccess.Stretch present) {
    SortedSet<byte[]> vanished = reported;
    reported = new TreeSet<>(Arrays::compareUnsigned);
    for (KeyedRecord found : present.found()) {
      vanished.remove(found.key());
      reported.add(found.key());
    }
    if (begun.isDone() && !closed) {
      target.gap(present.index() + 1);
    }
    vanished.forEach(key -> pass(new KeyChange(present.index(), key, null, false)));
    for (KeyedRecord found : present.found()) {
      pass(new KeyChange(found.record().version(), found.key(), found.record().value(), false));
    }
    synchronized (this) {
      if (!closed) {
        changes = source.watch(present.index() + 1, new ChangeReader());
      }
    }
    begun.complete(present.index() + 1);
  }

  private void pass(KeyChange change) {
    if (!closed) {
      target.change(change);
    }
  }

  private synchronized Registration changes() {
    return changes;
  }

  @Override
  public void close() {
    closed = true;
    changes().close();
  }

  /** Follows the changes after one scan, until the first gap. */
  private final class ChangeReader implements StoreAccess.PageReader {
    private volatile boolean ended;

    @Override
    public void gap(long resumeIndex) {
      if (!ended) {
        ended = true;
        changes().close();
        scope.later(PAUSE_NANOS, PresentValuesReader.this::scan);
      }
    }

    @Override
    public void change(KeyChange change) {
      if (ended) {
        return;
      }
      if (change.value() == null) {
        reported.remove(change.key());
      } else {
        reported.add(change.key());
      }
      pass(change);
    }

    @Override
    public void failed(Throwable reason) {
      if (!ended) {
        target.failed(reason);
      }
    }
  }
}
