package io.quorate.core.remote;

import io.quorate.core.Environment;
import io.quorate.core.NodeId;
import io.quorate.core.flow.TransferBudget;
import io.quorate.core.flow.TransferLane;
import io.quorate.core.lifecycle.Scope;

/**
 * Admits {@link Traffic#BULK} for senders that read each piece only once the link has room for it,
 * such as repairs and the catch-up of a log. Thread-safe.
 */
public final class BulkTraffic {
  private BulkTraffic() {}

  /**
   * Creates the lane of one transfer from or to {@code peer}.
   *
   * @param resume runs in {@code scope} when a lane that was not admitted should ask again
   */
  public static TransferLane lane(
      Environment environment, NodeId peer, Scope scope, Runnable resume) {
    return TransferBudget.of(environment).lane(peer, scope, resume);
  }

  /** Records the round trip of a small message, since large pieces hide the distance. */
  public static void measured(Environment environment, NodeId peer, long roundTripNanos) {
    TransferBudget.of(environment).measured(peer, roundTripNanos);
  }

  /** As {@link #measured}, with the round trip of the node's recent control requests. */
  public static void recallDistance(Environment environment, NodeId peer) {
    TransferBudget.of(environment).recallDistance(peer);
  }

  /** As {@link #measured}, for a transfer that must not give way to a standing queue. */
  public static void measuredWithoutHistory(
      Environment environment, NodeId peer, long roundTripNanos) {
    TransferBudget.of(environment).measuredWithoutHistory(peer, roundTripNanos);
  }
}
