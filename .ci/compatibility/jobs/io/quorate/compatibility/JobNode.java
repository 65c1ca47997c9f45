package io.quorate.compatibility;

import io.quorate.core.Environment;
import io.quorate.core.NodeId;
import java.time.Duration;
import java.util.List;
import java.util.concurrent.CompletableFuture;

/** A member of a store with a counter, and of topics with jobs, in any version. */
public interface JobNode {
  /** Opens the member in one version. */
  interface Opening {
    JobNode open(Environment environment, List<NodeId> members);
  }

  /** Adds 1 to the counter, and completes with the sum. */
  CompletableFuture<Long> count();

  /** Starts a worker whose jobs take {@code length}, and that adds each start to {@code runs}. */
  CompletableFuture<?> work(Duration length, List<String> runs);

  CompletableFuture<?> publish(String job);

  /** Returns whether this member leads both the store and the topics. */
  boolean leads();
}
