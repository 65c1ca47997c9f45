package io.quorate.consensus.store.typed;

import io.quorate.consensus.store.Versioned;
import io.quorate.core.Environment;
import io.quorate.core.callback.OpenReplyRegistry;
import io.quorate.core.callback.ReplyFuture;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Executor;
import java.util.function.Function;

/** One call of {@code update}. Create it on the caller's thread; the updater's scope owns it. */
final class PendingUpdate<V> {
  final UpdatedKey key;
  final ReplyFuture<Versioned<V>> reply;

  /** Completes, without a failure, when this update has its result. */
  final CompletableFuture<Void> ended = new CompletableFuture<>();

  private final Function<Optional<byte[]>, KeyUpdater.Change<V>> change;
  private final Executor callbacks;

  /** True while an attempt has this update. Only that attempt may then end it. */
  boolean isInAttempt;

  /** True once no further attempt may take this update. */
  boolean isOverdue;

  /** True after the store has rejected a combined value, which may be that of another update. */
  boolean mustRunAlone;

  /**
   * The outcome of the function in one attempt.
   *
   * @param change null if the function has thrown {@code failure}
   */
  record Step<V>(PendingUpdate<V> update, KeyUpdater.Change<V> change, Throwable failure) {
    boolean writes() {
      return change != null;
    }

    /** Ends the update, since the value that its function got has proved to be the right one. */
    void confirm(long version) {
      update.end(writes() ? new Versioned<>(change.value(), version) : null, failure);
    }
  }

  PendingUpdate(
      Environment environment,
      UpdatedKey key,
      Function<Optional<byte[]>, KeyUpdater.Change<V>> change) {
    this.key = key;
    this.change = change;
    this.reply = new ReplyFuture<>(environment);
    this.callbacks = OpenReplyRegistry.of(environment).callerExecutor();
  }

  /** Runs the function on a callback thread. */
  CompletableFuture<Step<V>> apply(Optional<byte[]> present) {
    return CompletableFuture.completedFuture(present)
        .thenApplyAsync(value -> change.apply(value.map(byte[]::clone)), callbacks)
        .handle((next, failure) -> new Step<>(this, next, failure));
  }

  void fail(Throwable failure) {
    end(null, failure);
  }

  private void end(Versioned<V> result, Throwable failure) {
    if (ended.complete(null)) {
      reply.settle(result, failure);
    }
  }
}
