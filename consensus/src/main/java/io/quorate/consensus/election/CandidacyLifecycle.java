package io.quorate.consensus.election;

import io.quorate.consensus.raft.RaftStoppedException;
import io.quorate.core.Environment;
import io.quorate.core.RefusedException;
import io.quorate.core.callback.ReplyFuture;
import io.quorate.core.future.FailureInspector;
import java.util.concurrent.CancellationException;
import java.util.concurrent.CompletableFuture;

/** Tracks the start and the end of a process's candidacy in an election. Thread-safe. */
final class CandidacyLifecycle {
  private final Environment environment;
  private final CompletableFuture<Void> ready = new CompletableFuture<>();
  private final CompletableFuture<Void> ended = new CompletableFuture<>();

  CandidacyLifecycle(Environment environment) {
    this.environment = environment;
  }

  void begin() {
    ready.complete(null);
  }

  /** Records that the group cannot be reached, or that the watch on it was closed. */
  void refuse(Throwable failure) {
    boolean closed = FailureInspector.cause(failure) instanceof CancellationException;
    ready.completeExceptionally(closed ? closedElection() : failure);
  }

  /** Records an orderly end. */
  void end() {
    ready.completeExceptionally(closedElection());
    ended.complete(null);
  }

  /** Records that the group has stopped. Without a cause, it was closed. */
  void stop(Throwable failure) {
    Throwable root = failure;
    while (root.getCause() != null) {
      root = root.getCause();
    }
    if (root instanceof RaftStoppedException) {
      end();
    } else {
      ready.completeExceptionally(failure);
      ended.completeExceptionally(failure);
    }
  }

  private static RefusedException closedElection() {
    return new RefusedException("the election is closed");
  }

  CompletableFuture<Void> ready() {
    return ReplyFuture.of(environment, ready);
  }

  CompletableFuture<Void> ended() {
    return ReplyFuture.ofEnd(environment, ended);
  }
}
