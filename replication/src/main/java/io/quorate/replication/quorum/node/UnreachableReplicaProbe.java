package io.quorate.replication.quorum.node;

import io.quorate.core.Clock;
import io.quorate.core.NodeId;
import io.quorate.core.future.FailureInspector;
import java.util.HashMap;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.function.Function;

/**
 * Determines why replicas do not answer. Operations are one-way messages, which a node without the
 * store drops. Owned by the event loop.
 */
final class UnreachableReplicaProbe {
  private static final long REPEAT_NANOS = 1_000_000_000;
  private static final long VALID_NANOS = 10_000_000_000L;

  private final Clock clock;
  private final Function<NodeId, CompletableFuture<?>> question;
  private final Map<NodeId, Silence> silences = new HashMap<>();

  /** The state of one replica. */
  private static final class Silence {
    boolean asking;

    /** True if the last request was answered, which says nothing about the next one. */
    boolean isReachable;

    long askedNanos;
    String reason = "it has not answered";
  }

  /**
   * Creates an empty set of reasons.
   *
   * @param question sends a small request to a replica; completes on the loop
   */
  UnreachableReplicaProbe(Clock clock, Function<NodeId, CompletableFuture<?>> question) {
    this.clock = clock;
    this.question = question;
  }

  /** Sends a request to the replica, unless one was sent recently. */
  void ask(NodeId replica) {
    long nowNanos = clock.monotonicNanos();
    Silence silence = silences.get(replica);
    if (silence != null && (silence.asking || nowNanos - silence.askedNanos < REPEAT_NANOS)) {
      return;
    }
    Silence its = silence == null ? new Silence() : silence;
    silences.put(replica, its);
    its.reason = its.isReachable ? "it has not answered" : its.reason;
    its.asking = true;
    its.askedNanos = nowNanos;
    question
        .apply(replica)
        .whenComplete((answer, failure) -> {
          its.asking = false;
          its.isReachable = failure == null;
          its.reason =
              failure == null
                  ? "it can be reached, and has not answered in time"
                  : String.valueOf(FailureInspector.cause(failure).getMessage());
        });
  }

  /** The reason why the replica does not answer. */
  String reasonOf(NodeId replica) {
    Silence silence = silences.get(replica);
    boolean isKnown = silence != null && clock.monotonicNanos() - silence.askedNanos < VALID_NANOS;
    return isKnown ? silence.reason : "it has not answered";
  }
}
