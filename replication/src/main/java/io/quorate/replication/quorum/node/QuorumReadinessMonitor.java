package io.quorate.replication.quorum.node;

import io.quorate.core.Clock;
import io.quorate.replication.local.store.Key;
import io.quorate.replication.quorum.Consistency;
import io.quorate.replication.quorum.core.CoordinatorCore;
import io.quorate.replication.quorum.core.Operation;
import java.util.concurrent.CompletableFuture;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Determines when a node is ready: its own replica has caught up and accepts writes, and a quorum
 * answers a read. Owned by the event loop.
 */
final class QuorumReadinessMonitor {
  private static final Logger log = LoggerFactory.getLogger(QuorumReadinessMonitor.class);
  private static final Key PROBE = new Key(new byte[] {0});
  private static final long RETRY_NANOS = 50_000_000;
  private static final long PROBE_NANOS = 1_000_000_000;

  /** The interval of log lines with the reason. */
  private static final long TIMEOUT_NANOS = 10_000_000_000L;

  private final QuorumNode node;
  private final Clock clock;
  private final CompletableFuture<Void> ready;
  private long loggedNanos;

  private QuorumReadinessMonitor(QuorumNode node, Clock clock, CompletableFuture<Void> ready) {
    this.node = node;
    this.clock = clock;
    this.ready = ready;
    this.loggedNanos = clock.monotonicNanos();
  }

  /**
   * Completes {@code ready} once the node is ready. An operator may have to recover the store
   * first.
   */
  static void await(QuorumNode node, Clock clock, CompletableFuture<Void> ready) {
    new QuorumReadinessMonitor(node, clock, ready).look();
  }

  /** Completes {@code hasData} once the node {@linkplain QuorumNode#hasData has its data}. */
  static void awaitData(QuorumNode node, Clock clock, CompletableFuture<Void> hasData) {
    new QuorumReadinessMonitor(node, clock, hasData).lookForData();
  }

  private void lookForData() {
    if (node.hasData()) {
      ready.complete(null);
    } else if (!ready.isDone()) {
      retry(problemOf(node), this::lookForData);
    }
  }

  private void look() {
    if (ready.isDone()) {
      return;
    }
    if (!node.servesItsKeys()) {
      retry(problemOf(node), this::look);
      return;
    }
    node.submit(Operation.Kind.GET, PROBE, Consistency.QUORUM, null, 0, PROBE_NANOS, false)
        .whenComplete((outcome, failure) -> {
          if (outcome instanceof CoordinatorCore.Outcome.Done) {
            ready.complete(null);
          } else {
            retry(failure == null ? outcome.toString() : failure.getMessage(), this::look);
          }
        });
  }

  /** The reason why the replica of {@code node} does not serve. */
  static String problemOf(QuorumNode node) {
    return node.repair().isStuck()
        ? "too many disks are new for this node to know what was acknowledged: put their data"
            + " back, or call acceptLoss on the nodes with new disks, even if these nodes were"
            + " added to the list of a fixed placement"
        : "the replica of this node has not caught up " + node.repair().problem();
  }

  private void retry(String problem, Runnable step) {
    long nowNanos = clock.monotonicNanos();
    if (nowNanos - loggedNanos >= TIMEOUT_NANOS) {
      loggedNanos = nowNanos;
      log.warn("not ready yet problem={}", problem);
    }
    node.loop().schedule(RETRY_NANOS, step);
  }
}
