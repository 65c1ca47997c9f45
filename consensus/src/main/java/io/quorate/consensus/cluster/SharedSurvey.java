package io.quorate.consensus.cluster;

import io.quorate.core.status.ClusterSurvey;
import java.util.concurrent.CompletableFuture;

/**
 * Shares surveys of the cluster among the components that wait for other nodes. A survey reports
 * all components, so one for each component would take quadratic time. Owned by the cluster's loop.
 */
final class SharedSurvey {
  /** The time from the start of a survey in which further callers get the same one. */
  private static final long SHARING_NANOS = 500_000_000L;

  private final ClusterContext context;

  /** Null if no survey has begun within {@link #SHARING_NANOS}. */
  private CompletableFuture<ClusterSurvey> recent;

  SharedSurvey(ClusterContext context) {
    this.context = context;
  }

  /** Returns a survey of all members that began at most half a second ago. */
  CompletableFuture<ClusterSurvey> recent() {
    if (recent == null) {
      recent = context.observer().survey(context.bootstrap().members());
      context.scope().later(SHARING_NANOS, () -> recent = null);
    }
    return recent;
  }
}
