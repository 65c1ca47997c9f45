package io.quorate.replication.training.node;

import io.quorate.core.EventLoop;
import io.quorate.core.NodeId;
import io.quorate.core.future.FailureInspector;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Executor;
import java.util.function.Supplier;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Calls the user's function that returns the leader of the job, on its own thread and once at a
 * time: it may take long or throw. Owned by the worker's event loop.
 */
public final class LeaderLookup {
  private static final Logger log = LoggerFactory.getLogger(LeaderLookup.class);

  private final EventLoop loop;
  private final Executor thread;
  private final Supplier<Optional<NodeId>> whoLeads;
  private Optional<CompletableFuture<Optional<NodeId>>> asking = Optional.empty();
  private Optional<NodeId> last = Optional.empty();
  private boolean failed;

  public LeaderLookup(EventLoop loop, Executor thread, Supplier<Optional<NodeId>> whoLeads) {
    this.loop = loop;
    this.thread = thread;
    this.whoLeads = whoLeads;
  }

  /** The newest answer. */
  public Optional<NodeId> last() {
    return last;
  }

  /**
   * Calls the function, unless a call is running; completes on the loop. A failure counts as "no
   * leader".
   */
  public CompletableFuture<Optional<NodeId>> ask() {
    if (asking.isEmpty()) {
      CompletableFuture<Optional<NodeId>> answer = new CompletableFuture<>();
      asking = Optional.of(answer);
      thread.execute(() -> askNow(answer));
    }
    return asking.get();
  }

  private void askNow(CompletableFuture<Optional<NodeId>> answer) {
    Optional<NodeId> leader = Optional.empty();
    String problem = "";
    try {
      leader = whoLeads.get();
      problem = leader == null ? "it returned null" : "";
    } catch (Throwable e) {
      // Users' code may throw errors too: this worker has no master until the function succeeds.
      problem = FailureInspector.text(e);
    }
    Optional<NodeId> found = leader == null ? Optional.empty() : leader;
    String reason = problem;
    loop.execute(() -> answered(answer, found, reason));
  }

  private void answered(
      CompletableFuture<Optional<NodeId>> answer, Optional<NodeId> leader, String problem) {
    if (!problem.isEmpty() && !failed) {
      log.warn("leader of the job unknown reason={}", problem);
    }
    failed = !problem.isEmpty();
    last = leader;
    asking = Optional.empty();
    answer.complete(leader);
  }
}
